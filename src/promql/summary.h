// What a function needs to know of consecutive samples. Summaries of neighbouring times can be merged, so windows that
// overlap share them, and no sample is kept or read twice.
#ifndef SK_PROMQL_SUMMARY_H
#define SK_PROMQL_SUMMARY_H

#include "promql/cursor.h"
#include "promql/sum.h"

// It is base * known_ms + deviation, so that the mean of a constant is exactly that constant.
typedef struct sk_window_area {
    double known_ms, base, deviation;
} sk_window_area;

typedef struct sk_window_use {
    double used;
    int64_t since, until; // the times of the readings
} sk_window_use;

// With a count of 0 it is empty, and the rest is undefined.
typedef struct sk_window_summary {
    double count;
    sk_promql_sample first, last;
    union {
        sk_careful_sum total;
        double extreme;
        double events; // changes or resets; for a counter, the sum of the values that its resets took away
        // Of values (y) and seconds since the first sample (x): means, and sums of products of deviations from them.
        struct {
            double x, y, xx, xy, yy;
        } moments;
        // These two are a walk's (walk.h), whose summaries have a count of 1, and of `first` only a time within them.
        sk_window_area area;
        sk_window_use meter;
    };
} sk_window_summary;

// `function` is one from SK_FN_AVG_OVER_TIME to SK_FN_PREDICT_LINEAR, but not SK_FN_INTEGRATE. What is added follows what the summary has.
void sk_summary_add(sk_window_summary *summary, enum sk_function_code function, const sk_promql_sample *samples,
                    size_t count);
// The samples for which the closing point of a bucket stands (cursor.h). A function that needs each of them gets an
// estimate, and a note.
void sk_summary_add_bucket(sk_window_summary *summary, enum sk_function_code function, const sk_rollup *bucket,
                           sk_evaluation *evaluation);
void sk_summary_merge(sk_window_summary *summary, enum sk_function_code function, const sk_window_summary *later);

typedef struct sk_step_window {
    int64_t start, end;
    int64_t time;     // of the step
    double parameter; // of predict_linear
} sk_step_window;

// False: the function has no value for so few samples.
bool sk_summary_value(const sk_window_summary *summary, enum sk_function_code function, const sk_step_window *window,
                      double *out);

#endif
