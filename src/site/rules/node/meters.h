// An answer may leave out some of what a meter has counted, and then has a note that says so (promql/doubt.h). That it stays
// within a limit proves nothing, so the meter is unknown to the rule. What the query still gives is true.
#ifndef SK_SITE_RULES_NODE_METERS_H
#define SK_SITE_RULES_NODE_METERS_H

#include "promql/promql.h"
#include "site/rules/node/values.h"

// Call this when the query has ended, and before its results are compared.
void sk_meters_follow_notes(const sk_promql_query *query, sk_rule_values *values, sk_look *look, const sk_rule *rule);

#endif
