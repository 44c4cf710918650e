// Fills in what an evaluation reads (values.h) from a group's inputs: their values, the doubts about them, and which trials
// would change them. If `trial` is set, the values are those of that trial.
#ifndef SK_SITE_RULES_NODE_GATHER_H
#define SK_SITE_RULES_NODE_GATHER_H

#include "site/rules/node/values.h"

// Takes the group's values at the moment. `survey` may be NULL for a momentary condition.
void sk_rule_values_gather(sk_rule_values *values, sk_look *look, const sk_rule *rule, sk_moment moment,
                           sk_input_survey *survey);

#endif
