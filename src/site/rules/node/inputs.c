#include "site/rules/node/inputs.h"

#include <inttypes.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/when.h"
#include "site/series/format/selector.h"
#include "wire/codec.h"

enum { SELECTORS_MAX = 32, SLICE_WORK = 8192, HASH_TEXT_SIZE = 20, RETIRED_LATELY_MS = 60 * 1000 };
enum { COMPARISONS_MAX = 200 * 1000 }; // of results with inputs, in one evaluation

typedef struct input_selector {
    const sk_expr *expr;
    const sk_expr *join; // whose side it is, with its labels as they are; NULL: none
    bool is_right, is_required;
    bool counts; // a window without samples is an answer
    uint64_t extra_reach_ms;
    bool has_matched;
    sk_buffer keys; // hashes of the labels by which the join matches its series
} input_selector;

// Why an input is listed.
enum input_trouble { HAS_NO_VALUE, IS_OVERDUE, WAS_RETIRED };

struct sk_query_inputs {
    sk_look *look;
    sk_promql_source *source;
    const sk_input_space *spaces;
    bool is_lasting, is_searching;
    sk_syntax syntax;
    input_selector selectors[SELECTORS_MAX];
    size_t count, at;
    sk_buffer troubled; // for each such input: u8 its trouble, varint since when, sized labels
    uint64_t comparisons;
    sk_buffer name, key;
};

// Devices choose labels, so what is stored of them is bounded. A hash tells long names apart.
void sk_finding_name_of(sk_slice set, sk_buffer *out)
{
    sk_buffer_clear(out);
    sk_label_set_spell(out, set);
    if (out->size <= SK_FINDING_NAME_MAX) return;
    out->size = SK_FINDING_NAME_MAX - HASH_TEXT_SIZE;
    while (out->size && (out->data[out->size] & 0xc0) == 0x80) out->size--;
    sk_buffer_printf(out, "...%016" PRIx64, sk_hash64(0, set.data, set.size));
}

bool sk_labels_agree(sk_slice labels, sk_slice set)
{
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);) {
        sk_slice other = sk_label_set_get(set, name);
        if (other.size && !sk_slice_equal(other, value) && !sk_slice_equal(name, SK_METRIC_NAME)) return false;
    }
    return true;
}

// ---- Selectors ----

static bool counts_samples(enum sk_function_code code)
{
    return code == SK_FN_COUNT_OVER_TIME || code == SK_FN_SUM_OVER_TIME || code == SK_FN_PRESENT_OVER_TIME ||
           code == SK_FN_CHANGES || code == SK_FN_RESETS;
}

// `role` is what a selector in this place would be.
// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static void collect(sk_query_inputs *self, const sk_expr *expr, input_selector role)
{
    if (expr->has_offset || expr->at) return;
    if (expr->kind == SK_EXPR_SELECTOR && self->count < SELECTORS_MAX) {
        role.expr = expr;
        self->selectors[self->count++] = role;
    }
    if (expr->kind == SK_EXPR_SUBQUERY) role.extra_reach_ms += (uint64_t)expr->range_ms;
    if (expr->kind == SK_EXPR_CALL) {
        enum sk_function_code code = expr->function->code;
        if (code == SK_FN_ABSENT || code == SK_FN_ABSENT_OVER_TIME) return;
        role.counts |= counts_samples(code);
        if (code >= SK_FN_SUM) role.join = NULL;
    }
    bool joins = expr->kind == SK_EXPR_BINARY && expr->arguments[0]->type == SK_PROMQL_VECTOR &&
                 expr->arguments[1]->type == SK_PROMQL_VECTOR;
    if (joins) role.join = expr->binary <= SK_BINARY_AND ? expr : NULL;
    if (joins && expr->binary == SK_BINARY_OR) role.is_required = false;
    for (size_t i = 0; i < expr->argument_count; i++) {
        if (joins) role.is_right = i == 1;
        if (!(joins && role.is_right && expr->binary == SK_BINARY_UNLESS)) collect(self, expr->arguments[i], role);
    }
}

sk_query_inputs *sk_query_inputs_open(sk_look *look, const sk_rule *rule, sk_promql_source *source,
                                      const sk_input_space *spaces, bool is_lasting)
{
    sk_query_inputs *self = sk_alloc_zeroed(sizeof *self);
    self->look = look;
    self->source = source;
    self->spaces = spaces;
    self->is_lasting = is_lasting;
    const sk_expr *expr = sk_promql_parse(&self->syntax, rule->when, &self->name);
    if (expr) collect(self, expr, (input_selector){.is_required = true});
    return self;
}

void sk_query_inputs_close(sk_query_inputs *self)
{
    for (size_t i = 0; i < self->count; i++) sk_buffer_deinit(&self->selectors[i].keys);
    sk_arena_deinit(&self->syntax.arena);
    sk_buffer_deinit(&self->troubled);
    sk_buffer_deinit(&self->name);
    sk_buffer_deinit(&self->key);
    sk_free(self);
}

// ---- One series ----

// Into self->key.
static void note_join_key(sk_query_inputs *self, input_selector *selector, sk_slice set)
{
    sk_buffer_clear(&self->key);
    sk_label_set_filter(&self->key, set, selector->join->grouping, selector->join->keeps);
    if (!selector->join->keeps) sk_label_set_drop_metadata(&self->key);
    uint64_t hash = sk_hash64(0, self->key.data, self->key.size);
    sk_buffer_append(&selector->keys, &hash, sizeof hash);
}

static void list_trouble(sk_query_inputs *self, const input_selector *selector, sk_slice set,
                         enum input_trouble trouble, uint64_t since_ms)
{
    // The result has the labels of the join's other side, and shares only these with the series.
    bool lends_labels = selector->join && (selector->join->cardinality == SK_GROUP_RIGHT) != selector->is_right;
    sk_write_u8(&self->troubled, (uint8_t)trouble);
    sk_write_varint(&self->troubled, since_ms);
    sk_write_sized(&self->troubled, lends_labels ? sk_buffer_slice(&self->key) : set);
}

static void judge_series(sk_query_inputs *self, const sk_rule *rule, const sk_promql_found *found)
{
    input_selector *selector = &self->selectors[self->at];
    const sk_input_space *space = &self->spaces[found->stored.store];
    const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(self->look->space->all, space->id)->machine);
    sk_slice key = found->stored.key;
    uint64_t now_ms = self->look->now.wall_ms, range_ms = (uint64_t)selector->expr->range_ms;
    sk_series series;
    if (!sk_series_get(&space->store, key, &series)) return;
    uint64_t unread_ms = keyspace ? sk_series_unread_since(keyspace, key, &series) : 0;
    if (!found->newest && !series.filled && !unread_ms)
        return; // an empty series counts only if its sensor sends errors
    selector->has_matched = true;
    if (selector->join) note_join_key(self, selector, found->labels);
    uint64_t retired_ms = keyspace ? sk_series_retired_since(keyspace, key, &series) : 0;
    if (retired_ms && retired_ms + 2 * rule->every_ms + RETIRED_LATELY_MS > now_ms)
        list_trouble(self, selector, found->labels, WAS_RETIRED, retired_ms);
    if (retired_ms) return;

    sk_rule_input input = {&series, unread_ms, .lookback_ms = (uint64_t)found->stored.lookback_ms,
                           .holds_values = found->stored.for_sensors && !range_ms};
    input.reach_ms = range_ms ? range_ms : self->is_lasting ? SK_TIME_MAX : input.lookback_ms;
    input.reach_ms += selector->extra_reach_ms;
    sk_finding_name_of(found->labels, &self->name);
    uint64_t identity = sk_hash64((uint64_t)space->id * SELECTORS_MAX + self->at, key.data, key.size);
    sk_input_verdict verdict = sk_look_at_series(self->look, rule, sk_buffer_slice(&self->name), identity, 0, &input);
    bool is_out_of_reach = series.newest.time + input.reach_ms <= now_ms && !found->stored.for_sensors;
    if (verdict.knowledge > SK_WAITS) list_trouble(self, selector, found->labels, IS_OVERDUE, verdict.since_ms);
    else if (verdict.knowledge == SK_WAITS || (is_out_of_reach && !selector->counts && !verdict.holds_on))
        list_trouble(self, selector, found->labels, HAS_NO_VALUE, verdict.since_ms);
}

// ---- The query as a whole ----

static int compare_hashes(const void *one, const void *other)
{
    uint64_t a = *(const uint64_t *)one, b = *(const uint64_t *)other;
    return (a > b) - (a < b);
}

static bool share_key(sk_buffer *left, const sk_buffer *right)
{
    size_t count = left->size / sizeof(uint64_t);
    qsort(left->data, count, sizeof(uint64_t), compare_hashes);
    for (size_t at = 0; at < right->size; at += sizeof(uint64_t)) {
        if (bsearch(right->data + at, left->data, count, sizeof(uint64_t), compare_hashes)) return true;
    }
    return false;
}

static sk_slice name_of_selector(const sk_expr *selector)
{
    for (size_t i = 0; i < selector->matcher_count; i++) {
        if (sk_slice_equal(selector->matchers[i].name, SK_METRIC_NAME)) return selector->matchers[i].value;
    }
    return sk_slice_text("{...}");
}

static void judge_query(sk_query_inputs *self, const sk_rule *rule)
{
    sk_look *look = self->look;
    bool any_matched = false;
    for (size_t i = 0; i < self->count; i++) any_matched |= self->selectors[i].has_matched;
    for (size_t i = 0; i < self->count; i++) {
        const input_selector *selector = &self->selectors[i];
        if (selector->has_matched || (any_matched && !selector->is_required)) continue;
        sk_look_complain(look->findings, look->space, rule, SK_SUBJECT_RULE, "matches no series with its selector ",
                         name_of_selector(selector->expr));
        return;
    }
    for (size_t i = 0; i + 1 < self->count; i++) {
        input_selector *left = &self->selectors[i], *right = left + 1;
        if (!left->join || left->join != right->join || !left->is_required || share_key(&left->keys, &right->keys))
            continue;
        sk_look_complain(look->findings, look->space, rule, SK_SUBJECT_RULE,
                         "compares two sides whose labels never match: say on(device) or ignoring(topic)",
                         (sk_slice){0});
        return;
    }
}

// A copy counts only where its original is not selected too.
static bool selects(const sk_expr *selector, const sk_promql_found *found)
{
    return found->labels.size && sk_selector_accepts(selector, found->labels) &&
           !(found->original.size && sk_selector_accepts(selector, found->original));
}

bool sk_query_inputs_slice(sk_query_inputs *self, const sk_rule *rule)
{
    sk_promql_source *source = self->source;
    for (self->look->work = 0; self->at < self->count && self->look->work < SLICE_WORK;) {
        const sk_expr *expr = self->selectors[self->at].expr;
        sk_promql_found found;
        if (!self->is_searching) source->search(source, expr->guides, expr->guide_count);
        self->is_searching = source->next(source, &found, &self->look->work);
        if (!self->is_searching) self->at++;
        else if (selects(expr, &found)) judge_series(self, rule, &found);
    }
    if (self->at == self->count) judge_query(self, rule);
    return self->at == self->count;
}

// ---- Results ----

typedef struct result_inputs {
    bool has_unknown, has_retired;
    uint64_t overdue_since_ms; // 0: none is overdue
} result_inputs;

static result_inputs inputs_of(sk_query_inputs *self, sk_slice labels)
{
    result_inputs all = {0};
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&self->troubled)); sk_reader_left(&reader);) {
        enum input_trouble trouble = sk_read_u8(&reader);
        uint64_t since_ms = sk_read_varint(&reader);
        sk_slice set = sk_read_sized(&reader);
        if (++self->comparisons > COMPARISONS_MAX) return (result_inputs){.has_unknown = true};
        if (!sk_labels_agree(labels, set)) continue;
        all.has_retired |= trouble == WAS_RETIRED;
        all.has_unknown |= trouble != WAS_RETIRED;
        if (trouble == IS_OVERDUE) all.overdue_since_ms = sk_rule_later(all.overdue_since_ms, since_ms);
    }
    return all;
}

static void mark_unseen(sk_query_inputs *self, sk_slice name, result_inputs all)
{
    const sk_keyspace *keyspace = sk_keyspace_of(self->look->space->machine);
    sk_finding unseen = {true, name, .value = (double)all.overdue_since_ms, .kind = SK_FOUND_UNSEEN};
    if (all.overdue_since_ms) (void)sk_findings_add(self->look->findings, keyspace, &unseen);
    else if (all.has_unknown) (void)sk_findings_keep(self->look->findings, keyspace, SK_FOUND_UNSEEN, name);
}

void sk_query_inputs_note_result(sk_query_inputs *self, sk_slice name, sk_slice labels)
{
    // Half of the comparisons are left for the results that have vanished.
    bool may_compare = self->comparisons < COMPARISONS_MAX / 2;
    mark_unseen(self, name, may_compare ? inputs_of(self, labels) : (result_inputs){.has_unknown = true});
}

enum sk_vanished sk_query_inputs_judge_vanished(sk_query_inputs *self, sk_slice name, sk_slice labels)
{
    result_inputs all = inputs_of(self, labels);
    mark_unseen(self, name, all);
    return all.has_unknown ? SK_VANISHED_STAYS : all.has_retired ? SK_VANISHED_IS_DROPPED : SK_VANISHED_ENDS;
}
