#include "site/series/format/shared_series.h"

void sk_shared_series_init(sk_shared_series *shared, sk_slice expression)
{
    sk_buffer why = {0};
    *shared = (sk_shared_series){0};
    shared->query = sk_promql_parse(&shared->syntax, expression, &why);
    sk_buffer_deinit(&why);
}

void sk_shared_series_deinit(sk_shared_series *shared)
{
    sk_arena_deinit(&shared->syntax.arena);
}

// The set may lack the registry's labels, so only those that it has can rule the selector out.
static bool may_select(const sk_expr *selector, sk_slice labels)
{
    for (size_t i = 0; i < selector->matcher_count; i++) {
        const sk_label_matcher *matcher = &selector->matchers[i];
        sk_slice value = sk_label_set_get(labels, matcher->name);
        if (value.size && !matcher->regex && sk_slice_equal(matcher->value, value) == matcher->negated) return false;
    }
    return true;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the height
static bool is_shared(const sk_expr *expr, sk_slice labels, bool is_within)
{
    if (expr->kind == SK_EXPR_SELECTOR) return is_within && may_select(expr, labels);
    for (size_t i = 0; i < expr->argument_count; i++) {
        bool is_for_all = expr->type == SK_PROMQL_SCALAR || expr->cardinality == (i ? SK_GROUP_LEFT : SK_GROUP_RIGHT);
        if (is_shared(expr->arguments[i], labels, is_within || is_for_all)) return true;
    }
    return false;
}

bool sk_shared_series_has(const sk_shared_series *shared, sk_slice labels)
{
    return !shared->query || is_shared(shared->query, labels, false);
}
