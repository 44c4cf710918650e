#include "site/rules/node/budget.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/numbers.h"

sk_rule_budget *sk_rule_budget_open(uint64_t memory)
{
    sk_rule_budget *budget = sk_alloc_zeroed(sizeof *budget);
    budget->memory = memory;
    for (size_t i = 0; i < SK_RULE_POOLS; i++) sk_list_init(&budget->pools[i].holders);
    return budget;
}

void sk_rule_budget_close(sk_rule_budget *budget)
{
    SK_ASSERT(!budget->texts.bytes);
    for (size_t i = 0; i < SK_RULE_POOLS; i++) SK_ASSERT(!budget->pools[i].bytes);
    sk_free(budget);
}

static uint64_t size_of(const sk_rule_budget *budget, enum sk_rule_pool pool)
{
    static const uint64_t eighths[] = {[SK_POOL_READY] = 1, [SK_POOL_KEPT] = 5, [SK_POOL_LOOKING] = 3};
    uint64_t size = budget->memory / 8 * eighths[pool];
    // The texts belong to no one rule, so they must not take all from the small ones.
    return pool == SK_POOL_KEPT ? size - sk_min(budget->texts.bytes, size - size / 64) : size;
}

sk_rule_share *sk_rule_budget_loser(const sk_rule_budget *budget, enum sk_rule_pool pool)
{
    return sk_rule_shares_loser(&budget->pools[pool], size_of(budget, pool));
}

bool sk_rule_budget_readmits(const sk_rule_budget *budget, const sk_rule_share *share, uint64_t bytes)
{
    return sk_rule_shares_admit(&budget->pools[SK_POOL_KEPT], share, bytes, size_of(budget, SK_POOL_KEPT) / 8 * 7);
}
