// A port's budget for connections that have not logged in, on a made-up clock.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/budget.h"

enum { COUNT = 8 };
static const sk_budget_limits limits = {
    .connections = COUNT, .handshake_percent = 25, .first_byte = 1, .handshake = 20, .login = 300};
static sk_budget budget;
static sk_budget_entry entries[COUNT];

static void add(sk_budget_entry *entry, const char *host)
{
    sk_socket_address from;
    assert_true(sk_address_numeric(host, (uint16_t)(entry - entries + 1), &from));
    sk_budget_add(&budget, entry, &from, 0);
    sk_budget_wait(entry);
}

// The oldest is from one machine, and all others are from a second.
static int fill(void **state)
{
    sk_budget_init(&budget, &limits, 1);
    for (size_t i = 0; i < COUNT; i++) add(&entries[i], i ? "10.0.0.9" : "10.0.0.1");
    return 0;
}

static void A08_a_flood_displaces_only_itself(void **state)
{
    for (size_t i = 0; i < 100; i++) {
        sk_budget_entry *victim = sk_budget_victim(&budget);
        assert_ptr_equal(victim, &entries[1 + i % (COUNT - 1)]);
        sk_budget_remove(victim);
        assert_null(sk_budget_victim(&budget));
        add(victim, "::ffff:10.0.0.9");
    }
}

static void A08_handshakes_get_their_share_and_sources_take_turns(void **state)
{
    unsigned steps = 0, of_first = 0;
    for (sk_ns now = 100 * SK_S; now < 101 * SK_S; now += SK_MS) {
        for (sk_budget_entry *next; steps < 9999 && (next = sk_budget_next(&budget, now)); steps++) {
            of_first += next == entries;
            sk_budget_charge(&budget, SK_MS, now);
            sk_budget_wait(next);
        }
    }
    assert_in_range(steps, 250, 261);
    assert_in_range(of_first, steps / 2, steps / 2 + 1);
}

static void more_bytes_do_not_extend_a_deadline(void **state)
{
    for (sk_ns now = 1; now < 9; now++) sk_budget_advance(entries, SK_CLOSE_handshake_timeout, now);
    assert_int_equal(entries->until, 21);
    for (sk_ns now = 9; now < 19; now++) sk_budget_advance(entries, SK_CLOSE_login_timeout, now);
    assert_int_equal(entries->until, 309);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(A08_a_flood_displaces_only_itself, fill),
        cmocka_unit_test_setup(A08_handshakes_get_their_share_and_sources_take_turns, fill),
        cmocka_unit_test_setup(more_bytes_do_not_extend_a_deadline, fill),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
