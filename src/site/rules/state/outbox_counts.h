// How many commands wait in a space's outbox (site/rules/step/orders.h). Its bound, and RULE INFO, count the effects of
// events. Wishes travel between those, and are counted apart.
#ifndef SK_SITE_RULES_STATE_OUTBOX_COUNTS_H
#define SK_SITE_RULES_STATE_OUTBOX_COUNTS_H

#include "site/rules/state/table.h"

#define SK_OUTBOX_WISHES_ROW SK_RULE_ROW(COUNT, .id = 0) // the count of no rule; from level 6 on

static inline uint64_t sk_outbox_wishes(const sk_keyspace *keyspace)
{
    return sk_rule_row_number(keyspace, SK_OUTBOX_WISHES_ROW);
}

static inline uint64_t sk_outbox_effects(const sk_keyspace *keyspace)
{
    return sk_rule_row_count(keyspace, SK_RULE_ROW(OUTBOX, .id = 0)) - sk_outbox_wishes(keyspace);
}

#endif
