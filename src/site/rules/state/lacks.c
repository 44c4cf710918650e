#include "site/rules/state/lacks.h"

#include <math.h>
#include "promql/operator.h"
#include "promql/walk.h"

// NOLINTBEGIN(misc-no-recursion): the parser bounds the depth

typedef struct lack_search {
    sk_lack_visitor *visit;
    void *context;
} lack_search;

static bool is_call(const sk_expr *expr, enum sk_function_code code)
{
    return expr->kind == SK_EXPR_CALL && expr->function->code == code;
}

static bool is_comparison(const sk_expr *expr)
{
    return expr->kind == SK_EXPR_BINARY && sk_binary_compares(expr->binary);
}

static const sk_expr *series_of(const sk_expr *call)
{
    for (size_t i = 0; i < call->argument_count; i++) {
        if (call->arguments[i]->type >= SK_PROMQL_VECTOR) return call->arguments[i];
    }
    return NULL;
}

// The selector without whose samples `expr` gives nothing, whatever their values are. NULL: it is more than that.
static const sk_expr *sole_selector(const sk_expr *expr)
{
    if (expr->kind == SK_EXPR_CALL && expr->function->code < SK_FN_TIMESTAMP) expr = series_of(expr);
    return expr->kind == SK_EXPR_SELECTOR ? expr : NULL;
}

// Which lack makes this expression zero.
static enum sk_lack lack_of(const sk_expr *expr)
{
    if (expr->kind != SK_EXPR_CALL) return SK_NO_LACK;
    enum sk_function_code code = expr->function->code;
    if (code == SK_FN_TIMESTAMP) return SK_LACK_OF_RECENT;
    if (code == SK_FN_SUM_OVER_TIME || code == SK_FN_COUNT_OVER_TIME ||
        (code >= SK_FN_INTEGRATE && code <= SK_FN_RESETS))
        return SK_LACK_IN_AMOUNT;
    bool counts = code == SK_FN_PRESENT_OVER_TIME || (code == SK_FN_COUNT && sole_selector(series_of(expr)));
    return counts ? SK_LACK_OF_ANY : SK_NO_LACK;
}

// An outage empties either the windows that end at the present, or those with an offset.
static bool is_emptied(const sk_expr *expr, bool by_offset)
{
    return lack_of(expr) && (series_of(expr)->offset_ms > 0) == by_offset;
}

static bool has_emptied(const sk_expr *expr, bool by_offset)
{
    bool has = is_emptied(expr, by_offset);
    for (size_t i = 0; !has && i < expr->argument_count; i++) has = has_emptied(expr->arguments[i], by_offset);
    return has;
}

static double value_without_samples(const sk_expr *expr, bool by_offset);

// Gives 1 or 0, or NaN. A limit that is not known is taken to be positive.
static double compare_without_samples(const sk_expr *expr, bool by_offset, double sides[2])
{
    sk_expr as_bool = {.binary = expr->binary, .gives_bool = true};
    double holds;
    for (size_t i = 0; i < 2; i++) sides[i] = value_without_samples(expr->arguments[i], by_offset);
    for (size_t i = 0; i < 2; i++) {
        bool sign_decides = sides[!i] == 0 || isinf(sides[!i]);
        if (sign_decides && isnan(sides[i]) && !has_emptied(expr->arguments[i], by_offset)) sides[i] = 1;
    }
    sk_binary_apply(&as_bool, &sides[0], &sides[1], NULL, &holds, 1);
    return isnan(sides[0]) || isnan(sides[1]) ? NAN : holds;
}

// NaN: it is not known, or there is none.
static double value_without_samples(const sk_expr *expr, bool by_offset)
{
    if (expr->kind == SK_EXPR_NUMBER) return expr->number;
    if (is_call(expr, SK_FN_TIME)) return INFINITY;
    if (is_emptied(expr, by_offset) || (is_call(expr, SK_FN_COUNT) && has_emptied(expr, by_offset))) return 0;
    if (lack_of(expr) || !expr->argument_count) return NAN;
    if (expr->kind != SK_EXPR_BINARY) {
        double value = value_without_samples(series_of(expr) ? series_of(expr) : expr->arguments[0], by_offset);
        return is_call(expr, SK_FN_MATH) && isfinite(value) ? expr->function->math(value) : value;
    }
    double sides[2], value;
    if (is_comparison(expr)) {
        value = compare_without_samples(expr, by_offset, sides);
        return expr->gives_bool ? value : value == 1 ? sides[expr->arguments[0]->type != SK_PROMQL_VECTOR] : NAN;
    }
    for (size_t i = 0; i < 2; i++) sides[i] = value_without_samples(expr->arguments[i], by_offset);
    if (expr->binary >= SK_BINARY_AND) return sides[expr->binary == SK_BINARY_OR && isnan(sides[0])];
    bool is_product = expr->binary == SK_BINARY_MULTIPLY;
    if (is_product && sides[1] == 0) return 0;
    if ((is_product || expr->binary == SK_BINARY_DIVIDE) && sides[0] == 0 && sides[1] != 0) return 0;
    sk_binary_apply(expr, &sides[0], &sides[1], NULL, &value, 1);
    return value;
}

static void mark(const lack_search *search, const sk_expr *expr, enum sk_lack lack)
{
    if (expr->at) return; // what is missing now does not change that time
    if (expr->kind == SK_EXPR_SELECTOR) search->visit(search->context, expr, lack);
    for (size_t i = 0; i < expr->argument_count; i++) mark(search, expr->arguments[i], lack);
}

static void mark_emptied(const lack_search *search, const sk_expr *expr, bool by_offset)
{
    if (is_emptied(expr, by_offset)) mark(search, expr, lack_of(expr));
    else
        for (size_t i = 0; i < expr->argument_count; i++) mark_emptied(search, expr->arguments[i], by_offset);
}

// Whether `expr` has meters whose windows end at the present. They are marked if there is a `search`.
static bool visit_meters(const lack_search *search, const sk_expr *expr)
{
    bool has = false;
    if (expr->kind == SK_EXPR_CALL && sk_sample_walk_is_for_meters(expr->function->code)) {
        const sk_expr *window = series_of(expr);
        has = window->kind == SK_EXPR_SELECTOR && !window->offset_ms && !window->at;
        if (has && search) mark(search, window, SK_LACK_ON_ONE_SIDE);
    } else if (expr->kind != SK_EXPR_SUBQUERY) {
        for (size_t i = 0; i < expr->argument_count; i++) has |= visit_meters(search, expr->arguments[i]);
    }
    return has;
}

static bool weighs_meters(const sk_expr *expr)
{
    if (expr->kind != SK_EXPR_BINARY) return false;
    return (expr->binary == SK_BINARY_SUBTRACT || expr->binary == SK_BINARY_DIVIDE || is_comparison(expr)) &&
           visit_meters(NULL, expr->arguments[0]) && visit_meters(NULL, expr->arguments[1]);
}

// `is_negated`: the query comes nearer to a result if `expr` gives none.
static void walk(const lack_search *search, const sk_expr *expr, bool is_negated)
{
    if (expr->at) return;
    if (is_negated && sole_selector(expr)) mark(search, expr, SK_LACK_OF_ANY);
    bool by_offset = is_comparison(expr) && !has_emptied(expr, false);
    if (is_comparison(expr) && compare_without_samples(expr, by_offset, (double[2]){0}) == !is_negated)
        mark_emptied(search, expr, by_offset);
    if (!is_negated && weighs_meters(expr)) (void)visit_meters(search, expr);
    bool is_absence = is_call(expr, SK_FN_ABSENT) || is_call(expr, SK_FN_ABSENT_OVER_TIME);
    for (size_t i = 0; i < expr->argument_count; i++) {
        if (is_comparison(expr) && sole_selector(expr->arguments[i])) continue; // its value decides
        bool excludes = expr->kind == SK_EXPR_BINARY && expr->binary == SK_BINARY_UNLESS && i == 1;
        walk(search, expr->arguments[i], is_negated != (is_absence || excludes));
    }
}

// Returns whether `selector` is in `expr`.
static bool find_divisor(const sk_expr *expr, const sk_expr *selector, enum sk_divisor *out)
{
    bool has = expr == selector;
    for (size_t i = 0; !has && i < expr->argument_count; i++) has = find_divisor(expr->arguments[i], selector, out);
    if (has && is_call(expr, SK_FN_RATE) && !*out) *out = SK_DIVIDED_BY_TIME;
    if (has && expr->kind == SK_EXPR_BINARY && expr->binary == SK_BINARY_DIVIDE && weighs_meters(expr))
        *out = SK_DIVIDED_BY_METER;
    return has;
}

// NOLINTEND(misc-no-recursion)

enum sk_divisor sk_divisor_of(const sk_expr *query, const sk_expr *selector)
{
    enum sk_divisor divisor = SK_UNDIVIDED;
    (void)find_divisor(query, selector, &divisor);
    return divisor;
}

void sk_lacks_visit(const sk_expr *query, sk_lack_visitor *visit, void *context)
{
    walk(&(lack_search){visit, context}, query, false);
}

bool sk_lacks_may_be_flag(const sk_expr *join, const sk_expr *selector)
{
    return join && join->binary == SK_BINARY_UNLESS && join->arguments[1] == selector &&
           !sole_selector(join->arguments[0]);
}
