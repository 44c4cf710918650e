#include "site/rules/state/empty_windows.h"

// NOLINTBEGIN(misc-no-recursion): the parser bounds the depth

// What the query does with the value of an expression. Zeroed: it only matters whether there is one.
typedef struct value_use {
    const sk_expr *partner; // the nearest other series that it is weighed against
    bool is_compared;
    bool is_counted; // it is within a count that is compared
} value_use;

// `namesake` may be NULL.
static bool has_selector(const sk_expr *expr, const sk_expr *namesake)
{
    bool has = expr->kind == SK_EXPR_SELECTOR && (!namesake || sk_selectors_may_be_namesakes(expr, namesake));
    for (size_t i = 0; !has && i < expr->argument_count; i++) has = has_selector(expr->arguments[i], namesake);
    return has;
}

static value_use use_of_operand(const sk_expr *expr, bool is_right, value_use use)
{
    if (expr->binary >= SK_BINARY_AND) {
        bool gives_value = is_right == (expr->binary == SK_BINARY_OR);
        if (gives_value) return use;
        // An arm with other labels is no fallback, and only `on ()` rules that out.
        bool is_union = expr->binary == SK_BINARY_OR && has_selector(expr->arguments[1], NULL) &&
                        (!expr->keeps || expr->grouping.count);
        return (value_use){NULL, is_union && use.is_compared, use.is_counted};
    }
    use.is_compared |= sk_binary_compares(expr->binary) && !expr->gives_bool;
    if (has_selector(expr->arguments[!is_right], NULL)) use.partner = expr->arguments[!is_right];
    return use;
}

static value_use use_of_argument(sk_condition *condition, const sk_expr *call, const sk_expr *argument, value_use use)
{
    enum sk_function_code code = call->function->code;
    bool is_total = sk_function_counts_samples(code);
    if (is_total && code != SK_FN_PRESENT_OVER_TIME && use.is_compared) {
        sk_buffer_append(&condition->counted, &argument, sizeof(sk_expr *));
        use.is_counted = true;
    }
    if (is_total || code == SK_FN_COUNT || code == SK_FN_GROUP) return (value_use){.is_counted = use.is_counted};
    if (argument->range_ms && sk_function_measure(code) != SK_MEASURE_LEVEL) use.partner = NULL;
    return use;
}

static void walk(sk_condition *condition, const sk_expr *expr, value_use use)
{
    for (size_t i = 0; i < condition->count; i++) {
        sk_condition_selector *one = &condition->selectors[i];
        if (one->expr != expr) continue;
        one->is_counted = use.is_counted;
        // Beside its own series, as in `x - avg_over_time(x[10m])`, a window asks whether that has changed lately.
        one->is_of_rise = use.partner && has_selector(use.partner, expr);
        one->is_operand = one->look_back_ms && use.partner && !one->is_of_rise;
    }
    bool is_call = expr->kind == SK_EXPR_CALL, is_binary = expr->kind == SK_EXPR_BINARY;
    if (is_call && (expr->function->code == SK_FN_ABSENT || expr->function->code == SK_FN_ABSENT_OVER_TIME)) return;
    size_t count = is_binary && expr->binary == SK_BINARY_UNLESS ? 1 : expr->argument_count;
    for (size_t i = 0; i < count; i++)
        walk(condition, expr->arguments[i],
             is_call     ? use_of_argument(condition, expr, expr->arguments[i], use)
             : is_binary ? use_of_operand(expr, i == 1, use)
                         : use);
}

// NOLINTEND(misc-no-recursion)

void sk_empty_windows_find(sk_condition *condition)
{
    walk(condition, condition->expr, (value_use){0});
}
