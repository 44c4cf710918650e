// One condition of a selector, such as room=~"hall|attic". A label that is absent has the empty value.
#ifndef SK_PROMQL_MATCHER_H
#define SK_PROMQL_MATCHER_H

#include "promql/labels.h"
#include "promql/regex.h"

typedef struct sk_label_matcher {
    sk_slice name, value;
    bool negated;
    const sk_regex *regex; // if NULL, `value` is compared literally
} sk_label_matcher;

// Whether the value is the one that the matcher names, or fits its pattern, whatever `negated` says.
enum sk_regex_result sk_label_matcher_compare(const sk_label_matcher *matcher, sk_slice value, sk_regex_matcher *memory,
                                              uint64_t *work);

typedef struct sk_matching {
    sk_regex_matcher *memory;
    uint64_t work;        // the work done so far
    bool was_too_costly;  // a pattern gave up on a value, which then counted as not fitting it
    size_t costly_size;   // the size of that value
    bool stops_if_costly; // the caller fails then, so the other matchers need not be tried
} sk_matching;

// Whether a label set (labels.h) meets all of the matchers.
bool sk_label_matchers_accept(const sk_label_matcher *matchers, size_t count, sk_slice set, sk_matching *matching);

#endif
