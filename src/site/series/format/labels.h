// The labels of a series, and filters over them.
//
// Labels are encoded as name, value, name, value, ..., each with its size in a varint before it.
#ifndef SK_SITE_SERIES_FORMAT_LABELS_H
#define SK_SITE_SERIES_FORMAT_LABELS_H

#include "base/bytes.h"

enum { SK_LABELS_MAX = 64, SK_LABELS_SIZE_MAX = 16 * 1024 }; // of one series

void sk_labels_add(sk_buffer *labels, sk_slice name, sk_slice value);
bool sk_labels_next(sk_slice *labels, sk_slice *name, sk_slice *value); // takes the first off; false: none is left
bool sk_labels_get(sk_slice labels, sk_slice name, sk_slice *value);
size_t sk_labels_count(sk_slice labels);
// NULL, or the error: too many, too large, an empty name or value, a name twice.
const char *sk_labels_check(sk_slice labels);
// Appends the labels that a key such as `temp{room=hall,floor=2}` spells: __name__ for what is before the brace, and
// the pairs. A backslash makes the next byte plain. False: the key has another form.
bool sk_labels_of_key(sk_slice key, sk_buffer *labels);

// One condition: `name=value`, `name=(a,b)`, `name=` for a label that is absent, and each of them with `!=`.
typedef struct sk_matcher {
    sk_slice name, values;
    bool negated, is_list;
} sk_matcher;

enum { SK_MATCHERS_MAX = 64, SK_MATCHER_SIZE_MAX = 64 * 1024 };

// All conditions must hold. It borrows their text. Zeroed, it matches every series.
typedef struct sk_filter {
    size_t count;
    sk_matcher matchers[SK_MATCHERS_MAX];
} sk_filter;

// NULL, or the error. As in RedisTimeSeries, one condition must require a value.
const char *sk_filter_parse(sk_filter *filter, size_t count, const sk_slice *conditions);
bool sk_filter_matches(const sk_filter *filter, sk_slice labels);

static inline bool sk_matcher_requires_value(const sk_matcher *matcher)
{
    return !matcher->negated && matcher->values.size;
}
// Takes the next value off `rest`, which begins as matcher->values.
bool sk_matcher_next(const sk_matcher *matcher, sk_slice *rest, sk_slice *value);

#endif
