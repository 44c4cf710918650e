#include "site/rules/state/lacks.h"

// NOLINTBEGIN(misc-no-recursion): the parser bounds the depth

typedef struct lack_search {
    sk_lack_visitor *visit;
    void *context;
} lack_search;

// The windows by whose lack a value comes nearer to zero. These are bits.
enum { RECENT = 1, EARLIER = 2 };

static bool is_call(const sk_expr *expr, enum sk_function_code code)
{
    return expr->kind == SK_EXPR_CALL && expr->function->code == code;
}

static bool is_comparison(const sk_expr *expr)
{
    return expr->kind == SK_EXPR_BINARY && sk_binary_compares(expr->binary);
}

static bool gives_amount(enum sk_function_code code)
{
    return code == SK_FN_SUM_OVER_TIME || code == SK_FN_COUNT_OVER_TIME ||
           (code >= SK_FN_INTEGRATE && code <= SK_FN_RESETS);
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

static unsigned shrinks_by(const sk_expr *expr)
{
    if (expr->kind == SK_EXPR_SUBQUERY) return shrinks_by(expr->arguments[0]);
    if (expr->kind == SK_EXPR_CALL) {
        const sk_expr *series = series_of(expr);
        enum sk_function_code code = expr->function->code;
        if (!series) return 0;
        bool counts = code == SK_FN_PRESENT_OVER_TIME || (code == SK_FN_COUNT && sole_selector(series));
        if (counts || gives_amount(code)) return series->offset_ms > 0 ? EARLIER : RECENT;
        return code == SK_FN_COUNT && is_comparison(series) ? shrinks_by(series->arguments[0]) : shrinks_by(series);
    }
    if (expr->kind != SK_EXPR_BINARY) return 0;
    unsigned left = shrinks_by(expr->arguments[0]), right = shrinks_by(expr->arguments[1]);
    switch (expr->binary) {
    case SK_BINARY_ADD:
    case SK_BINARY_SUBTRACT: return left && right ? left | right : 0;
    case SK_BINARY_MULTIPLY:
    case SK_BINARY_OR: return left | right;
    case SK_BINARY_DIVIDE: return left & ~right;
    default: return 0;
    }
}

static void mark(const lack_search *search, const sk_expr *expr, enum sk_lack lack)
{
    if (expr->at) return; // what is missing now does not change that time
    if (expr->kind == SK_EXPR_SELECTOR) search->visit(search->context, expr, lack);
    for (size_t i = 0; i < expr->argument_count; i++) mark(search, expr->arguments[i], lack);
}

// In an expression that shrinks. Its levels stay as they are.
static void mark_amounts(const lack_search *search, const sk_expr *expr)
{
    if (!shrinks_by(expr) && !is_comparison(expr)) return;
    if (is_call(expr, SK_FN_PRESENT_OVER_TIME) || (is_call(expr, SK_FN_COUNT) && sole_selector(series_of(expr))))
        mark(search, expr, SK_LACK_OF_ANY);
    else if (expr->kind == SK_EXPR_CALL && gives_amount(expr->function->code)) mark(search, expr, SK_LACK_IN_TOTAL);
    else
        for (size_t i = 0; i < expr->argument_count; i++) mark_amounts(search, expr->arguments[i]);
}

// Whether the comparison holds if that side is zero. A limit that is no plain number is taken to be positive.
static bool holds_at_zero(const sk_expr *comparison, size_t side)
{
    const sk_expr *other = comparison->arguments[!side];
    double limit = other->kind == SK_EXPR_NUMBER ? other->number : 1;
    double left = side ? limit : 0, right = side ? 0 : limit;
    switch (comparison->binary) {
    case SK_BINARY_EQUAL: return left == right;
    case SK_BINARY_UNEQUAL: return left != right;
    case SK_BINARY_LESS: return left < right;
    case SK_BINARY_AT_MOST: return left <= right;
    case SK_BINARY_GREATER: return left > right;
    default: return left >= right;
    }
}

// `is_negated`: the query comes nearer to a result if `expr` gives none.
static void walk(const lack_search *search, const sk_expr *expr, bool is_negated)
{
    if (expr->at) return;
    if (is_negated && sole_selector(expr)) mark(search, expr, SK_LACK_OF_ANY);
    bool is_absence = is_call(expr, SK_FN_ABSENT) || is_call(expr, SK_FN_ABSENT_OVER_TIME);
    for (size_t i = 0; i < expr->argument_count; i++) {
        const sk_expr *argument = expr->arguments[i];
        if (is_comparison(expr)) {
            unsigned own = shrinks_by(argument), others = shrinks_by(expr->arguments[!i]);
            bool shrinks_alone = others ? own == RECENT && others == EARLIER : own != 0;
            if (shrinks_alone && holds_at_zero(expr, i) != is_negated) mark_amounts(search, argument);
            // The value of a level decides here, and so does the outer limit of a band.
            if (sole_selector(argument) || (is_comparison(argument) && !holds_at_zero(expr, i))) continue;
        }
        bool excludes = expr->kind == SK_EXPR_BINARY && expr->binary == SK_BINARY_UNLESS && i == 1;
        if (excludes && argument->kind == SK_EXPR_SELECTOR) continue; // a flag may be meant to run out
        walk(search, argument, is_negated != (is_absence || excludes));
    }
}

// NOLINTEND(misc-no-recursion)

void sk_lacks_visit(const sk_expr *query, sk_lack_visitor *visit, void *context)
{
    walk(&(lack_search){visit, context}, query, false);
}
