// Rules that read more series than their leader has memory for (site/rules/node/budget.h).
#include "test/support/timed_node.h"

#include "site/rules/node/delta_coder.h"

enum { SERIES = 200, MEMORY = 512 * 1024, FITTING = 8, TOO_MANY = 100 };

static void pass_s(int seconds)
{
    run_when_due(&site.w, (sk_ns)seconds * SK_S);
}

static void add_series(const char *name, int from, int end)
{
    for (int i = from; i < end; i++) MUST("TS.ADD ann:%s%d * 1 HOLD 10d LABELS __name__ %s n %d", name, i, name, i);
}

static int open_small(void **state)
{
    site_open(state);
    site.w.node->env.config.rules_memory = MEMORY;
    MUST("ACL SETUSER ann on >word ~ann* +@read +@write +@connection +rule");
    add_series("t", 0, SERIES);
    return 0;
}

static void add_anns_rules(int count)
{
    MUST("AUTH ann word");
    for (int i = 0; i < count; i++) MUST("RULE CREATE ann%d WHEN 't + 0 > 5' TO ann-events%d", i, i);
    MUST("AUTH default any");
    pass_s(30);
}

static bool fails(const char *name, int number)
{
    const char *info = say("RULE INFO %s%d", name, number);
    return strstr(info, "failing") && strstr(info, "node-memory-max");
}

static void packing_loses_nothing(void **state)
{
    enum { COUNT = 50, SIZE = 764 };
    uint8_t all[COUNT][SIZE] = {0}, one[SIZE];
    sk_delta_coder written = {0}, read = {0};
    sk_buffer bytes = {0};
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (size_t i = 0; i < COUNT; i++) {
        for (size_t k = 0; k < i; k++) all[i][sk_prng_below(&prng, SIZE)] = (uint8_t)(0x80 >> k % 8);
        sk_delta_coder_write(&written, all[i], SIZE, &bytes);
    }
    sk_reader reader = sk_reader_make(sk_buffer_slice(&bytes));
    for (size_t i = 0; i < COUNT; i++) {
        sk_delta_coder_read(&read, &reader, one, SIZE);
        assert_memory_equal(one, all[i], SIZE);
    }
    sk_buffer_deinit(&bytes);
}

static void packed_rules_miss_no_peak_and_no_silence(void **state)
{
    MUST("RULE CREATE plain WHEN 't > 50' SEVERITY warning");
    add_anns_rules(FITTING);
    MUST("TS.ADD ann:t7 * 9");
    wait_ms(10);
    MUST("TS.ADD ann:t7 * 1");
    pass_s(11);
    for (int i = 0; i < FITTING; i++) assert_string_equal(say("XLEN ann-events%d", i), ":2\r\n");
    MUST("TS.ADD dying * 1 HOLD 1m LABELS __name__ t");
    pass_s(15 * 60);
    assert_non_null(strstr(say("ALARM LIST"), "dying"));
}

// One entry with `count` other writes. `readings` are a script's calls of add(key, age_ms, value).
static void flood(int count, const char *readings)
{
    MUST("EVAL 'local function add(key, age, value) redis.call(\"TS.ADD\", key, %" PRId64 " - age, value) end %s "
         "for i = %d, 1, -1 do add(\"flood\", i, 1) end' 0",
         true_ms(), readings, count);
}

static void check_peaks_among(int count)
{
    const char *queries[] = {"t{n=\"7\"} + 0 > 5", "t{n=\"8\"} + 0 > 5", "max_over_time(t{n=\"9\"}[1m]) + 0 > 5",
                             "min(t) < 1", "t{n=~\"7|10.*\"} + 0 > 5"};
    MUST("TS.CREATE flood");
    for (int i = 0; i < 5; i++) MUST("RULE CREATE r%d WHEN '%s' UNKNOWN off TO events%d", i, queries[i], i);
    pass_s(15 * 60);
    flood(count, "add(\"ann:t7\", 2, 9) add(\"ann:t7\", 1, 1) add(\"ann:t8\", 1, 1) add(\"ann:t8\", 300000, 9) "
                 "add(\"ann:t9\", 300000, 9) add(\"ann:t9\", 1, 1) add(\"ann:t6\", 2, 0) add(\"ann:t6\", 1, 1)");
    MUST("TS.ADD ann:t7 * 2");
    for (int round = 0; round < 2; round++) { // the second gap repeats no alarm
        pass_s(60);
        for (int i = 0; i < 5; i++) assert_string_equal(say("XLEN events%d", i), ":2\r\n");
        if (!round) flood(count, "");
    }
}

static void a_long_entry_hides_no_peak(void **state)
{
    check_peaks_among(10 * 1000);
}

static void a_gap_in_the_journal_hides_no_peak(void **state)
{
    check_peaks_among(30 * 1000);
}

static void the_greedy_users_rules_fail_and_recover(void **state)
{
    bool has_failed[TOO_MANY];
    add_anns_rules(TOO_MANY);
    MUST("RULE CREATE small WHEN 't{n=\"7\"} + 0 > 5' TO small-events");
    MUST("RULE CREATE broad WHEN 't + 0 > 5' TO broad-events");
    pass_s(30);
    MUST("TS.ADD ann:t7 * 9");
    wait_ms(100);
    assert_string_equal(say("XLEN small-events"), ":1\r\n");
    pass_s(90);
    assert_string_equal(say("XLEN broad-events"), ":1\r\n");
    for (int i = 0; i < TOO_MANY; i++) has_failed[i] = fails("ann", i);
    assert_true(has_failed[TOO_MANY - 1]);
    pass_s(130);
    for (int i = 0; i < TOO_MANY; i++) assert_int_equal(fails("ann", i), has_failed[i]);
    for (int i = 0; i < TOO_MANY - 1; i++) MUST("RULE DROP ann%d", i);
    pass_s(80);
    assert_false(fails("ann", TOO_MANY - 1));
    // Its failure and the end of that are told too.
    assert_string_equal(say("XLEN ann-events%d", TOO_MANY - 1), ":3\r\n");
    assert_non_null(strstr(say("XRANGE ann-events%d - + COUNT 1", TOO_MANY - 1), "node-memory-max"));
    assert_non_null(strstr(say("XRANGE ann-events%d - +", TOO_MANY - 1), "n=\"7\""));
}

static void a_cut_out_without_memory_holds(void **state)
{
    MUST("DEVICE ADD heater");
    MUST("DEVICE ENTITY heater switch COMMAND cmnd/heater SEND on ON SEND off OFF");
    MUST("MQTT LINK cmnd/heater STREAM sent MAXLEN 1000");
    MUST("TS.ADD air * 8 HOLD 10d LABELS __name__ air");
    MUST("TS.ADD ann:t7 * 95");
    MUST("RULE CREATE frost WHEN 'air < 4' DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}' SWITCHONLY");
    MUST("RULE CREATE hot0 WHEN 'max(t) > 80' SEVERITY critical DESIRE heater '{\"switch\":\"off\"}' "
         "'{\"switch\":\"on\"}'");
    pass_s(30);
    MUST("TS.ADD air * 2");
    add_series("t", SERIES, 2 * SERIES);
    pass_s(15 * 60);
    assert_true(fails("hot", 0));
    assert_non_null(strstr(say("ALARM LIST"), "node-memory-max"));
    for (int i = SERIES; i < 2 * SERIES; i++) MUST("DEL ann:t%d", i);
    pass_s(90);
    assert_false(fails("hot", 0));
    assert_null(strstr(say("XRANGE sent - +"), "ON"));
    MUST("TS.ADD ann:t7 * 20");
    pass_s(30);
    assert_non_null(strstr(say("XRANGE sent - +"), "ON"));
}

static void queries_do_not_fill_their_space(void **state)
{
    const sk_keyspace *keyspace = sk_keyspace_of(site.w.node->spaces.list[SK_SPACE_DEFAULT]->machine);
    site.w.node->env.config.rules_memory = 1000 * MEMORY;
    MUST("SPACE ALTER default OPTION memory-max 1mb");
    add_anns_rules(3 * TOO_MANY);
    assert_false(sk_keyspace_is_full(keyspace, 256 * 1024));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packing_loses_nothing),
        cmocka_unit_test_setup_teardown(packed_rules_miss_no_peak_and_no_silence, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_long_entry_hides_no_peak, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_gap_in_the_journal_hides_no_peak, open_small, site_close),
        cmocka_unit_test_setup_teardown(the_greedy_users_rules_fail_and_recover, open_small, site_close),
        cmocka_unit_test_setup_teardown(a_cut_out_without_memory_holds, open_small, site_close),
        cmocka_unit_test_setup_teardown(queries_do_not_fill_their_space, open_small, site_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
