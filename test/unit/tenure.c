// When the address is added. The clock, the neighbours and the interface are this file's, in place of the real ones.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include "client/remote.h"
#include "connectors/address/stranger.h"
#include "connectors/address/tenure.h"
#include "kit/claimant.h"

static sk_ns now, answered_until, added_at;

sk_ns sk_client_now(void)
{
    return now;
}

void sk_client_sleep(sk_ns time)
{
    now += time;
}

// The first look asks, and a later one hears.
int sk_stranger_look(sk_stranger_watch *watch, const sk_floating *address, sk_ns at)
{
    bool has_asked = watch->is_open;
    watch->is_open = true;
    return has_asked && at < answered_until;
}

void sk_stranger_close(sk_stranger_watch *watch)
{
    watch->is_open = false;
}

int sk_floating_add(const sk_floating *address, uint32_t seconds)
{
    added_at = now;
    return 0;
}

static sk_ns time_to_take(sk_ns answered_for)
{
    sk_floating_tenure tenure = {0};
    sk_ns began = now += SK_S;
    answered_until = now + answered_for;
    while (!sk_floating_renew(&tenure, &(sk_floating){0}, now + SK_CLAIM_HOLD)) now += 200 * SK_MS;
    return added_at - began;
}

static void it_waits_for_a_former_holder_but_not_for_a_stranger(void **state)
{
    assert_in_range(time_to_take(0), 0, 50 * SK_MS);
    assert_in_range(time_to_take(1900 * SK_MS), 1900 * SK_MS, 2200 * SK_MS);
    assert_in_range(time_to_take(3600 * SK_S), 2 * SK_S, 2300 * SK_MS);
}

static void an_old_renewal_gives_the_address_no_new_life(void **state)
{
    sk_floating_tenure tenure = {0};
    now += SK_S;
    answered_until = 0;
    assert_int_equal(sk_floating_renew(&tenure, &(sk_floating){0}, now + SK_CLAIM_HOLD), 1);
    now += 1800 * SK_MS;
    assert_int_equal(sk_floating_renew(&tenure, &(sk_floating){0}, now + 900 * SK_MS), 0);
    assert_int_equal(sk_floating_renew(&tenure, &(sk_floating){0}, now + SK_CLAIM_HOLD), 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_waits_for_a_former_holder_but_not_for_a_stranger),
        cmocka_unit_test(an_old_renewal_gives_the_address_no_new_life),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
