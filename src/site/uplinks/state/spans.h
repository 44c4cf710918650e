// A few spans of time, in order and apart. When there are too many, the nearest become one, so they may cover too much
// but never too little.
#ifndef SK_SITE_UPLINKS_STATE_SPANS_H
#define SK_SITE_UPLINKS_STATE_SPANS_H

#include "site/series/state/series.h"
#include "wire/codec.h"

// Both included. Empty if from > to.
typedef struct sk_time_span {
    uint64_t from, to;
} sk_time_span;

#define SK_NO_TIME ((sk_time_span){SK_TIME_MAX + 1, 0})

enum { SK_SPANS_MAX = 8 }; // decides outcomes

static inline sk_time_span sk_span_before(uint64_t time)
{
    return time ? (sk_time_span){0, time - 1} : SK_NO_TIME;
}

static inline bool sk_span_is_empty(sk_time_span span)
{
    return span.from > span.to;
}

static inline sk_time_span sk_span_overlap(sk_time_span a, sk_time_span b)
{
    return (sk_time_span){a.from > b.from ? a.from : b.from, a.to < b.to ? a.to : b.to};
}

sk_time_span sk_span_hull(sk_time_span a, sk_time_span b);

// These work on an array of SK_SPANS_MAX, in which empty ones may stand anywhere.

void sk_spans_clear(sk_time_span *spans);
size_t sk_spans_count(const sk_time_span *spans);
sk_time_span sk_spans_hull(const sk_time_span *spans);
// Leaves at most `most`, or as many as there were. Returns the index of the one that has `span`, which is not empty.
// `gained` gets the times that no span had before: up to SK_SPANS_MAX + 1 parts, and an empty one behind them.
size_t sk_spans_add(sk_time_span *spans, sk_time_span span, size_t most, sk_time_span gained[SK_SPANS_MAX + 2]);
void sk_spans_write(sk_buffer *out, const sk_time_span *spans);
void sk_spans_read(sk_reader *in, sk_time_span *spans);

#endif
