// Redis's aggregates of one window of a query (query.h), over raw samples and buckets alike.
//
// A bucket counts wholly, for the window that has the middle between its first and last sample. So windows add up even
// where they cut buckets. An aggregate leaves out the buckets that have not kept what it needs. Both get a note.
#ifndef SK_SITE_SERIES_STATE_TOTALS_H
#define SK_SITE_SERIES_STATE_TOTALS_H

#include "promql/notes.h"
#include "site/series/format/calibration.h"
#include "site/series/state/query.h"
#include "site/series/state/timeline.h"

typedef struct sk_totals {
    const sk_series_query *query;
    sk_timeline *timeline;
    sk_notes *notes;    // may be NULL
    bool is_calibrated; // the query asks for that, and the series has a calibration
    sk_calibration calibration;
    sk_window window, rest;
    sk_aggregate samples;
    bool has_buckets;
    sk_rollup buckets[SK_QUERY_AGGREGATORS_MAX]; // for each aggregator, those that it can use
    // For increase_level5.h, which is told of each piece.
    void (*meter_samples)(struct sk_totals *totals, const sk_promql_sample *samples, size_t count);
    void (*meter_bucket)(struct sk_totals *totals, const sk_rollup *bucket);
    bool knows_meter; // it has all readings before `rest`
    sk_counter_state meter;
    int64_t reading_time;
    double increase, base;
} sk_totals;

// All three are borrowed. A failure is left in the timeline.
void sk_totals_init(sk_totals *totals, const sk_series_query *query, sk_timeline *timeline, sk_notes *notes);
// The block and the index of the piece at or after a time (`back`: before). False: there is none on that side.
bool sk_totals_read(sk_totals *totals, uint64_t time, bool back, sk_pieces *out, size_t *at);
// The time at which the window's first piece counts (`back`: its last). False: it has none.
bool sk_totals_peek(sk_totals *totals, sk_window window, bool back, uint64_t *out);

void sk_totals_begin(sk_totals *totals, sk_window window);
bool sk_totals_fill(sk_totals *totals, uint64_t work_max); // until the timeline's work reaches that. True: it is whole
// All that counts for the query's aggregator of that index.
sk_aggregate sk_totals_aggregate(const sk_totals *totals, size_t index);

#endif
