// The alarms SK_SUBJECT_LEFT, for the devices and series that have left a rule (state/left.h). They only warn. Only a
// person can tell whether a move was meant, so an acknowledgement ends one for good, as a correction does.
//
// No entry of a query's space tells that a series of another space has got other labels, nor does any but the default
// space's tell of a changed device. So the leader keeps the labels of such inputs in SENSOR rows (departures.h), which
// outlast a pause and a new leader. A row's bytes are the labels, with those of the device. Its name is:
//
//     u64 0, u64 hash of those labels, varint space, the series' key
#ifndef SK_SITE_RULES_NODE_LEFT_ALARMS_H
#define SK_SITE_RULES_NODE_LEFT_ALARMS_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

// In a survey, after its other complaints and before sk_look_end.
void sk_left_alarms_find(sk_look *look, const sk_rule *rule);
// Gives such an input its row, or keeps that for this survey. `stored` are its series' labels.
void sk_left_alarms_remember(sk_look *look, const sk_rule *rule, const sk_watched_input *input, sk_slice stored);
// Call this when a query's survey has found all inputs.
void sk_left_alarms_follow_inputs(sk_look *look, const sk_rule *rule, const sk_condition *condition);

#endif
