// The memory for what the rules remember, in all spaces that this node leads. It has three *pools*, and shares.h says who
// gives way in one that is too full.
//
//     pool      counts                                    the rule that gives way
//     READY     unpacked inputs, between their turns      is packed (inputs.h), and hears its readings seconds later
//     KEPT      all queries, as if they were packed       forgets all, and fails until it fits
//     LOOKING   the queries whose turn it is              likewise
//
// A plain rule never fails for this. Each of its inputs has a track, which is larger, and which state/room.h bounds.
#ifndef SK_SITE_RULES_NODE_BUDGET_H
#define SK_SITE_RULES_NODE_BUDGET_H

#include "site/rules/node/shares.h"
#include "site/rules/node/texts.h"

enum sk_rule_pool { SK_POOL_READY, SK_POOL_KEPT, SK_POOL_LOOKING, SK_RULE_POOLS };

typedef struct sk_rule_budget {
    uint64_t memory; // the bytes of which each pool gets a part
    sk_rule_shares pools[SK_RULE_POOLS];
    sk_input_texts texts;
} sk_rule_budget;

sk_rule_budget *sk_rule_budget_open(uint64_t memory);
void sk_rule_budget_close(sk_rule_budget *budget);                                         // no rule may be left
sk_rule_share *sk_rule_budget_loser(const sk_rule_budget *budget, enum sk_rule_pool pool); // NULL: all fit
// Whether a query that has failed can have so much of KEPT. It needs room to spare, or it would soon fail again.
bool sk_rule_budget_readmits(const sk_rule_budget *budget, const sk_rule_share *share, uint64_t bytes);

#endif
