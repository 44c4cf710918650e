// The event queue: time first, then the order of pushing.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/prng.h"
#include "sim/base/queue.h"

static void equal_times_keep_their_order(void **state)
{
    sim_queue queue = {0};
    for (uint32_t i = 0; i < 1000; i++) sim_queue_push(&queue, (sim_event){.time = 7, .a = i});
    sim_event event;
    for (uint32_t i = 0; i < 1000; i++) {
        assert_true(sim_queue_pop(&queue, &event));
        assert_int_equal(event.a, i);
    }
    assert_false(sim_queue_pop(&queue, &event));
    sim_queue_deinit(&queue);
}

static void any_mixture_comes_out_sorted(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    sim_queue queue = {0};
    sim_event last = {0}, event;
    size_t pushed = 0, popped = 0;
    for (int i = 0; i < 20000; i++) {
        if (sk_prng_chance(&prng, 3, 5)) {
            sim_queue_push(&queue, (sim_event){.time = last.time + sk_prng_below(&prng, 50) * SK_MS});
            pushed++;
        } else if (sim_queue_pop(&queue, &event)) {
            assert_true(event.time > last.time || (event.time == last.time && event.sequence > last.sequence));
            last = event;
            popped++;
        }
    }
    while (sim_queue_pop(&queue, &event)) popped++;
    assert_int_equal(pushed, popped);
    sim_queue_deinit(&queue);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(equal_times_keep_their_order),
        cmocka_unit_test(any_mixture_comes_out_sorted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
