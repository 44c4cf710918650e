// The commands that read samples: their arguments.
#ifndef SK_SITE_SERIES_STATE_QUERY_H
#define SK_SITE_SERIES_STATE_QUERY_H

#include "site/series/format/calendar_buckets.h"
#include "site/series/format/labels.h"
#include "site/series/state/record.h"

enum { SK_QUERY_TIMES_MAX = 128, SK_QUERY_AGGREGATORS_MAX = 16 };

enum sk_query_kind { SK_QUERY_RANGE, SK_QUERY_GET, SK_QUERY_KEYS };
enum sk_bucket_time { SK_BUCKET_START, SK_BUCKET_MIDDLE, SK_BUCKET_END };

typedef struct sk_series_query {
    enum sk_query_kind kind;
    bool many; // of all series that match `filter`, not of one key
    uint64_t from, to, rows_max;
    bool back, latest;
    bool by_value;
    double value_min, value_max;
    size_t time_count; // 0: any time
    uint64_t times[SK_QUERY_TIMES_MAX];
    size_t aggregator_count; // 0: the samples themselves
    enum sk_aggregator aggregators[SK_QUERY_AGGREGATORS_MAX];
    uint64_t duration, alignment;
    enum sk_calendar_unit calendar; // if there is one, it and `zone` give the buckets
    sk_tz zone;
    const sk_slice *edges; // or these times do, which ascend between `from` and `to`; NULL without EDGES
    size_t edge_count;
    // Which aggregators it has: Redis's own, those of the walk (walker.h), and among these any that follows held values.
    bool has_plain, has_walked, has_held;
    bool is_level_5, has_level5_increase; // or lower, and in an entry: nothing is walked
    enum sk_bucket_time bucket_time;
    bool empty_buckets, has_notes;
    bool is_calibrated; // Redis's aggregators take values, as the walk always does, and not the stored readings
    bool is_level_4;    // or lower, and in an entry: every replica must give the reply of release 0.4.0

    sk_filter filter;
    const sk_slice *prometheus; // a query of remote read (remote_query.h), which selects in place of the filter
    const sk_slice *selector;   // of TS.QUERYINDEX MATCH, likewise
    bool all_labels, only_filled;
    const sk_slice *selected; // labels to reply
    size_t selected_count;
    sk_slice group; // a label; empty: none
    enum sk_aggregator reducer;
} sk_series_query;

// TS.GET, RANGE, REVRANGE, MGET, MRANGE, MREVRANGE or QUERYINDEX, with the right arity. Borrows `argv`. NULL, or the
// error. Words that are newer than the level get the errors that older programs give.
const char *sk_series_query_parse(sk_series_query *query, size_t argc, const sk_slice *argv, unsigned level);
bool sk_time_parse(sk_slice text, uint64_t *out);  // a whole number that is not negative
bool sk_bound_parse(sk_slice text, uint64_t *out); // the same, "-" or "+"

bool sk_query_passes(const sk_series_query *query, sk_sample sample); // FILTER_BY_TS and FILTER_BY_VALUE
enum sk_bucket_verdict { SK_BUCKET_PASSES, SK_BUCKET_FAILS, SK_BUCKET_UNKNOWN };
enum sk_bucket_verdict sk_query_judge_bucket(const sk_series_query *query, const sk_rollup *bucket); // likewise
sk_window sk_query_window(const sk_series_query *query, uint64_t time); // of its aggregation, uncut

#endif
