#include "site/series/state/answer.h"

#include <math.h>
#include <stdio.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/series/format/origin.h"
#include "site/series/state/flaws.h"
#include "site/series/state/index.h"
#include "site/series/format/remote_query.h"
#include "site/series/format/text.h"
#include "site/series/state/promql_source.h"
#include "site/series/state/rows.h"
#include "site/series/state/selection.h"
#include "site/series/state/views.h"

typedef struct space_store {
    sk_series_store store;
    sk_buffer name, prefix;
} space_store;

enum { FIRST_SAMPLE_WORK = 200 }; // EMPTY begins by reading it, perhaps from a file
enum { MATCHED_BYTES_OF_UNIT = 64 };

enum stage { STAGE_SEARCH, STAGE_NEXT_SERIES, STAGE_ROWS, STAGE_GROUP, STAGE_DONE };

struct sk_series_answer {
    sk_series_query query;
    sk_remote_query *remote; // of PROMETHEUS: the body is then one string, and `entries` its size
    sk_slice *argv;          // with the bytes behind it
    space_store **sources;
    size_t source_count, searched;
    enum stage stage;
    bool searching, forbidden, paused;
    sk_flash_failures failures;
    sk_series_search search;
    sk_syntax syntax;
    const sk_expr *selector; // of MATCH, which is searched for in `scope` by `selection`
    sk_selector_scope scope;
    sk_selection selection;
    sk_device_labels devices;
    unsigned named;   // of their labels, by the query
    sk_filter guide;  // if any are: the conditions on other labels
    sk_buffer labels; // those of the current series, and those that its device adds
    sk_tree_garbage garbage;
    sk_tree found; // [the group,] the name -> the name; meta: its source
    uint64_t taken;
    sk_slice name; // of the series under way
    sk_buffer body, rows_body, scratch;
    sk_reply reply, rows_reply; // into these
    size_t entries, row_count;
    // The group under way: its label's value, its series as replies, their names with commas, and time -> aggregate.
    sk_buffer group, members, member_list;
    size_t member_count;
    sk_tree reduced;
    uint64_t reduced_taken;
    uint64_t remote_ms; // the width of the buckets whose samples the body's last series has
    bool remote_takes;  // the query selects them
    sk_series_source *walked;
    sk_notes notes;
    sk_rows rows;
};

static sk_slice *copy_arguments(size_t argc, const sk_slice *argv)
{
    size_t size = argc * sizeof *argv;
    for (size_t i = 0; i < argc; i++) size += argv[i].size;
    sk_slice *copy = sk_alloc(size);
    uint8_t *at = (uint8_t *)(copy + argc);
    for (size_t i = 0; i < argc; at += argv[i++].size) {
        if (argv[i].size) memcpy(at, argv[i].data, argv[i].size);
        copy[i] = sk_slice_make(at, argv[i].size);
    }
    return copy;
}

sk_series_answer *sk_series_answer_open(size_t argc, const sk_slice *argv, unsigned level, size_t size_max,
                                        sk_reply *reply)
{
    sk_series_answer *answer = sk_alloc_zeroed(sizeof *answer);
    answer->argv = copy_arguments(argc, argv);
    answer->reply = (sk_reply){.out = &answer->body, .resp = reply->resp, .end = size_max};
    answer->rows_reply = (sk_reply){.out = &answer->rows_body, .resp = reply->resp, .end = size_max};
    sk_tree_init(&answer->found, &answer->garbage);
    sk_tree_init(&answer->reduced, &answer->garbage);
    const char *error = sk_series_query_parse(&answer->query, argc, answer->argv, level);
    answer->rows.query = &answer->query;
    answer->rows.notes = answer->query.has_notes ? &answer->notes : NULL;
    const sk_series_query *query = &answer->query;
    if (!error && !query->is_level_5 && (query->has_walked || query->has_notes))
        answer->walked = sk_series_source_open();
    if (answer->walked && (query->has_walked || query->aggregator_count)) {
        sk_rows *rows = &answer->rows;
        rows->walker =
            sk_walker_open(&(sk_walker_setup){query, answer->walked, rows->notes, &rows->work, &rows->failures});
    }
    if (!error && answer->query.prometheus) {
        answer->remote = sk_remote_query_open(*answer->query.prometheus);
        sk_remote_query_filter(answer->remote, &answer->query.filter);
    }
    if (!error && answer->query.selector) {
        answer->selector = sk_selector_parse(&answer->syntax, *answer->query.selector, &answer->scratch);
        if (!answer->selector) error = sk_selector_error(&answer->scratch);
    }
    if (error) sk_reply_error(reply, error);
    else if (answer->remote && answer->remote->error) sk_reply_errorf(reply, "ERR %s", answer->remote->error);
    else return answer;
    sk_series_answer_close(answer);
    return NULL;
}

void sk_series_answer_set_time(sk_series_answer *answer, uint64_t wall_ms)
{
    answer->rows.wall_ms = wall_ms;
}

void sk_series_answer_add_store(sk_series_answer *answer, const sk_series_store *store, sk_slice space, sk_slice prefix)
{
    space_store *added = sk_alloc_zeroed(sizeof *added);
    added->store = *store;
    sk_series_store_hold(&added->store);
    sk_buffer_append_slice(&added->name, space);
    sk_buffer_append_slice(&added->prefix, prefix);
    answer->sources = sk_realloc(answer->sources, (answer->source_count + 1) * sizeof(space_store *));
    answer->sources[answer->source_count++] = added;
}

sk_series_source *sk_series_answer_source(sk_series_answer *answer)
{
    return answer->walked;
}

void sk_series_answer_take_devices(sk_series_answer *answer, sk_device_labels devices)
{
    const sk_series_query *query = &answer->query;
    answer->devices = devices;
    if (sk_device_labels_are_empty(&devices) || answer->remote) return;
    answer->named = sk_device_labels_in(&query->filter) | sk_device_label_bit(query->group);
    for (size_t i = 0; i < query->selected_count; i++) answer->named |= sk_device_label_bit(query->selected[i]);
    sk_filter_without_device_labels(&query->filter, &answer->guide);
}

void sk_series_answer_close(sk_series_answer *answer)
{
    sk_walker_close(answer->rows.walker);
    if (answer->walked) sk_series_source_close(answer->walked);
    sk_device_labels_release(&answer->devices);
    sk_buffer_deinit(&answer->labels);
    sk_buffer_deinit(&answer->group);
    for (size_t i = 0; i < answer->source_count; i++) {
        sk_series_store_release(&answer->sources[i]->store);
        sk_buffer_deinit(&answer->sources[i]->name);
        sk_buffer_deinit(&answer->sources[i]->prefix);
        sk_free(answer->sources[i]);
    }
    sk_arena_deinit(&answer->syntax.arena);
    sk_remote_query_close(answer->remote);
    sk_tree_drop(&answer->found);
    sk_tree_drop(&answer->reduced);
    sk_tree_garbage_deinit(&answer->garbage);
    sk_buffer_deinit(&answer->body);
    sk_buffer_deinit(&answer->rows_body);
    sk_buffer_deinit(&answer->scratch);
    sk_buffer_deinit(&answer->members);
    sk_buffer_deinit(&answer->member_list);
    sk_free(answer->sources);
    sk_free(answer->argv);
    sk_free(answer);
}

size_t sk_series_answer_memory(const sk_series_answer *answer)
{
    return answer->syntax.size + answer->body.size + answer->rows_body.size +
           (size_t)(answer->found.bytes + answer->reduced.bytes);
}

// ---- Parts of replies ----

static void reply_value(sk_reply *reply, double value)
{
    char line[SK_SAMPLE_TEXT_MAX + 3];
    size_t size = 1 + sk_sample_format(line + 1, value);
    line[0] = reply->resp == 3 ? ',' : '+';
    line[size++] = '\r';
    line[size++] = '\n';
    sk_reply_ready(reply, sk_slice_make(line, size));
}

static void add_row(sk_series_answer *answer, const sk_row *row)
{
    if (answer->query.kind == SK_QUERY_RANGE) sk_reply_array(&answer->rows_reply, 1 + row->count);
    sk_reply_integer(&answer->rows_reply, (int64_t)row->time);
    for (size_t i = 0; i < row->count; i++) reply_value(&answer->rows_reply, row->values[i]);
    answer->row_count += answer->query.kind == SK_QUERY_RANGE ? 1 : 2;
}

static void add_remote_row(sk_series_answer *answer, const sk_row *row)
{
    sk_buffer *body = &answer->body;
    if (answer->remote_ms != row->bucket_ms) {
        sk_remote_query_end_series(answer->remote, body);
        answer->remote_ms = row->bucket_ms;
        answer->remote_takes = sk_remote_query_selects_resolution(answer->remote, row->bucket_ms);
    }
    if (answer->remote->error || !answer->remote_takes) return;
    if (!answer->remote->series_at)
        sk_remote_query_begin_series(answer->remote, body, (sk_remote_series){answer->name, answer->rows.series.labels},
                                     row->bucket_ms);
    sk_remote_query_add_sample(body, (sk_sample){row->time, row->values[0]});
    if (body->size > SK_REMOTE_READ_RESPONSE_MAX) answer->remote->error = SK_REMOTE_READ_TOO_LARGE;
    answer->reply.over |= answer->reply.end && body->size > answer->reply.end;
}

static void reply_rows(sk_series_answer *answer)
{
    sk_reply_array(&answer->reply, answer->row_count);
    sk_reply_ready(&answer->reply, sk_buffer_slice(&answer->rows_body));
    sk_buffer_clear(&answer->rows_body);
    answer->row_count = 0;
}

static void reply_pairs(sk_reply *reply, size_t count)
{
    (reply->resp == 3 ? sk_reply_map : sk_reply_array)(reply, count);
}

static void reply_label(sk_reply *reply, sk_slice name, const sk_slice *value)
{
    if (reply->resp != 3) sk_reply_array(reply, 2);
    sk_reply_bulk(reply, name);
    if (value) sk_reply_bulk(reply, *value);
    else sk_reply_null(reply);
}

void sk_reply_labels(sk_reply *reply, sk_slice labels)
{
    reply_pairs(reply, sk_labels_count_shown(labels));
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);) {
        if (!sk_label_marks_copy(name)) reply_label(reply, name, &value);
    }
}

// Up to the labels. In RESP3 `more` elements follow them; in RESP2 only the rows.
static void begin_entry(sk_series_answer *answer, sk_slice name, sk_slice labels, size_t more)
{
    const sk_series_query *query = &answer->query;
    sk_reply *reply = &answer->reply;
    answer->entries++;
    if (reply->resp != 3) sk_reply_array(reply, 3);
    sk_reply_bulk(reply, name);
    if (reply->resp == 3) sk_reply_array(reply, 1 + more);
    if (query->all_labels) sk_reply_labels(reply, labels);
    else reply_pairs(reply, query->selected_count);
    for (size_t i = 0; i < query->selected_count; i++) {
        sk_slice value;
        reply_label(reply, query->selected[i], sk_labels_get(labels, query->selected[i], &value) ? &value : NULL);
    }
}

static void reply_aggregators(sk_reply *reply, const char *title, const enum sk_aggregator *aggregators, size_t count)
{
    sk_reply_map(reply, 1);
    sk_reply_text(reply, title);
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count; i++) sk_reply_text(reply, sk_aggregator_name(aggregators[i]));
}

// ---- Finding the series ----

static void note_found(sk_series_answer *answer, sk_slice key, sk_slice labels)
{
    sk_buffer *order = &answer->scratch;
    sk_slice value = {0};
    if (answer->query.group.size && !sk_labels_get(labels, answer->query.group, &value)) return;
    sk_buffer_clear(order);
    for (size_t i = 0; i < value.size; i++) { // so that no group's series sort between another's
        sk_buffer_append_byte(order, value.data[i]);
        if (!value.data[i]) sk_buffer_append_byte(order, 1);
    }
    sk_buffer_append(order, "\0\0", 2);
    size_t name = order->size;
    sk_buffer_append_slice(order, sk_buffer_slice(&answer->sources[answer->searched]->prefix));
    sk_buffer_append_slice(order, key);
    sk_tree_put(&answer->found, sk_buffer_slice(order),
                (sk_value){.bytes = sk_buffer_part(order, name, order->size - name), .meta = answer->searched});
    answer->reply.over |= answer->reply.end && answer->found.bytes / 2 > answer->reply.end;
}

static bool is_selected(sk_series_answer *answer)
{
    sk_series_search *found = &answer->search;
    if (found->matches && answer->named) {
        found->series.labels =
            sk_device_labels_add(&answer->devices, answer->named, found->series.labels, &answer->labels);
        found->work++;
        return sk_filter_matches(&answer->query.filter, found->series.labels);
    }
    if (!found->matches || !answer->remote) return found->matches;
    sk_buffer_set(&answer->scratch, sk_buffer_slice(&answer->sources[answer->searched]->prefix));
    sk_buffer_append_slice(&answer->scratch, found->key);
    uint64_t bytes = 0;
    bool selected = sk_remote_query_selects(
        answer->remote, (sk_remote_series){sk_buffer_slice(&answer->scratch), found->series.labels}, &bytes);
    found->work += bytes / MATCHED_BYTES_OF_UNIT;
    return selected;
}

static uint64_t search_by_selector(sk_series_answer *answer, const sk_series_answer_rights *rights)
{
    const space_store *space = answer->sources[answer->searched];
    sk_candidates *found = &answer->selection.found;
    found->work = 0;
    if (!answer->searching) {
        answer->scope =
            (sk_selector_scope){sk_buffer_slice(&space->name), sk_buffer_slice(&space->prefix), answer->devices};
        sk_selection_begin(&answer->selection, answer->selector, &answer->scope, &space->store);
    }
    answer->searching = sk_selection_step(&answer->selection);
    if (answer->selection.matches &&
        (!rights || rights->may_read(rights, answer->searched, found->key, found->series.labels)))
        note_found(answer, found->key, found->series.labels);
    answer->searched += !answer->searching;
    return 1 + found->work;
}

static uint64_t search(sk_series_answer *answer, const sk_series_answer_rights *rights)
{
    sk_series_search *found = &answer->search;
    if (answer->searched == answer->source_count) {
        answer->stage = STAGE_NEXT_SERIES;
        return 0;
    }
    if (answer->selector) return search_by_selector(answer, rights);
    uint64_t before = answer->searching ? found->work : 0;
    if (!answer->searching)
        sk_series_search_begin(found, &answer->sources[answer->searched]->store,
                               answer->named ? &answer->guide : &answer->query.filter, NULL);
    answer->searching = sk_series_search_next(found);
    bool selected = answer->searching && is_selected(answer);
    if (!answer->searching) {
        answer->searched++;
    } else if (selected && (!rights || rights->may_read(rights, answer->searched, found->key, found->series.labels))) {
        note_found(answer, found->key, found->series.labels);
    } else if (selected && answer->query.kind != SK_QUERY_KEYS) {
        answer->forbidden = true;
        answer->stage = STAGE_DONE;
    }
    return 1 + found->work - before;
}

static void begin_rows(sk_series_answer *answer, const space_store *from, sk_slice key)
{
    sk_series series;
    bool there = sk_series_or_view(&from->store, key, &series);
    SK_ASSERT(there);
    series.labels = sk_device_labels_add(&answer->devices, answer->named, series.labels, &answer->labels);
    sk_rows_begin(&answer->rows, &from->store, key, &series);
    answer->remote_ms = UINT64_MAX;
    answer->stage = STAGE_ROWS;
}

static void join_group(sk_series_answer *answer)
{
    sk_slice value = {0};
    sk_labels_get(answer->rows.series.labels, answer->query.group, &value);
    if (answer->member_count && !sk_slice_equal(value, sk_buffer_slice(&answer->group))) {
        answer->taken--;
        answer->stage = STAGE_GROUP;
        return;
    }
    sk_buffer_set(&answer->group, value);
    if (answer->member_count++) sk_buffer_append_byte(&answer->member_list, ',');
    sk_buffer_append_slice(&answer->member_list, answer->name);
    sk_reply_bulk(&(sk_reply){.out = &answer->members, .resp = 3}, answer->name);
}

static void next_series(sk_series_answer *answer)
{
    sk_value entry;
    if (!sk_tree_at(&answer->found, answer->taken, &(sk_slice){0}, &entry)) {
        answer->stage = answer->member_count ? STAGE_GROUP : STAGE_DONE;
        if (!answer->remote) return;
        answer->entries = answer->body.size;
        sk_buffer_append(&answer->body, "\r\n", 2);
        return;
    }
    answer->taken++;
    answer->name = entry.bytes;
    if (answer->query.kind == SK_QUERY_KEYS) {
        sk_reply_bulk(&answer->reply, answer->name);
        answer->entries++;
        return;
    }
    const space_store *from = answer->sources[entry.meta];
    answer->rows.store_index = (size_t)entry.meta;
    begin_rows(answer, from, sk_slice_make(entry.bytes.data + from->prefix.size, entry.bytes.size - from->prefix.size));
    if (answer->query.group.size) join_group(answer);
}

// ---- Rows ----

static void reduce(sk_series_answer *answer, const sk_row *row)
{
    uint8_t room[8];
    sk_slice key = sk_time_key(room, answer->query.back ? SK_TIME_MAX - row->time : row->time);
    sk_aggregate all = {0};
    sk_tree_place place;
    sk_value old;
    if (sk_tree_look(&answer->reduced, key, &place, &old)) memcpy(&all, old.bytes.data, sizeof all);
    sk_aggregate_add(&all, &(sk_sample){row->time, row->values[0]}, 1);
    sk_tree_put_at(&answer->reduced, &place, key, (sk_value){.bytes = sk_slice_make(&all, sizeof all)});
    answer->reply.over |= answer->reply.end && answer->reduced.bytes / 2 > answer->reply.end;
}

static void end_series(sk_series_answer *answer)
{
    const sk_series_query *query = &answer->query;
    answer->stage = query->many ? STAGE_NEXT_SERIES : STAGE_DONE;
    if (answer->remote) sk_remote_query_end_series(answer->remote, &answer->body);
    if (!query->many || answer->remote || query->group.size || (query->only_filled && !answer->row_count)) return;
    begin_entry(answer, answer->name, answer->rows.series.labels, query->kind == SK_QUERY_RANGE ? 2 : 1);
    if (answer->reply.resp == 3 && query->kind == SK_QUERY_RANGE)
        reply_aggregators(&answer->reply, "aggregators", query->aggregators, query->aggregator_count);
    reply_rows(answer);
}

// Raw samples have no walker, which would note this.
static void note_guessed_times(sk_series_answer *answer)
{
    sk_rows *rows = &answer->rows;
    if (!answer->walked || rows->walker || !rows->series.filled) return;
    const sk_absence_records *records = sk_series_source_records(answer->walked, rows->store_index);
    uint64_t from = rows->noted.from, end = sk_min(rows->noted.end, rows->series.newest.time + 1);
    for (sk_time_period one; sk_absence_guess_after(records, from, &one) && one.from_ms < end;
         from = one.to_ms, rows->work += SK_SERIES_WORK_SAMPLES) {
        if (one.from_ms > from) from = one.from_ms;
        sk_notes_add(rows->notes,
                     (sk_note){.kind = SK_NOTE_GUESS, SK_GUESS_CLOCK, (int64_t)from, (int64_t)sk_min(one.to_ms, end)});
    }
}

static void note_flaws(sk_series_answer *answer)
{
    sk_rows *rows = &answer->rows;
    if (!answer->walked || !rows->notes) return;
    sk_promql_flaw flaws[SK_FLAWS_MAX];
    size_t count = sk_series_flaws(sk_series_source_records(answer->walked, rows->store_index), &rows->series, flaws);
    for (const sk_promql_flaw *one = flaws; one < flaws + count; one++) {
        uint64_t from = (uint64_t)one->from > rows->noted.from ? (uint64_t)one->from : rows->noted.from;
        uint64_t end = sk_min((uint64_t)one->end, rows->noted.end);
        if (from < end)
            sk_notes_add(rows->notes, (sk_note){.kind = SK_NOTE_GUESS, one->why, (int64_t)from, (int64_t)end});
    }
}

static uint64_t take_rows(sk_series_answer *answer, uint64_t budget)
{
    sk_rows *rows = &answer->rows;
    uint64_t before = rows->work, work_max = before + budget * SK_SERIES_WORK_SAMPLES;
    enum sk_rows_result result;
    answer->paused = !sk_rows_fetch(rows, work_max - before);
    if (answer->paused) return 0;
    for (sk_row row; (result = sk_rows_next(rows, work_max, &row)) == SK_ROWS_ROW;) {
        if (answer->query.group.size) reduce(answer, &row);
        else if (answer->remote) add_remote_row(answer, &row);
        else add_row(answer, &row);
        rows->work += answer->query.group.size ? SK_SERIES_WORK_SAMPLES : 0;
    }
    if (result == SK_ROWS_END) {
        note_guessed_times(answer);
        note_flaws(answer);
        end_series(answer);
    }
    return 1 + (rows->work - before) / SK_SERIES_WORK_SAMPLES;
}

static void end_group(sk_series_answer *answer)
{
    const sk_series_query *query = &answer->query;
    sk_reply *reply = &answer->reply;
    sk_buffer name = {0}, *labels = &answer->scratch;
    sk_buffer_append_slice(&name, query->group);
    sk_buffer_append_byte(&name, '=');
    sk_buffer_append_slice(&name, sk_buffer_slice(&answer->group));
    sk_buffer_clear(labels);
    sk_labels_add(labels, query->group, sk_buffer_slice(&answer->group));
    if (reply->resp != 3) {
        sk_labels_add(labels, sk_slice_text("__reducer__"), sk_slice_text(sk_aggregator_name(query->reducer)));
        sk_labels_add(labels, sk_slice_text("__source__"), sk_buffer_slice(&answer->member_list));
    }
    begin_entry(answer, sk_buffer_slice(&name), sk_buffer_slice(labels), 3);
    sk_buffer_deinit(&name);
    if (reply->resp == 3) {
        reply_aggregators(reply, "reducers", &query->reducer, 1);
        sk_reply_map(reply, 1);
        sk_reply_text(reply, "sources");
        sk_reply_array(reply, answer->member_count);
        sk_reply_ready(reply, sk_buffer_slice(&answer->members));
    }
    reply_rows(answer);
    sk_buffer_clear(&answer->members);
    sk_buffer_clear(&answer->member_list);
    sk_tree_drop(&answer->reduced);
    answer->member_count = 0;
    answer->reduced_taken = 0;
    answer->stage = STAGE_NEXT_SERIES;
}

static void next_reduced(sk_series_answer *answer)
{
    sk_slice key;
    sk_value value;
    sk_aggregate all;
    if (answer->reduced_taken == answer->query.rows_max ||
        !sk_tree_at(&answer->reduced, answer->reduced_taken, &key, &value)) {
        end_group(answer);
        return;
    }
    answer->reduced_taken++;
    uint64_t time = sk_time_of_key(key.data);
    memcpy(&all, value.bytes.data, sizeof all);
    sk_row row = {answer->query.back ? SK_TIME_MAX - time : time, 1,
                  .values = {sk_aggregate_value(&all, answer->query.reducer)}};
    if (!all.count && answer->query.reducer == SK_AGGREGATE_SUM) row.values[0] = NAN;
    add_row(answer, &row);
}

static void add_notes(sk_series_answer *answer)
{
    sk_reply *reply = answer->query.many ? &answer->reply : &answer->rows_reply;
    sk_buffer key = {0};
    if (answer->walked && !answer->query.many) sk_buffer_set(&key, sk_series_source_prefix(answer->walked, 0));
    sk_buffer_append_slice(&key, answer->argv[1]);
    sk_reply_array(reply, answer->notes.count);
    for (const sk_note *note = answer->notes.items; note < answer->notes.items + answer->notes.count; note++) {
        sk_reply_array(reply, 4);
        sk_reply_text(reply, sk_note_kind_name(note->kind));
        sk_reply_integer(reply, note->from);
        sk_reply_integer(reply, note->end);
        sk_buffer_clear(&answer->scratch);
        sk_note_explain(note, answer->query.many ? (sk_slice){0} : sk_buffer_slice(&key), &answer->scratch);
        sk_reply_bulk(reply, sk_buffer_slice(&answer->scratch));
    }
    sk_buffer_deinit(&key);
}

// A file could not be read, or a remote read has an error: the reply is the error alone.
static void fail(sk_series_answer *answer)
{
    answer->failures = answer->rows.failures;
    answer->stage = STAGE_DONE;
    sk_buffer_clear(&answer->body);
    sk_buffer_clear(&answer->rows_body);
}

bool sk_series_answer_step(sk_series_answer *answer, const sk_series_answer_rights *rights, size_t budget,
                           uint64_t *work)
{
    uint64_t used = 0;
    answer->paused = false;
    if (!answer->query.many && answer->stage == STAGE_SEARCH) begin_rows(answer, answer->sources[0], answer->argv[1]);
    for (; used < budget && answer->stage != STAGE_DONE && sk_series_answer_body(answer); used++) {
        switch (answer->stage) {
        case STAGE_SEARCH: used += search(answer, rights); break;
        case STAGE_NEXT_SERIES:
            next_series(answer);
            used += answer->query.empty_buckets && answer->rows.work ? FIRST_SAMPLE_WORK : 0;
            break;
        case STAGE_ROWS: used += take_rows(answer, budget - used < UINT32_MAX ? budget - used : UINT32_MAX); break;
        default: next_reduced(answer);
        }
        if (answer->rows.failures.count || (answer->remote && answer->remote->error)) fail(answer);
        else if (answer->stage == STAGE_DONE && answer->query.has_notes && !answer->forbidden) add_notes(answer);
        if (answer->paused) break;
    }
    sk_tree_collect(&answer->garbage, budget);
    *work += used;
    return answer->stage != STAGE_DONE && sk_series_answer_body(answer);
}

sk_buffer *sk_series_answer_body(sk_series_answer *answer)
{
    if (answer->reply.over || answer->rows_reply.over) return NULL;
    return answer->query.many ? &answer->body : &answer->rows_body;
}

static void reply_remote_head(const sk_series_answer *answer, sk_reply *reply)
{
    char head[32];
    snprintf(head, sizeof head, "$%zu\r\n", answer->entries);
    if (answer->remote->error) sk_reply_errorf(reply, "ERR %s", answer->remote->error);
    else sk_reply_ready(reply, sk_slice_text(head));
}

void sk_series_answer_head(const sk_series_answer *answer, sk_reply *reply)
{
    char room[SK_FLASH_ERROR_SIZE];
    if (answer->query.has_notes && !answer->failures.count && !answer->forbidden) sk_reply_array(reply, 2);
    if (answer->failures.count) sk_reply_error(reply, sk_flash_error(&answer->failures, room));
    else if (answer->forbidden)
        sk_reply_error(reply, "NOPERM TSDB: current user doesn't have read permission to one or more keys that match "
                              "the specified filter");
    else if (answer->remote) reply_remote_head(answer, reply);
    else if (!answer->query.many) sk_reply_array(reply, answer->row_count);
    else if (answer->query.kind == SK_QUERY_KEYS) sk_reply_set(reply, answer->entries);
    else reply_pairs(reply, answer->entries);
}
