// A key arrives in several pieces, and its context only with the last one.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "test/support/replicas.h"

enum { A, B, C };

// A counts twice. B resets the first count, and gives the key further fields. Returns the step of the second count.
static int count_beside_a_reset(replicas *r, enum step_kind count, enum step_kind reset, int name)
{
    assert_true(replicas_step(r, A, count, name, 100));
    assert_int_equal(replicas_deliver(r, B, r->count - 1), 0);
    assert_true(replicas_step(r, B, reset, name, 7));
    for (int i = 0; i < NAMES; i++) {
        if (i != name || count == STEP_COUNT) assert_true(replicas_step(r, B, STEP_SET_FIELD, i, i + 1));
    }
    assert_true(replicas_step(r, A, count, name, 20));
    return r->count - 1;
}

static void expect_right_after(replicas *r, int step)
{
    assert_int_equal(replicas_deliver(r, C, step), 0);
    const char *why = replicas_differ(r, C);
    if (why) fail_msg("%s", why);
    sk_mergeable_check(&r->state[C]);
}

static void fetch_a_reset(enum step_kind count, enum step_kind reset, int name)
{
    replicas r;
    replicas_open(&r);
    int second = count_beside_a_reset(&r, count, reset, name);
    replicas_sync(&r, C, B, 1, false);
    expect_right_after(&r, second);
    replicas_close(&r);
}

static void a_reset_count_does_not_come_back(void **state)
{
    fetch_a_reset(STEP_COUNT, STEP_CLEAR, 0);
    for (int name = 0; name < NAMES; name++) {
        fetch_a_reset(STEP_COUNT_FIELD, STEP_REMOVE_FIELD, name);
        fetch_a_reset(STEP_COUNT_FIELD, STEP_CLEAR, name);
    }
}

// C's own context of the key becomes empty between two pieces.
static void settling_between_pieces_keeps_a_reset(void **state)
{
    for (int name = 0; name < NAMES; name++) {
        replicas r;
        replicas_open(&r);
        assert_true(replicas_step(&r, C, STEP_SET_FIELD, name, 5));
        assert_true(replicas_step(&r, C, STEP_CLEAR, name, 6));
        for (int i = 0; i < 4; i++) assert_int_equal(replicas_deliver(&r, i / 2, i % 2), 0);
        int second = count_beside_a_reset(&r, STEP_COUNT_FIELD, STEP_REMOVE_FIELD, name);
        sk_walk *walk = sk_walk_open(&r.state[B], &r.state[C].seen);
        sk_buffer chunk = {0};
        for (bool more = true; more; sk_buffer_clear(&chunk)) {
            more = sk_walk_next(walk, &chunk, 1);
            assert_int_equal(sk_mergeable_merge(&r.state[C], sk_buffer_slice(&chunk), r.wall_ms), 0);
            sk_mergeable_settle(&r.state[C], &r.state[C].seen);
            sk_mergeable_collect(&r.state[C], 100);
            sk_mergeable_check(&r.state[C]);
        }
        sk_mergeable_join(&r.state[C], sk_walk_seen(walk), NULL);
        r.seen[C] |= r.seen[B];
        sk_walk_close(walk);
        sk_buffer_deinit(&chunk);
        expect_right_after(&r, second);
        replicas_close(&r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reset_count_does_not_come_back),
        cmocka_unit_test(settling_between_pieces_keeps_a_reset),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
