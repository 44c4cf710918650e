// Plain rules that would fill their space (site/rules/state/room.h).
#include "test/support/timed_node.h"

enum { SERIES = 400, RULES = 40 };

static void pass_s(int seconds)
{
    world *w = &site.w;
    for (sk_ns end = w->now + (sk_ns)seconds * SK_S; w->now < end;) {
        sk_ns next = sk_earlier(end, sk_node_turn(w->node));
        next = sk_earlier(next, sim_disk_next(w->disk));
        turn(w, next > w->now ? next - w->now : SK_MS / 10);
    }
}

static const sk_space *space(void)
{
    return site.w.node->spaces.list[SK_SPACE_DEFAULT];
}

static int open_small(void **state)
{
    site_open(state);
    MUST("SPACE ALTER default OPTION memory-max 1mb");
    pass_s(1);
    return 0;
}

static void write_all(int value)
{
    for (int i = 0; i < SERIES; i++) MUST("TS.ADD temperature-%d * %d HOLD 1h LABELS __name__ t", i, value);
    pass_s(30);
}

static void add_rules(void)
{
    for (int i = 0; i < RULES; i++) MUST("RULE CREATE r%d WHEN 't > 50' SEVERITY warning MAXLEN 50", i);
    pass_s(30);
}

// Each rule watches all series, or says that it does not.
static int count_short(void)
{
    int count = 0;
    for (int i = 0; i < RULES; i++) {
        char request[32];
        snprintf(request, sizeof request, "RULE INFO r%d", i);
        bool is_short = field_of(request, "series") < SERIES;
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
    assert_int_equal(count_short(), 0);
}

static void check_bound(void)
{
    write_all(2);
    assert_true(count_short() > 0);
    pass_s(15 * 60);
    assert_non_null(strstr(say("ALARM LIST"), "watches only some"));
    uint64_t applied = space()->applied;
    pass_s(120);
    assert_int_equal(space()->applied, applied);
    int64_t watched = field_of("RULE INFO r39", "series");
    site_cut_power(0);
    assert_int_equal(field_of("RULE INFO r39", "series"), watched);
    MUST("RULE CREATE narrow WHEN 'air > 50' SEVERITY warning");
    MUST("TS.ADD air * 60 LABELS __name__ air");
    MUST("TS.ADD temperature-399 * 60");
    pass_s(1);
    assert_int_equal(field_of("RULE INFO narrow", "firing"), 1);
    make_room();
    assert_int_equal(field_of("RULE INFO r39", "firing"), 1);
}

static void series_come_first(void **state)
{
    write_all(1);
    add_rules();
    check_bound();
}

static void rules_come_first(void **state)
{
    add_rules();
    write_all(1);
    check_bound();
}

static void a_storm_of_alarms_stops_no_readings(void **state)
{
    add_rules();
    write_all(1);
    write_all(60);
    write_all(61);
    assert_true(field_of("RULE INFO r39", "firing") > 0);
    make_room();
    assert_int_equal(field_of("RULE INFO r39", "firing"), SERIES);
}

static void nor_does_the_silence_of_all(void **state)
{
    add_rules();
    write_all(1);
    pass_s(2 * 3600);
    write_all(1);
    make_room();
}

static void a_rule_that_is_narrow_again_needs_no_room(void **state)
{
    add_rules();
    write_all(1);
    MUST("RULE CREATE narrow WHEN 'air > 50' SEVERITY warning");
    for (int i = 0; i < 30; i++) MUST("TS.ADD air-%d * %d HOLD 1h LABELS __name__ air", i, i == 29 ? 60 : 1);
    pass_s(30);
    assert_non_null(strstr(say("RULE INFO narrow"), "failing"));
    for (int i = 0; i < 20; i++) MUST("DEL air-%d", i);
    pass_s(30);
    assert_null(strstr(say("RULE INFO narrow"), "failing"));
    assert_int_equal(field_of("RULE INFO narrow", "firing"), 1);
}

static void a_rule_that_has_given_up_its_tracks_rests(void **state)
{
    add_rules();
    write_all(1);
    MUST("RULE CREATE wide WHEN 'air > 50' SEVERITY warning");
    for (int i = 0; i < 30; i++) MUST("TS.ADD air-%d * 1 HOLD 1h LABELS __name__ air", i);
    MUST("SPACE ALTER default OPTION memory-max 860kb");
    pass_s(1);
    for (int i = 0; i < 30; i++) MUST("TS.ADD air-%d * 60", i);
    pass_s(15 * 60);
    assert_int_equal(field_of("RULE INFO wide", "series"), 4);
    uint64_t applied = space()->applied;
    pass_s(120);
    assert_int_equal(space()->applied, applied);
}

static void add_cut_out(void)
{
    MUST("DEVICE ADD heater");
    MUST("DEVICE ENTITY heater switch COMMAND cmnd/heater SEND on ON SEND off OFF");
    MUST("MQTT LINK cmnd/heater STREAM sent MAXLEN 1000");
    MUST("RULE CREATE hot WHEN 't > 80' SEVERITY critical MAXLEN 50 DESIRE heater '{\"switch\":\"off\"}' "
         "'{\"switch\":\"on\"}'");
}

static void a_cut_out_goes_first(void **state)
{
    add_cut_out();
    add_rules();
    write_all(1);
    MUST("TS.ADD temperature-399 * 95");
    pass_s(1);
    assert_non_null(strstr(say("XRANGE sent - +"), "OFF"));
}

static void a_short_cut_out_still_trips(void **state)
{
    add_cut_out();
    for (int i = 0; i < RULES; i++) MUST("RULE CREATE r%d WHEN 't > 500' SEVERITY critical", i);
    for (int i = 0; !strstr(say("RULE INFO hot"), "failing"); i++)
        MUST("TS.ADD temperature-%d * 1 HOLD 1h LABELS __name__ t", i);
    pass_s(15 * 60);
    MUST("TS.ADD temperature-0 * 95");
    pass_s(1);
    assert_non_null(strstr(say("XRANGE sent - +"), "OFF"));
    for (int i = 0; i < RULES; i++) MUST("RULE DROP r%d", i);
    pass_s(60);
    assert_null(strstr(say("RULE INFO hot"), "failing"));
    assert_null(strstr(say("XRANGE sent - +"), "ON"));
}

static void level_5_has_no_bound_and_its_tracks_stay(void **state)
{
    site.w.node->env.level = site.w.node->spaces.cache.known.level = SK_LEVEL_5;
    add_rules();
    int count = 0;
    while (say("TS.ADD temperature-%d * 1 HOLD 1h LABELS __name__ t", count)[0] != '-') count++;
    site_cut_power(SK_S);
    pass_s(60);
    assert_int_equal(site.w.node->env.level, SK_LEVEL_6);
    assert_int_equal(field_of("RULE INFO r39", "series"), count);
    assert_null(strstr(say("RULE INFO r39"), "failing"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(series_come_first, open_small, site_close),
        cmocka_unit_test_setup_teardown(rules_come_first, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_storm_of_alarms_stops_no_readings, open_small, site_close),
        cmocka_unit_test_setup_teardown(nor_does_the_silence_of_all, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_rule_that_is_narrow_again_needs_no_room, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_rule_that_has_given_up_its_tracks_rests, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_cut_out_goes_first, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_short_cut_out_still_trips, open_small, site_close),
        cmocka_unit_test_setup_teardown(level_5_has_no_bound_and_its_tracks_stay, open_small, site_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
