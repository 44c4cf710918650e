// A query leaves out what is missing, and that alone can make it give a result. A series has a *veto* if its
// readings might end such a result. These have one:
//
//     t < 4 unless on() window > 0        each window
//     sum(power) < 1000                   each power
//     max(casing) < 60                    each casing, but none in max(casing) > 80
//     increase(water[5m]) < 10            each meter, since a silence makes an amount smaller
//
// The members of a mean stand in for each other. A selector that asks whether there are samples is answered by a silence.
#ifndef SK_SITE_RULES_STATE_VETOES_H
#define SK_SITE_RULES_STATE_VETOES_H

#include "promql/syntax.h"

enum sk_veto { SK_NO_VETO, SK_VETO_IF_NEGATIVE, SK_VETO };

// Calls `visit` for each selector that may have a veto.
typedef void sk_veto_visitor(void *context, const sk_expr *selector, enum sk_veto veto);
void sk_vetoes_visit(const sk_expr *query, sk_veto_visitor *visit, void *context);

#endif
