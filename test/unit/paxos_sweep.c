// Paxos forgets deleted and expired keys and then rests, also on slow links and after a step of the clocks.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "test/support/paxos_cluster.h"

enum { HOPS = 100 };

static void run_slowly(paxos_cluster *c, sk_ns delay)
{
    for (int i = 0; i < HOPS; i++) {
        c->now += delay;
        for (sk_node_id id = 1; id <= c->count; id++) paxos_step(c, id, (sk_event){.kind = SK_EVENT_TICK});
        paxos_hop(c, PAXOS_ALL);
    }
}

static void a_round_trip_longer_than_a_heartbeat_ends_in_rest(void **state)
{
    (void)state;
    for (sk_ns delay = 20 * SK_MS; delay <= 640 * SK_MS; delay *= 2) {
        paxos_cluster *c = paxos_open(5, 0);
        for (sk_node_id id = 1; id <= c->count; id++) {
            paxos_at(c, id)->timing.heartbeat_idle = 40 * SK_MS;
            paxos_submit(c, id, "SET kept a");
        }
        run_slowly(c, delay);
        paxos_submit(c, 1, "DEL k");
        run_slowly(c, delay);
        run_slowly(c, delay);

        uint64_t records = paxos_at(c, 1)->number;
        run_slowly(c, delay);
        assert_int_equal(paxos_at(c, 1)->number, records);
        for (sk_node_id id = 1; id <= c->count; id++)
            assert_int_equal(sk_paxos_load(paxos_at(c, id), sk_slice_text("k")).number, 0);
        paxos_close(c);
    }
}

// The timers run between the hops.
static void run_with_hops_of(paxos_cluster *c, sk_ns delay, int hops)
{
    const sk_ns tick = 250 * SK_MS;
    for (sk_ns passed = tick; passed <= delay * (sk_ns)hops; passed += tick) {
        c->now += tick;
        for (sk_node_id id = 1; id <= c->count; id++) paxos_step(c, id, (sk_event){.kind = SK_EVENT_TICK});
        if (passed % delay == 0) paxos_hop(c, PAXOS_ALL);
    }
}

static void assert_forgotten(const paxos_cluster *c)
{
    for (sk_node_id id = 1; id <= c->count; id++)
        assert_int_equal(sk_paxos_load(paxos_at(c, id), sk_slice_text("k")).number, 0);
}

static void a_round_trip_longer_than_any_timeout_ends_in_rest(void **state)
{
    (void)state;
    for (sk_node_id nodes = 2; nodes <= 5; nodes++) {
        for (sk_ns delay = 3 * SK_S; delay <= 12 * SK_S; delay *= 2) {
            paxos_cluster *c = paxos_open(nodes, 0);
            paxos_ask(c, PAXOS_ALL, nodes % 2 ? "DEL k" : "SET k a EX 5");
            run_with_hops_of(c, delay, HOPS);
            uint64_t records = paxos_at(c, 1)->number;
            run_with_hops_of(c, delay, HOPS / 4);
            assert_int_equal(paxos_at(c, 1)->number, records);
            assert_forgotten(c);
            paxos_close(c);
        }
    }
}

// Its disk hangs, or its whole process.
static void a_linked_peer_that_hangs_causes_few_writes(void **state)
{
    (void)state;
    for (int whole = 0; whole < 2; whole++) {
        const char *running = whole ? "12" : PAXOS_ALL;
        paxos_cluster *c = paxos_open(3, 0);
        paxos_ask(c, PAXOS_ALL, "DEL k");
        c->nodes[3].disk_stopped = true;
        paxos_run(c, running, 600 * SK_S);
        uint64_t records = paxos_at(c, 1)->number;
        paxos_run(c, running, 600 * SK_S);
        assert_in_range(paxos_at(c, 1)->number - records, 0, 6);

        assert_string_equal(paxos_ask(c, running, "SET brief a EX 1"), "+OK");
        paxos_run(c, running, 5 * SK_S);
        assert_int_equal(sk_paxos_load(paxos_at(c, 1), sk_slice_text("brief")).value.bytes.size, 0);

        c->nodes[3].disk_stopped = false;
        paxos_run(c, PAXOS_ALL, 120 * SK_S);
        assert_forgotten(c);
        paxos_close(c);
    }
}

// Its answers are then as late as the last try is old. A space that is full of tombstones refuses new keys until they go.
static void tombstones_go_soon_after_a_disk_has_hung_for_long(void **state)
{
    (void)state;
    for (sk_ns hang = 600 * SK_S; hang <= 2400 * SK_S; hang += 300 * SK_S) {
        paxos_cluster *c = paxos_open(3, 0);
        paxos_ask(c, PAXOS_ALL, "DEL k");
        c->nodes[3].disk_stopped = true;
        paxos_run(c, PAXOS_ALL, hang);
        c->nodes[3].disk_stopped = false;
        paxos_run(c, PAXOS_ALL, 100 * SK_S);
        assert_forgotten(c);
        paxos_close(c);
    }
}

// Node 3 goes by the wall clocks, and the others by their own counts.
static void a_step_of_the_wall_clocks_does_not_keep_a_restarted_node_writing(void **state)
{
    (void)state;
    const sk_ns step = 3600 * SK_S;
    paxos_cluster *c = paxos_open(3, 0);
    assert_string_equal(paxos_ask(c, PAXOS_ALL, "SET k a EX 300"), "+OK");
    paxos_restart(c, 3, false);
    c->now += step;
    for (sk_node_id id = 1; id <= c->count; id++) c->nodes[id].ahead -= step;
    paxos_run(c, PAXOS_ALL, 60 * SK_S);

    uint64_t records = paxos_at(c, 1)->number;
    paxos_run(c, PAXOS_ALL, 200 * SK_S);
    assert_in_range(paxos_at(c, 1)->number - records, 0, 6);
    assert_true(sk_paxos_load(paxos_at(c, 1), sk_slice_text("k")).value.bytes.size);
    paxos_run(c, PAXOS_ALL, 50 * SK_S);
    assert_int_equal(sk_paxos_load(paxos_at(c, 1), sk_slice_text("k")).number, 0);
    paxos_close(c);
}

static void what_expired_during_a_power_cut_is_forgotten_soon(void **state)
{
    (void)state;
    paxos_cluster *c = paxos_open(3, 0);
    assert_string_equal(paxos_ask(c, PAXOS_ALL, "SET k a EX 300"), "+OK");
    c->now += 3600 * SK_S;
    for (sk_node_id id = 1; id <= c->count; id++) paxos_restart(c, id, false);
    paxos_run(c, PAXOS_ALL, 5 * SK_S);
    assert_int_equal(sk_paxos_load(paxos_at(c, 1), sk_slice_text("k")).number, 0);
    paxos_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_trip_longer_than_a_heartbeat_ends_in_rest),
        cmocka_unit_test(a_round_trip_longer_than_any_timeout_ends_in_rest),
        cmocka_unit_test(a_linked_peer_that_hangs_causes_few_writes),
        cmocka_unit_test(tombstones_go_soon_after_a_disk_has_hung_for_long),
        cmocka_unit_test(a_step_of_the_wall_clocks_does_not_keep_a_restarted_node_writing),
        cmocka_unit_test(what_expired_during_a_power_cut_is_forgotten_soon),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
