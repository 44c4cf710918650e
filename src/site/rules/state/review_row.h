// The REVIEW row of a rule says why its next steps must judge each subject again (site/rules/step/review.h).
#ifndef SK_SITE_RULES_STATE_REVIEW_ROW_H
#define SK_SITE_RULES_STATE_REVIEW_ROW_H

#include "site/rules/state/table.h"

// The numbers are stored.
enum sk_review_reason {
    SK_REVIEW_ROUTES = 1, // a gateway is back, so the series behind it can fall silent again
    SK_REVIEW_DEFINITION = 2,
    SK_REVIEW_SUBJECTS = 4, // the rule watches another kind of subject, and none of the old ones
    SK_REVIEW_SILENCES = 8, // its silences have changed
};

void sk_rule_review_begin(sk_rule_editor *editor, uint64_t rule, uint64_t reasons); // adds to one that is under way

#endif
