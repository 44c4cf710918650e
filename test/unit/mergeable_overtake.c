// An operation overtakes the change that it replaces, while the replicas have settled different amounts.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "test/support/replicas.h"

enum { A, B, C };

// All have what B wrote in a life that is now closed. Only A has not settled it.
static void open_half_settled(replicas *r, enum step_kind kind)
{
    sk_vector mark = {0};
    replicas_open(r);
    assert_true(replicas_step(r, B, kind, 0, 1));
    sk_vector_retire(&mark, r->state[B].self);
    sk_mergeable_identify(&r->state[B], 2);
    for (int i = A; i <= C; i++) {
        assert_int_equal(replicas_deliver(r, i, 0), 0);
        sk_mergeable_join(&r->state[i], &mark, i == A ? NULL : &mark);
    }
    sk_vector_deinit(&mark);
}

static void write_and_send(replicas *r, int from, int to, enum step_kind kind)
{
    assert_true(replicas_step(r, from, kind, 0, r->count + 1));
    assert_int_equal(replicas_deliver(r, to, r->count - 1), 0);
}

static void expect_after_fetch(replicas *r, int to, int from)
{
    replicas_sync(r, to, from, 100, false);
    const char *why = replicas_differ(r, to);
    if (why) fail_msg("replica %d: %s", to, why);
    sk_mergeable_check(&r->state[to]);
}

static void overtake_and_fetch(int to, int from)
{
    const enum step_kind old[] = {STEP_SET, STEP_COUNT, STEP_ADD, STEP_SET_FIELD};
    for (size_t i = 0; i < sizeof old / sizeof *old; i++) {
        for (int deletes = 0; deletes < 2; deletes++) {
            replicas r;
            open_half_settled(&r, old[i]);
            write_and_send(&r, A, B, STEP_SET);
            write_and_send(&r, B, C, deletes ? STEP_CLEAR : STEP_SET);
            expect_after_fetch(&r, to, from);
            replicas_close(&r);
        }
    }
}

static void a_replaced_value_does_not_stay(void **state)
{
    overtake_and_fetch(C, A);
}

static void a_replaced_value_does_not_come_back(void **state)
{
    overtake_and_fetch(A, C);
}

static void a_concurrent_value_stays(void **state)
{
    replicas r;
    open_half_settled(&r, STEP_SET);
    write_and_send(&r, A, B, STEP_SET);
    write_and_send(&r, C, A, STEP_SET);
    write_and_send(&r, B, C, STEP_CLEAR);
    expect_after_fetch(&r, C, A);
    expect_after_fetch(&r, A, C);
    expect_after_fetch(&r, B, C);
    assert_int_equal(r.state[B].live, 1);
    replicas_close(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replaced_value_does_not_stay),
        cmocka_unit_test(a_replaced_value_does_not_come_back),
        cmocka_unit_test(a_concurrent_value_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
