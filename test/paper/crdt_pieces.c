// O23: a node that has the first pieces of a key counts their changes as shown, and a session token is made of that.
#include "test/support/merger_runs.h"

enum { MEMBERS = 100 };

static void run_seconds(crdt_cluster *c, int seconds)
{
    for (int i = 0; i < seconds * 10; i++) crdt_run(c, 100 * SK_MS);
}

static sk_vector shown_at(crdt_cluster *c, size_t node)
{
    sk_vector shown = {0};
    c->nodes[node].machine->mergeable->shown(c->nodes[node].machine, &shown);
    return shown;
}

// Whether `to` has seen all that `from` shows.
static bool may_move(crdt_cluster *c, size_t from, size_t to)
{
    sk_vector shown = shown_at(c, from);
    bool covered = sk_vector_covers(seen_of(c, to), &shown);
    sk_vector_deinit(&shown);
    return covered;
}

static long members_at(crdt_cluster *c, size_t node)
{
    return strtol(crdt_read(c, &c->nodes[node], "scard s") + 1, NULL, 10);
}

static void open_with_a_set(crdt_cluster *c)
{
    crdt_open(c, 3, 1);
    for (int i = 0; i < MEMBERS; i++) submit(c, 0, "sadd s m%d", i);
    crdt_heal(c);
}

static void send_one_piece(crdt_cluster *c)
{
    merger_of(c, 0)->limits.message_bytes_max = 200;
    run_seconds(c, 1);
    crdt_cut(c, 0, 1, false);
    while (!merger_of(c, 1)->ask.parts) assert_true(crdt_next(c, c->now + SK_S));
    crdt_cut(c, 0, 1, true);
    crdt_sync_disk(c, &c->nodes[1]);
}

// Node 1 removes members, which leaves no dot in the pieces. Node 2 gets the first of them. All links end up cut.
static void break_within_the_set(crdt_cluster *c)
{
    cut_all(c, true);
    for (int i = 0; i < MEMBERS; i += 2) submit(c, 0, "srem s m%d", i);
    send_one_piece(c);
    assert_in_range(members_at(c, 1), MEMBERS / 2 + 1, MEMBERS - 1);
}

static void O23_half_a_key_is_shown_across_restarts(void **state)
{
    crdt_cluster c;
    open_with_a_set(&c);
    break_within_the_set(&c);
    assert_false(may_move(&c, 1, 2));
    restart(&c, 1);
    assert_false(may_move(&c, 1, 2));
    for (int i = 0; i < 2; i++) {
        crdt_snapshot(&c, &c.nodes[1]);
        restart(&c, 1);
        assert_false(may_move(&c, 1, 2));
    }
    crdt_heal(&c);
    agree(&c);
    assert_true(may_move(&c, 1, 2));
    assert_int_equal(members_at(&c, 2), MEMBERS / 2);
    crdt_close(&c);
}

// Node 3 gets the half as a whole key, with the context that it had before.
static void O23_half_a_key_is_shown_where_it_is_passed_on(void **state)
{
    crdt_cluster c;
    open_with_a_set(&c);
    break_within_the_set(&c);
    submit(&c, 1, "set other v");
    crdt_cut(&c, 1, 2, false);
    run_seconds(&c, 2);
    assert_int_equal(members_at(&c, 2), members_at(&c, 1));
    assert_false(may_move(&c, 2, 2));
    crdt_heal(&c);
    agree(&c);
    assert_true(may_move(&c, 2, 0));
    crdt_close(&c);
}

static void expect_covered(crdt_cluster *c, sk_vector *token, size_t from)
{
    for (size_t i = from; i < c->count; i++) {
        assert_true(sk_vector_covers(seen_of(c, i), token) && may_move(c, i, i));
        assert_int_equal(members_at(c, i), members_at(c, 1));
    }
    sk_vector_deinit(token);
}

static void O23_removing_the_sender_covers_half_a_key(void **state)
{
    static const sk_member rest[] = {{.id = 2}, {.id = 3}};
    static const uint8_t removed[(SK_NODE_ID_MAX + 1) / 8] = {1 << 1};
    crdt_cluster c;
    open_with_a_set(&c);
    restart(&c, 0); // no vector names the life that removes members
    break_within_the_set(&c);
    sk_vector token = shown_at(&c, 1);
    crdt_crash(&c, &c.nodes[0]);
    crdt_cut(&c, 1, 2, false);
    for (size_t i = 1; i < 3; i++) {
        c.nodes[i].wanted = (sk_membership){.version = 1, .list = rest, .count = 2, .removed = removed};
        crdt_step(&c, &c.nodes[i], (sk_event){.kind = SK_EVENT_MEMBERS, .members = c.nodes[i].wanted});
    }
    run_seconds(&c, 30);
    expect_covered(&c, &token, 1);
    crdt_close(&c);
}

// Node 1 has forgotten the life that removed the members, and must hear of it to close it.
static void O23_closing_a_lost_life_covers_half_a_key(void **state)
{
    crdt_cluster c;
    open_with_a_set(&c);
    backup taken = take_backup(&c, 0);
    cut_all(&c, true);
    restart(&c, 0);
    break_within_the_set(&c);
    sk_vector token = shown_at(&c, 1);
    put_back(&c, 0, &taken);
    crdt_heal(&c);
    expect_covered(&c, &token, 0);
    crdt_close(&c);
}

// Every member is added again, so on node 2 strays have replaced the dots that the others hold. Writes never pause, so
// digests cannot help.
static void run_busy_after_a_backup(bool in_a_new_life)
{
    crdt_cluster c;
    open_with_a_set(&c);
    backup taken = take_backup(&c, 0);
    cut_all(&c, true);
    if (in_a_new_life) restart(&c, 0);
    sk_actor writer = sk_merger_self(merger_of(&c, 0));
    for (int i = 0; i < MEMBERS; i++) submit(&c, 0, "sadd s m%d", i);
    send_one_piece(&c);
    put_back(&c, 0, &taken);
    cut_all(&c, false);
    for (int i = 0; i < 2000; i++) {
        for (size_t node = 0; node < 3; node++) submit(&c, node, "incr busy");
        crdt_run(&c, 2 * SK_MS);
    }
    assert_true(sk_vector_get(seen_of(&c, 2), writer) == SK_RETIRED);
    crdt_heal(&c);
    agree(&c);
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(members_at(&c, i), MEMBERS);
        assert_int_equal(sk_mergespace_of(c.nodes[i].machine)->state.halves.count, 0);
    }
    crdt_close(&c);
}

static void C01_strays_in_half_a_key_are_fetched_like_others(void **state)
{
    run_busy_after_a_backup(false);
    run_busy_after_a_backup(true);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O23_half_a_key_is_shown_across_restarts),
        cmocka_unit_test(O23_half_a_key_is_shown_where_it_is_passed_on),
        cmocka_unit_test(O23_removing_the_sender_covers_half_a_key),
        cmocka_unit_test(O23_closing_a_lost_life_covers_half_a_key),
        cmocka_unit_test(C01_strays_in_half_a_key_are_fetched_like_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
