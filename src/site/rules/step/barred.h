// A rule ignores series that its user may not read. But one that it has been reading is *barred*, and counts as dead. If
// it counted as gone, a cut-out would be released while its probe is hot. From level 6 on, a rule therefore has an INPUT
// row for each series whose loss it must notice. The rows outlast leaders, pauses and changes of the rule.
//
//   - A query of a user has one for each input that is neither empty nor retired. The leader finds them (node/query.c).
//     A broad one that switches nothing gets no more while its space is short of room.
//   - A plain rule that protects has one for each barred series that fires, or that had one when the rule was a query.
//     Its track then rests as in a pause, and its truth is kept, until it can be read again, is retired or has gone.
#ifndef SK_SITE_RULES_STEP_BARRED_H
#define SK_SITE_RULES_STEP_BARRED_H

#include "site/rules/state/track.h"
#include "site/rules/step/step.h"

// These are for plain rules. Before the visits of a step, it makes each track due whose row is out of date.
void sk_barred_follow_rights(sk_rule_step *step);
// At each visit, it brings the row up to date. `is_live`: the series is there, matches and is not retired.
bool sk_barred_follow_track(sk_rule_step *step, sk_slice key, const sk_rule_track *track, bool is_live);

#endif
