// Rule 9 of the crdt protocol: a walk breaks off, and then its sender is restored from a backup. And the repair of
// replicas that differ.
#include "store/identity.h"
#include "test/support/merger_runs.h"

static void run_seconds(crdt_cluster *c, int seconds)
{
    for (int i = 0; i < seconds * 10; i++) crdt_run(c, 100 * SK_MS);
}

// Node 2 gets the first chunk of a walk from node 1, and restarts.
static void break_a_walk(crdt_cluster *c)
{
    run_seconds(c, 1);
    crdt_cut(c, 0, 1, false);
    while (!merger_of(c, 1)->ask.parts) assert_true(crdt_next(c, c->now + SK_S));
    crdt_cut(c, 0, 1, true);
    crdt_sync_disk(c, &c->nodes[1]);
    restart(c, 1);
}

// Writes never pause, so vectors are never equal and digests cannot help.
static void run_busy(crdt_cluster *c)
{
    for (int i = 0; i < 1000; i++) {
        submit(c, 0, "incr busy");
        submit(c, 2, "incr busy");
        crdt_run(c, 2 * SK_MS);
    }
}

static void run_strays(bool in_a_new_life)
{
    crdt_cluster c;
    crdt_open(&c, 3, 1);
    submit(&c, 0, "set k old");
    crdt_heal(&c);
    backup taken = take_backup(&c, 0);
    cut_all(&c, true);
    if (in_a_new_life) restart(&c, 0);
    sk_actor writer = sk_merger_self(merger_of(&c, 0));
    submit(&c, 0, "set k new");
    break_a_walk(&c);
    put_back(&c, 0, &taken);
    submit(&c, 2, "incr busy");
    crdt_cut(&c, 0, 2, false);
    run_busy(&c);
    crdt_cut(&c, 0, 1, false);
    run_busy(&c);
    reads(&c, "get k", "$3\r\nnew\r\n");
    assert_true(sk_vector_get(seen_of(&c, 2), writer) == SK_RETIRED);
    crdt_heal(&c);
    agree(&c);
    reads(&c, "get k", "$3\r\nnew\r\n");
    crdt_close(&c);
}

// Node 3 is up to date and hears only node 1, which closes the life after fetching the stray from node 2.
static void C01_a_mark_is_not_adopted_without_the_strays(void **state)
{
    run_strays(false);
}

static void C01_strays_of_a_life_that_no_vector_names(void **state)
{
    run_strays(true);
}

// Node 2 knows of the stray only from its state. Node 1 has all that node 2's vector counts, so has no other reason to
// ask.
static void C01_strays_are_fetched_once(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 1);
    crdt_heal(&c);
    backup taken = take_backup(&c, 0);
    cut_all(&c, true);
    submit(&c, 0, "set k new");
    break_a_walk(&c);
    put_back(&c, 0, &taken);
    submit(&c, 0, "incr busy");
    crdt_cut(&c, 0, 1, false);
    run_busy(&c); // node 3 is away, so the life stays open
    reads_at(&c, 0, "get k", "$3\r\nnew\r\n");
    assert_int_equal(merger_of(&c, 0)->counts.mismatches, 0);
    assert_int_equal(merger_of(&c, 0)->counts.asks, 1);
    crdt_close(&c);
}

// Every member is added again, so on node 2 strays have replaced the dots that the others hold.
static void C01_strays_in_half_a_key(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 1);
    merger_of(&c, 0)->limits.message_bytes_max = 200;
    for (int i = 0; i < 50; i++) submit(&c, 0, "sadd s m%d", i);
    crdt_heal(&c);
    backup taken = take_backup(&c, 0);
    cut_all(&c, true);
    for (int i = 0; i < 50; i++) submit(&c, 0, "sadd s m%d", i);
    break_a_walk(&c);
    put_back(&c, 0, &taken);
    for (size_t i = 0; i < 6; i++) merger_of(&c, i / 2)->peers[i % 2]->repaired_at = c.now; // repairs wait a minute
    cut_all(&c, false);
    run_seconds(&c, 30);
    assert_int_equal(merger_of(&c, 0)->counts.closed, 0);
    crdt_heal(&c);
    show_the_same(&c);
    reads(&c, "scard s", ":50\r\n");
    assert_int_equal(merger_of(&c, 0)->counts.closed, 1);
    crdt_close(&c);
}

// Node 1 adds members and removes them. The additions reach node 2 between the pieces of a state that has both changes.
static void C06_a_late_operation_brings_nothing_back_between_pieces(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 1);
    merger_of(&c, 0)->limits.message_bytes_max = 200;
    for (int i = 0; i < 50; i++) submit(&c, 0, "sadd s m%d", i);
    crdt_heal(&c);
    for (int i = 0; i < 50; i++) submit(&c, 0, "sadd s late%d", i);
    sk_ring late = c.links[0][1];
    sk_ring_init(&c.links[0][1], sizeof(flight));
    for (int i = 0; i < 50; i++) submit(&c, 0, "srem s late%d", i);
    drop_link(&c, 0, 1);
    while (!merger_of(&c, 1)->ask.parts) assert_true(crdt_next(&c, c.now + SK_S));
    sk_ring behind = c.links[0][1];
    c.links[0][1] = late;
    arrive(&c, 0, 1);
    sk_ring_deinit(&c.links[0][1]);
    c.links[0][1] = behind;
    while (merger_of(&c, 1)->ask.peer) assert_true(crdt_next(&c, c.now + SK_S));
    reads(&c, "scard s", ":50\r\n");
    crdt_heal(&c);
    agree(&c);
    crdt_close(&c);
}

// Node 1 never returns, and nobody writes. Node 3's request for a repair is lost.
static void C01_a_lost_repair_is_tried_again(void **state)
{
    crdt_cluster c;
    crdt_open(&c, 3, 1);
    submit(&c, 0, "set k old");
    crdt_heal(&c);
    cut_all(&c, true);
    submit(&c, 0, "set k new");
    break_a_walk(&c);
    run_seconds(&c, 1);
    crdt_cut(&c, 1, 2, false);
    while (!merger_of(&c, 2)->ask.peer) assert_true(crdt_next(&c, c.now + SK_S));
    drop_link(&c, 2, 1);
    run_seconds(&c, 30);
    assert_int_equal(merger_of(&c, 2)->counts.given_up, 1);
    reads_at(&c, 2, "get k", "$3\r\nnew\r\n");
    crdt_close(&c);
}

// Starts from one backup differ only in the random bits of their boot numbers.
static void C01_starts_from_one_backup_choose_different_lives(void **state)
{
    const sk_vector nothing = {0};
    const uint64_t boot = 12455426, wall_ms = 1700000000000, last = sk_life_choose(1, 1, wall_ms, &nothing, 0);
    const uint64_t in_1970 = sk_life_choose(1, boot, 0, &nothing, last);
    const uint64_t on_time = sk_life_choose(1, boot, wall_ms + 1, &nothing, last);
    for (uint64_t random = 1; random < 1 << SK_BOOT_RANDOM_BITS; random++) {
        uint64_t other = boot + (random << SK_BOOT_COUNT_BITS);
        assert_true(sk_life_choose(1, other, 0, &nothing, last) != in_1970);
        if (random < 100) assert_true(sk_life_choose(1, other, wall_ms + 1, &nothing, last) != on_time);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(C01_a_mark_is_not_adopted_without_the_strays),
        cmocka_unit_test(C01_strays_of_a_life_that_no_vector_names),
        cmocka_unit_test(C01_strays_are_fetched_once),
        cmocka_unit_test(C01_strays_in_half_a_key),
        cmocka_unit_test(C06_a_late_operation_brings_nothing_back_between_pieces),
        cmocka_unit_test(C01_a_lost_repair_is_tried_again),
        cmocka_unit_test(C01_starts_from_one_backup_choose_different_lives),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
