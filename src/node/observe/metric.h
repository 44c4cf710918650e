// Writes metrics in Prometheus's text format 0.0.4: a heading, then all samples of that metric.
//
// The name gives type and unit. One that ends in _total is a counter. Values are integers: nanoseconds if the name has
// _seconds in it, and likewise billionths for _ratio and _joules.
#ifndef SK_NODE_OBSERVE_METRIC_H
#define SK_NODE_OBSERVE_METRIC_H

#include "base/bytes.h"
#include "base/time.h"

// A histogram. Bucket i ends at 2^(16 + i) ns, from 66 µs to 8.6 s; the last one takes the rest.
enum { SK_DURATION_FIRST_BITS = 16, SK_DURATION_BUCKETS = 19 };

typedef struct sk_durations {
    uint64_t counts[SK_DURATION_BUCKETS];
    sk_ns sum;
} sk_durations;

size_t sk_durations_bucket(sk_ns took);
void sk_durations_add(sk_durations *durations, sk_ns took);
sk_ns sk_durations_mean(const sk_durations *durations); // 0: there are none

typedef struct sk_metric {
    sk_buffer *out;
    const char *name;
    bool billionths;
} sk_metric;

sk_metric sk_metric_begin(sk_buffer *out, const char *name, const char *help);
// `labels` is a format such as "space=\"%s\"". Its values must not need escaping.
void sk_metric_sample(const sk_metric *metric, uint64_t value, const char *labels, ...)
    __attribute__((format(printf, 3, 4)));
void sk_metric_single(sk_buffer *out, const char *name, uint64_t value, const char *help); // without labels

sk_metric sk_metric_begin_histogram(sk_buffer *out, const char *name, const char *help);
void sk_metric_durations(const sk_metric *metric, const sk_durations *durations, const char *labels); // may be ""

#endif
