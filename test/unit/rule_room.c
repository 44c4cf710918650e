// Plain rules that would fill their space (site/rules/state/room.h).
#include "redis/keyspace/data.h"
#include "test/support/timed_node.h"

enum { SERIES = 400, RULES = 40, MIB = 1 << 20 };

static void pass_s(int seconds)
{
    run_when_due(&site.w, (sk_ns)seconds * SK_S);
}

static const sk_space *space(void)
{
    return site.w.node->spaces.list[SK_SPACE_DEFAULT];
}

static uint64_t used(void)
{
    return sk_keyspace_bytes(sk_keyspace_of(space()->machine));
}

static void set_percent_full(uint64_t percent)
{
    MUST("SPACE ALTER default OPTION memory-max %d", (int)(used() * 100 / percent));
    pass_s(1);
}

static int open_small(void **state)
{
    site_open(state);
    MUST("SPACE ALTER default OPTION memory-max 1mb");
    pass_s(1);
    return 0;
}

static void write_some(int count, int value)
{
    for (int i = 0; i < count; i++) MUST("TS.ADD temperature-%d * %d HOLD 1h LABELS __name__ t", i, value);
    pass_s(30);
}

// All at once, since a full space takes no more rules.
static void add_rules(const char *options)
{
    MUST("MULTI");
    for (int i = 0; i < RULES; i++) MUST("RULE CREATE r%d %s MAXLEN 50", i, options);
    assert_null(strchr(say("EXEC"), '-'));
    pass_s(30);
}

#define WARNS "WHEN 't > 50' SEVERITY warning"

static bool is_failing(const char *rule)
{
    return strstr(say("RULE INFO %s", rule), "failing");
}

// Each rule watches all series, or says that it does not.
static int count_short(int series)
{
    int count = 0;
    for (int i = 0; i < RULES; i++) {
        char request[32];
        snprintf(request, sizeof request, "RULE INFO r%d", i);
        bool is_short = field_of(request, "series") < series;
        const char *info = say("%s", request);
        assert_int_equal(is_short, strstr(info, "failing") && strstr(info, "memory-max"));
        count += is_short;
    }
    return count;
}

static void make_room(void)
{
    MUST("SPACE ALTER default OPTION memory-max 64mb");
    pass_s(60);
    assert_int_equal(count_short(SERIES), 0);
}

static void check_rest(void)
{
    pass_s(15 * 60);
    uint64_t applied = space()->applied;
    pass_s(120);
    assert_int_equal(space()->applied, applied);
}

static void series_come_first(void **state)
{
    write_some(SERIES, 1);
    add_rules(WARNS);
    write_some(SERIES, 2);
    assert_true(count_short(SERIES) > 0);
    assert_true(used() < MIB * 5 / 4);
    check_rest();
    assert_non_null(strstr(say("ALARM LIST"), "watches only some"));
    int64_t watched = field_of("RULE INFO r39", "series");
    site_cut_power(0);
    assert_int_equal(field_of("RULE INFO r39", "series"), watched);
    MUST("TS.ADD temperature-399 * 60");
    make_room();
    assert_int_equal(field_of("RULE INFO r39", "firing"), 1);
}

static void each_series_that_is_admitted_is_watched(void **state)
{
    add_rules(WARNS);
    int count = 0;
    while (say("TS.ADD temperature-%d * 1 HOLD 1h LABELS __name__ t", count)[0] != '-') count++;
    write_some(count, 2);
    MUST("TS.ADD temperature-%d * 60", count - 1);
    pass_s(1);
    assert_int_equal(count_short(count), 0);
    assert_int_equal(field_of("RULE INFO r39", "firing"), 1);
}

static void a_nearly_full_space_loses_no_alarm(void **state)
{
    add_rules("WHEN 't > 500' SEVERITY warning");
    MUST("RULE CREATE warm " WARNS);
    write_some(100, 1);
    set_percent_full(94);
    write_some(100, 60);
    assert_int_equal(field_of("RULE INFO warm", "firing"), 100);
}

static void nor_does_one_that_other_data_has_filled(void **state)
{
    MUST("RULE CREATE warm " WARNS);
    write_some(SERIES, 1);
    MUST("SETRANGE other 600000 x");
    set_percent_full(200);
    pass_s(2 * 3600);
    assert_false(is_failing("warm"));
    set_percent_full(101);
    write_some(30, 60);
    assert_int_equal(field_of("RULE INFO warm", "firing"), 30);
}

static void check_storm(const char *options)
{
    write_some(SERIES, 1);
    add_rules(options);
    write_some(SERIES, 60);
    write_some(SERIES, 61);
    assert_true(count_short(SERIES) > 0);
    assert_true(field_of("RULE INFO r39", "firing") >= 16);
    assert_true(used() < 2 * MIB);
    check_rest();
    make_room();
    assert_int_equal(field_of("RULE INFO r39", "firing"), SERIES);
}

static void a_storm_of_alarms_stops_no_readings(void **state)
{
    check_storm(WARNS);
}

static void nor_does_a_critical_one(void **state)
{
    check_storm("WHEN 't > 50' SEVERITY critical");
}

static void nor_does_one_beside_much_other_data(void **state)
{
    MUST("SETRANGE other 600000 x");
    write_some(SERIES, 1);
    add_rules(WARNS);
    write_some(SERIES, 60);
    write_some(SERIES, 61);
    assert_true(used() < 2 * MIB);
    MUST("SPACE ALTER default OPTION memory-max 600kb"); // now the other data alone is beyond the reserve
    pass_s(1);
    assert_int_equal(say("TS.ADD temperature-0 * 1")[0], '-');
}

static void nor_does_the_silence_of_all(void **state)
{
    write_some(SERIES, 1);
    add_rules(WARNS);
    pass_s(2 * 3600);
    assert_true(used() < 2 * MIB);
    write_some(SERIES, 1);
    make_room();
}

static void a_rule_that_is_narrow_again_needs_no_room(void **state)
{
    write_some(SERIES, 1);
    add_rules(WARNS);
    MUST("SPACE ALTER default OPTION memory-max 64kb");
    for (int i = 0; i < SERIES - 10; i++) MUST("DEL temperature-%d", i);
    pass_s(30);
    assert_int_equal(count_short(10), 0);
}

static void add_cut_out(const char *safe_word)
{
    MUST("DEVICE ADD heater");
    MUST("DEVICE ENTITY heater switch COMMAND cmnd/heater SEND on ON SEND off OFF");
    MUST("SPACE CREATE wire PREFIX wire: PROTOCOL raft"); // a full space would not record the commands
    pass_s(5);
    MUST("MQTT LINK cmnd/heater STREAM wire:sent MAXLEN 1000");
    MUST("RULE CREATE hot WHEN 't > 80' SEVERITY critical MAXLEN 50 DESIRE heater '{\"switch\":\"off\"}' "
         "'{\"switch\":\"on\"}' %s",
         safe_word);
}

static void a_new_sensor_applies_no_safe_word(void **state)
{
    write_some(100, 1);
    add_cut_out("SAFE off");
    add_rules(WARNS);
    set_percent_full(93);
    MUST("TS.ADD new * 1 HOLD 1h LABELS __name__ t");
    pass_s(120);
    assert_null(strstr(say("XRANGE wire:sent - +"), "OFF"));
}

// A script that has begun to write may add series to a full space.
static void add_series_at_once(int count)
{
    MUST("EVAL \"for i = 0, %d do redis.call('TS.ADD', 'temperature-' .. i, '*', 1, 'HOLD', '1h', 'LABELS', "
         "'__name__', 't') end\" 0",
         count - 1);
    pass_s(15 * 60);
}

static void a_cut_out_goes_first(void **state)
{
    add_cut_out("");
    add_rules(WARNS);
    add_series_at_once(SERIES);
    assert_true(count_short(SERIES) > 0);
    assert_false(is_failing("hot"));
    MUST("TS.ADD temperature-399 * 95");
    pass_s(1);
    assert_non_null(strstr(say("XRANGE wire:sent - +"), "OFF"));
}

static void a_short_cut_out_still_trips(void **state)
{
    add_cut_out("");
    add_rules("WHEN 't > 500' SEVERITY critical");
    add_series_at_once(2 * SERIES);
    assert_true(is_failing("hot"));
    MUST("TS.ADD temperature-0 * 95");
    pass_s(1);
    assert_non_null(strstr(say("XRANGE wire:sent - +"), "OFF"));
    for (int i = 0; i < RULES; i++) MUST("RULE DROP r%d", i);
    pass_s(60);
    assert_false(is_failing("hot"));
    assert_null(strstr(say("XRANGE wire:sent - +"), "ON"));
}

static void level_5_has_no_bound_and_its_tracks_stay(void **state)
{
    site.w.node->env.level = site.w.node->spaces.cache.known.level = SK_LEVEL_5;
    write_some(SERIES, 1);
    add_rules(WARNS);
    assert_int_equal(say("TS.ADD temperature-0 * 1")[0], '-');
    site_cut_power(SK_S);
    pass_s(60);
    assert_int_equal(site.w.node->env.level, SK_LEVEL_6);
    assert_int_equal(count_short(SERIES), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(series_come_first, open_small, site_close),
        cmocka_unit_test_setup_teardown(each_series_that_is_admitted_is_watched, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_nearly_full_space_loses_no_alarm, open_small, site_close),
        cmocka_unit_test_setup_teardown(nor_does_one_that_other_data_has_filled, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_storm_of_alarms_stops_no_readings, open_small, site_close),
        cmocka_unit_test_setup_teardown(nor_does_a_critical_one, open_small, site_close),
        cmocka_unit_test_setup_teardown(nor_does_one_beside_much_other_data, open_small, site_close),
        cmocka_unit_test_setup_teardown(nor_does_the_silence_of_all, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_rule_that_is_narrow_again_needs_no_room, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_new_sensor_applies_no_safe_word, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_cut_out_goes_first, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_short_cut_out_still_trips, open_small, site_close),
        cmocka_unit_test_setup_teardown(level_5_has_no_bound_and_its_tracks_stay, open_small, site_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
