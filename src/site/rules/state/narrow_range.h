// A reading outside a valid range meets no condition. So where a range ends just beyond a limit, a value that jumps over
// that end trips nothing: with t > 80 and a range up to 84, a casing may go from 78 to 120. This finds such ranges.
#ifndef SK_SITE_RULES_STATE_NARROW_RANGE_H
#define SK_SITE_RULES_STATE_NARROW_RANGE_H

#include "promql/syntax.h"
#include "site/rules/state/definition.h"

typedef struct sk_guarded_limit {
    const sk_expr *selector; // whose readings a query compares with it; a plain rule needs none
    double number;
    bool is_above;
} sk_guarded_limit;

// It is critical or a cut-out. A safe word is no excuse, since that waits until the last valid reading has run out.
bool sk_rule_needs_wide_ranges(const sk_rule *rule);
// These append a remark (remarks.h), or return false. The second tells of the first such series in the rule's own space.
// Replicas know no rights, so unless `knows_all` is set, it only looks at series that the rule is known to read.
bool sk_find_narrow_range_of_rule(const sk_rule *rule, sk_guarded_limit limit, sk_buffer *out);
bool sk_find_narrow_range_of_series(const sk_keyspace *keyspace, const sk_rule *rule, sk_guarded_limit limit,
                                    bool knows_all, sk_buffer *out);

#endif
