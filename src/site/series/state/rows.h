// The rows that a query (query.h) gives of one series: its raw samples, or the aggregates of windows over its whole
// timeline. A remote read gets the raw samples, and then the first and last sample of the buckets of each width.
#ifndef SK_SITE_SERIES_STATE_ROWS_H
#define SK_SITE_SERIES_STATE_ROWS_H

#include "site/series/state/held_level5.h"
#include "site/series/state/totals.h"
#include "site/series/state/walker.h"

typedef struct sk_row {
    uint64_t time;
    size_t count;
    double values[SK_QUERY_AGGREGATORS_MAX];
    uint64_t bucket_ms; // in a remote read: the width of the bucket that the sample is from; 0: it is a raw one
} sk_row;

// Must not be moved once begun.
typedef struct sk_rows {
    // The caller sets these four, for all series.
    const sk_series_query *query;
    sk_notes *notes; // NULL: nobody wants them
    uint64_t wall_ms;
    sk_walker *walker;  // if the query walks, or has an aggregation and notes; NULL at level 5
    size_t store_index; // and this for each series, as the walker's source counts

    uint64_t work; // in samples
    sk_flash_failures failures;
    sk_series series; // with the open bucket that LATEST adds
    const sk_series_store *store;
    sk_slice key;
    enum { SK_ROWS_LATEST, SK_ROWS_SAMPLES, SK_ROWS_WINDOWS, SK_ROWS_BUCKETS, SK_ROWS_NOTES, SK_ROWS_DONE } stage;
    sk_window left;   // of the query's range
    sk_window bucket; // under way; empty: none
    uint64_t given;
    size_t level;   // whose buckets a remote read is at
    bool was_empty; // the last window had no row
    // Of the window under way: the aggregators that are done, their values, and whether any has one.
    size_t done;
    double values[SK_QUERY_AGGREGATORS_MAX];
    bool is_filled;
    sk_window noted;
    sk_held_sum held_sum;
    struct {
        sk_series source;
        enum sk_aggregator aggregator;
        sk_window rest;
        sk_aggregate aggregate;
    } latest;
    sk_series_reader reader;
    sk_timeline timeline;
    sk_totals totals;
    sk_held_reader held;
} sk_rows;

// The store and the key are borrowed.
void sk_rows_begin(sk_rows *rows, const sk_series_store *store, sk_slice key, const sk_series *series);

enum sk_rows_result { SK_ROWS_ROW, SK_ROWS_PAUSE, SK_ROWS_END };
// As sk_series_fetch, for the next rows.
bool sk_rows_fetch(sk_rows *rows, uint64_t samples);
// Pauses when rows->work has reached `work_max`. With a failure it ends.
enum sk_rows_result sk_rows_next(sk_rows *rows, uint64_t work_max, sk_row *out);

#endif
