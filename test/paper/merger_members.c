// crdt and causal spaces follow the wanted members (docs/internals/raft.md).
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

static void C12_a_removed_node_keeps_its_writes_and_is_waited_for_no_longer(void **state)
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

// ---- Retiring the lives of removed nodes ----

static const uint8_t node_3[(SK_NODE_ID_MAX + 1) / 8] = {1 << 3};

static void remove_3(crdt_cluster *c, size_t node, bool unsaved)
{
    tell(c, node, (sk_membership){.version = 1, .list = all, .count = 2, .removed = node_3, .unsaved = unsaved});
}

static size_t open_lives_of_3(crdt_cluster *c, size_t node)
{
    const sk_vector *seen = sk_merger_seen(merger_of(c, node));
    size_t count = 0;
    for (size_t i = 0; i < seen->count; i++)
        count += sk_actor_node(seen->list[i].actor) == 3 && seen->list[i].counter != SK_RETIRED;
    return count;
}

// Node 3 counts in three lives, which it cannot close because it never reaches node 1. Then it dies.
static void three_lives(crdt_cluster *c, const sk_protocol *protocol)
{
    crdt_open_with(c, protocol, 3, 1);
    crdt_cut(c, 0, 2, true);
    for (int life = 0; life < 3; life++) {
        if (life) crdt_start(c, &c->nodes[2]);
        crdt_submit(c, &c->nodes[2], "INCR n");
        run_seconds(c, 2);
        crdt_crash(c, &c->nodes[2]);
    }
}

static void lives_are_retired_once_every_member_has_saved_the_removal(void **state)
{
    for (size_t p = 0; p < 2; p++) {
        crdt_cluster cluster, *c = &cluster;
        three_lives(c, protocols[p]);
        remove_3(c, 0, false);
        run_seconds(c, 5);
        remove_3(c, 1, true);
        run_seconds(c, 5);
        assert_int_equal(open_lives_of_3(c, 0) + open_lives_of_3(c, 1), 6);
        remove_3(c, 1, false);
        run_seconds(c, 5);
        for (size_t i = 0; i < 2; i++) {
            assert_true(has_settled_all(c, i));
            crdt_crash(c, &c->nodes[i]);
            crdt_start(c, &c->nodes[i]);
            assert_int_equal(open_lives_of_3(c, i), 0);
            assert_int_equal(sk_merger_seen(merger_of(c, i))->count, 1);
            assert_string_equal(crdt_read(c, &c->nodes[i], "GET n"), "$1\r\n3\r\n");
        }
        crdt_close(c);
    }
}

static void a_batch_depends_on_the_writes_of_a_removed_node(void **state)
{
    crdt_cluster cluster, *c = &cluster;
    three_lives(c, &sk_causal);
    for (size_t i = 0; i < 2; i++) remove_3(c, i, false);
    run_seconds(c, 5);
    assert_int_equal(open_lives_of_3(c, 0), 0);
    crdt_crash(c, &c->nodes[1]);
    crdt_wipe(&c->nodes[1]);
    crdt_start(c, &c->nodes[1]);
    crdt_submit(c, &c->nodes[0], "INCR n");
    crdt_sync_disk(c, &c->nodes[0]);
    arrive(c, 0, 1);
    assert_string_equal(crdt_read(c, &c->nodes[1], "GET n"), "$-1\r\n");
    run_seconds(c, 5);
    assert_string_equal(crdt_read(c, &c->nodes[1], "GET n"), "$1\r\n4\r\n");
    crdt_close(c);
}

// Node 2 gets the chunk of a walk, but never its end. So no vector will ever count these changes.
static void a_broken_walk_of_a_removed_node_is_kept_and_leaves_no_tombstone(void **state)
{
    crdt_cluster cluster, *c = &cluster;
    crdt_open(c, 3, 1);
    crdt_submit(c, &c->nodes[0], "SET k v");
    crdt_submit(c, &c->nodes[2], "SET gone v");
    run_seconds(c, 3);
    for (size_t i = 0; i < 2; i++) crdt_cut(c, i, 2, true);
    crdt_submit(c, &c->nodes[2], "SET k w");
    crdt_submit(c, &c->nodes[2], "DEL gone");
    run_seconds(c, 1);
    crdt_cut(c, 1, 2, false);
    while (!sk_crdt_of(c->nodes[1].replica)->core.ask.parts) assert_true(crdt_next(c, c->now + SK_S));
    crdt_crash(c, &c->nodes[2]);
    for (size_t i = 0; i < 2; i++) remove_3(c, i, false);
    for (size_t i = 0; i < 2; i++) merger_of(c, i)->peers[0]->repaired_at = c->now; // the repair must wait a minute
    run_seconds(c, 61);
    crdt_cut(c, 0, 1, true); // a new link brings new reports
    crdt_cut(c, 0, 1, false);
    run_seconds(c, 5);
    for (size_t i = 0; i < 2; i++) {
        sk_machine *machine = c->nodes[i].machine;
        assert_string_equal(crdt_read(c, &c->nodes[i], "GET k"), "$1\r\nw\r\n");
        assert_false(machine->ops->collect(machine, 1000));
        assert_int_equal(SK_CONTAINER(machine, sk_mergespace, machine)->state.keys.count, 1);
    }
    crdt_close(c);
}

// Node 1's last report arrives while node 2 is still behind.
static void a_node_settles_after_it_has_caught_up(void **state)
{
    for (size_t p = 0; p < 2; p++) {
        crdt_cluster cluster, *c = &cluster;
        crdt_open_with(c, protocols[p], 2, 1);
        run_seconds(c, 3);
        crdt_cut(c, 0, 1, true);
        crdt_submit(c, &c->nodes[0], "SET k v");
        run_seconds(c, 3);
        crdt_cut(c, 0, 1, false);
        run_seconds(c, 30);
        assert_true(has_settled_all(c, 0) && has_settled_all(c, 1));
        crdt_close(c);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(C12_a_removed_node_keeps_its_writes_and_is_waited_for_no_longer),
        cmocka_unit_test(a_joiner_serves_once_it_is_filled),
        cmocka_unit_test(a_leaving_node_hands_over_the_writes_of_others),
        cmocka_unit_test(lives_are_retired_once_every_member_has_saved_the_removal),
        cmocka_unit_test(a_batch_depends_on_the_writes_of_a_removed_node),
        cmocka_unit_test(a_broken_walk_of_a_removed_node_is_kept_and_leaves_no_tombstone),
        cmocka_unit_test(a_node_settles_after_it_has_caught_up),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
