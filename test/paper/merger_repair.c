// A backup with more of a life than there was when that life was closed, and the repair of replicas that differ. Each
// test runs for crdt and for causal.
#include "test/support/merger_runs.h"

static void run_seconds(crdt_cluster *c, int seconds)
{
    for (int i = 0; i < seconds * 10; i++) crdt_run(c, 100 * SK_MS);
}

static bool may_repair(crdt_cluster *c, size_t node, sk_node_id peer)
{
    return c->protocol->peer_status(c->nodes[node].replica, peer).recovering;
}

static bool has_settled(crdt_cluster *c, size_t node, sk_actor life)
{
    return sk_vector_get(merger_of(c, node)->ops->base(c->nodes[node].machine), life) == SK_RETIRED;
}

// Node 3 changes every kind of key while it is cut off, and loses its disk. The new disk closes that life, and all
// settle the mark. Then a backup of the lost disk is put back, cut off. Returns the life.
static sk_actor open_with_a_late_backup(crdt_cluster *c, const sk_protocol *protocol, bool others_write)
{
    const char *const kept[] = {"set k old", "set gone old", "incr n", "sadd s a b", "hset h f old", "hincrby h n 1"};
    const char *const lost[] = {"set k new", "del gone",     "incr n",        "sadd s a c",
                                "srem s b",  "hset h f new", "hincrby h n 1", "set fresh new"};
    crdt_open_with(c, protocol, 3, 1);
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++) submit(c, 2, "%s", kept[i]);
    crdt_heal(c);
    cut_off(c, 2, true);
    sk_actor writer = sk_merger_self(merger_of(c, 2));
    for (size_t i = 0; i < sizeof lost / sizeof *lost; i++) submit(c, 2, "%s", lost[i]);
    backup taken = take_backup(c, 2);
    crdt_crash(c, &c->nodes[2]);
    crdt_wipe(&c->nodes[2]);
    crdt_start(c, &c->nodes[2]);
    crdt_heal(c);
    if (protocol == &sk_causal) submit(c, 2, "set closes v");
    if (others_write) submit(c, 0, "sadd s d");
    crdt_heal(c);
    assert_true(has_settled(c, 0, writer));
    cut_off(c, 2, true);
    put_back(c, 2, &taken);
    reads_at(c, 2, "get k", "$3\r\nnew\r\n");
    return writer;
}

static void C01_a_late_backup_takes_nothing_with_it(void **state)
{
    for (int variant = 0; variant < 4; variant++) {
        crdt_cluster c;
        bool others_write = variant & 1;
        open_with_a_late_backup(&c, *state, others_write);
        if (variant & 2) merger_of(&c, 0)->limits.message_bytes_max = merger_of(&c, 1)->limits.message_bytes_max = 1;
        submit(&c, 2, "set own v");
        for (int starts = 0; starts < 2; starts++) { // recovery merges the same way
            crdt_heal(&c);
            agree(&c);
            reads(&c, "mget k gone n fresh own", "*5\r\n$3\r\nold\r\n$3\r\nold\r\n$1\r\n1\r\n$-1\r\n$1\r\nv\r\n");
            reads(&c, "hmget h f n", "*2\r\n$3\r\nold\r\n$1\r\n1\r\n");
            reads(&c, "smismember s a b c", "*3\r\n:1\r\n:1\r\n:0\r\n");
            reads(&c, "sismember s d", others_write ? ":1\r\n" : ":0\r\n");
            restart(&c, 2);
        }
        crdt_close(&c);
    }
}

// The first `forgetful` nodes restart, and so have the mark but not settled it. If both do, repairs spread the backup's
// changes; otherwise they undo them. Nobody writes.
static void run_unsettled(const sk_protocol *protocol, size_t forgetful, bool staggered, bool lossy)
{
    crdt_cluster c;
    sk_actor writer = open_with_a_late_backup(&c, protocol, false);
    cut_all(&c, true);
    for (size_t i = 0; i < forgetful; i++) restart(&c, i);
    crdt_cut(&c, 0, 2, false);
    if (staggered) run_seconds(&c, 1); // node 1 and the backup meet first
    cut_all(&c, false);
    unsigned lost = 0; // the nodes whose first request for a repair was dropped
    for (sk_ns until = c.now + 55 * SK_S; crdt_next(&c, until);) {
        for (size_t node = 0; lossy && node < 3; node++) {
            const sk_merger_ask *ask = &merger_of(&c, node)->ask;
            if (!ask->repair || lost >> node & 1) continue;
            drop_link(&c, node, ask->peer->id - 1);
            lost |= 1u << node;
        }
    }
    assert_true(merger_of(&c, 1)->counts.mismatches && (lost || !lossy));
    show_the_same(&c);
    reads(&c, "mget k gone n fresh",
          forgetful == 2 ? "*4\r\n$3\r\nnew\r\n$-1\r\n$1\r\n2\r\n$3\r\nnew\r\n"
                         : "*4\r\n$3\r\nold\r\n$3\r\nold\r\n$1\r\n1\r\n$-1\r\n");
    for (size_t i = 0; i < 3; i++) assert_true(has_settled(&c, i, writer));
    crdt_close(&c);
}

static void C01_nothing_is_settled_before_a_repair(void **state)
{
    run_unsettled(*state, 2, false, false);
    run_unsettled(*state, 2, true, false);
}

static void C01_who_has_settled_a_mark_prevails(void **state)
{
    run_unsettled(*state, 1, true, false);
}

static void C01_a_lost_repair_is_tried_again_in_an_idle_space(void **state)
{
    for (size_t forgetful = 1; forgetful <= 2; forgetful++) run_unsettled(*state, forgetful, true, true);
}

static void a_difference_that_outlasts_its_repairs_is_damage(void **state)
{
    crdt_cluster c;
    crdt_open_with(&c, *state, 2, 1);
    sk_mergeable *damaged = &sk_mergespace_of(c.nodes[1].machine)->state;
    damaged->content++;
    submit(&c, 0, "set k v");
    run_seconds(&c, 50);
    assert_true(may_repair(&c, 0, 2) && may_repair(&c, 1, 1));
    run_seconds(&c, 50);
    assert_false(may_repair(&c, 0, 2) || may_repair(&c, 1, 1));
    damaged->content--;
    submit(&c, 0, "set k w");
    crdt_heal(&c);
    assert_true(may_repair(&c, 0, 2) && may_repair(&c, 1, 1));
    crdt_close(&c);
}

#define FOR(protocol, test) \
    {.name = #test " " #protocol, .test_func = (test), .initial_state = (void *)(uintptr_t)&(protocol)}
#define BOTH(test) FOR(sk_crdt, test), FOR(sk_causal, test)

int main(void)
{
    const struct CMUnitTest tests[] = {
        BOTH(C01_a_late_backup_takes_nothing_with_it),
        BOTH(C01_nothing_is_settled_before_a_repair),
        BOTH(C01_who_has_settled_a_mark_prevails),
        BOTH(C01_a_lost_repair_is_tried_again_in_an_idle_space),
        BOTH(a_difference_that_outlasts_its_repairs_is_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
