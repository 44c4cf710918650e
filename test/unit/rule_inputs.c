// The deadlines of a rule's inputs, against a search through all of them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/prng.h"
#include "site/rules/node/inputs.h"

enum { INPUTS = 40, STEPS = 5000 };

static const sk_watched_input *search_earliest(sk_watched_input *const *all)
{
    const sk_watched_input *earliest = NULL;
    for (size_t i = 0; i < INPUTS; i++) {
        if (all[i]->due < (earliest ? earliest->due : SK_NEVER)) earliest = all[i];
    }
    return earliest;
}

static void the_earliest_input_comes_first(void **state)
{
    sk_ordered readers = {0};
    sk_rule_inputs inputs = {.rule = 1, .readers = &readers};
    sk_watched_input *all[INPUTS];
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (size_t i = 0; i < INPUTS; i++)
        all[i] = sk_inputs_take(&inputs, &(sk_watched_input){.identity = i, .key = sk_slice_text("key")});
    for (int step = 0; step < STEPS; step++) {
        sk_watched_input *input = sk_inputs_earliest(&inputs);
        assert_ptr_equal(input, search_earliest(all));
        if (!input || sk_prng_below(&prng, 2)) input = all[sk_prng_below(&prng, INPUTS)];
        sk_inputs_plan(&inputs, input, sk_prng_below(&prng, 4) ? (sk_ns)sk_prng_below(&prng, 30) : SK_NEVER);
    }
    inputs.survey++;
    sk_inputs_remove_unfound(&inputs, NULL, NULL);
    assert_null(sk_inputs_earliest(&inputs));
    sk_inputs_clear(&inputs);
    sk_ordered_clear(&readers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_earliest_input_comes_first)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
