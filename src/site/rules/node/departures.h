// The inputs that a query has lost in the look under way. A result that ends with one is dropped, and not resolved. If an
// edit of labels has taken the input away, its sensor may still be in danger, so a cut-out latches (step/wishes.h).
//
// The leader forgets the inputs in a pause of the rule, and a new one has never known them. So a cut-out has a SENSOR row
// for each input that is not idle, and its first survey compares with those. All of a row is in its name:
//
//     u64 selection, u64 identity, u64 group, u64 hash of the shared labels, varint space, varint selector, the series' key
#ifndef SK_SITE_RULES_NODE_DEPARTURES_H
#define SK_SITE_RULES_NODE_DEPARTURES_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

// Of several, the last counts.
enum sk_departure {
    SK_DEPARTURE_NONE,     // also if its series is deleted: programs end a flag so, and await `resolved`
    SK_DEPARTURE_HARMLESS, // its series is retired or its device removed, or the query judges it under other labels
    SK_DEPARTURE_BY_EDIT,
};

// A hash of what selects a cut-out's inputs, since a change of that latches nothing. 0: the rule has no SENSOR rows.
uint64_t sk_departures_selection(const sk_rule *rule, unsigned level);
// Gives the input its SENSOR row, or keeps that for this survey.
void sk_departures_remember(sk_look *look, const sk_condition *condition, uint64_t selection,
                            const sk_watched_input *input);

// Call this when a survey has found all inputs, before it removes the others. It notes nothing below level 6.
void sk_departures_note(sk_ordered *departures, const sk_look *look, const sk_condition *condition);
// A first survey calls this instead, once the results are loaded.
void sk_departures_recall(sk_ordered *departures, const sk_look *look, const sk_condition *condition,
                          uint64_t selection);
// Of the inputs behind the group's result with this label set.
enum sk_departure sk_departure_behind(const sk_ordered *departures, const sk_condition *condition, uint64_t group,
                                      sk_slice set);

#endif
