// Machines start with clocks that are apart. Mostly they are three of five: one is right, one has an old date, and one is
// an hour ahead.
#include <stdlib.h>
#include "node/members/wall.h"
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

// All clocks leap by a year, and stand still in a power cut. The step back is then no measure of the reading's error.
static void another_space_shifts_no_reading_by_an_outage(void **state)
{
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g));
    group_run(&g, SK_S);
    assert_string_equal(say(&g, RIGHT, "SPACE CREATE far PREFIX far/ PROTOCOL raft"), "+OK\r\n");
    long long time_ms = 0;
    for (int64_t years = 0; years < 2; years++) {
        for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = years * 365 * 24 * HOUR_MS;
        group_run(&g, 3 * SK_S);
        (void)stamp(&g, "TS.ADD s * 1");
        time_ms = stamp(&g, "TS.ADD far/s * 1");
    }
    group_run(&g, 3 * SK_S);
    for (sk_node_id id = 1; id <= 3; id++) group_stop(&g, id);
    g.now += HOUR_MS * SK_MS;
    for (sk_node_id id = 1; id <= 3; id++) {
        g.nodes[id].wall_error_ms -= HOUR_MS;
        group_start(&g, id);
    }
    group_run(&g, 5 * SK_S);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = 0;
    group_run(&g, 10 * SK_S);
    assert_int_equal(stamp(&g, "TS.GET far/s"), time_ms);
    assert_true(has_note(&g, "far/s", time_ms));
    assert_true(llabs(stamp(&g, "TS.ADD far/s * 2") - group_wall_ms(&g)) < 1000);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(it_does_not_take_the_others_along),
                                       cmocka_unit_test(it_ends_no_key_early),
                                       cmocka_unit_test(another_space_shifts_no_reading_by_an_outage),
                                       cmocka_unit_test(a_doubtful_clock_tips_no_vote_to_go_back),
                                       cmocka_unit_test(a_time_to_live_counts_from_the_later_clock),
                                       cmocka_unit_test(a_mergeable_series_does_not_go_back),
                                       cmocka_unit_test(its_samples_have_the_note_only_if_that_clock_was_ahead),
                                       cmocka_unit_test(a_stamp_by_a_peers_wrong_clock_has_the_note)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
