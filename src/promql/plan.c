// Turns expressions into operators.
//
// Names are dropped as late as can be (sk_operator_defer_drop). One sensor's series often differ in nothing else, and
// would be duplicates before label_replace or an aggregation could deal with them.
#include <math.h>

#include "promql/group.h"

static int64_t floor_to(int64_t time, int64_t unit)
{
    return time - (time % unit + unit) % unit;
}

// A subquery's steps are the multiples of its step in any window. A walk also needs the one that holds at the first window's
// start, and a rate the one before that. NULL: there is none, or the query has failed.
static sk_promql_operator *plan_subquery(sk_evaluation *evaluation, const sk_expr *expr, sk_steps outer,
                                         enum sk_function_code code)
{
    int64_t earlier_steps = !sk_select_walks_subquery(evaluation, code) ? 0 : code == SK_FN_RATE ? 2 : 1;
    int64_t first = floor_to(sk_select_end(evaluation, expr, outer.start) - sk_step_range_ms(&outer, 0, expr->range_ms),
                             expr->step_ms) +
                    (1 - earlier_steps) * expr->step_ms;
    int64_t last = sk_select_end(evaluation, expr, sk_step_time(&outer, outer.count - 1));
    if (last < first) return NULL;
    int64_t count = (last - first) / expr->step_ms + 1;
    if (count <= SK_PROMQL_SUBQUERY_STEPS_MAX)
        return sk_promql_plan(evaluation, expr->arguments[0], (sk_steps){first, expr->step_ms, (size_t)count, NULL});
    sk_evaluation_fail(
        evaluation,
        "a subquery would have %lld steps, and at most %d are allowed: give it a longer step, as in [30d:1h]",
        (long long)count, SK_PROMQL_SUBQUERY_STEPS_MAX);
    return NULL;
}

static sk_promql_operator *plan_window(sk_evaluation *evaluation, const sk_expr *expr, sk_steps steps,
                                       enum sk_function_code code)
{
    if (steps.edges && expr->range_ms && expr->at != SK_AT_STEP)
        sk_evaluation_fail(evaluation, "with EDGES a range is the period, so it cannot have an @");
    sk_promql_operator *inner = expr->kind == SK_EXPR_SUBQUERY ? plan_subquery(evaluation, expr, steps, code) : NULL;
    return sk_operator_select(evaluation, expr, steps, code, inner);
}

// The call's scalar arguments become the operator's parameters.
static sk_promql_operator *with_scalars(sk_promql_operator *self, const sk_expr *call)
{
    for (size_t i = 0, count = 0; i < call->argument_count; i++) {
        if (call->arguments[i]->type == SK_PROMQL_SCALAR)
            self->scalars[count++] = sk_promql_plan(self->evaluation, call->arguments[i], self->steps);
    }
    return self;
}

static const sk_expr *series_argument(const sk_expr *call)
{
    for (size_t i = 0; i < call->argument_count; i++) {
        if (call->arguments[i]->type >= SK_PROMQL_VECTOR) return call->arguments[i];
    }
    return NULL;
}

static sk_promql_operator *plan_call_of_vector(sk_promql_operator *input, const sk_expr *call)
{
    enum sk_function_code code = call->function->code;
    switch (code) {
    case SK_FN_TOPK:
    case SK_FN_BOTTOMK:
        return sk_operator_sort_by_value(with_scalars(sk_operator_topk(input, call), call), code == SK_FN_TOPK, true);
    case SK_FN_COUNT_VALUES: return sk_operator_count_values(input, call);
    case SK_FN_SORT:
    case SK_FN_SORT_DESC: return sk_operator_sort_by_value(input, code == SK_FN_SORT_DESC, false);
    case SK_FN_LABEL_REPLACE:
    case SK_FN_LABEL_JOIN: return sk_operator_relabel(input, call);
    case SK_FN_HISTOGRAM_QUANTILE:
    case SK_FN_HISTOGRAM_FRACTION: return sk_operator_drop_name(with_scalars(sk_operator_histogram(input, call), call));
    default: break;
    }
    bool ignores_names = sk_function_aggregates(code) && call->keeps && !sk_label_names_have_metadata(call->grouping);
    if (code < SK_FN_SUM || ignores_names) sk_operator_defer_drop(&input);
    if (code >= SK_FN_SUM) return with_scalars(sk_operator_aggregation(input, call), call);
    return sk_operator_drop_name(with_scalars(sk_operator_pointwise(input, call), call));
}

// Such as hour(). Who asks about a house means its local time, which a node does not know.
static sk_promql_operator *plan_date(sk_evaluation *evaluation, const sk_expr *call, sk_steps steps)
{
    if (evaluation->source->for_sensors && !evaluation->is_strict && strcmp(call->function->name, "minute") != 0)
        sk_notes_add(
            &evaluation->other_notes,
            (sk_note){.kind = SK_NOTE_GUESS, SK_ROLLUP_TIMES, steps.start, sk_step_time(&steps, steps.count - 1) + 1});
    return sk_operator_pointwise(sk_operator_step_times(evaluation, steps), call);
}

static sk_promql_operator *plan_call(sk_evaluation *evaluation, const sk_expr *call, sk_steps steps)
{
    enum sk_function_code code = call->function->code;
    const sk_expr *series = series_argument(call);
    if (code == SK_FN_PI) return sk_operator_constant(evaluation, steps, M_PI);
    if (code == SK_FN_TIME) return sk_operator_step_times(evaluation, steps);
    if (code == SK_FN_VECTOR) return sk_promql_plan(evaluation, call->arguments[0], steps);
    if (!series) return plan_date(evaluation, call, steps);
    if (code == SK_FN_ABSENT_OVER_TIME)
        return sk_operator_aggregation(plan_window(evaluation, series, steps, SK_FN_PRESENT_OVER_TIME), call);
    if (code < SK_FN_TIMESTAMP || (code == SK_FN_TIMESTAMP && series->kind == SK_EXPR_SELECTOR)) {
        sk_promql_operator *window = with_scalars(plan_window(evaluation, series, steps, code), call);
        return code == SK_FN_LAST_OVER_TIME ? window : sk_operator_drop_name(window);
    }
    return plan_call_of_vector(sk_promql_plan(evaluation, series, steps), call);
}

static sk_promql_operator *plan_binary(sk_evaluation *evaluation, const sk_expr *expr, sk_steps steps)
{
    sk_promql_operator *left = sk_promql_plan(evaluation, expr->arguments[0], steps);
    sk_promql_operator *right = sk_promql_plan(evaluation, expr->arguments[1], steps);
    if (sk_expr_is_join(expr)) return sk_operator_join(left, right, expr);
    bool vector_on_right = expr->arguments[1]->type == SK_PROMQL_VECTOR;
    sk_promql_operator *input = vector_on_right ? right : left;
    bool drops = sk_operator_defer_drop(&input);
    sk_promql_operator *self = sk_operator_pointwise(input, expr);
    self->scalars[0] = vector_on_right ? left : right;
    bool keeps_labels = expr->type == SK_PROMQL_SCALAR || (sk_binary_compares(expr->binary) && !expr->gives_bool);
    return keeps_labels && !drops ? self : sk_operator_drop_name(self);
}

sk_promql_operator *sk_promql_plan(sk_evaluation *evaluation, const sk_expr *expr, sk_steps steps)
{
    switch (expr->kind) {
    case SK_EXPR_SELECTOR:
    case SK_EXPR_SUBQUERY: return plan_window(evaluation, expr, steps, SK_FN_LAST_OVER_TIME);
    case SK_EXPR_CALL: return plan_call(evaluation, expr, steps);
    case SK_EXPR_BINARY: return plan_binary(evaluation, expr, steps);
    default: return sk_operator_constant(evaluation, steps, expr->number);
    }
}
