#include "site/series/state/promql_answer.h"

#include <math.h>

#include "base/alloc.h"
#include "base/json_write.h"
#include "promql/labels.h"
#include "promql/number.h"
#include "promql/promql.h"
#include "promql/syntax.h"
#include "resp/number.h"
#include "site/series/format/duration.h"

enum { POINT_WORK = 10, BYTES_OF_WORK = 4, POINT_SIZE_MAX = 2 * SK_PROMQL_NUMBER_SIZE };

struct sk_promql_answer {
    sk_series_source *source;
    sk_promql_query *query; // NULL once the result is whole
    enum sk_promql_kind kind;
    enum sk_promql_type type;
    bool json, with_notes, truncated;
    uint8_t resp;
    int64_t time;
    uint64_t timeout_ms, limit;
    size_t size_max;

    size_t entries;
    sk_buffer body, warnings, edges;
    size_t told;
    // RESP: the samples of the series under way, whose number comes before them.
    sk_buffer points;
    size_t point_count;
};

bool sk_promql_is_command(sk_slice name)
{
    return sk_slice_equal_nocase(name, "ts.query") || sk_slice_equal_nocase(name, "ts.querylist");
}

// ---- Arguments ----

static bool read_time(sk_slice text, uint64_t now_ms, int64_t *out)
{
    if (sk_slice_equal_nocase(text, "-") || sk_slice_equal_nocase(text, "+"))
        *out = text.data[0] == '-' ? -SK_PROMQL_TIME_MAX : SK_PROMQL_TIME_MAX;
    else if (sk_slice_equal_nocase(text, "*")) *out = (int64_t)now_ms;
    else if (!sk_number_parse(text, out)) return false;
    return *out >= -SK_PROMQL_TIME_MAX && *out <= SK_PROMQL_TIME_MAX;
}

static bool read_duration(sk_slice text, int64_t *out)
{
    uint64_t ms;
    if (!sk_duration_parse(text, &ms) || !ms || ms > (uint64_t)SK_PROMQL_DURATION_MAX) return false;
    *out = (int64_t)ms;
    return true;
}

// Returns their number. 0: they are wrong.
static size_t read_edges(sk_promql_answer *answer, sk_promql_request *request, const sk_slice *words, size_t left,
                         uint64_t now_ms)
{
    int64_t *edges = (int64_t *)(void *)sk_buffer_reserve(&answer->edges, (left + 1) * sizeof *edges);
    size_t count = 0;
    for (; count < left && read_time(words[count], now_ms, &edges[count]); count++) {
        if (count && (edges[count] <= edges[count - 1] || edges[count] - edges[count - 1] > SK_PROMQL_DURATION_MAX))
            return 0;
    }
    request->edges = edges;
    return request->edge_count = count > 1 ? count : 0;
}

// Returns the number of words that it has taken. 0: `error` is set.
static size_t read_option(sk_promql_answer *answer, sk_promql_request *request, const sk_slice *words, size_t left,
                          uint64_t now_ms, const char **error)
{
    bool lists = request->kind != SK_PROMQL_EVALUATE;
    int64_t number;
    *error = "ERR a time is milliseconds since 1970, or * for now; a duration is milliseconds or such as 5m, above 0";
    if (sk_slice_equal_nocase(words[0], "json")) return answer->json = true;
    if (sk_slice_equal_nocase(words[0], "strict")) return request->is_strict = true;
    if (sk_slice_equal_nocase(words[0], "notes") && !lists) return answer->with_notes = true;
    if (sk_slice_equal_nocase(words[0], "at") && left > 1 && !lists) {
        request->step_ms = 0;
        return read_time(words[1], now_ms, &request->end) ? 2 : 0;
    }
    if (sk_slice_equal_nocase(words[0], "range") && left > (lists ? 2 : 3)) {
        if (!read_time(words[1], now_ms, &request->start) || !read_time(words[2], now_ms, &request->end)) return 0;
        return lists ? 3 : read_duration(words[3], &request->step_ms) ? 4 : 0;
    }
    if (sk_slice_equal_nocase(words[0], "edges") && !lists) {
        *error = "ERR EDGES takes two or more ascending times, in milliseconds since 1970";
        return read_edges(answer, request, words + 1, left - 1, now_ms) ? 1 + request->edge_count : 0;
    }
    if (sk_slice_equal_nocase(words[0], "lookback") && left > 1)
        return read_duration(words[1], &request->lookback_ms) ? 2 : 0;
    if (sk_slice_equal_nocase(words[0], "timeout") && left > 1) {
        if (!read_duration(words[1], &number)) return 0;
        if (number < SK_PROMQL_TIMEOUT_MS) answer->timeout_ms = (uint64_t)number;
        return 2;
    }
    if (sk_slice_equal_nocase(words[0], "limit") && left > 1) {
        *error = "ERR LIMIT takes a whole number, or 0 for none";
        if (!sk_number_parse(words[1], &number) || number < 0) return 0;
        answer->limit = (uint64_t)number;
        return 2;
    }
    *error = "ERR syntax error";
    if (!sk_slice_equal_nocase(words[0], "match") || left < 2 || !lists) return 0;
    request->texts = words + 1;
    request->text_count = left - 1;
    return left;
}

// NULL, or the error.
static const char *read_arguments(sk_promql_answer *answer, sk_promql_request *request, size_t argc,
                                  const sk_slice *argv, uint64_t now_ms)
{
    size_t at = 2;
    if (sk_slice_equal_nocase(argv[0], "ts.query")) {
        request->texts = &argv[1];
        request->text_count = 1;
        request->start = request->end = (int64_t)now_ms;
    } else if (sk_slice_equal_nocase(argv[1], "values") && argc > 2) {
        request->kind = SK_PROMQL_LIST_VALUES;
        request->label = argv[at++];
    } else if (sk_slice_equal_nocase(argv[1], "labels") || sk_slice_equal_nocase(argv[1], "series")) {
        request->kind = sk_slice_equal_nocase(argv[1], "labels") ? SK_PROMQL_LIST_NAMES : SK_PROMQL_LIST_SERIES;
    } else if (sk_slice_equal_nocase(argv[1], "metadata")) {
        request->kind = SK_PROMQL_LIST_METADATA;
    } else {
        return "ERR TS.QUERYLIST lists SERIES, LABELS, or VALUES of a label";
    }
    const char *error = NULL;
    for (size_t taken; at < argc; at += taken) {
        if (!(taken = read_option(answer, request, argv + at, argc - at, now_ms, &error))) return error;
    }
    return NULL;
}

static void begin_json(sk_promql_answer *answer)
{
    static const char *const types[] = {"scalar", "string", "vector", "matrix"};
    sk_buffer_append_text(&answer->body, "{\"status\":\"success\",\"data\":");
    if (answer->kind != SK_PROMQL_EVALUATE) sk_buffer_append_byte(&answer->body, '[');
    else
        sk_buffer_printf(&answer->body, "{\"resultType\":\"%s\",\"result\":%s", types[answer->type],
                         answer->type >= SK_PROMQL_VECTOR ? "[" : "");
}

sk_promql_answer *sk_promql_answer_open(size_t argc, const sk_slice *argv, const sk_promql_setup *setup,
                                        sk_reply *reply)
{
    sk_promql_answer *answer = sk_alloc_zeroed(sizeof *answer);
    sk_promql_request request = {
        .start = -SK_PROMQL_TIME_MAX, .end = SK_PROMQL_TIME_MAX, .memory_max = setup->size_max};
    sk_buffer why = {0};
    answer->source = sk_series_source_open();
    answer->timeout_ms = SK_PROMQL_TIMEOUT_MS;
    const char *error = read_arguments(answer, &request, argc, argv, setup->now_ms);
    if (error) sk_reply_error(reply, error);
    else answer->query = sk_promql_open(&request, sk_series_source_for(answer->source, setup->rights), &why);
    if (why.size) sk_reply_errorf(reply, "ERR %.*s", (int)why.size, (const char *)why.data);
    sk_buffer_deinit(&why);
    if (!answer->query) {
        sk_promql_answer_close(answer);
        return NULL;
    }
    answer->kind = request.kind;
    answer->type = sk_promql_result_type(answer->query);
    answer->time = request.end;
    answer->resp = reply->resp;
    answer->size_max = setup->size_max;
    if (answer->json) begin_json(answer);
    return answer;
}

void sk_promql_answer_close(sk_promql_answer *answer)
{
    if (answer->query) sk_promql_close(answer->query);
    sk_series_source_close(answer->source);
    sk_buffer_deinit(&answer->body);
    sk_buffer_deinit(&answer->warnings);
    sk_buffer_deinit(&answer->edges);
    sk_buffer_deinit(&answer->points);
    sk_free(answer);
}

sk_series_source *sk_promql_answer_source(sk_promql_answer *answer)
{
    return answer->source;
}

void sk_promql_answer_warn(sk_promql_answer *answer, sk_slice sentence)
{
    sk_buffer_append_text(&answer->warnings, answer->warnings.size ? "," : ",\"warnings\":[");
    sk_json_append_string(&answer->warnings, sentence, SK_JSON_PRINTABLE);
}

size_t sk_promql_answer_memory(const sk_promql_answer *answer)
{
    return sk_series_source_memory(answer->source) + answer->body.size + answer->points.size +
           (answer->query ? sk_promql_memory(answer->query) : 0);
}

static void explain(const sk_promql_answer *answer, const sk_promql_note *one, sk_buffer *out)
{
    sk_buffer key = {0};
    if (one->key.size) sk_buffer_set(&key, sk_series_source_prefix(answer->source, one->store));
    sk_buffer_append_slice(&key, one->key);
    sk_note_explain(&one->note, sk_buffer_slice(&key), out);
    sk_buffer_deinit(&key);
}

// ---- JSON ----

static void append_json_labels(sk_buffer *out, sk_slice labels)
{
    sk_buffer_append_byte(out, '{');
    for (sk_slice name, value; sk_label_set_next(&labels, &name, &value);) {
        sk_json_append_string(out, name, SK_JSON_SHORTEST);
        sk_buffer_append_byte(out, ':');
        sk_json_append_string(out, value, SK_JSON_SHORTEST);
        if (labels.size) sk_buffer_append_byte(out, ',');
    }
    sk_buffer_append_byte(out, '}');
}

static void append_json_points(sk_buffer *out, const sk_promql_piece *piece, bool exponents)
{
    for (size_t i = 0; i < piece->count; i++) {
        char *first = (char *)sk_buffer_reserve(out, POINT_SIZE_MAX), *at = first;
        if (i || !piece->begins) *at++ = ',';
        *at++ = '[';
        at += sk_promql_format_seconds(at, piece->samples[i].time);
        *at++ = ',';
        *at++ = '"';
        at += sk_promql_format(at, piece->samples[i].value, exponents);
        *at++ = '"';
        *at++ = ']';
        out->size += (size_t)(at - first);
    }
}

static bool gives_series(const sk_promql_answer *answer)
{
    return answer->kind == SK_PROMQL_EVALUATE && answer->type >= SK_PROMQL_VECTOR;
}

static bool lists_labels(const sk_promql_answer *answer)
{
    return answer->kind == SK_PROMQL_LIST_SERIES || answer->kind == SK_PROMQL_LIST_METADATA;
}

static void begin_json_entry(sk_promql_answer *answer, sk_slice text)
{
    sk_buffer *out = &answer->body;
    char time[SK_PROMQL_NUMBER_SIZE];
    if (answer->entries) sk_buffer_append_byte(out, ',');
    if (gives_series(answer)) {
        sk_buffer_append_text(out, "{\"metric\":");
        append_json_labels(out, text);
        sk_buffer_append_text(out, answer->type == SK_PROMQL_MATRIX ? ",\"values\":[" : ",\"value\":");
    } else if (lists_labels(answer)) {
        append_json_labels(out, text);
    } else if (answer->kind != SK_PROMQL_EVALUATE) {
        sk_json_append_string(out, text, SK_JSON_SHORTEST);
    } else if (answer->type == SK_PROMQL_STRING) {
        sk_buffer_printf(out, "[%.*s,", (int)sk_promql_format_seconds(time, answer->time), time);
        sk_json_append_string(out, text, SK_JSON_SHORTEST);
        sk_buffer_append_byte(out, ']');
    }
}

// One sentence for all notes of a kind. It names the first series, and the period that covers them all.
static void warn_of_notes(sk_promql_answer *answer, enum sk_note_kind kind)
{
    sk_promql_note all = {.note = {.kind = kind, .from = INT64_MAX, .end = INT64_MIN}}, one;
    bool has_others = false;
    for (size_t i = 0; sk_promql_note_at(answer->query, i, &one); i++) {
        if (one.note.kind != kind) continue;
        if (all.note.from == INT64_MAX) all.labels = one.labels;
        has_others |= !sk_slice_equal(one.labels, all.labels);
        if (one.note.from < all.note.from) all.note.from = one.note.from;
        if (one.note.end > all.note.end) all.note.end = one.note.end;
        all.note.fields |= one.note.fields;
        if (!all.note.doubt.reason) all.note.doubt = one.note.doubt, all.key = one.key, all.store = one.store;
    }
    if (all.note.from == INT64_MAX) return;
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s: ", sk_note_kind_name(kind));
    explain(answer, &all, &text);
    sk_buffer_append_text(&text, " (");
    if (all.labels.size) {
        sk_label_set_spell(&text, all.labels);
        sk_buffer_append_text(&text, has_others ? " and others, " : ", ");
    }
    sk_buffer_append_text(&text, "between ");
    sk_promql_append_date(&text, all.note.from);
    sk_buffer_append_text(&text, " and ");
    sk_promql_append_date(&text, all.note.end);
    sk_buffer_append_byte(&text, ')');
    sk_promql_answer_warn(answer, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

static void append_json_notes(sk_promql_answer *answer)
{
    sk_buffer *out = &answer->body, text = {0};
    sk_promql_note one;
    char from[SK_PROMQL_NUMBER_SIZE], end[SK_PROMQL_NUMBER_SIZE];
    sk_buffer_append_text(out, ",\"notes\":[");
    for (size_t i = 0; sk_promql_note_at(answer->query, i, &one); i++) {
        sk_buffer_printf(out, "%s{\"kind\":\"%s\",\"from\":%.*s,\"to\":%.*s,\"text\":", i ? "," : "",
                         sk_note_kind_name(one.note.kind), (int)sk_promql_format_seconds(from, one.note.from), from,
                         (int)sk_promql_format_seconds(end, one.note.end), end);
        sk_buffer_clear(&text);
        explain(answer, &one, &text);
        sk_json_append_string(out, sk_buffer_slice(&text), SK_JSON_SHORTEST);
        sk_buffer_append_text(out, ",\"metric\":");
        append_json_labels(out, one.labels);
        sk_buffer_append_byte(out, '}');
    }
    sk_buffer_append_byte(out, ']');
    sk_buffer_deinit(&text);
}

static void end_json(sk_promql_answer *answer)
{
    sk_buffer *out = &answer->body;
    sk_buffer_append_text(out, answer->kind != SK_PROMQL_EVALUATE ? "]" : gives_series(answer) ? "]}" : "}");
    if (answer->truncated) sk_promql_answer_warn(answer, sk_slice_text("results truncated due to limit"));
    for (enum sk_note_kind kind = 0; kind < SK_NOTE_KINDS; kind++) warn_of_notes(answer, kind);
    sk_buffer_append_slice(out, sk_buffer_slice(&answer->warnings));
    if (answer->warnings.size) sk_buffer_append_byte(out, ']');
    if (sk_promql_bucket_ms(answer->query)) {
        sk_buffer_append_text(out, ",\"infos\":[\"where raw samples have gone, the values are downsampled to ");
        sk_duration_append(out, (uint64_t)sk_promql_bucket_ms(answer->query));
        sk_buffer_append_text(out, "\"]");
    }
    if (answer->with_notes) append_json_notes(answer);
    sk_buffer_append_byte(out, '}');
}

// ---- RESP ----

static void reply_labels(sk_reply *reply, sk_slice labels)
{
    size_t count = 0;
    for (sk_slice rest = labels, name, value; sk_label_set_next(&rest, &name, &value);) count++;
    (reply->resp == 3 ? sk_reply_map : sk_reply_array)(reply, count);
    for (sk_slice name, value; sk_label_set_next(&labels, &name, &value);) {
        if (reply->resp != 3) sk_reply_array(reply, 2);
        sk_reply_bulk(reply, name);
        sk_reply_bulk(reply, value);
    }
}

static bool gives_samples(const sk_promql_answer *answer)
{
    return answer->kind == SK_PROMQL_EVALUATE && answer->type != SK_PROMQL_STRING;
}

static void begin_resp_entry(sk_promql_answer *answer, sk_slice text)
{
    sk_reply reply = {.out = &answer->body, .resp = answer->resp};
    if (gives_samples(answer)) sk_reply_array(&reply, 2);
    if (gives_samples(answer) || lists_labels(answer)) reply_labels(&reply, text);
    else sk_reply_bulk(&reply, text);
}

// As TS.RANGE has them.
static void add_resp_points(sk_promql_answer *answer, const sk_promql_piece *piece)
{
    sk_reply reply = {.out = &answer->points, .resp = answer->resp};
    for (const sk_promql_sample *one = piece->samples; one < piece->samples + piece->count; one++) {
        char text[SK_PROMQL_NUMBER_SIZE];
        sk_slice value = isfinite(one->value) ? sk_slice_make(text, sk_promql_format(text, one->value, true))
                                              : sk_slice_text(isnan(one->value) ? "nan"
                                                              : one->value > 0  ? "inf"
                                                                                : "-inf");
        sk_reply_array(&reply, 2);
        sk_reply_integer(&reply, one->time);
        sk_buffer_append_byte(reply.out, answer->resp == 3 ? ',' : '+');
        sk_buffer_append_slice(reply.out, value);
        sk_buffer_append(reply.out, "\r\n", 2);
    }
    answer->point_count += piece->count;
}

// As TS.RANGE has them, and with the labels of their series.
static void add_resp_notes(sk_promql_answer *answer)
{
    sk_reply reply = {.out = &answer->body, .resp = answer->resp};
    sk_buffer text = {0};
    sk_promql_note one;
    size_t count = 0;
    while (sk_promql_note_at(answer->query, count, &one)) count++;
    sk_reply_array(&reply, count);
    for (size_t i = 0; sk_promql_note_at(answer->query, i, &one); i++) {
        sk_buffer_clear(&text);
        explain(answer, &one, &text);
        sk_reply_array(&reply, 5);
        sk_reply_simple(&reply, sk_note_kind_name(one.note.kind));
        sk_reply_integer(&reply, one.note.from);
        sk_reply_integer(&reply, one.note.end);
        sk_reply_bulk(&reply, sk_buffer_slice(&text));
        reply_labels(&reply, one.labels);
    }
    sk_buffer_deinit(&text);
}

// ---- Steps ----

static void end_entry(sk_promql_answer *answer)
{
    if (!answer->entries) return;
    if (answer->json && gives_series(answer))
        sk_buffer_append_text(&answer->body, answer->type == SK_PROMQL_MATRIX ? "]}" : "}");
    if (answer->json || !gives_samples(answer)) return;
    sk_reply_array(&(sk_reply){.out = &answer->body, .resp = answer->resp}, answer->point_count);
    sk_buffer_append_slice(&answer->body, sk_buffer_slice(&answer->points));
    sk_buffer_clear(&answer->points);
    answer->point_count = 0;
}

// False: it is beyond the limit.
static bool take_piece(sk_promql_answer *answer, const sk_promql_piece *piece)
{
    if (piece->begins) {
        answer->truncated = answer->limit && answer->entries == answer->limit;
        if (answer->truncated) return false;
        end_entry(answer);
        (answer->json ? begin_json_entry : begin_resp_entry)(answer, piece->text);
        answer->entries++;
    }
    if (answer->json) append_json_points(&answer->body, piece, answer->type != SK_PROMQL_SCALAR);
    else add_resp_points(answer, piece);
    return true;
}

static void begin_reply(sk_promql_answer *answer, sk_reply *reply)
{
    end_entry(answer);
    sk_buffer_deinit(&answer->points);
    if (answer->json) {
        end_json(answer);
        sk_buffer_printf(reply->out, "$%zu\r\n", answer->body.size);
        sk_buffer_append(&answer->body, "\r\n", 2);
    } else {
        if (answer->with_notes) sk_reply_array(reply, 2);
        if (answer->kind != SK_PROMQL_EVALUATE || gives_samples(answer)) sk_reply_array(reply, answer->entries);
        if (answer->with_notes) add_resp_notes(answer);
    }
    sk_promql_close(answer->query);
    answer->query = NULL;
}

// False: it has replied an error.
static bool evaluate(sk_promql_answer *answer, uint64_t work_max, uint64_t *work, sk_reply *reply)
{
    sk_promql_piece piece;
    enum sk_promql_state state;
    while ((state = sk_promql_next(answer->query, work, work_max, &piece)) == SK_PROMQL_PIECE &&
           take_piece(answer, &piece)) {
        *work += POINT_WORK * piece.count + (piece.begins ? POINT_WORK + piece.text.size : 0);
        if (answer->body.size + answer->points.size <= answer->size_max) continue;
        sk_reply_errorf(reply,
                        "QUERYFAILED the answer would be larger than %zu bytes: ask for fewer series, or fewer steps",
                        answer->size_max);
        return false;
    }
    if (state == SK_PROMQL_PIECE || state == SK_PROMQL_ENDED) begin_reply(answer, reply);
    if (state != SK_PROMQL_FAILED) return true;
    sk_slice why = sk_promql_failure(answer->query);
    sk_reply_errorf(reply, "QUERYFAILED %.*s", (int)why.size, (const char *)why.data);
    return false;
}

bool sk_promql_answer_step(sk_promql_answer *answer, uint64_t elapsed_ms, uint64_t budget, uint64_t *work,
                           sk_reply *reply)
{
    if (answer->query && elapsed_ms >= answer->timeout_ms) {
        sk_reply_errorf(reply, "TIMEOUT the query was ended after %llu ms", (unsigned long long)answer->timeout_ms);
        return false;
    }
    if (answer->query && !evaluate(answer, *work + budget, work, reply)) return false;
    if (answer->query) return true;
    size_t left = answer->body.size - answer->told,
           part = left / BYTES_OF_WORK < budget ? left : (size_t)budget * BYTES_OF_WORK;
    sk_buffer_append_slice(reply->out, sk_buffer_part(&answer->body, answer->told, part));
    answer->told += part;
    *work += part / BYTES_OF_WORK;
    return part < left;
}
