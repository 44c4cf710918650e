// Whether a rule's condition holds now. An alarm also tells of the past, and stays open while its sensor is silent, so
// whatever acts on the world asks here. It is for rules with DESIRE, from level 6 on.
//
// Invariant: a step of the rule follows each change of the answer.
#ifndef SK_SITE_RULES_STATE_TRUTH_H
#define SK_SITE_RULES_STATE_TRUTH_H

#include "site/rules/state/alarm.h"

// Of several subjects, the last of these that applies to one counts.
enum sk_truth {
    SK_TRUTH_FALSE,   // it does not hold, or not yet for as long as FOR, or UNTILACK has ended it
    SK_TRUTH_PENDING, // it has not been judged, has nothing to judge, or is being sent old readings
    SK_TRUTH_UNKNOWN, // a value is not known, and the rule's grace for that is over
    SK_TRUTH_TRUE,
};

enum sk_truth sk_rule_truth_for(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);
enum sk_truth sk_rule_truth(const sk_keyspace *keyspace, const sk_rule *rule);
// Whether it held when it was last known, and UNTILACK has not ended that since.
bool sk_rule_has_held_for(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);
bool sk_rule_has_held(const sk_keyspace *keyspace, const sk_rule *rule);
bool sk_rule_is_unjudged(const sk_keyspace *keyspace,
                         const sk_rule *rule); // its present definition; that passes by itself

#endif
