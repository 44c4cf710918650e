// A query runs as a tree of operators, one series at a time.
//
// An operator is first *prepared*: it lists the labels of the series that it may give, its *rows*, without reading a
// sample. Then it *computes* any row that it is asked for into a *column*, one value for each step, and asks its inputs
// for the rows that this takes. So a sum over a thousand series holds two columns, however many samples they have.
// A scalar is an operator with one row, which has a value at every step.
//
//     select.c      series and subqueries, through windows    pointwise.c   functions of each value, constants
//     group.c       rows with the same key, folded            join.c        binary operators between vectors
//     relabel.c     other labels for the same values          rank.c        topk, sort and count_values
//     histogram.c   quantiles of buckets
//
// An operator computes one row at a time, so its progress is kept in the operator itself (evaluation.h).
#ifndef SK_PROMQL_OPERATOR_H
#define SK_PROMQL_OPERATOR_H

#include "promql/evaluation.h"

// ---- Columns ----

// Two NaNs that are no values. A sample's NaN loses its payload on the way in, so no calculation gives them.
#define SK_ABSENT_BITS  UINT64_C(0x7ffca85e00000000)
#define SK_SEVERAL_BITS UINT64_C(0x7ffca85e00000001) // more than one series has a value, where one may

static inline double sk_column_mark(uint64_t bits)
{
    double value;
    memcpy(&value, &bits, sizeof value);
    return value;
}

static inline bool sk_column_is(double value, uint64_t mark)
{
    uint64_t bits;
    memcpy(&bits, &value, sizeof bits);
    return bits == mark;
}

#define SK_NO_VALUE sk_column_mark(SK_ABSENT_BITS)

static inline bool sk_is_value(double value)
{
    return !sk_column_is(value, SK_ABSENT_BITS);
}

typedef struct sk_steps {
    int64_t start, step_ms;
    size_t count;         // never 0
    const int64_t *edges; // NULL, or one more than there are steps (request.h)
} sk_steps;

static inline int64_t sk_step_time(const sk_steps *steps, size_t step)
{
    return steps->edges ? steps->edges[step + 1] : steps->start + (int64_t)step * steps->step_ms;
}

// Of that step's window, for an expression with this range.
static inline int64_t sk_step_range_ms(const sk_steps *steps, size_t step, int64_t range_ms)
{
    return steps->edges && range_ms ? steps->edges[step + 1] - steps->edges[step] : range_ms;
}

// ---- Operators ----

#define SK_NO_ROW SIZE_MAX

typedef struct sk_operator_row {
    sk_slice labels;
    size_t source; // where it comes from; each kind of operator has its own meaning
    double *kept;  // its column, if it is `known`; NULL: it has no values
    uint32_t uses; // how often it will still be asked for, if the asker has said that. It is kept meanwhile
    bool known;
} sk_operator_row;

typedef struct sk_promql_operator sk_promql_operator;

// Both may pause, and both use `line`.
typedef struct sk_operator_kind {
    bool (*prepare)(sk_promql_operator *self);             // its inputs are prepared, and its parameters computed
    bool (*compute)(sk_promql_operator *self, size_t row); // into `out`; sets `filled`. NULL: all rows are known
} sk_operator_kind;

enum { SK_OPERATOR_INPUTS = 2 };

// The first member of each kind's struct.
struct sk_promql_operator {
    const sk_operator_kind *kind;
    sk_evaluation *evaluation;
    const sk_expr *expr;
    sk_steps steps;
    sk_promql_operator *inputs[SK_OPERATOR_INPUTS];
    sk_promql_operator *scalars[SK_OPERATOR_INPUTS];
    double *parameters[SK_OPERATOR_INPUTS]; // their columns
    sk_operator_row *rows;
    size_t row_count;
    double *out;
    bool filled; // false: the row that was just computed has no value, and its column is undefined

    int line, preparing_line;
    bool prepared;
    size_t at, swept; // for the kind's own loop, and for sk_operator_sweep
};

sk_promql_operator *sk_operator_open(sk_evaluation *evaluation, const sk_operator_kind *kind, size_t size,
                                     const sk_expr *expr, sk_steps steps);
// One that has the expression and the steps of `input`, and takes its rows.
sk_promql_operator *sk_operator_over(sk_promql_operator *input, const sk_operator_kind *kind, size_t size);

bool sk_operator_prepare(sk_promql_operator *self);                          // may pause
bool sk_operator_compute(sk_promql_operator *self, size_t row, double *out); // may pause

// For the kinds.
sk_operator_row *sk_operator_add_row(sk_promql_operator *self, sk_slice labels, size_t source); // borrows the labels
bool sk_operator_copy_rows(sk_promql_operator *self); // adds those of its first input; may pause
double *sk_operator_column(sk_promql_operator *self); // uninitialised; for sk_evaluation_give
double *sk_operator_empty_column(sk_promql_operator *self);
// Calls `each` for all steps, a part at a time. `cost`: the work of one step. May pause.
bool sk_operator_sweep(sk_promql_operator *self, void (*each)(sk_promql_operator *self, size_t from, size_t end),
                       size_t cost);

// ---- The kinds ----

// plan.c. Of a range vector, the result is for sk_select_samples.
sk_promql_operator *sk_promql_plan(sk_evaluation *evaluation, const sk_expr *expr, sk_steps steps);

// select.c. `expr` is a selector, or a subquery whose operator is `inner`. Without a range, `function` is
// LAST_OVER_TIME or TIMESTAMP, and the window is the lookback or the series' hold.
sk_promql_operator *sk_operator_select(sk_evaluation *evaluation, const sk_expr *expr, sk_steps steps,
                                       enum sk_function_code function, sk_promql_operator *inner);
int64_t sk_select_end(const sk_evaluation *evaluation, const sk_expr *expr, int64_t time); // of the window at that time
// In place of computing a row: the next samples of its one window. None: that was all. May pause.
bool sk_select_samples(sk_promql_operator *self, size_t row, const sk_promql_sample **samples, size_t *count);
// Whether a series that the source has found matches, and may have a value from `from` on.
bool sk_select_lists(sk_evaluation *evaluation, const sk_expr *selector, const sk_promql_found *found, int64_t from);
bool sk_select_walks_subquery(const sk_evaluation *evaluation, enum sk_function_code function); // see walk.h

// The series whose amounts a row gives, and the times that the query reads of it.
typedef struct sk_row_origin {
    const sk_promql_stored *stored; // NULL: there is none
    const sk_expr *selector;
    sk_slice labels;
    int64_t from, end;
} sk_row_origin;

sk_row_origin sk_select_origin(const sk_promql_operator *any, size_t row); // there is none unless it is a selector

// pointwise.c. The caller adds the scalars.
sk_promql_operator *sk_operator_constant(sk_evaluation *evaluation, sk_steps steps, double value);
sk_promql_operator *sk_operator_step_times(sk_evaluation *evaluation, sk_steps steps);
sk_promql_operator *sk_operator_pointwise(sk_promql_operator *input,
                                          const sk_expr *expr); // a call, or a binary operator with one scalar
// For arithmetic and comparisons. `out` may be either operand. A comparison that holds gives `shown`.
void sk_binary_apply(const sk_expr *expr, const double *left, const double *right, const double *shown, double *out,
                     size_t count);

// relabel.c. Rows that get the same labels become one, and fail the query where both have a value.
sk_promql_operator *sk_operator_drop_name(sk_promql_operator *input);
// If the operator only drops names, replaces it by its input. The caller then sees the names, and must drop them.
bool sk_operator_defer_drop(sk_promql_operator **input);
sk_promql_operator *sk_operator_relabel(sk_promql_operator *input, const sk_expr *call); // label_replace or label_join
sk_promql_operator *sk_operator_merge_equal(sk_promql_operator *input, const char *clash);

// join.c, rank.c, histogram.c. The caller adds the scalars. See also group.h.
sk_promql_operator *sk_operator_join(sk_promql_operator *left, sk_promql_operator *right, const sk_expr *expr);
sk_promql_operator *sk_operator_topk(sk_promql_operator *input, const sk_expr *call);
sk_promql_operator *sk_operator_count_values(sk_promql_operator *input, const sk_expr *call);
// Orders the rows of an instant query. `in_groups`: those with the same `source` stay together.
sk_promql_operator *sk_operator_sort_by_value(sk_promql_operator *input, bool descending, bool in_groups);
sk_promql_operator *sk_operator_histogram(sk_promql_operator *input, const sk_expr *call);

#endif
