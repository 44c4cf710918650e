// Which rule gives way when the inputs of queries take too much memory, and when it comes back.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/prng.h"
#include "site/rules/node/shares.h"

enum { OWNER = 2, TENANT = 3, RULES = 40, HISTORIES = 300 };
static const uint64_t mib = 1024 * 1024;

static void the_user_who_holds_most_gives_way(void **state)
{
    sk_rule_shares shares = {0};
    sk_rule_share large = {.user = OWNER, .reads_all_keys = true}, small = large, critical = large;
    sk_rule_share first = {.user = TENANT}, second = first;
    critical.is_critical = true;
    sk_list_init(&shares.holders);
    sk_rule_shares_set(&shares, &small, SK_SHARE_SMALL);
    sk_rule_shares_set(&shares, &large, 5 * mib);
    sk_rule_shares_set(&shares, &first, 4 * mib);
    sk_rule_shares_set(&shares, &second, 3 * mib);
    assert_null(sk_rule_shares_loser(&shares, shares.bytes));
    assert_ptr_equal(sk_rule_shares_loser(&shares, 10 * mib), &first);
    sk_rule_shares_set(&shares, &critical, 8 * mib);
    sk_rule_share *order[] = {&large, &first, &second, &critical, &small};
    for (size_t i = 0; i < sizeof order / sizeof order[0]; i++) {
        assert_ptr_equal(sk_rule_shares_loser(&shares, 0), order[i]);
        sk_rule_shares_set(&shares, order[i], 0);
    }
    assert_int_equal(shares.bytes, 0);

    sk_rule_shares_set(&shares, &first, 9 * mib);
    assert_true(sk_rule_shares_admit(&shares, &second, mib, 10 * mib));
    assert_false(sk_rule_shares_admit(&shares, &second, 2 * mib, 10 * mib));
    assert_true(sk_rule_shares_admit(&shares, &large, 4 * mib, 10 * mib));
    assert_true(sk_rule_shares_admit(&shares, &critical, 10 * mib, 10 * mib));
}

// True: it has given way itself.
static bool take(sk_rule_shares *shares, sk_rule_share *share, uint64_t bytes, uint64_t max)
{
    sk_rule_shares_set(shares, share, bytes);
    for (sk_rule_share *loser; (loser = sk_rule_shares_loser(shares, max));) sk_rule_shares_set(shares, loser, 0);
    return !share->bytes;
}

static void the_rules_come_to_rest(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int history = 0; history < HISTORIES; history++) {
        sk_rule_shares shares = {0};
        sk_rule_share all[RULES];
        uint64_t needs[RULES], max = (1 + sk_prng_below(&prng, 30)) * mib;
        sk_list_init(&shares.holders);
        for (size_t i = 0; i < RULES; i++) {
            uint32_t user = (uint32_t)sk_prng_below(&prng, 4);
            all[i] = (sk_rule_share){.user = user, .is_critical = !sk_prng_below(&prng, 5), .reads_all_keys = user < 2};
            needs[i] = (1 + sk_prng_below(&prng, 4)) * (SK_SHARE_SMALL / 2) << sk_prng_below(&prng, 7);
            (void)take(&shares, &all[i], needs[i], max);
        }
        bool has_changed = true;
        for (int round = 0; has_changed; round++) {
            assert_true(round < RULES);
            has_changed = false;
            for (size_t i = 0; i < RULES; i++) {
                if (all[i].bytes || !sk_rule_shares_admit(&shares, &all[i], needs[i], max)) continue;
                assert_false(take(&shares, &all[i], needs[i], max));
                has_changed = true;
            }
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(the_user_who_holds_most_gives_way),
                                       cmocka_unit_test(the_rules_come_to_rest)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
