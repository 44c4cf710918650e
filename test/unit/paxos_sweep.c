// Paxos forgets deleted keys and then rests, however slow its links are.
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_round_trip_longer_than_a_heartbeat_ends_in_rest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
