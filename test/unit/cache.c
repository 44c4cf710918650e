// The ring's arithmetic, and replicas of a cache space in situations that need an exact clock.
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>
#include "base/prng.h"
#include "test/support/cache_cluster.h"

// ---- Views ----

static unsigned load_of(const sk_cache_view *view, sk_node_id id)
{
    unsigned load = 0;
    for (size_t arc = 0; arc < SK_CACHE_ARCS; arc++) load += sk_cache_view_owns(view, arc, id);
    return load;
}

// Returns the number of copies of arcs that have a new place.
static unsigned check_next(const sk_cache_view *old, const sk_cache_view *next)
{
    unsigned moved = 0, share = SK_CACHE_ARCS * (unsigned)next->width / next->nodes.count;
    for (size_t i = 0; i < next->nodes.count; i++) assert_in_range(load_of(next, next->nodes.ids[i]), share, share + 1);
    for (size_t arc = 0; arc < SK_CACHE_ARCS; arc++) {
        size_t kept = 0;
        for (size_t i = 0; i < old->width; i++) {
            if (sk_cache_view_owns(next, arc, old->owners[arc][i]))
                assert_int_equal(next->owners[arc][kept++], old->owners[arc][i]);
        }
        moved += next->width - (unsigned)kept;
    }
    sk_buffer text = {0};
    sk_cache_view read;
    sk_cache_view_write(next, &text);
    assert_true(sk_cache_view_read(sk_buffer_slice(&text), &read));
    assert_memory_equal(read.owners, next->owners, sizeof read.owners);
    assert_false(sk_cache_view_read(sk_buffer_part(&text, 0, text.size - 1), &read));
    sk_buffer_deinit(&text);
    return moved;
}

static void a_new_node_takes_its_share_and_nothing_else_moves(void **state)
{
    for (unsigned replicas = 1; replicas <= 3; replicas++) {
        sk_cache_view view = {0}, next;
        for (sk_cache_nodes nodes = {0}; nodes.count < 16; view = next) {
            nodes.ids[nodes.count] = nodes.count + 1;
            nodes.count++;
            sk_cache_view_next(&view, &nodes, replicas, &next);
            assert_int_equal(check_next(&view, &next), load_of(&next, nodes.count));
        }
    }
}

static void any_change_keeps_order_and_balance(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    sk_cache_view view = {0}, next;
    for (int i = 0; i < 100; i++, view = next) {
        sk_cache_nodes nodes = {0};
        for (uint8_t id = 255; id > 245; id--) {
            if (sk_prng_chance(&prng, 2, 3) || (id == 246 && !nodes.count)) nodes.ids[nodes.count++] = id;
        }
        sk_cache_view_next(&view, &nodes, (unsigned)sk_prng_between(&prng, 1, SK_CACHE_REPLICAS_MAX), &next);
        check_next(&view, &next);
    }
}

// Nodes of different versions must agree.
static void the_hash_is_fixed(void **state)
{
    assert_true(sk_cache_hash(sk_slice_text("")) == 0x2d06800538d394c2); // XXH3's published value
}

// ---- Replicas ----

typedef struct roles {
    sk_node_id first, second, other;
} roles;

static sk_cache_view view_of(const cache_cluster *c)
{
    sk_cache_view view;
    assert_true(sk_cache_view_read(sk_buffer_slice(&c->view), &view));
    return view;
}

static roles roles_of_k(const cache_cluster *c)
{
    sk_cache_view view = view_of(c);
    const uint8_t *owners = view.owners[sk_cache_hash(sk_slice_text("k")) % SK_CACHE_ARCS];
    return (roles){owners[0], owners[1], 6u - owners[0] - owners[1]};
}

static void isolate(cache_cluster *c, sk_node_id id, bool cut)
{
    c->nodes[id].cut_off = cut;
    for (sk_node_id other = 1; other <= CACHE_NODES; other++) {
        if (other != id) cache_link(c, id, other, !cut);
    }
}

static void an_idle_cache_is_silent(void **state)
{
    cache_cluster *c = cache_open();
    assert_string_equal(cache_call(c, 1, "MSET a 1 b 2 c 3 d 4"), "+OK\r\n");
    assert_string_equal(cache_call(c, 2, "SET k v EX 100"), "+OK\r\n");
    assert_string_equal(cache_call(c, 3, "EXISTS a b c d k"), ":5\r\n");
    cache_pass(c, 500);
    for (sk_node_id id = 1; id <= CACHE_NODES; id++) assert_true(sk_cache.deadline(c->nodes[id].replica) == SK_NEVER);
    assert_int_equal(c->messages.count, 0);
    c->now += 60 * SK_S;
    assert_string_equal(cache_call(c, 3, "GET k"), "$1\r\nv\r\n");
    assert_int_equal(view_of(c).epoch, 1);
    cache_close(c);
}

static void an_owner_that_is_cut_off_misses_before_a_write_is_answered(void **state)
{
    cache_cluster *c = cache_open();
    roles of = roles_of_k(c);
    cache_call(c, of.other, "SET k old");
    assert_string_equal(cache_call(c, of.second, "GET k"), "$3\r\nold\r\n");
    isolate(c, of.second, true);
    const sk_buffer *write = cache_submit(c, of.other, "SET k new");
    cache_pass(c, 500);
    assert_int_equal(view_of(c).nodes.count, 2);
    assert_string_equal(cache_call(c, of.second, "GET k"), "$3\r\nold\r\n");
    assert_string_equal(cache_await(c, write), "+OK\r\n");
    assert_string_equal(cache_call(c, of.second, "GET k"), "$-1\r\n");
    assert_non_null(strstr(cache_call(c, of.second, "SET k lost"), "certainly not applied"));
    sk_ns asked = c->now;
    assert_string_equal(cache_call(c, of.second, "MGET k a b c"), "*4\r\n$-1\r\n$-1\r\n$-1\r\n$-1\r\n");
    assert_true(c->now == asked + SK_MS); // it no longer waits

    isolate(c, of.second, false);
    cache_pass(c, 4000);
    assert_int_equal(view_of(c).nodes.count, 2);
    assert_string_equal(cache_call(c, of.second, "GET k"), "$3\r\nnew\r\n");
    cache_pass(c, 1500);
    assert_int_equal(view_of(c).nodes.count, 3);
    cache_close(c);
}

static void K41_a_lease_counts_from_asking_and_allows_for_drift(void **state)
{
    cache_cluster *c = cache_open();
    sk_node_id id = roles_of_k(c).first;
    cache_pass(c, 2000);
    c->nodes[id].cut_off = true;
    const sk_buffer *read = cache_submit(c, id, "GET k");
    cache_turn(c);
    sk_ns asked = c->now;
    cache_pass(c, 200);
    c->nodes[id].cut_off = false;
    cache_await(c, read);
    assert_true(sk_cache.rights(c->nodes[id].replica, asked + 980 * SK_MS, sk_slice_text("k")).reads);
    assert_false(sk_cache.rights(c->nodes[id].replica, asked + 981 * SK_MS, sk_slice_text("k")).reads);
    cache_close(c);
}

static void K43_a_copy_that_was_ignored_is_not_acknowledged(void **state)
{
    cache_cluster *c = cache_open();
    roles of = roles_of_k(c);
    cache_call(c, of.first, "SET k old");
    sk_cache_view view = view_of(c);
    view.epoch++;
    sk_buffer_clear(&c->view);
    sk_cache_view_write(&view, &c->view);
    c->version++;
    cache_tell_options(c, of.second);
    const sk_buffer *write = cache_submit(c, of.first, "SET k new");
    c->nodes[of.first].cut_off = true;
    cache_pass(c, 20);
    assert_int_equal(write->size, 0);
    cache_tell_options(c, of.first);
    assert_string_equal(cache_await(c, write), "+OK\r\n");
    assert_string_equal(cache_call(c, of.second, "GET k"), "$3\r\nnew\r\n");
    cache_close(c);
}

static void a_write_outlasts_a_silent_owner_and_runs_once(void **state)
{
    cache_cluster *c = cache_open();
    roles of = roles_of_k(c);
    cache_call(c, of.other, "SET k 1");
    c->nodes[of.second].deaf = c->nodes[of.second].cut_off = true;
    assert_string_equal(cache_call(c, of.other, "INCR k"), ":2\r\n");
    isolate(c, of.first, true);
    assert_string_equal(cache_call(c, of.other, "GET k"), "$1\r\n2\r\n");
    cache_close(c);
}

static void a_write_whose_node_is_ejected_deletes_the_key(void **state)
{
    cache_cluster *c = cache_open();
    roles of = roles_of_k(c);
    cache_call(c, of.first, "SET k old");
    c->nodes[of.second].deaf = true;
    const sk_buffer *write = cache_submit(c, of.first, "SET k new");
    cache_pass(c, 5);
    sk_cache_view view = view_of(c), next;
    sk_cache_view_next(&view, &(sk_cache_nodes){{(uint8_t)of.second, (uint8_t)of.other}, 2}, 2, &next);
    sk_buffer_clear(&c->view);
    sk_cache_view_write(&next, &c->view);
    c->version++;
    for (sk_node_id id = 1; id <= CACHE_NODES; id++) cache_tell_options(c, id);
    c->nodes[of.second].deaf = false;
    assert_string_equal(cache_await(c, write), "+OK\r\n");
    assert_string_equal(cache_call(c, of.second, "GET k"), "$-1\r\n");
    cache_close(c);
}

static void flushdb_waits_for_a_node_that_has_not_heard_of_it(void **state)
{
    cache_cluster *c = cache_open();
    roles of = roles_of_k(c);
    cache_call(c, of.first, "SET k old");
    cache_call(c, of.second, "GET k");
    c->nodes[of.second].cut_off = true;
    assert_string_equal(cache_call(c, of.other, "FLUSHDB"), "+OK\r\n");
    for (sk_node_id id = 1; id <= CACHE_NODES; id++) assert_string_equal(cache_call(c, id, "GET k"), "$-1\r\n");
    cache_close(c);
}

static void two_nodes_without_a_link_do_not_take_turns(void **state)
{
    cache_cluster *c = cache_open();
    cache_call(c, 1, "MSET a 1 b 2 c 3");
    cache_link(c, 1, 2, false);
    for (int i = 0; i < 20; i++) {
        cache_call(c, 1, "MGET a b c d e f");
        cache_call(c, 2, "MGET a b c d e f");
        cache_pass(c, 500);
    }
    assert_int_equal(view_of(c).epoch, 2);
    cache_close(c);
}

static void a_field_expires_on_time_at_an_owner_with_another_date(void **state)
{
    for (int ahead = 0; ahead < 2; ahead++) {
        cache_cluster *c = cache_open();
        roles of = roles_of_k(c);
        c->nodes[ahead ? of.second : of.first].wall_ahead_ms = 1800000000000;
        cache_call(c, of.first, "HSET k f 1 g 2");
        assert_string_equal(cache_call(c, of.first, "HPEXPIRE k 100 FIELDS 1 f"), "*1\r\n:1\r\n");
        assert_string_equal(cache_call(c, of.second, "HLEN k"), ":2\r\n");
        cache_pass(c, 110);
        assert_string_equal(cache_call(c, of.second, "HMGET k f g"), "*2\r\n$-1\r\n$1\r\n2\r\n");
        cache_close(c);
    }
}

static void a_write_with_a_huge_reply_runs_and_says_so(void **state)
{
    cache_cluster *c = cache_open();
    sk_buffer line = {0};
    sk_buffer_printf(&line, "HSET k f %0600000d", 0);
    sk_buffer_append_byte(&line, 0);
    sk_node_id id = roles_of_k(c).other;
    assert_string_equal(cache_call(c, id, (const char *)line.data), ":1\r\n");
    assert_non_null(strstr(cache_call(c, id, "HGETEX k FIELDS 8 f f f f f f f f"), "the command ran"));
    sk_buffer_deinit(&line);
    cache_close(c);
}

static void replies_that_wait_for_a_silent_node_share_one_bound(void **state)
{
    cache_cluster *c = cache_open();
    roles of = roles_of_k(c);
    sk_cache_view view = view_of(c);
    char line[] = "MGET k k k k k k k k k k A", *far = &line[sizeof line - 2];
    while (sk_cache_view_owns(&view, sk_cache_hash(sk_slice_text(far)) % SK_CACHE_ARCS, of.first)) ++*far;
    cache_call(c, of.first, "SETRANGE k 1000000 x");
    c->nodes[of.second].deaf = c->nodes[of.other].deaf = true;
    const sk_buffer *answers[7];
    for (size_t i = 0; i < 7; i++) answers[i] = cache_submit(c, of.first, line);
    for (size_t i = 0; i < 7; i++) assert_int_equal(cache_await(c, answers[i])[0], i < 6 ? '*' : '-');
    assert_int_equal(cache_call(c, of.first, "MGET k k")[0], '*');
    cache_close(c);
}

// As the broker's links send it.
static void what_has_not_come_through_the_router_is_refused_too(void **state)
{
    cache_cluster *c = cache_open();
    assert_non_null(strstr(cache_call(c, 1, "XADD k * a b"), "does not support"));
    assert_non_null(strstr(cache_call(c, 1, "TS.MADD a 1 1 b 1 1"), "does not support"));
    cache_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_node_takes_its_share_and_nothing_else_moves),
        cmocka_unit_test(any_change_keeps_order_and_balance),
        cmocka_unit_test(the_hash_is_fixed),
        cmocka_unit_test(an_idle_cache_is_silent),
        cmocka_unit_test(an_owner_that_is_cut_off_misses_before_a_write_is_answered),
        cmocka_unit_test(K41_a_lease_counts_from_asking_and_allows_for_drift),
        cmocka_unit_test(K43_a_copy_that_was_ignored_is_not_acknowledged),
        cmocka_unit_test(a_write_outlasts_a_silent_owner_and_runs_once),
        cmocka_unit_test(a_write_whose_node_is_ejected_deletes_the_key),
        cmocka_unit_test(flushdb_waits_for_a_node_that_has_not_heard_of_it),
        cmocka_unit_test(two_nodes_without_a_link_do_not_take_turns),
        cmocka_unit_test(a_field_expires_on_time_at_an_owner_with_another_date),
        cmocka_unit_test(a_write_with_a_huge_reply_runs_and_says_so),
        cmocka_unit_test(replies_that_wait_for_a_silent_node_share_one_bound),
        cmocka_unit_test(what_has_not_come_through_the_router_is_refused_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
