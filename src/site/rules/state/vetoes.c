#include "site/rules/state/vetoes.h"

// Which values of an expression bring the query nearer to a result. These are bits, and with none any value will do.
enum { HIGH = 1, LOW = 2, EITHER = HIGH | LOW };

static unsigned reversed(unsigned needs)
{
    return (needs & HIGH ? LOW : 0) | (needs & LOW ? HIGH : 0);
}

static unsigned needs_of_operand(const sk_expr *expr, bool is_right, unsigned needs)
{
    const sk_expr *other = expr->arguments[!is_right];
    enum sk_binary binary = expr->binary;
    if (binary >= SK_BINARY_AND) return is_right && binary != SK_BINARY_OR ? 0 : needs;
    if (sk_binary_compares(binary) && !expr->gives_bool) {
        unsigned own = binary <= SK_BINARY_UNEQUAL ? EITHER : binary <= SK_BINARY_AT_MOST ? LOW : HIGH;
        return needs | (is_right ? reversed(own) : own);
    }
    if (binary == SK_BINARY_ADD) return needs;
    if (binary == SK_BINARY_SUBTRACT) return is_right ? reversed(needs) : needs;
    bool scales = binary == SK_BINARY_MULTIPLY || (binary == SK_BINARY_DIVIDE && !is_right);
    if (scales && other->kind == SK_EXPR_NUMBER) return other->number < 0 ? reversed(needs) : needs;
    return needs ? EITHER : 0;
}

// Whether the function's value never falls when one of its values rises.
static bool is_monotone(enum sk_function_code code)
{
    return code <= SK_FN_MAX_OVER_TIME || code == SK_FN_QUANTILE_OVER_TIME || code == SK_FN_LAST_OVER_TIME ||
           (code >= SK_FN_ROUND && code <= SK_FN_COUNT) || (code >= SK_FN_QUANTILE && code <= SK_FN_BOTTOMK) ||
           (code >= SK_FN_SCALAR && code <= SK_FN_LABEL_JOIN);
}

static bool asks_for_samples(enum sk_function_code code)
{
    return code == SK_FN_COUNT_OVER_TIME || code == SK_FN_PRESENT_OVER_TIME || code == SK_FN_CHANGES ||
           code == SK_FN_RESETS;
}

static bool gives_amount(enum sk_function_code code)
{
    return code == SK_FN_SUM_OVER_TIME || (code >= SK_FN_INTEGRATE && code <= SK_FN_DELTA);
}

static enum sk_veto veto_of_arguments(enum sk_function_code code, unsigned needs)
{
    if (gives_amount(code)) return needs & LOW ? SK_VETO : SK_NO_VETO;
    if (!needs || !sk_function_aggregates(code) || code == SK_FN_AVG || code == SK_FN_QUANTILE) return SK_NO_VETO;
    if (code == SK_FN_SUM) return needs & LOW ? SK_VETO : SK_VETO_IF_NEGATIVE;
    if (code == SK_FN_MAX || code == SK_FN_TOPK || code == SK_FN_COUNT) return needs & LOW ? SK_VETO : SK_NO_VETO;
    if (code == SK_FN_MIN || code == SK_FN_BOTTOMK) return needs & HIGH ? SK_VETO : SK_NO_VETO;
    return SK_VETO;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static void walk(const sk_expr *expr, unsigned needs, enum sk_veto veto, sk_veto_visitor *visit, void *context)
{
    if (expr->at) return; // what is missing now does not change that time
    if (expr->kind == SK_EXPR_SELECTOR && veto) visit(context, expr, veto);
    if (expr->kind == SK_EXPR_CALL) {
        if (asks_for_samples(expr->function->code)) return;
        enum sk_veto own = veto_of_arguments(expr->function->code, needs);
        if (own > veto) veto = own;
        if (needs && !is_monotone(expr->function->code)) needs = EITHER;
    }
    bool is_binary = expr->kind == SK_EXPR_BINARY;
    for (size_t i = 0; i < expr->argument_count; i++) {
        bool excludes = is_binary && expr->binary == SK_BINARY_UNLESS && i == 1;
        walk(expr->arguments[i], is_binary ? needs_of_operand(expr, i == 1, needs) : needs, excludes ? SK_VETO : veto,
             visit, context);
    }
}

void sk_vetoes_visit(const sk_expr *query, sk_veto_visitor *visit, void *context)
{
    walk(query, 0, SK_NO_VETO, visit, context);
}
