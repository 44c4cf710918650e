// Machines start with clocks that are apart. Mostly they are three of five: one is right, one has an old date, and one is
// an hour ahead.
#include <stdlib.h>
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "test/support/group.h"

enum { RIGHT = 1, OLD, AHEAD, NODES = 5, HOUR_MS = 3600 * 1000 };

static const char *say(group *g, sk_node_id id, const char *command)
{
    static char reply[200];
    connection client = {0};
    group_connect(g, id, &client);
    snprintf(reply, sizeof reply, "%s", group_ask(g, id, &client, command));
    group_disconnect(g, id, &client);
    return reply;
}

static void cut_power(group *g)
{
    group_prepare(g, NODES);
    group_open(g);
    GROUP_UNTIL(g, group_leader(g));
    group_run(g, SK_S);
    assert_int_equal(say(g, RIGHT, "TS.ADD s * 1")[0], ':');
    assert_string_equal(say(g, RIGHT, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt"), "+OK\r\n");
    assert_string_equal(say(g, RIGHT, "SPACE CREATE locks PREFIX locks/ PROTOCOL paxos"), "+OK\r\n");
    group_run(g, SK_S);
    assert_string_equal(say(g, RIGHT, "SET edge/k v EX 600"), "+OK\r\n");
    group_run(g, SK_S);
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(g, id);
    g->nodes[OLD].wall_error_ms = -HOUR_MS;
    g->nodes[AHEAD].wall_error_ms = HOUR_MS;
    for (sk_node_id id = RIGHT; id <= AHEAD; id++) group_start(g, id);
}

static void it_does_not_take_the_others_along(void **state)
{
    group g;
    cut_power(&g);
    for (sk_ns end = g.now + 5 * SK_S; g.now < end; group_turn(&g))
        assert_true((int64_t)sk_wall_look(&g.nodes[RIGHT].w.node->members).now_ms <= group_wall_ms(&g) + 1000);
    assert_true(group_space(&g, RIGHT)->clock.is_guess);
    group_close(&g);
}

static void it_ends_no_key_early(void **state)
{
    group g;
    cut_power(&g);
    group_run(&g, 5 * SK_S);
    char command[80];
    snprintf(command, sizeof command, "SET locks/k v PXAT %lld", (long long)group_wall_ms(&g) + 600 * 1000);
    assert_string_equal(say(&g, AHEAD, command), "+OK\r\n");
    for (sk_node_id id = RIGHT; id <= AHEAD; id++) {
        assert_in_range(strtoll(say(&g, id, "TTL edge/k") + 1, NULL, 10), 590, 600);
        assert_in_range(strtoll(say(&g, id, "TTL locks/k") + 1, NULL, 10), 595, 605);
    }
    group_close(&g);
}

// The opposite: two of three return after two hours, and the later clock is the right one.
static void a_time_to_live_counts_from_the_later_clock(void **state)
{
    group g;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = -2 * HOUR_MS;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_run(&g, SK_S);
    assert_int_equal(say(&g, RIGHT, "TS.ADD s * 1")[0], ':');
    assert_string_equal(say(&g, RIGHT, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt"), "+OK\r\n");
    group_run(&g, SK_S);
    for (sk_node_id id = 1; id <= 3; id++) group_stop(&g, id);
    g.nodes[RIGHT].wall_error_ms = 0;
    g.nodes[OLD].wall_error_ms = -HOUR_MS;
    for (sk_node_id id = RIGHT; id <= OLD; id++) group_start(&g, id);
    group_run(&g, 5 * SK_S);
    assert_string_equal(say(&g, RIGHT, "SET edge/k v EX 600"), "+OK\r\n");
    g.nodes[OLD].wall_error_ms = 0;
    group_run(&g, 5 * SK_S);
    assert_in_range(strtoll(say(&g, RIGHT, "TTL edge/k") + 1, NULL, 10), 590, 600);
    group_close(&g);
}

// The machine with the right clock starts two hours after a power cut, and then others whose clocks are behind.
static void start_alone(group *g, size_t count)
{
    group_prepare(g, count);
    for (sk_node_id id = 1; id <= count; id++) g->nodes[id].wall_error_ms = -2 * HOUR_MS;
    group_open(g);
    GROUP_UNTIL(g, group_leader(g));
    group_run(g, SK_S);
    assert_int_equal(say(g, RIGHT, "TS.ADD s * 1")[0], ':');
    (void)say(g, RIGHT, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt");
    (void)say(g, RIGHT, "SPACE CREATE gw PREFIX gw/ PROTOCOL primary OPTION nodes 1 failover manual");
    group_run(g, 3 * SK_S);
    for (sk_node_id id = 1; id <= count; id++) group_stop(g, id);
    g->nodes[RIGHT].wall_error_ms = 0;
    g->nodes[2].wall_error_ms = -HOUR_MS;
    g->nodes[3].wall_error_ms = -3 * HOUR_MS;
    group_start(g, RIGHT);
    group_run(g, 3 * SK_S);
}

static long long stamp(group *g, const char *command)
{
    const char *reply = strchr(say(g, RIGHT, command), ':');
    assert_non_null(reply);
    return strtoll(reply + 1, NULL, 10);
}

static bool has_note(group *g, const char *key, long long time_ms)
{
    char command[80];
    snprintf(command, sizeof command, "TS.RANGE %s %lld %lld NOTES", key, time_ms, time_ms);
    return strstr(say(g, RIGHT, command), "guess");
}

static void a_mergeable_series_does_not_go_back(void **state)
{
    for (size_t count = 3; count <= NODES; count++) {
        group g;
        start_alone(&g, count);
        (void)stamp(&g, "TS.ADD edge/t * 1");
        for (sk_node_id id = 2; id <= count / 2 + 1; id++) {
            group_start(&g, id);
            group_run(&g, 5 * SK_S);
            assert_true(llabs(stamp(&g, "TS.ADD edge/t * 2") - group_wall_ms(&g)) < 1000);
            assert_true(llabs(stamp(&g, "TS.MADD edge/t * 3") - group_wall_ms(&g)) < 1000);
        }
        char command[80];
        long long brought_ms = group_wall_ms(&g) - HOUR_MS;
        snprintf(command, sizeof command, "TS.ADD edge/t %lld 4", brought_ms);
        assert_int_equal(stamp(&g, command), brought_ms);
        group_close(&g);
    }
}

// The later clock may be the wrong one just as well.
static void its_samples_have_the_note_only_if_that_clock_was_ahead(void **state)
{
    for (int true_hour = -1; true_hour <= 0; true_hour++) {
        group g;
        start_alone(&g, 3);
        long long times_ms[2] = {stamp(&g, "TS.ADD edge/t * 1")};
        group_start(&g, 2);
        group_run(&g, 20 * SK_S);
        times_ms[1] = stamp(&g, "TS.ADD edge/t * 2");
        g.nodes[1].wall_error_ms = g.nodes[2].wall_error_ms = (int64_t)true_hour * HOUR_MS;
        group_run(&g, 10 * SK_S);
        for (size_t i = 0; i < 2; i++) assert_int_equal(has_note(&g, "edge/t", times_ms[i]), true_hour != 0);
        group_close(&g);
    }
}

static void a_stamp_by_a_peers_wrong_clock_has_the_note(void **state)
{
    group g;
    start_alone(&g, NODES);
    (void)stamp(&g, "TS.ADD gw/t * 1");
    group_start(&g, 2);
    group_run(&g, 20 * SK_S);
    long long time_ms = stamp(&g, "TS.ADD gw/t * 2");
    g.nodes[2].wall_error_ms = 0;
    group_run(&g, 10 * SK_S);
    assert_true(has_note(&g, "gw/t", time_ms));
    group_close(&g);
}

// One clock has always been behind, so it is not doubtful. Another comes back with the same old date.
static void a_doubtful_clock_tips_no_vote_to_go_back(void **state)
{
    group g;
    group_prepare(&g, 3);
    g.nodes[3].wall_error_ms = -HOUR_MS;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_run(&g, SK_S);
    long long first_ms = strtoll(say(&g, RIGHT, "TS.ADD s * 1") + 1, NULL, 10);
    group_run(&g, 2 * SK_S);
    group_stop(&g, OLD);
    g.nodes[OLD].wall_error_ms = -HOUR_MS;
    group_start(&g, OLD);
    group_run(&g, 10 * SK_S);
    assert_in_range(strtoll(say(&g, RIGHT, "TS.ADD t * 1") + 1, NULL, 10), first_ms, group_wall_ms(&g) + 1000);
    group_close(&g);
}

// ---- Three machines whose date leaps ahead, and is put right after a power cut of an hour ----

static const int64_t year_ms = (int64_t)365 * 24 * HOUR_MS;

static enum sk_clock_source from_server(sk_node_host *host)
{
    return SK_CLOCK_FROM_SERVER;
}

static void serve_time(group *g)
{
    static sk_node_host_ops ops;
    ops = group_host_ops;
    ops.clock_source = from_server;
    for (sk_node_id id = 1; id <= 3; id++) g->nodes[id].w.host.ops = &ops;
}

static void set_clocks(group *g, int64_t error_ms)
{
    for (sk_node_id id = 1; id <= 3; id++) g->nodes[id].wall_error_ms = error_ms;
}

// Returns the time of the reading in the other space.
static long long report(group *g)
{
    group_run(g, 3 * SK_S);
    (void)stamp(g, "TS.ADD s * 1");
    long long time_ms = stamp(g, "TS.ADD far/s * 1");
    group_run(g, 3 * SK_S);
    return time_ms;
}

static void open_with_far_space(group *g)
{
    group_prepare(g, 3);
    group_open(g);
    GROUP_UNTIL(g, group_leader(g));
    group_run(g, SK_S);
    assert_string_equal(say(g, RIGHT, "SPACE CREATE far PREFIX far/ PROTOCOL raft"), "+OK\r\n");
    (void)report(g);
}

static void stop_for_an_hour(group *g)
{
    for (sk_node_id id = 1; id <= 3; id++) {
        if (g->nodes[id].w.node) group_stop(g, id);
    }
    g->now += HOUR_MS * SK_MS;
}

static void return_after_an_hour(group *g, int64_t error_ms)
{
    stop_for_an_hour(g);
    set_clocks(g, error_ms);
    for (sk_node_id id = 1; id <= 3; id++) group_start(g, id);
}

static void expect_it_stays(group *g, long long time_ms)
{
    group_run(g, 10 * SK_S);
    assert_int_equal(stamp(g, "TS.GET far/s"), time_ms);
    assert_true(has_note(g, "far/s", time_ms));
    long long next_ms = stamp(g, "TS.ADD far/s * 2");
    assert_true(llabs(next_ms - group_wall_ms(g)) < 1000);
    assert_false(has_note(g, "far/s", next_ms));
}

// The clocks stand still in the power cut. The step back is then no measure of the reading's error.
static void another_space_shifts_no_reading_by_an_outage(void **state)
{
    for (int leap_ends_guess = 0; leap_ends_guess < 2; leap_ends_guess++) {
        group g;
        open_with_far_space(&g);
        if (leap_ends_guess) {
            return_after_an_hour(&g, -2 * HOUR_MS);
            assert_string_equal(say(&g, RIGHT, "SET k v"), "+OK\r\n");
            assert_string_equal(say(&g, RIGHT, "SET far/k v"), "+OK\r\n");
        }
        set_clocks(&g, year_ms);
        long long time_ms = report(&g);
        return_after_an_hour(&g, year_ms - HOUR_MS);
        group_run(&g, 5 * SK_S);
        set_clocks(&g, 0);
        expect_it_stays(&g, time_ms);
        group_close(&g);
    }
}

// To a machine that has missed the leap, the server's time is no fall. So the site returns without a guess.
static void a_time_server_measures_no_outage_from_a_date_ahead(void **state)
{
    group g;
    open_with_far_space(&g);
    group_stop(&g, 3);
    group_run(&g, 3 * SK_S);
    set_clocks(&g, year_ms);
    long long time_ms = report(&g);
    serve_time(&g);
    return_after_an_hour(&g, 0);
    expect_it_stays(&g, time_ms);
    group_close(&g);
}

// The guess ends as soon as it has begun.
static void a_space_that_misses_the_guess_steps_back_too(void **state)
{
    group g;
    open_with_far_space(&g);
    long long early_ms = stamp(&g, "TS.ADD far/week * 1 RETENTION 604800000");
    set_clocks(&g, year_ms);
    long long time_ms = report(&g);
    (void)stamp(&g, "TS.ADD far/week * 2");
    serve_time(&g);
    return_after_an_hour(&g, 0);
    expect_it_stays(&g, time_ms);
    assert_int_equal(stamp(&g, "TS.RANGE far/week - +"), early_ms);
    // Uplinks and rules know only the record of their own space.
    const sk_space *far = g.nodes[RIGHT].w.node->spaces.list[SK_SPACE_DEFAULT + 1];
    sk_time_period ahead;
    assert_true(sk_time_period_after(sk_time_record(sk_keyspace_of(far->machine)), SK_PERIOD_AHEAD, 0, &ahead));
    assert_in_range(time_ms, ahead.from_ms, ahead.to_ms);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_does_not_take_the_others_along),
                                       cmocka_unit_test(it_ends_no_key_early),
                                       cmocka_unit_test(another_space_shifts_no_reading_by_an_outage),
                                       cmocka_unit_test(a_time_server_measures_no_outage_from_a_date_ahead),
                                       cmocka_unit_test(a_space_that_misses_the_guess_steps_back_too),
                                       cmocka_unit_test(a_doubtful_clock_tips_no_vote_to_go_back),
                                       cmocka_unit_test(a_time_to_live_counts_from_the_later_clock),
                                       cmocka_unit_test(a_mergeable_series_does_not_go_back),
                                       cmocka_unit_test(its_samples_have_the_note_only_if_that_clock_was_ahead),
                                       cmocka_unit_test(a_stamp_by_a_peers_wrong_clock_has_the_note)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
