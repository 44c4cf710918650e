// Sensors' arithmetic: the functions that depend on what a series was between its samples.
//
//     avg_over_time, integrate        weigh each value by the time for which it holds (hold.h), and leave gaps out
//     min_over_time, max_over_time    also count the value that holds at the window's start
//     increase, delta                 start from the last reading before the window, and never extrapolate
//     rate                            divides the increase by the time between the readings that it has used
//
// A *walk* goes forward through the open series, and adds each stretch of time to a pane's summary (select.c). What a
// stretch adds does not depend on where the stretches are cut, so the results of adjacent windows add up. A downsampled
// bucket gives the same as its samples would, unless it is cut: then its area and its use are shared out by time.
//
// NaN is no reading. A walk notes the gaps, guesses, cut buckets and missing fields that it passes. The time before a
// series' first sample is no gap, unless it has expired or was given up.
//
// TS.RANGE walks too (site/series/state/walker.h), also within an entry. So a change of results needs a new level.
#ifndef SK_PROMQL_WALK_H
#define SK_PROMQL_WALK_H

#include "promql/hold.h"
#include "promql/meter.h"
#include "promql/summary.h"

enum { SK_WALK_PEEKED = 4 };

// What stays the same for a row.
typedef struct sk_sample_walk_setup {
    enum sk_function_code function;
    sk_sample_cursor *cursor;
    sk_sample_hold *hold;
    int64_t range_ms, end; // of a window, and of the last one
    bool is_quiet;         // it adds no notes
    bool is_strict;        // a bucket's mean is that of its samples
    bool seeks_gaps;       // its value is not used, so it notes nothing else
    bool may_rest;         // it reports only changes, so a long silence has the rate 0
} sk_sample_walk_setup;

typedef struct sk_sample_walk {
    sk_sample_walk_setup setup;
    int64_t began, reached;
    int64_t stretch_from, stretch_end; // that it is adding
    double bucket_scale;               // with which it has entered its bucket
    sk_promql_sample last;             // the last point at or before `reached`; its time is INT64_MIN if there is none
    int64_t bucket_end;                // of the last bucket for which sk_sample_walk_is_needed
    int64_t first_time;                // of the series' very first sample, if the walk has come to that; else INT64_MIN
    // Since it began: the first and the last time at which a value held between two pieces, and the end of the last gap.
    int64_t held_from, held_until, gap_end;

    // What has to be read before it can go on.
    enum { SK_WALK_GOES_ON, SK_WALK_BEGINS, SK_WALK_LEARNS, SK_WALK_PEEKS, SK_WALK_RECALLS, SK_WALK_JUDGES } task;
    int line;
    // An interval between these is known to be sure, and leaves the next one so.
    int64_t usual_ms_min, usual_ms_max;
    // At a series' start: the time of `last` and those of the next points, as far as they are read. INT64_MAX: none.
    int64_t peeked[SK_WALK_PEEKED];
    size_t peeked_count;
    // A bucket without times ends a millisecond after its point. This is what it had on average, or at its extreme.
    bool has_rest;
    double rest;

    // Of a meter. If it `must_recall`, the reading that counts lies at or before `recall_at`, behind zeros or NaNs.
    sk_counter_state counter;
    int64_t reading_time, recall_at;
    bool must_recall;
    double rate;         // between the last two readings; NaN: unknown
    int64_t rate_ms;     // the time between those
    bool rate_is_coarse; // it is that of a whole bucket
    sk_doubt rate_doubt;
    int64_t read_until;      // the last time with a number, or within a bucket of numbers
    int64_t edge, edge_read; // where the walk last stood, and the time of the point before its beginning
    double grain;            // a power of ten, to whose reciprocal its use is rounded
    // The piece that was judged last, and what it counts.
    sk_rollup piece;
    sk_counter_move move;
    sk_meter_use use;
    int judging_line;
    sk_meter_judge judge;
} sk_sample_walk;

static inline bool sk_sample_walk_is_for_meters(enum sk_function_code function)
{
    return function == SK_FN_RATE || function == SK_FN_INCREASE || function == SK_FN_DELTA;
}

static inline bool sk_sample_walk_has(enum sk_function_code function)
{
    return sk_sample_walk_is_for_meters(function) || function == SK_FN_AVG_OVER_TIME || function == SK_FN_INTEGRATE ||
           function == SK_FN_MIN_OVER_TIME || function == SK_FN_MAX_OVER_TIME;
}

// Whether even strict arithmetic must walk a window with this bucket, since it lacks what Prometheus's way would need.
static inline bool sk_sample_walk_is_needed(enum sk_function_code function, const sk_rollup *bucket)
{
    return sk_sample_walk_is_for_meters(function) ||
           (function == SK_FN_AVG_OVER_TIME && (bucket->missing & SK_ROLLUP_COUNT));
}

static inline bool sk_sample_walk_has_expired(const sk_sample_walk *walk, int64_t time)
{
    int64_t kept_from = walk->setup.cursor->evaluation->source->kept_from;
    return kept_from && time < kept_from;
}

void sk_sample_walk_open(sk_sample_walk *walk); // for each row, once its series is open and `walk->setup` is set
// At any time of the row, also an earlier one.
void sk_sample_walk_begin(sk_sample_walk *walk, int64_t time);
// Adds what lies after `reached` and up to `end`. May pause.
bool sk_sample_walk_to(sk_sample_walk *walk, int64_t end, sk_window_summary *pane);

void sk_sample_walk_merge(sk_window_summary *summary, enum sk_function_code function, const sk_window_summary *later);
// Of a window that ends where the walk is. False: it has no value.
bool sk_sample_walk_value(sk_sample_walk *walk, const sk_window_summary *summary, double *out);

#endif
