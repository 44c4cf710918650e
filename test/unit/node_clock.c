// What time does to keys: over changes of leader, outages and wrong wall clocks.
#include <stdlib.h>

#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "test/support/group.h"

static const int64_t year_ms = 31557600000;

// The raw reply, asked for through a connection of its own; valid until the next one.
static const char *ask_node(group *g, sk_node_id id, const char *format, ...) __attribute__((format(printf, 3, 4)));
static const char *ask_node(group *g, sk_node_id id, const char *format, ...)
{
    static char reply[200];
    char line[200];
    connection c;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    group_connect(g, id, &c);
    snprintf(reply, sizeof reply, "%s", group_ask(g, id, &c, line));
    group_disconnect(g, id, &c);
    return reply;
}

static int64_t ask_number(group *g, sk_node_id id, const char *line)
{
    const char *reply = ask_node(g, id, "%s", line);
    if (reply[0] != ':') fail_msg("%s: %s", line, reply);
    return strtoll(reply + 1, NULL, 10);
}

static void open_three_at(group *g, uint16_t level)
{
    group_prepare(g, 3);
    g->level = level;
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    group_run(g, SK_S);
}

static void open_three(group *g)
{
    open_three_at(g, SK_LEVEL);
}

static void stop_all(group *g)
{
    for (sk_node_id id = 1; id <= g->count; id++) group_stop(g, id);
}

static void start_all(group *g)
{
    for (sk_node_id id = 1; id <= g->count; id++) group_start(g, id);
    GROUP_UNTIL(g, group_leader(g));
}

static void near(int64_t found, int64_t wanted, int64_t apart)
{
    if (found < wanted - apart || found > wanted + apart)
        fail_msg("%lld instead of %lld", (long long)found, (long long)wanted);
}

// Nobody writes; every four seconds whoever leads ends, and starts again.
static void O06_a_time_to_live_runs_on_over_changes_of_leader(void **state)
{
    group g;
    open_three(&g);
    assert_string_equal(ask_node(&g, 2, "SET lock me PX 20000"), "+OK\r\n");
    sk_ns since = g.now;
    for (int i = 0; i < 4; i++) {
        group_run(&g, 3 * SK_S);
        sk_node_id leader = group_leader(&g);
        group_stop(&g, leader);
        group_run(&g, SK_S);
        group_start(&g, leader);
        GROUP_UNTIL(&g, group_leader(&g));
        int64_t left = 20000 - (int64_t)((g.now - since) / SK_MS);
        for (sk_node_id id = 1; id <= 3; id++) near(ask_number(&g, id, "PTTL lock"), left, 300);
    }
    assert_string_equal(ask_node(&g, 1, "GET lock"), "$2\r\nme\r\n");
    while (g.now < since + 20500 * SK_MS) group_turn(&g);
    for (sk_node_id id = 1; id <= 3; id++) assert_string_equal(ask_node(&g, id, "GET lock"), "$-1\r\n");
    group_close(&g);
}

// Whoever has just started knows of the clock what its log says. The others tell it more before it can lead alone.
static void O06_a_node_that_has_just_started_learns_the_time(void **state)
{
    group g;
    open_three(&g);
    ask_node(&g, 1, "SET lock me PX 60000");
    sk_ns since = g.now;
    group_run(&g, 10 * SK_S);
    for (sk_node_id id = 3; id >= 1; id--) { // an update of the nodes, one after another
        group_stop(&g, id);
        group_run(&g, SK_S);
        group_start(&g, id);
        group_run(&g, 3 * SK_S);
    }
    near(ask_number(&g, 2, "PTTL lock"), 60000 - (int64_t)((g.now - since) / SK_MS), 300);
    group_close(&g);
}

static void followers_keep_up_although_no_key_has_a_deadline(void **state)
{
    group g;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.lease.drift_ppm = 100000;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    ask_node(&g, 1, "SET k v");
    group_run(&g, 20 * SK_S);
    assert_string_equal(ask_node(&g, 2, "GET k"), "$1\r\nv\r\n");
    assert_in_range(sk_space_clock_now(&group_space(&g, 1)->clock) - sk_space_clock_now(&group_space(&g, 2)->clock), 0,
                    150);
    group_close(&g);
}

// Each entry is applied before the next one comes, a millisecond later. By itself the follower counts 82 ms in 100.
static void a_follower_counts_on_after_a_dense_run_of_entries(void **state)
{
    sk_env env = {.config.lease.drift_ppm = 100000};
    sk_members members = {.env = &env};
    sk_space_clock clock;
    sk_buffer bytes = {0};
    sk_space_clock_init(&clock, &members, NULL, SK_SPACE_FIRST_ID);
    for (uint64_t ms = 1; ms <= 2000; ms++) {
        sk_envelope envelope = {.clock_ms = ms};
        env.now = ms * SK_MS;
        sk_buffer_clear(&bytes);
        sk_envelope_write(&bytes, &envelope);
        sk_record entry = {.kind = SK_RECORD_ENTRY, .epoch = 1, .position = ms, .payload = sk_buffer_slice(&bytes)};
        sk_space_clock_logged(&clock, ms - 1, &entry);
        sk_space_clock_apply(&clock, ms, 1, &envelope);
    }
    env.now += 100 * SK_MS;
    assert_in_range(sk_space_clock_now(&clock), 2070, 2100);
    sk_space_clock_deinit(&clock);
    sk_buffer_deinit(&bytes);
}

static bool node_1_is_cut_off;

static enum post post_without_clocks(group *g, const letter *l)
{
    bool cut = node_1_is_cut_off && (l->from == 1 || l->to == 1);
    return cut || (l->frame.kind == SK_FRAME_CLOCK && l->frame.space == SK_SPACE_DEFAULT) ? POST_LOSE : POST_DELIVER;
}

// Clocks may differ by a tenth, and nobody tells of his for a minute: whoever follows counts less than the leader. When
// he leads, his count is right, by which keys are written from then on: the greater one of who led before must not end
// them.
static void O06_a_later_leader_is_right(void **state)
{
    group g;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.lease.drift_ppm = 100000;
    g.post = post_without_clocks;
    node_1_is_cut_off = false;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    ask_node(&g, 1, "SET first v PX 600000");
    group_run(&g, 60 * SK_S);
    int64_t ahead = (int64_t)sk_space_clock_now(&group_space(&g, 1)->clock) -
                    (int64_t)sk_space_clock_now(&group_space(&g, 2)->clock);
    near(ahead, 60000 * 2 / 11, 300);
    node_1_is_cut_off = true;
    GROUP_UNTIL(&g, group_leader(&g) > 1);
    sk_node_id second = group_leader(&g);
    ask_node(&g, second, "SET lock me PX 20000");
    sk_ns since = g.now;
    node_1_is_cut_off = false;
    group_run(&g, 2 * SK_S);
    group_stop(&g, second);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    int64_t left = 20000 - (int64_t)((g.now - since) / SK_MS);
    assert_in_range(ask_number(&g, 1, "PTTL lock"), left - 10, left + 2000);
    group_close(&g);
}

static void O07_an_outage_of_all_nodes_counts(void **state)
{
    group g;
    open_three(&g);
    ask_node(&g, 1, "SET short v PX 30000");
    ask_node(&g, 1, "SET day v PXAT %lld", (long long)group_wall_ms(&g) + 30000);
    ask_node(&g, 1, "SET long v PX 600000");
    sk_ns since = g.now;
    stop_all(&g);
    g.now += 60 * SK_S;
    start_all(&g);
    // At once: nobody sees them again.
    assert_string_equal(ask_node(&g, 2, "GET short"), "$-1\r\n");
    assert_string_equal(ask_node(&g, 2, "GET day"), "$-1\r\n");
    int64_t left = 600000 - (int64_t)((g.now - since) / SK_MS);
    assert_in_range(ask_number(&g, 3, "PTTL long"), left, left + 1000); // late, never early
    group_close(&g);
}

static enum post lose_system_time_of_3(group *g, const letter *l)
{
    bool lost = l->from == 3 && l->frame.kind == SK_FRAME_CLOCK && l->frame.space == SK_SPACE_SYSTEM;
    return lost ? POST_LOSE : POST_DELIVER;
}

// The leader needs node 3's time to outvote node 2's, and gets it only once node 3 has a key with a deadline.
static void O07_an_outage_counts_soon_after_the_first_deadline(void **state)
{
    for (sk_ns later = 0; later < 500 * SK_MS; later += 250 * SK_MS) {
        group g;
        group_prepare(&g, 3);
        g.post = lose_system_time_of_3;
        g.nodes[2].wall_error_ms = year_ms;
        group_open(&g);
        GROUP_UNTIL(&g, group_leader(&g) == 1);
        for (sk_ns end = g.now + later; g.now <= end; group_run(&g, 50 * SK_MS)) ask_node(&g, 1, "SET other v");
        ask_node(&g, 1, "SET short v PX 30000");
        for (int i = 0; i < 5; i++) ask_node(&g, 1, "GET other");
        group_run(&g, 50 * SK_MS);
        stop_all(&g);
        g.now += 60 * SK_S;
        g.post = NULL;
        start_all(&g);
        assert_string_equal(ask_node(&g, 1, "GET short"), "$-1\r\n");
        group_close(&g);
    }
}

static void O07_a_small_step_before_the_election_ends_nothing_early(void **state)
{
    for (int64_t step_ms = 100; step_ms < 1200; step_ms += 200) {
        group g;
        open_three(&g);
        sk_ns since = g.now;
        ask_node(&g, 1, "SET long v PX 600000");
        stop_all(&g);
        g.now += 60 * SK_S;
        for (sk_node_id id = 1; id <= 3; id++) group_start(&g, id);
        group_run(&g, 10 * SK_MS);
        assert_int_equal(group_leader(&g), 0);
        g.nodes[1].wall_error_ms = step_ms;
        GROUP_UNTIL(&g, group_leader(&g) == 1);
        int64_t found = ask_number(&g, 1, "PTTL long"), left = 600000 - (int64_t)((g.now - since) / SK_MS);
        assert_in_range(found, left, left + 1000);
        group_close(&g);
    }
}

// Who leads has a clock that is ten years ahead, before the outage, after it, or both: the two others say what time it
// is.
static void O07_one_wrong_clock_ends_nothing(void **state)
{
    for (int when = 1; when <= 3; when++) {
        group g;
        open_three(&g);
        g.nodes[1].wall_error_ms = when & 1 ? 10 * year_ms : 0;
        group_run(&g, 3 * SK_S);
        ask_node(&g, 1, "SET long v PX 600000");
        ask_node(&g, 1, "SET day v PXAT %lld", (long long)group_wall_ms(&g) + 600000);
        stop_all(&g);
        g.now += 60 * SK_S;
        g.nodes[1].wall_error_ms = when & 2 ? 10 * year_ms : 0;
        start_all(&g);
        group_run(&g, 3 * SK_S);
        near(ask_number(&g, 2, "PTTL long"), 537000, 4000);
        near(ask_number(&g, 2, "PTTL day"), 537000, 4000);
        group_close(&g);
    }
}

// Machines without a clock of their own begin in 1970, or where they ended, and are set right some time later. What was
// written meanwhile must not age by that: so the outage is lost.
static void O07_clocks_that_are_set_late_end_nothing_early(void **state)
{
    for (int begin = 0; begin < 2; begin++) {
        group g;
        open_three(&g);
        ask_node(&g, 1, "SET before v PX 600000");
        stop_all(&g);
        g.now += 60 * SK_S;
        for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = begin ? -60000 : -group_wall_ms(&g);
        start_all(&g);
        ask_node(&g, 2, "SET after v PX 30000");
        group_run(&g, 3 * SK_S);
        for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = 0;
        group_run(&g, 3 * SK_S);
        near(ask_number(&g, 2, "PTTL before"), 594000, 1000);
        near(ask_number(&g, 2, "PTTL after"), 24000, 300);
        group_close(&g);
    }
}

// After an outage two nodes come back that contradict each other: nobody knows how long it was. What is written then
// must not age by it later, when the clocks are right and the power fails for a moment more. Nor where only a follower
// is left that heard the count and not what was written.
static void O07_an_outage_that_nobody_could_measure(void **state)
{
    for (int entry_lost = 0; entry_lost < 2; entry_lost++) {
        group g;
        open_three(&g);
        ask_node(&g, 1, "SET before v PX 600000");
        stop_all(&g);
        g.now += 60 * SK_S;
        g.nodes[2].wall_error_ms = 1000000;
        group_start(&g, 1);
        group_start(&g, 2);
        GROUP_UNTIL(&g, group_leader(&g));
        if (entry_lost) {
            group_run(&g, 2 * SK_S);
            group_stop(&g, 1);
            group_start(&g, 3);
            GROUP_UNTIL(&g, group_leader(&g) > 1);
        }
        ask_node(&g, 2, "SET after v PX 500000");
        sk_ns since = g.now;
        for (sk_node_id id = 1; id <= 3; id++)
            if (g.nodes[id].w.node) group_stop(&g, id);
        g.nodes[2].wall_error_ms = 0;
        start_all(&g);
        group_run(&g, 3 * SK_S);
        int64_t left = 500000 - (int64_t)((g.now - since) / SK_MS);
        assert_in_range(ask_number(&g, 3, "PTTL after"), left - 10, left + 5000);
        group_close(&g);
    }
}

// Node 3 stays away, so the snapshots have an offset on which no majority has agreed. At level 6 the slow
// clock is also doubted, so only level 5 depends on that offset alone.
static void O08_a_wrong_clock_of_two_moves_no_time_after_a_snapshot(void **state)
{
    for (unsigned i = 0; i < 8; i++) {
        group g;
        open_three_at(&g, i < 4 ? SK_LEVEL_5 : SK_LEVEL);
        ask_node(&g, 1, "SET before v");
        g.nodes[1 + i % 2].wall_error_ms = i / 2 % 2 ? year_ms : -year_ms;
        stop_all(&g);
        for (int life = 0; life < 2; life++) {
            for (sk_node_id id = 1; id <= 2; id++) group_start(&g, id);
            GROUP_UNTIL(&g, group_leader(&g));
            ask_node(&g, 1, "SET day v PXAT %lld", (long long)group_wall_ms(&g) + 600000);
            near(ask_number(&g, 1, "PTTL day"), 600000, 10000);
            for (sk_node_id id = 1; id <= 2; id++) {
                assert_int_equal(group_space(&g, id)->clock.offset.source, SK_OFFSET_ALONE);
                ask_node(&g, id, "BGSAVE");
                GROUP_UNTIL(&g, group_facts(&g, id).snapshot_position == group_facts(&g, id).applied);
            }
            for (sk_node_id id = 1; id <= 2; id++) group_stop(&g, id);
        }
        group_close(&g);
    }
}

// All clocks are set while nodes run, and nobody writes: that is no outage, neither now nor later.
static void L07_clocks_that_are_set_expire_nothing(void **state)
{
    group g;
    open_three(&g);
    ask_node(&g, 1, "SET long v PX 600000");
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = 3600 * 1000;
    group_run(&g, 5 * SK_S);
    near(ask_number(&g, 2, "PTTL long"), 595000, 1000);
    stop_all(&g);
    g.now += 10 * SK_S;
    start_all(&g);
    group_run(&g, 3 * SK_S);
    near(ask_number(&g, 2, "PTTL long"), 582000, 3000);
    group_close(&g);
}

// ---- Mergeable spaces ----

static void open_mergeable(group *g, const char *protocol)
{
    open_three(g);
    assert_string_equal(ask_node(g, 1, "SPACE CREATE m PREFIX m/ PROTOCOL %s", protocol), "+OK\r\n");
    group_run(g, SK_S);
    for (int i = 0; i < 10; i++) {
        assert_string_equal(ask_node(g, (sk_node_id)(1 + i % 3), "SET m/%d v EX 3600", i), "+OK\r\n");
        ask_node(g, (sk_node_id)(1 + i % 3), "INCR m/count%d", i);
        ask_node(g, (sk_node_id)(1 + i % 3), "EXPIRE m/count%d 3600", i);
    }
    group_run(g, SK_S);
}

static void all_there(group *g)
{
    for (sk_node_id id = 1; id <= 3; id++) {
        for (int i = 0; i < 10; i++) assert_string_equal(ask_node(g, id, "GET m/%d", i), "$1\r\nv\r\n");
        assert_int_equal(ask_number(g, id, "EXISTS m/count1"), 1);
    }
}

// The clock of one node jumps while it runs, or is wrong when it starts; and is set right again. No date ends the node.
static void O08_one_wrong_clock_clears_nothing(void **state)
{
    static const int64_t errors_ms[] = {10 * 31557600000, 80 * 31557600000, 140 * 31557600000, -1700000000000,
                                        7200 * 1000};
    for (size_t i = 0; i < 2 * sizeof errors_ms / sizeof *errors_ms; i++) {
        group g;
        open_mergeable(&g, i % 2 ? "causal" : "crdt");
        if (i % 4 / 2) group_stop(&g, 3);
        g.nodes[3].wall_error_ms = errors_ms[i / 2];
        if (i % 4 / 2) {
            group_turn(&g);
            group_start(&g, 3);
        }
        group_run(&g, 2 * SK_S);
        assert_string_equal(ask_node(&g, 3, "INCR m/count1"), ":2\r\n");
        ask_node(&g, 3, "SET m/new v EX 100");
        all_there(&g);
        near(ask_number(&g, 1, "TTL m/new"), 100, 8);
        g.nodes[3].wall_error_ms = 0;
        group_run(&g, 2 * SK_S);
        all_there(&g);
        group_close(&g);
    }
}

// What is due is gone at every node in time, though one of them thinks that it is 1970.
static void O08_a_clock_that_is_behind_keeps_nothing(void **state)
{
    group g;
    open_mergeable(&g, "crdt");
    g.nodes[3].wall_error_ms = -1700000000000;
    group_run(&g, 2 * SK_S);
    ask_node(&g, 3, "SET m/short v PX 2000");
    ask_node(&g, 1, "SET m/other v PX 2000");
    assert_string_equal(ask_node(&g, 1, "GET m/short"), "$1\r\nv\r\n");
    group_run(&g, 3 * SK_S);
    for (sk_node_id id = 1; id <= 3; id++) {
        assert_string_equal(ask_node(&g, id, "GET m/short"), "$-1\r\n");
        assert_string_equal(ask_node(&g, id, "GET m/other"), "$-1\r\n");
    }
    group_close(&g);
}

// A node that was started alone cannot ask what time it is. What it gave deadlines itself does not pile up there; what
// others did is theirs.
static void O08_a_node_alone_clears_its_own(void **state)
{
    group g;
    open_three(&g);
    ask_node(&g, 1, "SPACE CREATE m PREFIX m/ PROTOCOL crdt");
    group_run(&g, SK_S);
    ask_node(&g, 1, "SET m/own v PX 5000");
    ask_node(&g, 2, "SET m/other v PX 5000");
    group_run(&g, SK_S);
    stop_all(&g);
    group_start(&g, 1);
    group_run(&g, 30 * SK_S);
    assert_string_equal(ask_node(&g, 1, "GET m/own"), "$-1\r\n");
    assert_string_equal(ask_node(&g, 1, "GET m/other"), "$-1\r\n");
    const sk_space *space = g.nodes[1].w.node->spaces.list[2];
    assert_int_equal(space->kind->facts(space->machine).keys, 2); // still there, should its clock be wrong
    group_run(&g, 50 * SK_S);
    assert_int_equal(space->kind->facts(space->machine).keys, 1);
    group_close(&g);
}

// ---- Paxos spaces ----

// Only two nodes are up, and they cannot tell whose clock is wrong.
static void P13_a_fast_clock_does_not_shorten_an_absolute_deadline(void **state)
{
    group g;
    open_three(&g);
    assert_string_equal(ask_node(&g, 1, "SPACE CREATE p PREFIX p/ PROTOCOL paxos"), "+OK\r\n");
    group_run(&g, SK_S);
    stop_all(&g);
    g.nodes[2].wall_error_ms = year_ms;
    group_start(&g, 1);
    group_start(&g, 2);
    group_run(&g, 2 * SK_S);
    assert_string_equal(ask_node(&g, 2, "SET p/k v PXAT %lld", (long long)group_wall_ms(&g) + 60000), "+OK\r\n");
    near(ask_number(&g, 1, "PTTL p/k"), 60000, 500);
    group_close(&g);
}

// Its turn began before the suspension, so its wall clock seems to leap ahead, and back in the next turn.
static void a_suspension_within_a_turn_leaves_no_clock_wrong(void **state)
{
    group g;
    open_three(&g);
    sk_members *members = &g.nodes[2].w.node->members;
    g.nodes[2].wall_error_ms = 60000;
    for (sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        uint32_t sets = g.nodes[peer->id].w.node->members.wall.sets;
        sk_wall_heard(members, peer, (uint64_t)group_wall_ms(&g) + 60000, sets, peer->wall.trust, 0);
    }
    g.nodes[2].wall_error_ms = 0;
    group_run(&g, SK_S);
    assert_false(sk_wall_look(members).own_wrong);
    for (size_t i = 0; i < members->peer_count; i++) near(members->peers[i].wall.ahead_ms, 0, 500);
    group_close(&g);
}

static int64_t site_error_ms(group *g, sk_node_id id)
{
    return (int64_t)sk_wall_look(group_space(g, id)->members).now_ms - group_wall_ms(g);
}

static void open_site_of_three(group *g)
{
    open_three_at(g, SK_LEVEL_6);
    ask_number(g, 1, "TS.ADD s * 1");
    group_run(g, 2 * SK_S);
}

static enum sk_clock_source from_server(sk_node_host *host)
{
    return SK_CLOCK_FROM_SERVER;
}

static void a_dead_machines_clock_holds_nobody_up(void **state)
{
    group g;
    open_site_of_three(&g);
    sk_node_host_ops served = *g.nodes[1].w.host.ops;
    served.clock_source = from_server;
    for (sk_node_id id = 1; id <= 3; id++) {
        g.nodes[id].w.host.ops = &served;
        g.nodes[id].wall_error_ms = 3600 * 1000;
    }
    group_run(&g, 3 * SK_S);
    ask_number(&g, 1, "TS.ADD s * 2");
    group_stop(&g, 3);
    g.nodes[1].wall_error_ms = g.nodes[2].wall_error_ms = 0;
    group_run(&g, 15 * SK_S);
    for (sk_node_id id = 1; id <= 2; id++) near(site_error_ms(&g, id), 0, 1000);
    group_close(&g);
}

static void one_wrong_clock_of_two_stamps_nothing(void **state)
{
    group g;
    open_site_of_three(&g);
    stop_all(&g);
    for (sk_node_id id = 1; id <= 2; id++) group_start(&g, id);
    GROUP_UNTIL(&g, group_leader(&g));
    for (sk_node_id wrong = 1; wrong <= 2; wrong++) {
        group_run(&g, 3 * SK_S);
        g.nodes[wrong].wall_error_ms = 3600 * 1000;
        group_run(&g, 3 * SK_S);
        for (sk_node_id id = 1; id <= 2; id++) near(site_error_ms(&g, id), 0, 1000);
        g.nodes[wrong].wall_error_ms = 0;
    }
    group_close(&g);
}

static enum sk_clock_source from_card(sk_node_host *host)
{
    return SK_CLOCK_FROM_CARD;
}

static enum sk_clock_source from_card_and_server(sk_node_host *host)
{
    return SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER;
}

// Its readings would lie ahead of later ones once the time is confirmed.
static void a_node_that_starts_first_keeps_no_lead_over_the_guess(void **state)
{
    group g;
    open_site_of_three(&g);
    sk_node_host_ops pi = *g.nodes[1].w.host.ops;
    pi.clock_source = from_card;
    stop_all(&g);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = -1800 * 1000;
    for (sk_node_id id = 3; id >= 1; id--) {
        group_start(&g, id);
        g.nodes[id].w.host.ops = &pi;
        if (id == 3) group_run(&g, 3 * SK_S);
    }
    GROUP_UNTIL(&g, group_leader(&g));
    group_run(&g, SK_S);
    for (sk_node_id id = 1; id <= 3; id++) {
        const sk_space_clock *clock = &group_space(&g, id)->clock;
        assert_true(clock->is_guess);
        near((int64_t)sk_wall_look(clock->members).now_ms, (int64_t)sk_space_clock_now(clock) + clock->offset.ms, 100);
    }
    group_close(&g);
}

// A time server puts all clocks forward, and deadlines must lose that time.
static void expect_step_to_count(group *g, const sk_node_host_ops *served)
{
    const int64_t step_ms = 8 * 3600 * 1000;
    for (sk_node_id id = 1; id <= 3; id++) {
        g->nodes[id].w.host.ops = served;
        g->nodes[id].wall_error_ms += step_ms;
    }
    GROUP_UNTIL(g, group_leader(g));
    group_run(g, 15 * SK_S);
    sk_outage latest = sk_outage_latest(sk_keyspace_of(group_space(g, group_leader(g))->machine));
    near((int64_t)latest.lost_ms, step_ms, 1000);
}

static void a_new_leader_knows_that_the_clocks_have_stood_still(void **state)
{
    group g;
    open_site_of_three(&g);
    sk_node_host_ops served = *g.nodes[1].w.host.ops;
    served.clock_source = from_server;
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].w.host.ops = &served;
    ask_node(&g, 1, "SET lock me EX 600"); // without any deadline, an idle site logs no step
    group_run(&g, 2 * SK_S);
    group_stop(&g, group_leader(&g));
    expect_step_to_count(&g, &served);
    group_close(&g);
}

// By the clocks, the outage is too short to be entered, or lasts for a minute. Then the followers go on, or restart from
// their logs, or from snapshots.
static void a_new_leader_knows_that_the_return_was_presumed(void **state)
{
    for (int i = 0; i < 6; i++) {
        group g;
        open_site_of_three(&g);
        sk_node_host_ops served = *g.nodes[1].w.host.ops;
        served.clock_source = from_server;
        ask_node(&g, 1, "MQTT PUBLISH heat on RETAIN EX 600");
        stop_all(&g);
        for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].wall_error_ms = i % 2 ? 60 * 1000 : 0;
        start_all(&g);
        group_run(&g, 3 * SK_S);
        for (sk_node_id id = 1; id <= 3 && i >= 2; id++) {
            if (id == group_leader(&g)) continue;
            if (i >= 4) {
                ask_node(&g, id, "BGSAVE");
                GROUP_UNTIL(&g, group_facts(&g, id).snapshot_position == group_facts(&g, id).applied);
            }
            group_stop(&g, id);
            group_start(&g, id);
            group_run(&g, 3 * SK_S);
        }
        group_stop(&g, group_leader(&g));
        GROUP_UNTIL(&g, group_leader(&g));
        group_run(&g, 3 * SK_S);
        assert_non_null(strstr(ask_node(&g, group_leader(&g), "MQTT GET #"), "heat"));
        expect_step_to_count(&g, &served);
        assert_null(strstr(ask_node(&g, group_leader(&g), "MQTT GET #"), "heat"));
        group_close(&g);
    }
}

// The machines start with a router's old date. Before it is corrected, the site may be without a majority for a while.
static void messages_expire_by_a_second_step(void **state)
{
    for (int loses_majority = 0; loses_majority < 2; loses_majority++) {
        group g;
        open_site_of_three(&g);
        sk_node_host_ops pi = *g.nodes[1].w.host.ops;
        pi.clock_source = from_card_and_server;
        ask_node(&g, 1, "MQTT PUBLISH heat on RETAIN EX 3600");
        stop_all(&g);
        for (sk_node_id id = 1; id <= 3; id++) {
            g.nodes[id].w.host.ops = &pi;
            g.nodes[id].wall_error_ms = 60 * 1000;
        }
        start_all(&g);
        group_run(&g, 15 * SK_S);
        ask_node(&g, 1, "MQTT PUBLISH fresh on RETAIN EX 3600");
        if (loses_majority) {
            for (sk_node_id id = 2; id <= 3; id++) group_stop(&g, id);
            group_run(&g, 30 * SK_S);
            for (sk_node_id id = 2; id <= 3; id++) group_start(&g, id);
            group_run(&g, 15 * SK_S);
        }
        assert_int_equal(sk_outage_latest(sk_keyspace_of(group_space(&g, 1)->machine)).number, 1 + loses_majority);
        assert_non_null(strstr(ask_node(&g, 1, "MQTT GET #"), "heat"));
        expect_step_to_count(&g, &pi);
        const char *reply = ask_node(&g, 1, "MQTT GET #");
        assert_true(!strstr(reply, "heat") && strstr(reply, "fresh"));
        group_close(&g);
    }
}

// Without a leader a node counts slowly, by the drift that it allows for. That is great here, to keep the test short.
static void a_survivors_slow_count_is_no_step_of_the_clocks(void **state)
{
    enum { NO_RETURN, PRESUMED, CONFIRMED };
    for (int before = NO_RETURN; before <= CONFIRMED; before++) {
        group g;
        open_site_of_three(&g);
        sk_node_host_ops served = *g.nodes[1].w.host.ops;
        served.clock_source = from_server;
        if (before != NO_RETURN) {
            stop_all(&g);
            for (sk_node_id id = 1; id <= 3 && before == CONFIRMED; id++) g.nodes[id].wall_error_ms = -1800 * 1000;
            start_all(&g);
            group_run(&g, SK_S);
            assert_int_equal(group_space(&g, 1)->clock.is_guess, before == CONFIRMED);
        }
        for (sk_node_id id = 1; id <= 3; id++) {
            g.nodes[id].w.host.ops = &served;
            g.nodes[id].wall_error_ms = before == CONFIRMED ? 3600 * 1000 : 0;
        }
        group_run(&g, 3 * SK_S);
        sk_node_id leader = group_leader(&g), survivor = leader % 3 + 1, other = survivor % 3 + 1;
        group_stop(&g, other);
        ask_node(&g, leader, "SET lock me EX 6000"); // so only the survivor can lead next
        group_run(&g, SK_S);
        group_stop(&g, leader);
        group_space(&g, survivor)->env->config.lease.drift_ppm = 100 * 1000;
        group_run(&g, 400 * SK_S);
        group_start(&g, other);
        g.nodes[other].w.host.ops = &served;
        g.nodes[other].w.node->members.wall.watch.trust = SK_TRUST_SET;
        GROUP_UNTIL(&g, group_leader(&g));
        group_run(&g, 15 * SK_S);
        sk_outage latest = sk_outage_latest(sk_keyspace_of(group_space(&g, survivor)->machine));
        assert_int_equal(latest.kind, SK_OUTAGE_MEASURED);
        assert_in_range(latest.dark.to_ms - latest.dark.from_ms, 390 * 1000, 420 * 1000);
        assert_int_equal(latest.lost_ms, 0);
        group_close(&g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O06_a_time_to_live_runs_on_over_changes_of_leader),
        cmocka_unit_test(O06_a_node_that_has_just_started_learns_the_time),
        cmocka_unit_test(followers_keep_up_although_no_key_has_a_deadline),
        cmocka_unit_test(a_follower_counts_on_after_a_dense_run_of_entries),
        cmocka_unit_test(O06_a_later_leader_is_right),
        cmocka_unit_test(O07_an_outage_of_all_nodes_counts),
        cmocka_unit_test(O07_an_outage_counts_soon_after_the_first_deadline),
        cmocka_unit_test(O07_a_small_step_before_the_election_ends_nothing_early),
        cmocka_unit_test(O07_one_wrong_clock_ends_nothing),
        cmocka_unit_test(O07_clocks_that_are_set_late_end_nothing_early),
        cmocka_unit_test(O07_an_outage_that_nobody_could_measure),
        cmocka_unit_test(O08_a_wrong_clock_of_two_moves_no_time_after_a_snapshot),
        cmocka_unit_test(L07_clocks_that_are_set_expire_nothing),
        cmocka_unit_test(a_suspension_within_a_turn_leaves_no_clock_wrong),
        cmocka_unit_test(a_dead_machines_clock_holds_nobody_up),
        cmocka_unit_test(one_wrong_clock_of_two_stamps_nothing),
        cmocka_unit_test(a_node_that_starts_first_keeps_no_lead_over_the_guess),
        cmocka_unit_test(a_new_leader_knows_that_the_clocks_have_stood_still),
        cmocka_unit_test(a_new_leader_knows_that_the_return_was_presumed),
        cmocka_unit_test(messages_expire_by_a_second_step),
        cmocka_unit_test(a_survivors_slow_count_is_no_step_of_the_clocks),
        cmocka_unit_test(O08_one_wrong_clock_clears_nothing),
        cmocka_unit_test(O08_a_clock_that_is_behind_keeps_nothing),
        cmocka_unit_test(O08_a_node_alone_clears_its_own),
        cmocka_unit_test(P13_a_fast_clock_does_not_shorten_an_absolute_deadline),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
