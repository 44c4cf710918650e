// The next leader of a cluster judges gaps and edits as the last one would have.
#include "test/support/group.h"

#define STOPS_BOILER "DESIRE boiler '{\"switch\":\"off\"}' '{\"switch\":\"on\"}'"

static sk_node_id leader_by(group *g, sk_node_id id)
{
    return sk_spaces_find(&g->nodes[id].w.node->spaces, SK_SPACE_DEFAULT)->status.leader;
}

// Returns whether the reply of node 3 has that text.
static bool replies(group *g, const char *line, const char *text)
{
    connection client;
    group_connect(g, 3, &client);
    const char *reply = group_ask(g, 3, &client, line);
    if (reply[0] == '-') fail_msg("%s: %s", line, reply);
    bool has = strstr(reply, text);
    group_disconnect(g, 3, &client);
    return has;
}

static void call(group *g, const char *line)
{
    (void)replies(g, line, "");
}

static void open_site(group *g)
{
    group_prepare(g, 3);
    g->level = SK_LEVEL_6;
    group_open(g);
    GROUP_UNTIL(g, leader_by(g, 3) == 1);
    call(g, "SPACE ALTER default OPTION promql sensors");
    call(g, "DEVICE ADD boiler");
    call(g, "DEVICE ENTITY boiler switch COMMAND cmnd/boiler SEND on ON SEND off OFF");
    call(g, "MQTT LINK cmnd/boiler STREAM sent MAXLEN 100");
}

static void fail_over(group *g)
{
    group_stop(g, 1);
    GROUP_UNTIL(g, leader_by(g, 3) > 1);
}

static void report(group *g, const char *line, int times)
{
    for (int i = 0; i < times; i++) {
        call(g, line);
        group_run(g, 2 * SK_S);
    }
}

static void a_pause_of_the_readings_stops_no_pump(void **state)
{
    group g;
    open_site(&g);
    report(&g, "TS.ADD x * 90 HOLD 5s LABELS __name__ x", 16);
    call(&g, "RULE CREATE area WHEN 'integrate(x[30s]) > 2300' EVERY 1s TO told");
    call(&g, "RULE CREATE sum WHEN 'sum_over_time(x[30s]) > 1100' EVERY 1s SEVERITY critical TO told "
             "DESIRE boiler '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'");
    report(&g, "TS.ADD x * 90", 2);
    assert_true(replies(&g, "XRANGE sent - +", "ON"));
    group_run(&g, 14 * SK_S);
    report(&g, "TS.ADD x * 90", 1);
    fail_over(&g);
    report(&g, "TS.ADD x * 90", 5);
    assert_false(replies(&g, "XRANGE sent - +", "OFF"));
    assert_false(replies(&g, "XRANGE told - +", "resolved"));
    report(&g, "TS.ADD x * 0", 2);
    assert_true(replies(&g, "XRANGE sent - +", "OFF"));
    group_close(&g);
}

static void a_cool_reading_releases_no_critical_cut_out(void **state)
{
    group g;
    open_site(&g);
    call(&g, "TS.ADD x * 90 HOLD change LABELS __name__ x");
    call(&g, "RULE CREATE cut WHEN 'avg_over_time(x[2h]) > 60' EVERY 1s SEVERITY critical TO told " STOPS_BOILER);
    group_run(&g, 3 * SK_S);
    assert_true(replies(&g, "XRANGE sent - +", "OFF"));
    for (sk_node_id id = 1; id <= 3; id++) group_stop(&g, id);
    g.now += 3600 * SK_S;
    for (sk_node_id id = 1; id <= 3; id++) group_start(&g, id);
    GROUP_UNTIL(&g, leader_by(&g, 3) == 1);
    report(&g, "TS.ADD x * 10", 1);
    fail_over(&g);
    group_run(&g, 20 * SK_S);
    assert_false(replies(&g, "XRANGE sent - +", "ON"));
    group_close(&g);
}

static void a_probe_that_is_edited_away_in_a_pause_is_told_and_latches(void **state)
{
    group g;
    open_site(&g);
    call(&g, "TS.ADD casing * 95 HOLD 1d LABELS __name__ t room cellar id casing");
    call(&g, "TS.ADD tank * 50 HOLD 1d LABELS __name__ t room cellar id tank");
    call(&g, "RULE CREATE hot WHEN 'max(t{room=\"cellar\"}) > 80' UNKNOWN 1s TO told " STOPS_BOILER);
    group_run(&g, 3 * SK_S);
    assert_true(replies(&g, "XRANGE sent - +", "OFF"));
    call(&g, "RULE PAUSE hot");
    call(&g, "TS.ALTER tank LABELS __name__ t room attic id tank");
    call(&g, "TS.ADD casing * 50");
    fail_over(&g);
    call(&g, "RULE RESUME hot");
    group_run(&g, 15 * SK_S);
    assert_true(replies(&g, "DEVICE ORDERS boiler", "latched"));
    assert_true(replies(&g, "XRANGE told - +", "dropped"));
    assert_true(replies(&g, "XRANGE told - +", "(left) series tank"));
    group_close(&g);
}

// Its clock is half a minute slow and stamps in whole seconds.
static void report_slowly(group *g, int value, int times)
{
    for (int i = 0; i < times; i++) {
        char line[64];
        snprintf(line, sizeof line, "TS.ADD x %lld %d", (long long)(group_wall_ms(g) / 1000 - 30) * 1000, value);
        call(g, line);
        group_run(g, 1400 * SK_MS);
    }
}

static void follow_slow_clock(const char *rule)
{
    group g;
    char line[64];
    open_site(&g);
    call(&g, "TS.CREATE x LABELS __name__ x");
    call(&g, rule);
    report_slowly(&g, 90, 40);
    assert_true(replies(&g, "XRANGE sent - +", "OFF"));
    snprintf(line, sizeof line, "TS.ADD x %lld 50", (long long)group_wall_ms(&g) - 30000);
    group_run(&g, 20 * SK_S);
    call(&g, line);
    fail_over(&g);
    group_run(&g, 40 * SK_S);
    assert_false(replies(&g, "XRANGE sent - +", "ON"));
    report_slowly(&g, 50, 2);
    assert_true(replies(&g, "XRANGE sent - +", "ON"));
    group_close(&g);
}

static void a_slow_clock_releases_and_a_backlog_does_not(void **state)
{
    follow_slow_clock("RULE CREATE cut WHEN 'x > 80' SEVERITY critical TO told " STOPS_BOILER);
    follow_slow_clock("RULE CREATE cut WHEN 'max(x) > 80' SEVERITY critical TO told " STOPS_BOILER);
}

static void report_behind(group *g, int behind_ms, int value, int times)
{
    for (int i = 0; i < times; i++) {
        char line[64];
        snprintf(line, sizeof line, "TS.ADD x %lld %d", (long long)group_wall_ms(g) - behind_ms, value);
        call(g, line);
        group_run(g, 5 * SK_S);
    }
}

static void the_warning_of_mixed_windows_goes_on(void **state)
{
    group g;
    open_site(&g);
    call(&g, "TS.CREATE x HOLD 5m DUPLICATE_POLICY last LABELS __name__ x");
    call(&g, "RULE CREATE cut WHEN 'x > 80' WINDOW 20000 AGGREGATION avg SEVERITY critical TO told " STOPS_BOILER
             " SAFE off UNKNOWN 1s");
    call(&g, "RULE CREATE total WHEN 'x > 5000' WINDOW 20000 AGGREGATION sum UNKNOWN 1s TO totals");
    report_behind(&g, 0, 20, 24);
    report_behind(&g, 102500, 95, 8);
    assert_true(replies(&g, "XRANGE sent - +", "OFF"));
    assert_true(replies(&g, "XRANGE totals - +", "share its windows"));
    call(&g, "XTRIM sent MAXLEN 0");
    fail_over(&g);
    report_behind(&g, 102500, 95, 4);
    assert_true(replies(&g, "XLEN told", ":1\r"));
    assert_true(replies(&g, "XLEN totals", ":1\r"));
    assert_false(replies(&g, "XRANGE sent - +", "ON"));
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pause_of_the_readings_stops_no_pump),
        cmocka_unit_test(a_cool_reading_releases_no_critical_cut_out),
        cmocka_unit_test(a_probe_that_is_edited_away_in_a_pause_is_told_and_latches),
        cmocka_unit_test(a_slow_clock_releases_and_a_backlog_does_not),
        cmocka_unit_test(the_warning_of_mixed_windows_goes_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
