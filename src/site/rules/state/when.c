#include "site/rules/state/when.h"

#include <math.h>
#include "promql/named.h"
#include "site/series/format/labels.h"
#include "site/series/format/selector.h"
#include "site/series/format/shown.h"

// Of one space's newest samples.
static bool is_selector(const sk_expr *expr)
{
    for (size_t i = 0; i < expr->matcher_count; i++) {
        if (sk_slice_equal(expr->matchers[i].name, SK_SPACE_LABEL)) return false;
    }
    return expr->kind == SK_EXPR_SELECTOR && !expr->range_ms && !expr->has_offset && !expr->at;
}

static bool is_number(const sk_expr *expr)
{
    return expr->kind == SK_EXPR_NUMBER && isfinite(expr->number);
}

static bool select_alike(const sk_expr *one, const sk_expr *other)
{
    bool alike = one->matcher_count == other->matcher_count;
    for (size_t i = 0; alike && i < one->matcher_count; i++) {
        const sk_label_matcher *a = &one->matchers[i], *b = &other->matchers[i];
        alike = sk_slice_equal(a->name, b->name) && sk_slice_equal(a->value, b->value) && a->negated == b->negated &&
                !a->regex == !b->regex;
    }
    return alike;
}

// These return the selector, or NULL if the expression is not plain.

static const sk_expr *read_comparison(const sk_expr *expr, sk_when *out)
{
    if (expr->kind != SK_EXPR_BINARY || !sk_binary_compares(expr->binary) || expr->gives_bool) return NULL;
    bool is_turned = is_number(expr->arguments[0]);
    const sk_expr *selector = expr->arguments[is_turned], *number = expr->arguments[!is_turned];
    if (!is_selector(selector) || !is_number(number)) return NULL;
    *out = (sk_when){.limit = number->number};
    if (expr->binary == SK_BINARY_EQUAL || expr->binary == SK_BINARY_UNEQUAL) {
        out->form = expr->binary == SK_BINARY_EQUAL ? SK_WHEN_EQUAL : SK_WHEN_OUTSIDE;
        out->low = expr->binary == SK_BINARY_EQUAL ? 0 : out->limit;
        return selector;
    }
    bool is_above = (expr->binary == SK_BINARY_GREATER || expr->binary == SK_BINARY_AT_LEAST) != is_turned;
    out->form = is_above ? SK_WHEN_ABOVE : SK_WHEN_BELOW;
    if (expr->binary == SK_BINARY_AT_LEAST || expr->binary == SK_BINARY_AT_MOST)
        out->limit = nextafter(out->limit, is_above ? -HUGE_VAL : HUGE_VAL);
    return selector;
}

static const sk_expr *read_band(const sk_expr *expr, sk_when *out)
{
    sk_when sides[2];
    // With on() or ignoring(), a series of the left side can hide others of the right.
    if (expr->kind != SK_EXPR_BINARY || expr->binary != SK_BINARY_OR || expr->keeps || expr->grouping.count)
        return NULL;
    const sk_expr *left = read_comparison(expr->arguments[0], &sides[0]);
    const sk_expr *right = read_comparison(expr->arguments[1], &sides[1]);
    if (!left || !right || !select_alike(left, right)) return NULL;
    const sk_when *high = &sides[sides[1].form == SK_WHEN_ABOVE], *low = &sides[sides[1].form != SK_WHEN_ABOVE];
    if (high->form != SK_WHEN_ABOVE || low->form != SK_WHEN_BELOW || low->limit > high->limit) return NULL;
    *out = (sk_when){SK_WHEN_OUTSIDE, high->limit, low->limit};
    return left;
}

static const sk_expr *read_plain(const sk_expr *expr, sk_when *out)
{
    *out = (sk_when){.form = is_selector(expr) ? SK_WHEN_SELECTS : SK_WHEN_QUERY};
    const sk_expr *selector = is_selector(expr) ? expr : read_comparison(expr, out);
    return selector ? selector : read_band(expr, out);
}

bool sk_when_read(sk_slice text, sk_when *out, sk_buffer *why)
{
    sk_syntax syntax = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, text, why);
    const char *fault = !expr                                              ? NULL
                        : expr->type != SK_PROMQL_VECTOR                   ? "it must give series, as temp > 30 does"
                        : expr->kind == SK_EXPR_BINARY && expr->gives_bool ? "with bool it would always hold"
                                                                           : NULL;
    if (fault) sk_buffer_append_text(why, fault);
    bool good = expr && !fault;
    if (good) (void)read_plain(expr, out);
    sk_arena_deinit(&syntax.arena);
    return good;
}

// The parser bounds the depth.
static bool compares_newest(const sk_expr *expr)
{
    if (expr->kind == SK_EXPR_SUBQUERY || (expr->kind == SK_EXPR_BINARY && expr->binary == SK_BINARY_UNLESS))
        return false;
    if (expr->kind == SK_EXPR_CALL && expr->function->code >= SK_FN_SUM && expr->function->code != SK_FN_TIME)
        return false;
    for (size_t i = 0; i < expr->argument_count; i++) {
        if (!compares_newest(expr->arguments[i])) return false;
    }
    return true;
}

bool sk_when_compares_newest(sk_slice text)
{
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, text, &why);
    bool compares = expr && compares_newest(expr);
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
    return compares;
}

bool sk_when_needs_level_5(sk_slice text)
{
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = text.size ? sk_promql_parse(&syntax, text, &why) : NULL;
    bool needs = expr && sk_expr_needs_level_5(expr);
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
    return needs;
}

sk_slice sk_when_word(sk_slice text)
{
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, text, &why);
    const sk_expr *selector = expr ? read_plain(expr, &(sk_when){0}) : NULL;
    sk_slice word = {0};
    bool has_name = false; // without one it would also select series that are no states
    for (size_t i = 0; selector && i < selector->matcher_count; i++) {
        const sk_label_matcher *matcher = &selector->matchers[i];
        if (matcher->regex || matcher->negated) continue;
        has_name |= sk_slice_equal(matcher->name, sk_slice_text("__name__"));
        if (sk_slice_equal(matcher->name, SK_STATE_LABEL)) word = matcher->value;
    }
    const void *found = has_name && word.size ? memmem(text.data, text.size, word.data, word.size) : NULL;
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
    return found ? sk_slice_make(found, word.size) : (sk_slice){0};
}

bool sk_when_selects(sk_slice text, sk_slice word, sk_slice key, sk_slice labels)
{
    sk_syntax syntax = {0};
    sk_buffer why = {0}, set = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, text, &why);
    const sk_expr *selector = expr ? read_plain(expr, &(sk_when){0}) : NULL;
    sk_series_show(&set, (sk_slice){0}, (sk_slice){0}, key, labels);
    if (word.size && !sk_labels_get(labels, SK_STATE_LABEL, &(sk_slice){0}))
        sk_label_set_put(&set, SK_STATE_LABEL, word);
    bool selects = selector && sk_selector_accepts(selector, sk_buffer_slice(&set));
    sk_buffer_deinit(&set);
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
    return selects;
}

void sk_when_visit_labels(sk_slice text, void (*visit)(void *context, sk_slice name), void *context)
{
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, text, &why);
    if (expr) sk_expr_visit_labels(expr, visit, context);
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
}
