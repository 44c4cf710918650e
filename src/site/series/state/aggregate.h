// Aggregates of the samples in a window of time. Samples are taken in the order of time, so a window's result does not
// depend on how they arrived or in how many steps it is calculated. NaN counts only for COUNTNAN and COUNTALL.
#ifndef SK_SITE_SERIES_STATE_AGGREGATE_H
#define SK_SITE_SERIES_STATE_AGGREGATE_H

#include "promql/rollup.h"
#include "site/series/state/series.h"

// The numbers are stored.
enum sk_aggregator {
    SK_AGGREGATE_AVG,
    SK_AGGREGATE_SUM,
    SK_AGGREGATE_MIN,
    SK_AGGREGATE_MAX,
    SK_AGGREGATE_RANGE,
    SK_AGGREGATE_COUNT,
    SK_AGGREGATE_FIRST,
    SK_AGGREGATE_LAST,
    SK_AGGREGATE_STD_P,
    SK_AGGREGATE_STD_S,
    SK_AGGREGATE_VAR_P,
    SK_AGGREGATE_VAR_S,
    SK_AGGREGATE_TWA,
    SK_AGGREGATE_COUNT_NAN,
    SK_AGGREGATE_COUNT_ALL,
    SK_AGGREGATORS,
    // These are only in queries (rows.h), and are not parsed here.
    SK_AGGREGATE_INCREASE = SK_AGGREGATORS,
    SK_AGGREGATE_MEAN,
    SK_AGGREGATE_INTEGRAL,
    SK_AGGREGATE_LOWEST,
    SK_AGGREGATE_HIGHEST,
};

bool sk_aggregator_parse(sk_slice name, enum sk_aggregator *out); // case does not matter
const char *sk_aggregator_name(enum sk_aggregator aggregator);    // in lower case

// Zeroed: of no samples.
typedef struct sk_aggregate {
    uint64_t count, nans;
    sk_sample first, last;
    double sum, min, max;
    double shifted, squares; // sums of the values less the first, which keeps the variance of large values exact
    double area;             // twice that under the line from the first sample to the last
} sk_aggregate;

void sk_aggregate_add(sk_aggregate *aggregate, const sk_sample *samples, size_t count);
// Adds a bucket from any time beside its samples. TWA and the deviations are then of no use.
void sk_aggregate_join(sk_aggregate *aggregate, const sk_rollup *bucket);
// Has it samples that count for this aggregator?
bool sk_aggregate_is_filled(const sk_aggregate *aggregate, enum sk_aggregator aggregator);
// Without samples, sums and counts are 0 and the others NaN. TWA covers the time from the first sample to the last.
double sk_aggregate_value(const sk_aggregate *aggregate, enum sk_aggregator aggregator);
// TWA from `from` to `end`, with the samples around that time where they are not NULL.
double sk_aggregate_weighted(const sk_aggregate *aggregate, uint64_t from, uint64_t end, const sk_sample *before,
                             const sk_sample *after);

// The bucket with this time, among those of a duration of which one begins at `alignment`. The first is cut at 0.
sk_window sk_bucket_of(uint64_t time, uint64_t duration, uint64_t alignment);

// Adds the samples of `rest` and moves its beginning, until reader->work reaches `work_max`. True: it has added all.
bool sk_series_aggregate(sk_series_reader *reader, sk_window *rest, uint64_t work_max, sk_aggregate *aggregate);
// As sk_aggregate_value, but TWA covers the whole window, and LAST of an empty one is the sample before it.
double sk_series_window_value(sk_series_reader *reader, sk_window window, const sk_aggregate *aggregate,
                              enum sk_aggregator aggregator);

#endif
