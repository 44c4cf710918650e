// A query from its text to the pieces of its result.
#include "promql/promql.h"

#include "base/alloc.h"
#include "promql/operator.h"
#include "promql/named.h"

enum { PIECE_MAX = 256, MOVED_OF_WORK = 8, ITEM_WORK = 12 };

struct sk_promql_query {
    sk_syntax syntax;
    enum sk_promql_kind kind;
    enum sk_promql_type type;
    const sk_expr **exprs;
    size_t expr_count;
    sk_slice label;

    int line;
    bool ended;
    bool begun; // the series under way has had a piece
    sk_promql_piece piece;
    sk_steps steps;
    sk_promql_operator *root;
    sk_sorter order; // of the root's rows; or a list's items
    size_t at, step;
    double *column;
    sk_promql_sample *samples;
    sk_evaluation evaluation; // last, since it clears itself
};

// ---- Opening ----

static bool refuse(sk_buffer *why, const char *text)
{
    sk_buffer_append_text(why, text);
    return false;
}

static void name_label(void *context, sk_slice label)
{
    sk_promql_source *source = context;
    if (source->name && label.size) source->name(source, label);
}

static void name_labels(const sk_promql_query *query)
{
    sk_promql_source *source = query->evaluation.source;
    for (size_t i = 0; i < query->expr_count; i++) sk_expr_visit_labels(query->exprs[i], name_label, source);
    name_label(source, query->label);
    if (query->kind != SK_PROMQL_LIST_METADATA) return;
    name_label(source, SK_TYPE_LABEL);
    name_label(source, SK_UNIT_LABEL);
    name_label(source, SK_TITLE_LABEL);
}

static bool parse_texts(sk_promql_query *query, const sk_promql_request *request, const sk_expr *parsed, sk_buffer *why)
{
    static const sk_expr all_series = {.kind = SK_EXPR_SELECTOR};
    size_t size = 0;
    for (size_t i = 0; i < request->text_count; i++) size += request->texts[i].size;
    if (size > SK_PROMQL_TEXT_AND_LISTS_MAX || request->text_count > SK_PROMQL_TEXT_MAX)
        return refuse(why, "a query has at most 16 KiB, or 512 KiB with its lists of values");
    query->expr_count = request->text_count ? request->text_count : 1;
    query->exprs = sk_evaluation_take(&query->evaluation, query->expr_count * sizeof(sk_expr *));
    query->exprs[0] = &all_series;
    for (size_t i = 0; i < request->text_count; i++) {
        const sk_expr *expr = query->exprs[i] =
            parsed ? parsed : sk_promql_parse(&query->syntax, request->texts[i], why);
        if (!expr) return false;
        bool is_plain = expr->kind == SK_EXPR_SELECTOR && !expr->range_ms && !expr->has_offset && !expr->at;
        if (request->kind != SK_PROMQL_EVALUATE && !is_plain)
            return refuse(why, "a list takes only selectors, such as temp{room=\"hall\"}");
    }
    query->evaluation.memory += query->syntax.size;
    name_labels(query);
    return true;
}

static bool choose_steps(sk_promql_query *query, const sk_promql_request *request, sk_buffer *why)
{
    const sk_expr *expr = query->exprs[0];
    sk_steps steps = {request->end, 0, 1, NULL};
    query->type = expr->type;
    if (request->step_ms || request->edge_count) {
        int64_t count =
            request->edge_count ? (int64_t)request->edge_count - 2 : (request->end - request->start) / request->step_ms;
        if (expr->type != SK_PROMQL_SCALAR && expr->type != SK_PROMQL_VECTOR)
            return refuse(why, "a range query must give a scalar or an instant vector");
        if (count > SK_PROMQL_STEPS_MAX)
            return refuse(why, "exceeded maximum resolution of 11,000 points per timeseries: choose a longer step");
        steps = (sk_steps){request->start, request->step_ms, (size_t)count + 1, NULL};
        if (request->edge_count) {
            size_t size = request->edge_count * sizeof *request->edges;
            steps.edges = memcpy(sk_evaluation_take(&query->evaluation, size), request->edges, size);
            steps.start = steps.edges[1];
            query->evaluation.end = steps.edges[steps.count];
        }
        query->type = SK_PROMQL_MATRIX;
    }
    query->evaluation.start = steps.start;
    query->steps = steps;
    return true;
}

sk_promql_query *sk_promql_open(const sk_promql_request *request, sk_promql_source *source, sk_buffer *why)
{
    return sk_promql_open_parsed(request, NULL, source, why);
}

sk_promql_query *sk_promql_open_parsed(const sk_promql_request *request, const sk_expr *parsed,
                                       sk_promql_source *source, sk_buffer *why)
{
    sk_promql_query *query = sk_alloc(sizeof *query);
    memset(query, 0, offsetof(sk_promql_query, evaluation));
    bool evaluates = request->kind == SK_PROMQL_EVALUATE;
    sk_evaluation_init(&query->evaluation, source, request);
    query->kind = request->kind;
    query->label = sk_evaluation_keep(&query->evaluation, request->label);
    if (evaluates && request->text_count != 1) refuse(why, "a query is one expression");
    else if (request->end < request->start && (request->step_ms || !evaluates))
        refuse(why, "the end must not be before the start");
    else if (parse_texts(query, request, parsed, why) && (!evaluates || choose_steps(query, request, why)))
        return query;
    sk_promql_close(query);
    return NULL;
}

void sk_promql_close(sk_promql_query *query)
{
    sk_evaluation_deinit(&query->evaluation);
    sk_arena_deinit(&query->syntax.arena);
    sk_free(query);
}

enum sk_promql_type sk_promql_result_type(const sk_promql_query *query)
{
    return query->type;
}

sk_slice sk_promql_failure(const sk_promql_query *query)
{
    return sk_buffer_slice(&query->evaluation.failure);
}

size_t sk_promql_memory(const sk_promql_query *query)
{
    return query->evaluation.memory;
}

bool sk_promql_note_at(const sk_promql_query *query, size_t index, sk_promql_note *out)
{
    const sk_evaluation *evaluation = &query->evaluation;
    if (index >= evaluation->note_count + evaluation->other_notes.count) return false;
    if (index < evaluation->note_count) *out = evaluation->notes[index];
    else *out = (sk_promql_note){.note = evaluation->other_notes.items[index - evaluation->note_count]};
    return true;
}

int64_t sk_promql_bucket_ms(const sk_promql_query *query)
{
    return query->evaluation.bucket_ms;
}

// ---- Results. These stop not only to pause, but also for each piece until it has been taken ----

static void offer(sk_promql_query *query, sk_slice text, const sk_promql_sample *samples, size_t count)
{
    query->piece = (sk_promql_piece){!query->begun, text.size ? text : sk_slice_text(""), samples, count};
    query->begun = true;
}

static bool is_taken(const sk_promql_query *query)
{
    return !query->piece.text.data && sk_evaluation_may_go_on(&query->evaluation);
}

static bool give_column(sk_promql_query *query, sk_slice labels)
{
    const sk_steps *steps = &query->root->steps;
    while (is_taken(query)) {
        size_t count = 0, first = query->step;
        if (!query->root->filled || query->step == steps->count) return true;
        for (; query->step < steps->count && query->step < first + PIECE_MAX; query->step++) {
            query->samples[count] = (sk_promql_sample){sk_step_time(steps, query->step), query->column[query->step]};
            count += sk_is_value(query->column[query->step]);
        }
        query->evaluation.work += (query->step - first) / 4;
        if (count) offer(query, labels, query->samples, count);
    }
    return false;
}

static bool give_window(sk_promql_query *query, size_t row)
{
    const sk_promql_sample *samples;
    size_t count;
    if (!is_taken(query) || !sk_select_samples(query->root, row, &samples, &count)) return false;
    query->evaluation.work++;
    if (count) offer(query, query->root->rows[row].labels, samples, count);
    return !count;
}

// A matrix is ordered by labels, and a vector as its operator has it.
static bool evaluate(sk_promql_query *query)
{
    sk_evaluation *evaluation = &query->evaluation;
    // The plan depends on the source, which need not be complete when the query is opened.
    if (!query->root) query->root = sk_promql_plan(evaluation, query->exprs[0], query->steps);
    if (evaluation->failure.size) return false;
    sk_promql_operator *root = query->root;
    SK_RESUME(query->line)
    {
        SK_AWAIT(query->line, sk_operator_prepare(root));
        for (query->at = 0; query->at < root->row_count; query->at++) {
            SK_AWAIT(query->line, sk_evaluation_may_go_on(evaluation));
            sk_slice key = query->type == SK_PROMQL_MATRIX ? root->rows[query->at].labels : (sk_slice){0};
            sk_sorter_add(evaluation, &query->order, key, query->at);
        }
        SK_AWAIT(query->line, sk_sorter_sort(evaluation, &query->order));
        query->column = sk_operator_column(root);
        query->samples = sk_evaluation_take(evaluation, PIECE_MAX * sizeof *query->samples);
        for (query->at = 0; query->at < root->row_count; query->at++) {
            query->begun = false;
            query->step = 0;
            if (query->exprs[0]->type == SK_PROMQL_MATRIX) {
                SK_AWAIT(query->line, give_window(query, query->order.entries[query->at].index));
                continue;
            }
            SK_AWAIT(query->line, sk_operator_compute(root, query->order.entries[query->at].index, query->column));
            SK_AWAIT(query->line, give_column(query, root->rows[query->order.entries[query->at].index].labels));
        }
    }
    return true;
}

static bool give_string(sk_promql_query *query)
{
    if (query->begun) return true;
    offer(query, query->exprs[0]->string, NULL, 0);
    return false;
}

// ---- Lists ----

// Few names and values differ, so they are kept in order and once each. Series are sorted at the end.
static void add_item(sk_promql_query *query, sk_slice item)
{
    sk_evaluation *evaluation = &query->evaluation;
    sk_sorter *items = &query->order;
    bool of_series = query->kind == SK_PROMQL_LIST_SERIES;
    size_t place = of_series ? items->count : sk_sorter_find(items, item);
    evaluation->work += ITEM_WORK;
    if (!item.size || (place < items->count && sk_slice_equal(items->entries[place].key, item))) return;
    item = sk_evaluation_keep(evaluation, item);
    sk_sorter_add(evaluation, items, item, 0);
    if (of_series) return;
    memmove(items->entries + place + 1, items->entries + place, (items->count - 1 - place) * sizeof(sk_sorted));
    items->entries[place].key = item;
    items->unsorted = false;
    evaluation->work += (items->count - place) / MOVED_OF_WORK;
}

static void add_metadata(sk_promql_query *query, sk_slice labels)
{
    const sk_slice names[] = {SK_METRIC_NAME, SK_TITLE_LABEL, SK_TYPE_LABEL, SK_UNIT_LABEL};
    if (!sk_label_set_get(labels, SK_TYPE_LABEL).size) return;
    sk_buffer item = {0};
    sk_label_set_filter(&item, labels, (sk_label_names){names, sizeof names / sizeof *names}, true);
    add_item(query, sk_buffer_slice(&item));
    sk_buffer_deinit(&item);
}

static bool find_items(sk_promql_query *query, const sk_expr *selector)
{
    sk_evaluation *evaluation = &query->evaluation;
    for (sk_promql_found found; sk_evaluation_may_go_on(evaluation);) {
        if (!evaluation->source->next(evaluation->source, &found, &evaluation->work)) return true;
        if (!sk_select_lists(evaluation, selector, &found, evaluation->start)) continue;
        if (query->kind == SK_PROMQL_LIST_SERIES) add_item(query, found.labels);
        if (query->kind == SK_PROMQL_LIST_METADATA) add_metadata(query, found.labels);
        if (query->kind == SK_PROMQL_LIST_VALUES) add_item(query, sk_label_set_get(found.labels, query->label));
        for (sk_slice name, value;
             query->kind == SK_PROMQL_LIST_NAMES && sk_label_set_next(&found.labels, &name, &value);)
            add_item(query, name);
    }
    return false;
}

static bool list(sk_promql_query *query)
{
    sk_evaluation *evaluation = &query->evaluation;
    const sk_sorter *items = &query->order;
    SK_RESUME(query->line)
    {
        for (query->at = 0; query->at < query->expr_count; query->at++) {
            const sk_expr *selector = query->exprs[query->at];
            evaluation->source->search(evaluation->source, selector->guides, selector->guide_count);
            SK_AWAIT(query->line, find_items(query, query->exprs[query->at]));
        }
        SK_AWAIT(query->line, sk_sorter_sort(evaluation, &query->order));
        for (query->at = 0; query->at < items->count; query->at++) {
            const sk_sorted *item = &items->entries[query->at];
            query->begun = false;
            evaluation->work++;
            if (!query->at || !sk_slice_equal(item[-1].key, item->key)) offer(query, item->key, NULL, 0);
            SK_AWAIT(query->line, is_taken(query));
        }
    }
    return true;
}

enum sk_promql_state sk_promql_next(sk_promql_query *query, uint64_t *work, uint64_t work_max, sk_promql_piece *out)
{
    sk_evaluation *evaluation = &query->evaluation;
    if (evaluation->failure.size) return SK_PROMQL_FAILED;
    if (query->ended) return SK_PROMQL_ENDED;
    evaluation->work = *work;
    evaluation->work_max = work_max;
    evaluation->waiting = false;
    query->piece = (sk_promql_piece){0};
    query->ended = query->kind != SK_PROMQL_EVALUATE ? list(query)
                   : query->type == SK_PROMQL_STRING ? give_string(query)
                                                     : evaluate(query);
    *work = evaluation->work;
    *out = query->piece;
    if (evaluation->failure.size) return SK_PROMQL_FAILED;
    return out->text.data        ? SK_PROMQL_PIECE
           : query->ended        ? SK_PROMQL_ENDED
           : evaluation->waiting ? SK_PROMQL_WAITING
                                 : SK_PROMQL_PAUSED;
}
