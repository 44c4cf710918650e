#include "site/rules/state/when.h"

#include <math.h>
#include "base/json_write.h"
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

static bool list_alike(sk_label_names one, sk_label_names other)
{
    bool alike = one.count == other.count;
    for (size_t i = 0; alike && i < one.count; i++) alike = sk_slice_equal(one.names[i], other.names[i]);
    return alike;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static bool are_alike(const sk_expr *a, const sk_expr *b)
{
    bool alike = a->kind == b->kind && a->argument_count == b->argument_count && a->number == b->number &&
                 sk_slice_equal(a->string, b->string) && select_alike(a, b) && a->range_ms == b->range_ms &&
                 a->step_ms == b->step_ms && a->offset_ms == b->offset_ms && a->at == b->at && a->at_ms == b->at_ms &&
                 a->function == b->function && a->binary == b->binary && a->gives_bool == b->gives_bool &&
                 a->cardinality == b->cardinality && a->keeps == b->keeps && list_alike(a->grouping, b->grouping) &&
                 list_alike(a->included, b->included) && a->has_offset == b->has_offset;
    for (size_t i = 0; alike && i < a->argument_count; i++) alike = are_alike(a->arguments[i], b->arguments[i]);
    return alike;
}

// These return what is compared with numbers, or NULL if the expression has another form.

static const sk_expr *read_comparison(const sk_expr *expr, sk_when *out)
{
    if (expr->kind != SK_EXPR_BINARY || !sk_binary_compares(expr->binary) || expr->gives_bool) return NULL;
    bool is_turned = is_number(expr->arguments[0]);
    const sk_expr *compared = expr->arguments[is_turned], *number = expr->arguments[!is_turned];
    if (!is_number(number)) return NULL;
    *out = (sk_when){.limit = number->number};
    if (expr->binary == SK_BINARY_EQUAL || expr->binary == SK_BINARY_UNEQUAL) {
        out->form = expr->binary == SK_BINARY_EQUAL ? SK_WHEN_EQUAL : SK_WHEN_OUTSIDE;
        out->low = expr->binary == SK_BINARY_EQUAL ? 0 : out->limit;
        return compared;
    }
    bool is_above = (expr->binary == SK_BINARY_GREATER || expr->binary == SK_BINARY_AT_LEAST) != is_turned;
    out->form = is_above ? SK_WHEN_ABOVE : SK_WHEN_BELOW;
    if (expr->binary == SK_BINARY_AT_LEAST || expr->binary == SK_BINARY_AT_MOST)
        out->limit = nextafter(out->limit, is_above ? -HUGE_VAL : HUGE_VAL);
    return compared;
}

static const sk_expr *read_band(const sk_expr *expr, sk_when *out)
{
    sk_when sides[2];
    // With on() or ignoring(), a series of the left side can hide others of the right.
    if (expr->kind != SK_EXPR_BINARY || expr->binary != SK_BINARY_OR || expr->keeps || expr->grouping.count)
        return NULL;
    const sk_expr *left = read_comparison(expr->arguments[0], &sides[0]);
    const sk_expr *right = read_comparison(expr->arguments[1], &sides[1]);
    if (!left || !right || !are_alike(left, right)) return NULL;
    const sk_when *high = &sides[sides[1].form == SK_WHEN_ABOVE], *low = &sides[sides[1].form != SK_WHEN_ABOVE];
    if (high->form != SK_WHEN_ABOVE || low->form != SK_WHEN_BELOW || low->limit > high->limit) return NULL;
    *out = (sk_when){SK_WHEN_OUTSIDE, high->limit, low->limit};
    return left;
}

static const sk_expr *read_plain(const sk_expr *expr, sk_when *out)
{
    *out = (sk_when){.form = SK_WHEN_SELECTS};
    const sk_expr *compared = is_selector(expr) ? expr : read_comparison(expr, out);
    if (!compared) compared = read_band(expr, out);
    if (compared && is_selector(compared)) return compared;
    *out = (sk_when){.form = SK_WHEN_QUERY};
    return NULL;
}

const sk_expr *sk_when_selector(sk_syntax *syntax, sk_slice text)
{
    sk_buffer why = {0};
    const sk_expr *expr = sk_promql_parse(syntax, text, &why);
    sk_buffer_deinit(&why);
    return expr ? read_plain(expr, &(sk_when){0}) : NULL;
}

static sk_when outer_of(const sk_expr *expr)
{
    sk_when when;
    bool has_limit = read_comparison(expr, &when) && (when.form == SK_WHEN_ABOVE || when.form == SK_WHEN_BELOW);
    return has_limit || read_band(expr, &when) ? when : (sk_when){.form = SK_WHEN_QUERY};
}

sk_when sk_when_outer(sk_slice text)
{
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, text, &why);
    sk_when outer = expr ? outer_of(expr) : (sk_when){.form = SK_WHEN_QUERY};
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
    return outer;
}

bool sk_when_holds(const sk_when *outer, double value)
{
    if (outer->form == SK_WHEN_BELOW) return value < outer->limit;
    return value > outer->limit || (outer->form == SK_WHEN_OUTSIDE && value < outer->low);
}

static sk_expr *with_arguments(sk_syntax *syntax, const sk_expr *binary, const sk_expr *left, const sk_expr *right)
{
    sk_expr *copy = sk_arena_take(&syntax->arena, sizeof *copy);
    const sk_expr **arguments = sk_arena_take(&syntax->arena, 2 * sizeof(sk_expr *));
    arguments[0] = left;
    arguments[1] = right;
    *copy = *binary;
    copy->arguments = arguments;
    return copy;
}

static const sk_expr *with_limit(sk_syntax *syntax, const sk_expr *comparison, double low, double high)
{
    sk_when when = {0};
    sk_expr *number = sk_arena_take(&syntax->arena, sizeof *number);
    sk_expr *copy = with_arguments(syntax, comparison, read_comparison(comparison, &when), number);
    *number =
        (sk_expr){.kind = SK_EXPR_NUMBER, .type = SK_PROMQL_SCALAR, .number = when.form == SK_WHEN_BELOW ? low : high};
    copy->binary = when.form == SK_WHEN_BELOW ? SK_BINARY_LESS : SK_BINARY_GREATER;
    return copy;
}

const sk_expr *sk_when_widen(sk_syntax *syntax, const sk_expr *expr, double low, double limit, sk_when *outer)
{
    *outer = outer_of(expr);
    if (outer->form == SK_WHEN_QUERY) return expr;
    if (outer->form != SK_WHEN_OUTSIDE) return with_limit(syntax, expr, limit, limit);
    const sk_expr *left = with_limit(syntax, expr->arguments[0], low, limit);
    return with_arguments(syntax, expr, left, with_limit(syntax, expr->arguments[1], low, limit));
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
bool sk_when_compares_newest(const sk_expr *expr)
{
    if (expr->kind == SK_EXPR_SUBQUERY || (expr->kind == SK_EXPR_BINARY && expr->binary == SK_BINARY_UNLESS))
        return false;
    if (expr->kind == SK_EXPR_CALL && expr->function->code >= SK_FN_SUM && expr->function->code != SK_FN_TIME)
        return false;
    for (size_t i = 0; i < expr->argument_count; i++) {
        if (!sk_when_compares_newest(expr->arguments[i])) return false;
    }
    return true;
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
    const sk_expr *selector = sk_when_selector(&syntax, text);
    sk_slice word = {0};
    bool has_name = false; // without one it would also select series that are no states
    for (size_t i = 0; selector && i < selector->matcher_count; i++) {
        const sk_label_matcher *matcher = &selector->matchers[i];
        if (matcher->regex || matcher->negated) continue;
        has_name |= sk_slice_equal(matcher->name, sk_slice_text("__name__"));
        if (sk_slice_equal(matcher->name, SK_STATE_LABEL)) word = matcher->value;
    }
    const void *found = has_name && word.size ? memmem(text.data, text.size, word.data, word.size) : NULL;
    sk_arena_deinit(&syntax.arena);
    return found ? sk_slice_make(found, word.size) : (sk_slice){0};
}

bool sk_when_selects(sk_slice text, sk_slice word, sk_slice key, sk_slice labels)
{
    sk_syntax syntax = {0};
    sk_buffer set = {0};
    const sk_expr *selector = sk_when_selector(&syntax, text);
    sk_series_show(&set, (sk_slice){0}, (sk_slice){0}, key, labels);
    if (word.size && !sk_labels_get(labels, SK_STATE_LABEL, &(sk_slice){0}))
        sk_label_set_put(&set, SK_STATE_LABEL, word);
    bool selects = selector && sk_selector_accepts(selector, sk_buffer_slice(&set));
    sk_buffer_deinit(&set);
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

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static void visit_selectors(const sk_expr *expr, void (*visit)(void *context, const char *selector), void *context)
{
    static const char *const signs[2][2] = {{"=", "!="}, {"=~", "!~"}};
    for (size_t i = 0; i < expr->argument_count; i++) visit_selectors(expr->arguments[i], visit, context);
    if (expr->kind != SK_EXPR_SELECTOR) return;
    sk_buffer text = {0};
    for (size_t i = 0; i < expr->matcher_count; i++) {
        const sk_label_matcher *matcher = &expr->matchers[i];
        sk_buffer_append_text(&text, i ? "," : "{");
        sk_json_append_string(&text, matcher->name, SK_JSON_SHORTEST);
        sk_buffer_append_text(&text, signs[matcher->regex != NULL][matcher->negated]);
        sk_json_append_string(&text, matcher->value, SK_JSON_SHORTEST);
    }
    sk_buffer_append(&text, "}", sizeof "}");
    visit(context, (const char *)text.data);
    sk_buffer_deinit(&text);
}

void sk_when_visit_selectors(sk_slice text, void (*visit)(void *context, const char *selector), void *context)
{
    sk_syntax syntax = {0};
    sk_buffer why = {0};
    const sk_expr *expr = sk_promql_parse(&syntax, text, &why);
    if (expr) visit_selectors(expr, visit, context);
    sk_buffer_deinit(&why);
    sk_arena_deinit(&syntax.arena);
}

static bool passes_value_on(const sk_expr *expr)
{
    if (expr->kind != SK_EXPR_CALL) return false;
    enum sk_function_code code = expr->function->code;
    return code == SK_FN_MIN || code == SK_FN_MAX || code == SK_FN_MIN_OVER_TIME || code == SK_FN_MAX_OVER_TIME ||
           code == SK_FN_LAST_OVER_TIME;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
void sk_when_visit_equated(const sk_expr *expr, void (*visit)(void *context, const char *selector), void *context)
{
    for (size_t i = 0; i < expr->argument_count; i++) {
        const sk_expr *side = expr->arguments[i];
        sk_when_visit_equated(side, visit, context);
        if (expr->kind != SK_EXPR_BINARY || expr->binary != SK_BINARY_EQUAL) continue;
        while (passes_value_on(side)) side = side->arguments[0];
        if (side->kind == SK_EXPR_SELECTOR && expr->arguments[1 - i]->kind == SK_EXPR_NUMBER)
            visit_selectors(side, visit, context);
    }
}
