// The alarms SK_SUBJECT_LEFT, for the devices and series that have left a rule (state/left.h). They only warn. Only a
// person can tell whether a move was meant, so an acknowledgement ends one for good, as a correction does.
#ifndef SK_SITE_RULES_NODE_LEFT_ALARMS_H
#define SK_SITE_RULES_NODE_LEFT_ALARMS_H

#include "site/rules/node/look_for_unknown.h"

// In a survey, after its other complaints and before sk_look_end.
void sk_left_alarms_find(sk_look *look, const sk_rule *rule);

#endif
