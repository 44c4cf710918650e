// What writes do to the progress of rules, on every replica and within the entry that makes them.
#ifndef SK_SITE_RULES_STATE_PART_H
#define SK_SITE_RULES_STATE_PART_H

#include "site/rules/state/table.h"
#include "site/series/state/events.h"

void sk_rules_series_event(sk_keyspace *keyspace, const sk_series_event *event);
void sk_rules_key_leaves(sk_keyspace *keyspace, sk_slice key, const sk_value *value); // of any type; it is still there
void sk_rules_all_keys_leave(sk_keyspace *keyspace);

#endif
