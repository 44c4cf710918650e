#include "site/rules/state/condition.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "site/rules/state/vetoes.h"
#include "site/series/format/site_scope.h"

enum { PERIOD_MIN_MS = 500 }; // it bounds the cost of a rule

static const sk_label_choice no_labels = {.keeps = true};

// ---- Choices of labels ----

static bool is_metadata(sk_slice name)
{
    return sk_label_names_have_metadata((sk_label_names){&name, 1});
}

bool sk_label_choice_has(const sk_label_choice *choice, sk_slice name)
{
    if (sk_slice_equal(name, SK_ORIGIN_LABEL)) return true;
    return sk_label_names_have(choice->list, name) == choice->keeps && !is_metadata(name);
}

uint64_t sk_label_choice_hash(const sk_label_choice *choice, sk_slice set)
{
    uint64_t hash = 0;
    for (sk_slice name, value; sk_label_set_next(&set, &name, &value);) {
        if (sk_label_choice_has(choice, name))
            hash = sk_hash64(sk_hash64(hash, name.data, name.size), value.data, value.size);
    }
    return hash;
}

void sk_label_choice_narrow(sk_arena *arena, sk_label_choice *choice, sk_label_choice other)
{
    const sk_label_names lists[] = {choice->list, other.list};
    sk_slice *names = sk_arena_take(arena, (lists[0].count + lists[1].count + 1) * sizeof *names);
    sk_label_choice both = {{names, 0}, choice->keeps || other.keeps};
    for (size_t i = 0; i < 2; i++) {
        for (size_t at = 0; at < lists[i].count; at++) {
            sk_slice name = lists[i].names[at];
            bool is_in_both = sk_label_choice_has(choice, name) && sk_label_choice_has(&other, name);
            if (is_in_both == both.keeps && !sk_label_names_have(both.list, name)) names[both.list.count++] = name;
        }
    }
    *choice = both;
}

bool sk_condition_may_give(const sk_condition_selector *selector, sk_slice set)
{
    for (sk_slice name, value; sk_label_set_next(&set, &name, &value);) {
        if (!sk_label_choice_has(&selector->possible, name) && !is_metadata(name)) return false;
    }
    return true;
}

uint64_t sk_condition_period_ms(const sk_condition *condition, uint64_t every_ms)
{
    uint64_t period_ms = every_ms;
    for (size_t i = 0; i < condition->count; i++) {
        const sk_condition_selector *selector = &condition->selectors[i];
        uint64_t half_ms = ((uint64_t)selector->expr->range_ms + selector->extra_reach_ms) / 2;
        if (half_ms && selector->is_evidence)
            period_ms = sk_min(period_ms, half_ms > PERIOD_MIN_MS ? half_ms : PERIOD_MIN_MS);
    }
    return period_ms;
}

// ---- From the result down to the selectors. `role` is what a selector in that place would be ----

static void narrow(sk_condition *self, sk_label_choice *choice, sk_label_choice other)
{
    sk_label_choice_narrow(&self->syntax.arena, choice, other);
}

// The operator keeps only these labels.
static void reduce(sk_condition *self, sk_condition_selector *role, sk_label_choice kept)
{
    narrow(self, &role->shared, kept);
    narrow(self, &role->pairing, kept);
    if (!role->is_renamed) narrow(self, &role->possible, kept);
}

// The operator keeps these, and takes the others from elsewhere.
static void relabel(sk_condition *self, sk_condition_selector *role, sk_label_choice kept)
{
    narrow(self, &role->shared, kept);
    narrow(self, &role->pairing, kept);
    role->is_renamed = true;
}

static bool needs_only_newest(const sk_expr *expr)
{
    if (expr->kind != SK_EXPR_CALL) return false;
    enum sk_function_code code = expr->function->code;
    return code == SK_FN_LAST_OVER_TIME || code == SK_FN_PRESENT_OVER_TIME || code == SK_FN_ABSENT_OVER_TIME;
}

static void enter_call(sk_condition *self, const sk_expr *call, sk_condition_selector *role)
{
    enum sk_function_code code = call->function->code;
    const sk_label_choice grouping = {call->grouping, call->keeps};
    const sk_slice bound = sk_slice_text("le");
    role->counts |= sk_function_counts_samples(code);
    if (code >= SK_FN_SUM) role->join = NULL;
    if (code == SK_FN_ABSENT || code == SK_FN_ABSENT_OVER_TIME) {
        role->is_input = role->is_evidence = false;
        role->may_be_missing = true;
    }
    if (code >= SK_FN_ABSENT && code <= SK_FN_VECTOR) {
        relabel(self, role, no_labels);
        self->group = no_labels;
    }
    if (code == SK_FN_LABEL_REPLACE || code == SK_FN_LABEL_JOIN || code == SK_FN_COUNT_VALUES)
        relabel(self, role, (sk_label_choice){.list = {&call->arguments[code != SK_FN_COUNT_VALUES]->string, 1}});
    if (code == SK_FN_HISTOGRAM_QUANTILE || code == SK_FN_HISTOGRAM_FRACTION)
        reduce(self, role, (sk_label_choice){.list = {&bound, 1}});
    if (code == SK_FN_TOPK || code == SK_FN_BOTTOMK) narrow(self, &self->group, grouping);
    else if (sk_function_aggregates(code)) reduce(self, role, grouping);
    // Functions such as hour() read the clock when they have no argument.
    if (code == SK_FN_TIMESTAMP || (!call->argument_count && code != SK_FN_PI)) self->is_momentary = false;
}

// The edges of a look-back within another are not those of the whole.
static void look_further_back(sk_condition_selector *role, uint64_t ms, enum sk_measure measure)
{
    bool is_level = role->measure == SK_MEASURE_LEVEL && measure == SK_MEASURE_LEVEL;
    role->measure = role->look_back_ms && !is_level ? SK_MEASURE_TOTAL : measure;
    role->look_back_ms += ms;
}

bool sk_selectors_may_be_namesakes(const sk_expr *one, const sk_expr *other)
{
    for (size_t i = 0; i < one->matcher_count; i++) {
        for (size_t j = 0; j < other->matcher_count; j++) {
            if (sk_slice_equal(one->matchers[i].name, SK_METRIC_NAME) &&
                sk_slice_equal(other->matchers[j].name, SK_METRIC_NAME))
                return sk_slice_equal(one->matchers[i].value, other->matchers[j].value);
        }
    }
    return true;
}

// Two levels of one metric may make a difference, as its highest and its lowest do.
static void find_differences(sk_condition *self)
{
    for (sk_condition_selector *one = self->selectors; one && one < self->selectors + self->count; one++) {
        for (size_t i = 0; i < self->count && one->measure == SK_MEASURE_LEVEL; i++) {
            const sk_condition_selector *other = &self->selectors[i];
            if (other != one && sk_selectors_may_be_namesakes(one->expr, other->expr))
                one->measure = SK_MEASURE_DIFFERENCE;
        }
    }
}

static void enter_join(sk_condition *self, const sk_expr *join, bool is_right, sk_condition_selector *role)
{
    const sk_label_choice matching = {join->grouping, join->keeps};
    narrow(self, &self->group, matching);
    role->join = join->binary != SK_BINARY_OR ? join : NULL;
    if (join->binary == SK_BINARY_UNLESS && is_right) {
        role->is_input = false;
        role->may_be_missing = true;
    }
    if (join->binary == SK_BINARY_OR) {
        const sk_expr *fallback = join->arguments[1];
        role->is_required = false;
        role->may_be_missing |= fallback->kind == SK_EXPR_CALL && fallback->function->code == SK_FN_VECTOR;
    } else if (join->binary >= SK_BINARY_AND) {
        if (is_right) relabel(self, role, matching);
    } else if (join->cardinality == SK_ONE_TO_ONE) {
        reduce(self, role, matching);
    } else {
        relabel(self, role, (sk_label_choice){.list = join->included});
        if ((join->cardinality == SK_GROUP_RIGHT) != is_right) relabel(self, role, matching);
    }
    if (join->binary == SK_BINARY_OR || join->binary == SK_BINARY_UNLESS) return;
    // A bare series behind `and` is a flag, which programs end by deleting it.
    role->is_paired = join->binary != SK_BINARY_AND || !is_right || join->arguments[1]->kind != SK_EXPR_SELECTOR;
    role->pairing = matching;
}

// As in absent(x), count(x), timestamp(x) and `y unless x`, whose purpose is to notice that samples have stopped.
static bool asks_for_existence(const sk_expr *expr, size_t argument)
{
    if (expr->arguments[argument]->kind != SK_EXPR_SELECTOR) return false;
    if (expr->kind == SK_EXPR_BINARY) return expr->binary == SK_BINARY_UNLESS && argument == 1;
    if (expr->kind != SK_EXPR_CALL) return false;
    enum sk_function_code code = expr->function->code;
    return code == SK_FN_ABSENT || code == SK_FN_COUNT || code == SK_FN_TIMESTAMP;
}

static void add_selector(sk_condition *self, const sk_expr *expr, sk_condition_selector role)
{
    role.expr = expr;
    self->is_momentary &= role.reads_present;
    narrow(self, &self->group, role.shared);
    self->selectors = sk_realloc(self->selectors, (self->count + 1) * sizeof role);
    self->selectors[self->count++] = role;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static void collect(sk_condition *self, const sk_expr *expr, sk_condition_selector role)
{
    if (expr->has_offset || expr->at) role.is_input = role.reads_present = false;
    if (expr->range_ms) role.reads_present = self->is_momentary = false;
    if (expr->at) role.is_evidence = false;
    if (expr->offset_ms > 0) look_further_back(&role, (uint64_t)expr->offset_ms, SK_MEASURE_DIFFERENCE);
    role.needs_history |= expr->offset_ms > 0 || expr->kind == SK_EXPR_SUBQUERY;
    if (expr->kind == SK_EXPR_SELECTOR) add_selector(self, expr, role);
    if (expr->kind == SK_EXPR_SUBQUERY) role.extra_reach_ms += (uint64_t)expr->range_ms;
    if (expr->kind == SK_EXPR_CALL) enter_call(self, expr, &role);
    for (size_t i = 0; i < expr->argument_count; i++) {
        sk_condition_selector its = role;
        if (sk_expr_is_join(expr)) enter_join(self, expr, i == 1, &its);
        if (expr->arguments[i]->range_ms) {
            its.window_measure =
                expr->kind == SK_EXPR_CALL ? sk_function_measure(expr->function->code) : SK_MEASURE_TOTAL;
            look_further_back(&its, (uint64_t)expr->arguments[i]->range_ms, its.window_measure);
        }
        its.needs_history |= expr->arguments[i]->range_ms && !needs_only_newest(expr);
        if (asks_for_existence(expr, i)) its.reads_present = its.is_evidence = false;
        collect(self, expr->arguments[i], its);
    }
}

// Only of a present value does the rule know the last one, and so its sign.
static void mark_veto(void *context, const sk_expr *expr, enum sk_veto veto)
{
    sk_condition *self = context;
    for (size_t i = 0; i < self->count; i++) {
        sk_condition_selector *selector = &self->selectors[i];
        if (selector->expr == expr && selector->is_evidence)
            selector->has_veto = veto == SK_VETO || selector->reads_present;
    }
}

static void mark_lack(void *context, const sk_expr *expr, enum sk_lack lack)
{
    sk_condition *self = context;
    for (size_t i = 0; i < self->count; i++) {
        sk_condition_selector *selector = &self->selectors[i];
        if (selector->expr == expr && !selector->reads_present && lack > selector->lack) selector->lack = lack;
    }
}

bool sk_condition_init(sk_condition *self, sk_slice text, sk_buffer *why)
{
    *self = (sk_condition){.is_momentary = true};
    self->expr = sk_promql_parse(&self->syntax, text, why);
    if (self->expr)
        collect(
            self, self->expr,
            (sk_condition_selector){.reads_present = true, .is_input = true, .is_required = true, .is_evidence = true});
    self->meeting = self->group;
    find_differences(self);
    if (self->expr) sk_vetoes_visit(self->expr, mark_veto, self);
    if (self->expr) sk_lacks_visit(self->expr, mark_lack, self);
    for (sk_condition_selector *one = self->selectors; one && one < self->selectors + self->count; one++) {
        if (one->measure == SK_MEASURE_DIFFERENCE && one->look_back_ms == (uint64_t)one->expr->range_ms)
            one->divisor = sk_divisor_of(self->expr, one->expr);
    }
    return self->expr != NULL;
}

void sk_condition_deinit(sk_condition *self)
{
    sk_arena_deinit(&self->syntax.arena);
    sk_free(self->selectors);
    sk_buffer_deinit(&self->counted);
    *self = (sk_condition){0};
}
