#include "site/rules/node/joins.h"

#include "base/alloc.h"
#include "site/rules/node/remark_check.h"
#include "site/series/format/site_scope.h"

typedef struct sk_join_source {
    size_t join, selector;
    const sk_expr *expr; // the selector
    bool is_right;
    sk_label_choice compared;
    bool has_series;
} source;

// ---- From the joins down to their sources ----

static bool has_labels(const sk_expr *expr)
{
    return expr->type == SK_PROMQL_VECTOR || expr->type == SK_PROMQL_MATRIX;
}

static bool makes_up_labels(const sk_expr *expr)
{
    if (expr->kind != SK_EXPR_CALL) return expr->included.count > 0;
    enum sk_function_code code = expr->function->code;
    return code == SK_FN_LABEL_REPLACE || code == SK_FN_LABEL_JOIN || code == SK_FN_COUNT_VALUES ||
           code == SK_FN_ABSENT || code == SK_FN_ABSENT_OVER_TIME || code == SK_FN_HISTOGRAM_QUANTILE ||
           code == SK_FN_HISTOGRAM_FRACTION;
}

// Whether its results keep only the labels that its `by`, `without`, `on` or `ignoring` chooses.
static bool drops_labels(const sk_expr *expr)
{
    if (sk_expr_is_join(expr)) return expr->binary < SK_BINARY_AND && expr->cardinality == SK_ONE_TO_ONE;
    if (expr->kind != SK_EXPR_CALL) return false;
    enum sk_function_code code = expr->function->code;
    return sk_function_aggregates(code) && code != SK_FN_TOPK && code != SK_FN_BOTTOMK;
}

static bool gives_labels(const sk_expr *expr, size_t argument)
{
    if (!sk_expr_is_join(expr) || expr->binary == SK_BINARY_OR) return has_labels(expr->arguments[argument]);
    return argument == (expr->cardinality == SK_GROUP_RIGHT);
}

static void add_source(sk_join_check *self, const sk_condition *condition, source one)
{
    while (condition->selectors[one.selector].expr != one.expr) one.selector++;
    const sk_condition_selector *selector = &condition->selectors[one.selector];
    sk_join *join = &self->joins[one.join];
    join->empty_count++;
    join->is_of_inputs &= selector->is_input;
    join->is_required |= selector->is_required;
    join->may_be_missing &= selector->may_be_missing;
    self->sources = sk_realloc(self->sources, (self->source_count + 1) * sizeof one);
    self->sources[self->source_count++] = one;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static void find_sources(sk_join_check *self, const sk_condition *condition, source at)
{
    const sk_expr *expr = at.expr;
    sk_join *join = &self->joins[at.join];
    join->is_matched |= makes_up_labels(expr);
    if (join->is_matched) return;
    if (expr->kind == SK_EXPR_SELECTOR) add_source(self, condition, at);
    if (drops_labels(expr))
        sk_label_choice_narrow(&self->arena, &at.compared, (sk_label_choice){expr->grouping, expr->keeps});
    bool is_bare = expr->kind == SK_EXPR_CALL;
    for (size_t i = 0; i < expr->argument_count; i++) {
        if (!gives_labels(expr, i)) continue;
        is_bare = false;
        at.expr = expr->arguments[i];
        find_sources(self, condition, at);
    }
    if (is_bare) join->sides[at.is_right] = (sk_join_side){expr, .is_bare = true};
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static void find_joins(sk_join_check *self, const sk_condition *condition, const sk_expr *expr)
{
    for (size_t i = 0; i < expr->argument_count; i++) find_joins(self, condition, expr->arguments[i]);
    if (!sk_expr_is_join(expr) || expr->binary == SK_BINARY_OR) return;
    self->joins = sk_realloc(self->joins, (self->count + 1) * sizeof *self->joins);
    self->joins[self->count] = (sk_join){expr, .is_of_inputs = true, .may_be_missing = true};
    for (size_t i = 0; i < 2; i++)
        find_sources(self, condition,
                     (source){self->count, 0, expr->arguments[i], i == 1, {expr->grouping, expr->keeps}, false});
    self->count++;
}

void sk_join_check_init(sk_join_check *self, const sk_condition *condition)
{
    *self = (sk_join_check){0};
    find_joins(self, condition, condition->expr);
}

void sk_join_check_deinit(sk_join_check *self)
{
    sk_ordered_clear(&self->keys);
    sk_arena_deinit(&self->arena);
    sk_free(self->sources);
    sk_free(self->joins);
}

// ---- Series ----

static bool has_match(const sk_join *join)
{
    const sk_join_side *left = &join->sides[0], *right = &join->sides[1];
    return join->is_matched || (left->is_bare && (right->is_bare || right->has_bare_series)) ||
           (right->is_bare && left->has_bare_series);
}

bool sk_join_check_needs(const sk_join_check *self, size_t selector)
{
    for (size_t i = 0; i < self->source_count; i++) {
        if (self->sources[i].selector == selector && !has_match(&self->joins[self->sources[i].join])) return true;
    }
    return false;
}

// A copy's site does not count, since a bare side serves each site.
static bool has_any_of(const sk_label_choice *choice, sk_slice set)
{
    for (sk_slice name, value; sk_label_set_next(&set, &name, &value);) {
        if (sk_label_choice_has(choice, name) && !sk_slice_equal(name, SK_ORIGIN_LABEL)) return true;
    }
    return false;
}

void sk_join_check_note(sk_join_check *self, size_t selector, sk_slice set)
{
    for (size_t i = 0; i < self->source_count; i++) {
        source *one = &self->sources[i];
        sk_join *join = &self->joins[one->join];
        if (one->selector != selector || has_match(join)) continue;
        sk_join_side *side = &join->sides[one->is_right];
        join->empty_count -= !one->has_series;
        one->has_series = true;
        if (!side->shown) side->shown = one->expr;
        side->has_bare_series |= !has_any_of(&one->compared, set);
        sk_ordered_key key = SK_ORDERED_KEY(one->join, sk_label_choice_hash(&one->compared, set), 0);
        if (one->is_right) join->is_matched = sk_ordered_get(&self->keys, key, NULL, 0);
        else sk_ordered_put(&self->keys, key, NULL, 0);
    }
}

// ---- Verdicts ----

bool sk_join_never_matches(const sk_join *join)
{
    return !join->empty_count && !has_match(join);
}

bool sk_join_is_vital(const sk_join *join)
{
    return join->expr->binary != SK_BINARY_UNLESS && join->is_of_inputs && join->is_required;
}

bool sk_join_is_harmless(const sk_join *join)
{
    return join->expr->binary == SK_BINARY_UNLESS || join->may_be_missing;
}

static void append_side(const sk_join_side *side, sk_buffer *out)
{
    if (side->is_bare) sk_buffer_printf(out, "%s()", side->shown->function->name);
    else sk_remark_append_selector(out, side->shown);
}

void sk_join_append_remark(const sk_join *join, sk_buffer *out)
{
    sk_buffer_append_text(out, "the labels of ");
    append_side(&join->sides[0], out);
    sk_buffer_append_text(out, " and ");
    append_side(&join->sides[1], out);
    sk_buffer_append_text(out, join->expr->keeps ? " never match" : " never match: say on() for two devices");
}
