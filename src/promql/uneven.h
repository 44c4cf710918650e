// Some functions count a window's samples, and take them to come evenly. Those of a door or a kettle do not. So with
// sensors' arithmetic a second pass goes over the windows of a row, in order:
//
//     changes, resets                             also compare the first sample with the last one before the window
//     quantile_, stddev_ and stdvar_over_time     get a note where the samples do not stand for the window's time
#ifndef SK_PROMQL_UNEVEN_H
#define SK_PROMQL_UNEVEN_H

#include "promql/summary.h"

typedef struct sk_uneven_pass {
    int line;
    sk_promql_sample before, first; // on the two sides of the last window's start
    sk_rollup samples;              // those after `from`, up to `reached`
    int64_t from, reached;
} sk_uneven_pass;

static inline bool sk_uneven_matters(enum sk_function_code function)
{
    return function == SK_FN_CHANGES || function == SK_FN_RESETS || function == SK_FN_QUANTILE_OVER_TIME ||
           function == SK_FN_STDDEV_OVER_TIME || function == SK_FN_STDVAR_OVER_TIME;
}

void sk_uneven_begin(sk_uneven_pass *pass);
// Corrects the value of a window that has samples, or notes the doubt. May pause.
bool sk_uneven_check(sk_uneven_pass *pass, sk_sample_cursor *cursor, enum sk_function_code function,
                     const sk_step_window *window, double *value);
void sk_uneven_end(sk_uneven_pass *pass, sk_evaluation *evaluation);

#endif
