// The part of PromQL's regular expressions that dashboards use: alternatives of literals with `.`, `.*` and `.+`,
// perhaps in one pair of parentheses. A pattern matches a whole value.
#ifndef SK_SITE_SERIES_FORMAT_PATTERN_H
#define SK_SITE_SERIES_FORMAT_PATTERN_H

#include "base/bytes.h"

enum sk_pattern_kind { SK_PATTERN_UNSUPPORTED, SK_PATTERN_LITERALS, SK_PATTERN_WILD };

enum sk_pattern_kind sk_pattern_read(sk_slice *pattern); // takes its parentheses off. The others need this first
// Takes the next alternative off `rest`, with its escapes. Returns whether another follows.
bool sk_pattern_take(sk_slice *rest, sk_slice *alternative);
bool sk_pattern_matches(sk_slice pattern, sk_slice value, size_t *work); // adds its steps to `work`

#endif
