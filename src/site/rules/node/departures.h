// The inputs that a query has lost in the look under way. A result that ends with one is dropped, and not resolved. If an
// edit of labels has taken the input away, its sensor may still be in danger, so a cut-out latches (step/wishes.h).
#ifndef SK_SITE_RULES_NODE_DEPARTURES_H
#define SK_SITE_RULES_NODE_DEPARTURES_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

// Of several, the last counts.
enum sk_departure {
    SK_DEPARTURE_NONE,     // also if its series is deleted: programs end a flag so, and await `resolved`
    SK_DEPARTURE_HARMLESS, // its series is retired, or the query judges it under other labels
    SK_DEPARTURE_BY_EDIT,
};

// Call this when a survey has found all inputs, before it removes the others. It notes nothing below level 6.
void sk_departures_note(sk_ordered *departures, const sk_look *look, const sk_condition *condition);
// Of the inputs behind the group's result with this label set.
enum sk_departure sk_departure_behind(const sk_ordered *departures, const sk_condition *condition, uint64_t group,
                                      sk_slice set);

#endif
