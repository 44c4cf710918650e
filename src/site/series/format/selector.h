// A selector as people type it: PromQL's, such as temp{place=~"hall|attic"}, in which values may lack their quotes, as
// they do in a key. state/selection.h says which series it means.
#ifndef SK_SITE_SERIES_FORMAT_SELECTOR_H
#define SK_SITE_SERIES_FORMAT_SELECTOR_H

#include "promql/syntax.h"

// Appends the PromQL with quotes around each label value that has none. Valid PromQL is not changed.
void sk_selector_quote(sk_buffer *out, sk_slice promql);
// The same for a text that can only be meant as a selector. It also quotes the names that PromQL would not take, so that
// site7/temp{a.b=1} becomes {"site7/temp","a.b"="1"}.
void sk_selector_quote_all(sk_buffer *out, sk_slice text);

// The result lives in syntax->arena, which the caller frees. NULL: the text is no bare selector, and `why`, unless it is
// NULL, has gained the reason.
const sk_expr *sk_selector_parse(sk_syntax *syntax, sk_slice text, sk_buffer *why);
const char *sk_selector_error(sk_buffer *why); // turns that reason into an error reply, which lies in `why`

// Whether a label set (promql/labels.h) meets a selector, which may also be part of a query.
bool sk_selector_accepts(const sk_expr *selector, sk_slice set);

#endif
