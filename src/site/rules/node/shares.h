// Divides a pool of memory (budget.h) among rules. It only calculates.
//
// The user who holds most gives way first, with its largest rule. Its *precious* rules, the small and the critical
// ones, go after its others. Those of a user who may read all keys are *protected*: they go after all that are not.
#ifndef SK_SITE_RULES_NODE_SHARES_H
#define SK_SITE_RULES_NODE_SHARES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/list.h"

enum { SK_SHARE_SMALL = 64 * 1024 };

typedef struct sk_rule_share {
    sk_list link; // in `holders` while the share has bytes
    uint64_t bytes;
    uint32_t user;
    bool is_critical, reads_all_keys;
} sk_rule_share;

// Invariant: `bytes` is the sum over `holders`.
typedef struct sk_rule_shares {
    sk_list holders;
    uint64_t bytes;
} sk_rule_shares;

void sk_rule_shares_set(sk_rule_shares *shares, sk_rule_share *share, uint64_t bytes);
sk_rule_share *sk_rule_shares_loser(const sk_rule_shares *shares, uint64_t max); // NULL: all fit
// Whether a share that has no bytes yet can have `bytes`, so that only others would give way.
bool sk_rule_shares_admit(const sk_rule_shares *shares, const sk_rule_share *share, uint64_t bytes, uint64_t max);

#endif
