// The outbox of a space that is cut off for long. It may lose effects, but no wish that it has taken.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/list.h"
#include "redis/keyspace/keyspace.h"
#include "site/rules/state/outbox_counts.h"
#include "site/rules/step/step.h"

static bool add(sk_rule_step *step, const char *verb, size_t argc)
{
    const sk_slice argv[] = {sk_slice_text("device"), sk_slice_text(verb), sk_slice_text("a"), sk_slice_text("b"),
                             sk_slice_text("{}")};
    return sk_rule_outbox_add(step, argc, argv);
}

static void an_overflow_drops_no_wish(void **state)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_keyspace *keyspace = SK_CONTAINER(machine, sk_keyspace, machine);
    sk_eval_run run = {.keyspace = keyspace};
    sk_rule rule = {.name = sk_slice_text("a")};
    sk_rule_step step = {.editor.keyspace = keyspace, .run = &run, .rule = &rule};
    for (int i = 0; i < 20100; i++) {
        assert_int_equal(add(&step, "wish", 5), i < 20000);
        assert_int_equal(add(&step, "desire", 5), i < 10000);
    }
    assert_true(add(&step, "wish", 3)); // a withdrawal
    assert_int_equal(sk_outbox_wishes(keyspace), 20001);
    assert_int_equal(sk_outbox_effects(keyspace), 10000);
    sk_buffer_deinit(&step.reply);
    machine->ops->close(machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(an_overflow_drops_no_wish)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
