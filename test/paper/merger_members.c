// crdt and causal spaces follow the wanted members (docs/members-protocol.md).
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>
#include "protocol/causal/causal.h"
#include "test/support/crdt_cluster.h"

static const sk_protocol *const protocols[] = {&sk_crdt, &sk_causal};
static const sk_member all[] = {{.id = 1}, {.id = 2}, {.id = 3}};

static void tell(crdt_cluster *c, size_t node, sk_membership members)
{
    c->nodes[node].wanted = members;
    if (c->nodes[node].up) crdt_step(c, &c->nodes[node], (sk_event){.kind = SK_EVENT_MEMBERS, .members = members});
}

static void run_seconds(crdt_cluster *c, int seconds)
{
    for (int i = 0; i < 10 * seconds; i++) crdt_run(c, 100 * SK_MS); // disks are synced in between
}

static bool has_settled_all(crdt_cluster *c, size_t node)
{
    const sk_merger *merger = merger_of(c, node);
    return sk_vector_covers(merger->ops->base(merger->machine), sk_merger_seen(merger));
}

static void a_removed_node_keeps_its_writes_and_is_waited_for_no_longer(void **state)
{
    for (size_t p = 0; p < 2; p++) {
        crdt_cluster cluster, *c = &cluster;
        crdt_open_with(c, protocols[p], 3, 1);
        crdt_cut(c, 0, 2, true);
        crdt_submit(c, &c->nodes[2], "INCRBY n 5");
        crdt_run(c, 100 * SK_MS);
        crdt_crash(c, &c->nodes[2]);
        crdt_submit(c, &c->nodes[0], "INCRBY n 1");
        tell(c, 0, (sk_membership){.version = 1, .list = all, .count = 2});
        crdt_run(c, 5 * SK_S);
        assert_false(has_settled_all(c, 0)); // node 2 would still accept changes from node 3
        tell(c, 1, (sk_membership){.version = 1, .list = all, .count = 2});
        crdt_run(c, 5 * SK_S);
        assert_true(has_settled_all(c, 0) && has_settled_all(c, 1));
        assert_string_equal(crdt_read(c, &c->nodes[0], "GET n"), "$1\r\n6\r\n");
        crdt_close(c);
    }
}

static void a_joiner_serves_once_it_is_filled(void **state)
{
    for (size_t p = 0; p < 2; p++) {
        crdt_cluster cluster, *c = &cluster;
        crdt_open_with(c, protocols[p], 3, 1);
        computer *joiner = &c->nodes[2];
        crdt_crash(c, joiner);
        crdt_wipe(joiner);
        for (size_t i = 0; i < 2; i++) tell(c, i, (sk_membership){.version = 1, .list = all, .count = 2});
        crdt_submit(c, &c->nodes[0], "INCRBY n 5");
        crdt_run(c, 5 * SK_S);
        joiner->joiner = true;
        tell(c, 2, (sk_membership){.version = 2, .list = all, .count = 3});
        crdt_start(c, joiner); // it links before the others know of it
        crdt_run(c, SK_S);
        assert_false(c->protocol->status(joiner->replica).seated);
        for (size_t i = 0; i < 2; i++) tell(c, i, joiner->wanted);
        for (int ms = 0; ms < 1000 && !c->protocol->status(joiner->replica).seated; ms++) crdt_run(c, SK_MS);
        assert_string_equal(crdt_read(c, joiner, "GET n"), "$1\r\n5\r\n");
        crdt_submit(c, joiner, "INCRBY n 1");
        crdt_run(c, 5 * SK_S);
        assert_string_equal(crdt_read(c, &c->nodes[1], "GET n"), "$1\r\n6\r\n");
        assert_true(has_settled_all(c, 0));
        crdt_close(c);
    }
}

// Node 1 has died, but its link to node 3 still seems to be up.
static void a_leaving_node_hands_over_the_writes_of_others(void **state)
{
    static const sk_member leaving[] = {{.id = 1}, {.id = 2}, {.id = 3, .role = SK_MEMBER_LEAVING}};
    for (size_t p = 0; p < 2; p++) {
        crdt_cluster cluster, *c = &cluster;
        crdt_open_with(c, protocols[p], 3, 1);
        run_seconds(c, 3);
        crdt_cut(c, 0, 1, true);
        crdt_submit(c, &c->nodes[0], "SET k v");
        crdt_sync_disk(c, &c->nodes[0]);
        arrive(c, 0, 2);
        for (size_t i = 1; i < 3; i++) tell(c, i, (sk_membership){.version = 1, .list = leaving, .count = 3});
        arrive(c, 1, 2);
        assert_false(c->protocol->peer_status(c->nodes[2].replica, 2).has_ours);
        run_seconds(c, 5);
        assert_true(c->protocol->peer_status(c->nodes[2].replica, 2).has_ours);
        crdt_close(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_removed_node_keeps_its_writes_and_is_waited_for_no_longer),
        cmocka_unit_test(a_joiner_serves_once_it_is_filled),
        cmocka_unit_test(a_leaving_node_hands_over_the_writes_of_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
