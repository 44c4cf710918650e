// A port's budget for connections that have not logged in, on a made-up clock.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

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
        sk_budget_entry *victim = sk_budget_victim(&budget, 0);
        assert_ptr_equal(victim, &entries[1 + i % (COUNT - 1)]);
        sk_budget_remove(victim);
        assert_null(sk_budget_victim(&budget, 0));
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

static void a_handshake_that_has_begun_goes_last(void **state)
{
    for (size_t i = 0; i < 3; i++) sk_budget_next(&budget, 0)->received = 1;
    assert_ptr_equal(sk_budget_victim(&budget, SK_MS), &entries[3]);
    assert_ptr_equal(sk_budget_victim(&budget, 2 * SK_S), &entries[1]); // unless it has stalled
}

// ---- With a queue ----

enum { CROWD = 4000, PLACES = 100 };
static const sk_budget_limits queueing = {.connections = PLACES,
                                          .queue = CROWD,
                                          .handshake_percent = 100,
                                          .first_byte = 60 * SK_S,
                                          .handshake = 60 * SK_S,
                                          .login = 60 * SK_S};
static sk_budget_entry crowd[CROWD];

static void arrive(sk_budget_entry *entry, unsigned host, sk_ns now)
{
    char text[32];
    sk_socket_address from;
    snprintf(text, sizeof text, "10.0.%u.%u", host / 256, host % 256);
    assert_true(sk_address_numeric(text, 1, &from));
    assert_null(sk_budget_victim(&budget, now));
    sk_budget_add(&budget, entry, &from, now);
    sk_budget_advance(entry, SK_CLOSE_handshake_timeout, now);
    sk_budget_wait(entry);
}

static void one_address_does_not_take_every_place(void **state)
{
    sk_budget_init(&budget, &queueing, 1);
    for (size_t i = 1; i < CROWD; i++) arrive(&crowd[i], 9, 0);
    for (sk_budget_entry *next; (next = sk_budget_next(&budget, 0));) next->received = 1;
    assert_int_equal(budget.placed, PLACES * 4 / 5);
    assert_false(sk_budget_is_due(&budget, 0));
    arrive(crowd, 1, 0);
    assert_true(sk_budget_is_due(&budget, 0));
    assert_ptr_equal(sk_budget_next(&budget, 0), crowd);
    assert_ptr_equal(sk_budget_spare(&budget), &crowd[1 + PLACES * 4 / 5]);

    assert_true(sk_budget_is_crowded(&budget));
    crowd[2].served = true;
    assert_false(sk_budget_is_in_the_way(&crowd[1], 7 * SK_S)); // a modem
    assert_true(sk_budget_is_in_the_way(&crowd[1], 20 * SK_S));
    assert_false(sk_budget_is_in_the_way(&crowd[2], 20 * SK_S));
    assert_false(sk_budget_is_in_the_way(crowd, 20 * SK_S));
}

// A handshake takes this node 20 ms and its device a second. A device gives up after ten, and is back at once.
static void a_crowd_that_gives_up_and_retries_wastes_few_handshakes(void **state)
{
    enum { STEP_MS = 20, THINKING_MS = 1000, PATIENCE_MS = 10000 };
    static uint32_t dialled_ms[CROWD], begun_ms[CROWD];
    static bool admitted[CROWD];
    unsigned begun = 0, left = CROWD;
    sk_budget_init(&budget, &queueing, 1);
    for (uint32_t ms = 0; left; ms += STEP_MS) {
        for (unsigned i = 0; i < CROWD; i++) {
            bool first = ms == i % (PATIENCE_MS / STEP_MS) * STEP_MS;
            bool done = !admitted[i] && crowd[i].received == 2 && ms >= begun_ms[i] + THINKING_MS;
            bool gives_up = !admitted[i] && !done && ms >= PATIENCE_MS && ms >= dialled_ms[i] + PATIENCE_MS;
            if (done || gives_up) sk_budget_remove(&crowd[i]);
            if (first || gives_up) arrive(&crowd[i], i, (dialled_ms[i] = ms) * SK_MS);
            admitted[i] |= done;
            left -= done;
        }
        sk_budget_entry *next = sk_budget_next(&budget, ms * SK_MS);
        if (!next) continue;
        next->received = 2;
        begun_ms[next - crowd] = ms;
        assert_true(++begun < CROWD * 11 / 10);
    }
    assert_int_equal(budget.count + budget.placed + budget.waiting_count, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(A08_a_flood_displaces_only_itself, fill),
        cmocka_unit_test_setup(A08_handshakes_get_their_share_and_sources_take_turns, fill),
        cmocka_unit_test_setup(more_bytes_do_not_extend_a_deadline, fill),
        cmocka_unit_test_setup(a_handshake_that_has_begun_goes_last, fill),
        cmocka_unit_test(one_address_does_not_take_every_place),
        cmocka_unit_test(a_crowd_that_gives_up_and_retries_wastes_few_handshakes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
