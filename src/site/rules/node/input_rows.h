// The rows by which any leader knows which series a query has read: see step/barred.h, departures.h and left_alarms.h.
#ifndef SK_SITE_RULES_NODE_INPUT_ROWS_H
#define SK_SITE_RULES_NODE_INPUT_ROWS_H

#include "site/rules/node/look_for_unknown.h"
#include "site/rules/state/condition.h"

// After the input has been judged. `before` is the input as it was until then. Only an idle one may lack a `series`.
void sk_input_rows_keep(sk_look *look, const sk_rule *rule, const sk_condition *condition, uint64_t selection,
                        const sk_watched_input *input, const sk_watched_input *before, const sk_series *series);

#endif
