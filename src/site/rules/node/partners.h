// In `t < on(room) limit`, the series of one room are *partners*. If one side's are deleted or emptied, the query gives
// nothing for that room, as if all were well. So the rule warns with SK_SUBJECT_LEFT, until that side is back, the other
// has gone too, or somebody acknowledges. A series that never had a partner is no fault. From level 6 on.
//
// Each side of a pair has a SENSOR row (departures.h), so neither a pause nor a new leader hides the loss. All of a row is
// in its name:
//
//     u64 even hash of the selectors, u64 hash of the pair's labels, varint selector, varint space, the key of one series
#ifndef SK_SITE_RULES_NODE_PARTNERS_H
#define SK_SITE_RULES_NODE_PARTNERS_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

// Call this when a survey has found all inputs.
void sk_partners_follow(sk_look *look, const sk_rule *rule, const sk_condition *condition);

#endif
