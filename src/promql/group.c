#include "promql/group.h"

#include "promql/quantile.h"
#include "promql/sum.h"

enum { KEY_WORK = 16, FOLD_WORK = 1, GATHERED_WORK = 4, SCRATCH_SIZE = 16 };

typedef struct sk_accumulator {
    double count;
    union {
        sk_careful_sum total;
        struct {
            double mean, squares; // Welford's
        };
    };
} sk_accumulator;

// ---- Keys ----

bool sk_key_by_grouping(sk_grouping *self, sk_slice labels, sk_buffer *key)
{
    const sk_expr *expr = self->base.expr;
    sk_label_set_filter(key, labels, expr->grouping, expr->keeps);
    if (!expr->keeps) sk_label_set_put(key, SK_METRIC_NAME, (sk_slice){0});
    self->base.evaluation->work += expr->grouping.count * (1 + labels.size / 64);
    return true;
}

// What a series would have that the selector lacks: the labels that exactly one matcher sets to a value.
static sk_slice labels_of_absence(sk_evaluation *evaluation, const sk_expr *selector)
{
    sk_buffer *labels = &evaluation->labels;
    sk_buffer_clear(labels);
    for (size_t i = 0; i < selector->matcher_count; i++) {
        const sk_label_matcher *matcher = &selector->matchers[i];
        bool sets = !matcher->negated && !matcher->regex && !sk_slice_equal(matcher->name, SK_METRIC_NAME);
        for (size_t j = 0; sets && j < i; j++) {
            const sk_label_matcher *earlier = &selector->matchers[j];
            sets = earlier->negated || earlier->regex || !sk_slice_equal(earlier->name, matcher->name);
        }
        sk_label_set_put(labels, matcher->name, sets ? matcher->value : (sk_slice){0});
    }
    return sk_evaluation_keep(evaluation, sk_buffer_slice(labels));
}

static void add_key(sk_grouping *self, size_t member)
{
    sk_evaluation *evaluation = self->base.evaluation;
    sk_slice labels = self->base.inputs[0]->rows[member].labels;
    sk_buffer_clear(&evaluation->labels);
    evaluation->work += KEY_WORK + labels.size / 16;
    self->next[member] = self->groups[member] = SK_NO_ROW;
    if (!self->key(self, labels, &evaluation->labels)) return;
    // Mostly it need not be copied: it is the one before, or the labels without their first.
    sk_slice key = sk_buffer_slice(&evaluation->labels);
    sk_slice last = self->keys.count ? self->keys.entries[self->keys.count - 1].key : sk_slice_text("");
    sk_slice tail = key.size <= labels.size ? sk_slice_make(labels.data + labels.size - key.size, key.size) : labels;
    key = sk_slice_equal(key, last) ? last : sk_slice_equal(key, tail) ? tail : sk_evaluation_keep(evaluation, key);
    sk_sorter_add(evaluation, &self->keys, key, member);
}

// Until the rows are made, `groups` holds each member's place among the keys.
static void link_member(sk_grouping *self, size_t place)
{
    const sk_sorted *entry = &self->keys.entries[place];
    self->groups[entry->index] = place;
    if (place && sk_slice_equal(entry[-1].key, entry->key)) self->next[entry[-1].index] = entry->index;
}

// The sort is stable, so the member before it in its group has been here.
static void enter_member(sk_grouping *self, size_t member)
{
    size_t place = self->groups[member];
    if (place == SK_NO_ROW) return;
    const sk_sorted *entry = &self->keys.entries[place];
    bool follows = place && self->next[entry[-1].index] == member;
    self->groups[member] = follows ? self->groups[entry[-1].index] : self->base.row_count;
    if (!follows) sk_operator_add_row(&self->base, entry->key, member);
}

static bool for_each(sk_grouping *self, size_t count, void (*each)(sk_grouping *self, size_t index))
{
    for (; self->base.at < count; self->base.at++, self->base.evaluation->work++) {
        if (!sk_evaluation_may_go_on(self->base.evaluation)) return false;
        each(self, self->base.at);
    }
    self->base.at = 0;
    return true;
}

static bool prepare(sk_promql_operator *base)
{
    sk_grouping *self = (sk_grouping *)base;
    size_t count = base->inputs[0]->row_count;
    SK_RESUME(base->line)
    {
        self->next = sk_evaluation_take(base->evaluation, count * sizeof(size_t));
        self->groups = sk_evaluation_take(base->evaluation, count * sizeof(size_t));
        SK_AWAIT(base->line, for_each(self, count, add_key));
        SK_AWAIT(base->line, sk_sorter_sort(base->evaluation, &self->keys));
        SK_AWAIT(base->line, for_each(self, self->keys.count, link_member));
        SK_AWAIT(base->line, for_each(self, count, enter_member));
    }
    if ((self->fold == SK_FOLD_SCALAR || self->fold == SK_FOLD_ABSENT) && !count)
        sk_operator_add_row(base, sk_slice_text(""), SK_NO_ROW);
    if (self->fold == SK_FOLD_ABSENT)
        base->rows[0].labels = labels_of_absence(base->evaluation, base->expr->arguments[0]);
    return sk_finished(&base->line);
}

size_t sk_grouping_find(const sk_grouping *self, sk_slice key)
{
    size_t place = sk_sorter_find(&self->keys, key);
    bool found = place < self->keys.count && sk_slice_equal(self->keys.entries[place].key, key);
    return found ? self->groups[self->keys.entries[place].index] : SK_NO_ROW;
}

// ---- Folding ----

static void fold_single(sk_promql_operator *base, size_t from, size_t end)
{
    const sk_grouping *self = (const sk_grouping *)base;
    for (size_t i = from; i < end; i++) {
        if (!sk_is_value(self->column[i])) continue;
        if (sk_is_value(base->out[i]) && self->fold == SK_FOLD_ONLY) {
            sk_evaluation_fail_over(base->evaluation, self->clash, base->rows[self->row].labels);
            return;
        }
        base->out[i] = sk_is_value(base->out[i]) ? sk_column_mark(SK_SEVERAL_BITS) : self->column[i];
    }
}

static void finish_single(sk_promql_operator *base, size_t from, size_t end)
{
    const sk_grouping *self = (const sk_grouping *)base;
    for (size_t i = from; i < end; i++) {
        bool any = base->filled && sk_is_value(base->out[i]);
        if (self->fold == SK_FOLD_ABSENT) base->out[i] = any ? SK_NO_VALUE : 1;
        else if (!any || isnan(base->out[i])) base->out[i] = NAN;
    }
}

static void fold_aggregate(sk_promql_operator *base, size_t from, size_t end)
{
    const sk_grouping *self = (const sk_grouping *)base;
    enum sk_function_code code = base->expr->function->code;
    for (size_t i = from; i < end; i++) {
        sk_accumulator *one = &self->accumulators[i];
        double value = self->column[i];
        if (!sk_is_value(value)) continue;
        one->count++;
        if (code == SK_FN_SUM || code == SK_FN_AVG) {
            sk_sum_merge(&one->total, (sk_careful_sum){.sum = value});
        } else if (code == SK_FN_MIN || code == SK_FN_MAX) {
            bool beats = code == SK_FN_MIN ? value < one->mean : value > one->mean;
            if (beats || one->count == 1 || isnan(one->mean)) one->mean = value;
        } else if (code == SK_FN_STDDEV || code == SK_FN_STDVAR) {
            double deviation = value - one->mean;
            one->mean += deviation / one->count;
            one->squares += deviation * (value - one->mean);
        }
    }
}

static double value_of(const sk_accumulator *one, enum sk_function_code code)
{
    switch (code) {
    case SK_FN_SUM: return sk_sum_divided(one->total, 1);
    case SK_FN_AVG: return sk_sum_divided(one->total, one->count);
    case SK_FN_COUNT: return one->count;
    case SK_FN_GROUP: return 1;
    case SK_FN_STDDEV: return sqrt(one->squares / one->count);
    case SK_FN_STDVAR: return one->squares / one->count;
    default: return one->mean;
    }
}

static void finish_aggregate(sk_promql_operator *base, size_t from, size_t end)
{
    const sk_accumulator *all = ((const sk_grouping *)base)->accumulators;
    for (size_t i = from; i < end; i++)
        base->out[i] = all[i].count == 0 ? SK_NO_VALUE : value_of(&all[i], base->expr->function->code);
}

static void finish_quantile(sk_promql_operator *base, size_t from, size_t end)
{
    const sk_grouping *self = (const sk_grouping *)base;
    uint64_t *orders = self->scratch;
    for (size_t i = from; i < end; i++) {
        size_t count = 0;
        for (const sk_gathered *one = self->gathered; one < self->gathered + self->gathered_count; one++) {
            if (sk_is_value(one->column[i])) orders[count++] = sk_order_of(one->column[i]);
        }
        base->out[i] = count ? sk_quantile_of(base->parameters[0][i], orders, count) : SK_NO_VALUE;
    }
}

// The first member with values goes straight to the result, unless that is made from the others' at the end.
static double *column_for_member(sk_grouping *self)
{
    if (self->fold < SK_FOLD_AGGREGATE && !self->base.filled) return self->base.out;
    if (!self->column) self->column = sk_operator_column(&self->base);
    return self->column;
}

static bool fold_member(sk_grouping *self)
{
    sk_promql_operator *base = &self->base;
    if (self->fold == SK_FOLD_GATHER) {
        self->gathered =
            sk_evaluation_extend(base->evaluation, self->gathered, self->gathered_count, sizeof(sk_gathered));
        self->gathered[self->gathered_count++] = (sk_gathered){.column = self->column, .row = self->member};
        self->column = NULL;
        return true;
    }
    if (self->fold != SK_FOLD_AGGREGATE) return !base->filled || sk_operator_sweep(base, fold_single, FOLD_WORK);
    if (!self->accumulators)
        self->accumulators = sk_evaluation_take_zeroed(base->evaluation, base->steps.count * sizeof(sk_accumulator));
    return sk_operator_sweep(base, fold_aggregate, FOLD_WORK);
}

static bool finish(sk_grouping *self)
{
    sk_promql_operator *base = &self->base;
    if (self->fold == SK_FOLD_SCALAR || self->fold == SK_FOLD_ABSENT)
        return sk_operator_sweep(base, finish_single, FOLD_WORK) && (base->filled = true);
    if (self->fold < SK_FOLD_AGGREGATE || !base->filled) return true;
    if (self->fold == SK_FOLD_AGGREGATE) return sk_operator_sweep(base, finish_aggregate, FOLD_WORK);
    if (!self->scratch) self->scratch = sk_evaluation_take(base->evaluation, self->gathered_count * SCRATCH_SIZE);
    return sk_operator_sweep(base, self->finish, GATHERED_WORK * self->gathered_count);
}

// Goes down through the operators that pass amounts on. The first member stands for an inner sum.
static sk_row_origin origin_of(const sk_promql_operator *any, size_t row)
{
    for (; any->inputs[0] && !any->inputs[1]; any = any->inputs[0]) {
        const sk_grouping *grouping = sk_grouping_of(any);
        const sk_promql_operator *input = any->inputs[0];
        size_t source = any->rows[row].source;
        bool passes_on = grouping ? grouping->fold == SK_FOLD_ONLY ||
                                        (grouping->fold == SK_FOLD_AGGREGATE && any->expr->function->code == SK_FN_SUM)
                                  : any->expr->kind == SK_EXPR_BINARY && !any->expr->gives_bool && source == row;
        if (!passes_on || source >= input->row_count) break;
        row = source;
    }
    return sk_select_origin(any, row);
}

static bool compute(sk_promql_operator *base, size_t row)
{
    sk_grouping *self = (sk_grouping *)base;
    sk_evaluation *evaluation = base->evaluation;
    SK_RESUME(base->line)
    {
        base->filled = false;
        self->row = row;
        self->addends = (sk_addends){0};
        for (self->member = base->rows[row].source; self->member != SK_NO_ROW;
             self->member = self->next[self->member]) {
            SK_AWAIT(base->line, sk_operator_compute(base->inputs[0], self->member, column_for_member(self)));
            if (!base->inputs[0]->filled) continue;
            if (self->fold == SK_FOLD_AGGREGATE && base->expr->function->code == SK_FN_SUM)
                sk_addends_check(&self->addends, evaluation, origin_of(base->inputs[0], self->member));
            SK_AWAIT(base->line, fold_member(self));
            base->filled = true;
        }
        SK_AWAIT(base->line, finish(self));
    }
    while (self->gathered_count) sk_evaluation_give(evaluation, self->gathered[--self->gathered_count].column);
    self->column = sk_evaluation_give(evaluation, self->column);
    self->accumulators = sk_evaluation_give(evaluation, self->accumulators);
    self->scratch = sk_evaluation_give(evaluation, self->scratch);
    return sk_finished(&base->line);
}

sk_grouping *sk_operator_group(sk_promql_operator *input, const sk_expr *expr, sk_grouping_key *key, enum sk_fold fold)
{
    static const sk_operator_kind kind = {prepare, compute};
    sk_grouping *self = (sk_grouping *)sk_operator_over(input, &kind, sizeof *self);
    self->base.expr = expr;
    self->key = key;
    self->fold = fold;
    return self;
}

const sk_grouping *sk_grouping_of(const sk_promql_operator *any)
{
    return any->kind->compute == compute ? (const sk_grouping *)any : NULL;
}

sk_promql_operator *sk_operator_aggregation(sk_promql_operator *input, const sk_expr *call)
{
    enum sk_function_code code = call->function->code;
    enum sk_fold fold = code == SK_FN_QUANTILE         ? SK_FOLD_GATHER
                        : sk_function_aggregates(code) ? SK_FOLD_AGGREGATE
                        : code == SK_FN_SCALAR         ? SK_FOLD_SCALAR
                                                       : SK_FOLD_ABSENT;
    sk_grouping *self = sk_operator_group(input, call, sk_key_by_grouping, fold);
    self->finish = finish_quantile;
    return &self->base;
}
