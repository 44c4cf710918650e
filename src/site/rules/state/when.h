// The PromQL text of a rule's WHEN. One that only compares a selector with numbers is *plain*: the rule watches those
// series and judges each sample in the log. The leader evaluates any other (site/rules/node/query.h).
#ifndef SK_SITE_RULES_STATE_WHEN_H
#define SK_SITE_RULES_STATE_WHEN_H

#include "promql/syntax.h"

// A bare selector is SK_WHEN_SELECTS. The others compare as >, <, == and "< low or > limit".
enum sk_when_form { SK_WHEN_QUERY, SK_WHEN_SELECTS, SK_WHEN_ABOVE, SK_WHEN_BELOW, SK_WHEN_EQUAL, SK_WHEN_OUTSIDE };

typedef struct sk_when {
    enum sk_when_form form;
    double limit, low;
} sk_when;

bool sk_when_read(sk_slice text, sk_when *out, sk_buffer *why); // false: `why` has gained what is wrong
// It calculates with the newest values of single series, and asks nowhere which series there are.
bool sk_when_compares_newest(const sk_expr *expr);
bool sk_when_needs_level_5(sk_slice text); // it calls a function that older members do not know
void sk_when_visit_labels(sk_slice text, void (*visit)(void *context, sk_slice name), void *context); // promql/named.h
// Each as a text of its own, without its window or offset.
void sk_when_visit_selectors(sk_slice text, void (*visit)(void *context, const char *selector), void *context);
// Likewise, but only those whose own value has to equal a number.
void sk_when_visit_equated(const sk_expr *expr, void (*visit)(void *context, const char *selector), void *context);
// The part of a plain text that is WORD in NAME{__state__="WORD"}. Empty: its selector has another form.
sk_slice sk_when_word(sk_slice text);
// Of a plain text, and that word or none. `labels` are as stored. This decides outcomes.
bool sk_when_selects(sk_slice text, sk_slice word, sk_slice key, sk_slice labels);
const sk_expr *sk_when_selector(sk_syntax *syntax, sk_slice text); // NULL: it is not plain

// ---- Hysteresis for any condition that ends in a limit or a band ----

sk_when sk_when_outer(sk_slice text); // of the form ABOVE, BELOW or OUTSIDE, and else QUERY
bool sk_when_holds(const sk_when *outer, double value);
// The same condition with the limits of CLEAR. It shares the selectors of `expr`, whose own limits go to `outer`.
const sk_expr *sk_when_widen(sk_syntax *syntax, const sk_expr *expr, double low, double limit, sk_when *outer);

#endif
