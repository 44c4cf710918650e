#include "site/series/format/remote_read.h"

#include "base/words.h"
#include "resp/number.h"
#include "resp/resp.h"
#include "site/series/format/intake.h"
#include "site/series/format/text.h"
#include "wire/protobuf.h"

static bool fail(sk_remote_read *read, const char *error)
{
    read->error = error;
    return false;
}

// ---- Commands ----

// False: a filter cannot say it.
static bool spell_condition(sk_remote_query *query, const sk_label_matcher *matcher, sk_buffer *out)
{
    const sk_slice *values = &matcher->value, name = matcher->name;
    const sk_regex *list = matcher->regex ? sk_regex_of_literals(&query->arena, matcher->value) : NULL;
    size_t count = list ? sk_regex_literals(list, &values) : !matcher->regex;
    if (!count || memchr(name.data, '=', name.size) || memchr(name.data, '!', name.size)) return false;
    sk_buffer_set(out, name);
    sk_buffer_printf(out, "%s=%s", matcher->negated ? "!" : "", matcher->regex ? "(" : "");
    for (size_t i = 0; i < count; i++) {
        if (!values[i].size || (matcher->regex && memchr(values[i].data, '"', values[i].size))) return false;
        sk_buffer_append_text(out, i ? ",\"" : "\"");
        sk_buffer_append_slice(out, values[i]);
        sk_buffer_append_byte(out, '"');
    }
    if (matcher->regex) sk_buffer_append_byte(out, ')');
    return true;
}

// Returns the number of words; 0 if they would select nothing.
static size_t spell_filter(sk_remote_query *query, sk_reply *words)
{
    sk_buffer text = {0};
    size_t count = 2;
    bool selects = false;
    sk_reply_text(words, "WITHLABELS");
    sk_reply_text(words, "FILTER");
    for (const sk_label_matcher *one = query->matchers; one < query->matchers + query->matcher_count; one++) {
        if (!spell_condition(query, one, &text)) continue;
        sk_reply_bulk(words, sk_buffer_slice(&text));
        selects |= !one->negated;
        count++;
    }
    sk_buffer_deinit(&text);
    return selects ? count : 0;
}

static void write_time(sk_reply *writer, int64_t time)
{
    uint8_t text[SK_NUMBER_SIZE_MAX];
    sk_reply_bulk(writer, sk_slice_make(text, sk_number_format(text, time < 0 ? 0 : time)));
}

bool sk_remote_read_command(sk_remote_read *read, sk_buffer *out)
{
    sk_proto_field field = {0};
    while (field.tag != SK_PROTO_BYTES(1)) {
        if (!sk_proto_next(&read->request, &field)) return read->request.bad && fail(read, SK_REMOTE_READ_MALFORMED);
    }
    sk_remote_query_close(read->query);
    read->query = sk_remote_query_open(field.bytes);
    read->result_at = 0;
    if (read->query->error) return fail(read, read->query->error);
    sk_buffer options = {0};
    sk_reply writer = {.out = &options, .resp = 2};
    size_t count = read->uses_filter ? spell_filter(read->query, &writer) : 2;
    if (!read->uses_filter) {
        sk_reply_text(&writer, "PROMETHEUS");
        sk_reply_bulk(&writer, field.bytes);
    }
    if (count) {
        writer.out = out;
        sk_reply_array(&writer, 3 + count);
        sk_reply_text(&writer, "TS.MRANGE");
        write_time(&writer, read->query->from);
        write_time(&writer, read->query->to);
        sk_reply_ready(&writer, sk_buffer_slice(&options));
    }
    sk_buffer_deinit(&options);
    return count || fail(read, "below level 4 a query needs a name, or a label with a literal value");
}

// ---- Replies. What takes a part off one returns false if it is incomplete ----

static bool take_line(sk_slice *reply, sk_slice *text)
{
    const uint8_t *end = reply->size > 1 ? memchr(reply->data + 1, '\r', reply->size - 1) : NULL;
    if (!end || end + 1 == reply->data + reply->size) return false;
    *text = sk_slice_make(reply->data + 1, (size_t)(end - reply->data - 1));
    *reply = sk_text_after(*reply, text->size + 3);
    return true;
}

static bool take_number(sk_slice *reply, int64_t *out)
{
    sk_slice text;
    return take_line(reply, &text) && sk_number_parse(text, out);
}

static bool take_bulk(sk_slice *reply, sk_slice *out)
{
    int64_t size;
    if (!take_number(reply, &size) || size < 0 || (uint64_t)size + 2 > reply->size) return false;
    *out = sk_slice_make(reply->data, (size_t)size);
    *reply = sk_text_after(*reply, out->size + 2);
    return true;
}

static bool take_head(sk_remote_read *read, sk_slice *reply, uint64_t *work)
{
    sk_slice rest = *reply, key, name, value;
    int64_t count, rows, ignored;
    if (!take_number(&rest, &ignored) || !take_bulk(&rest, &key) || !take_number(&rest, &count)) return false;
    for (sk_buffer_clear(&read->labels); count > 0; count--) {
        if (!take_number(&rest, &ignored) || !take_bulk(&rest, &name) || !take_bulk(&rest, &value)) return false;
        sk_labels_add(&read->labels, name, value);
    }
    if (!take_number(&rest, &rows)) return false;
    read->series_left--;
    read->rows_left = rows;
    sk_remote_series series = {key, sk_buffer_slice(&read->labels)};
    if (rows > 0 && sk_remote_query_selects(read->query, series, work))
        sk_remote_query_begin_series(read->query, &read->response, series, 0);
    read->error = read->query->error;
    *reply = rest;
    return true;
}

static bool take_row(sk_remote_read *read, sk_slice *reply)
{
    sk_slice rest = *reply, text;
    int64_t time;
    double value;
    if (!take_line(&rest, &text) || !take_number(&rest, &time) || !take_line(&rest, &text)) return false;
    *reply = rest;
    if (read->query->series_at && sk_sample_parse(text, &value))
        sk_remote_query_add_sample(&read->response, (sk_sample){(uint64_t)time, value});
    if (!--read->rows_left) sk_remote_query_end_series(read->query, &read->response);
    return true;
}

static enum sk_remote_taken take_series(sk_remote_read *read, sk_slice *reply)
{
    if (!read->result_at && !take_number(reply, &read->series_left)) return SK_TAKEN_TOO_LITTLE;
    if (!read->result_at) read->result_at = sk_remote_field_begin(&read->response);
    for (uint64_t work = 0; read->series_left > 0 || read->rows_left > 0;) {
        if (work >= SK_INTAKE_SLICE) return SK_TAKEN_SLICE;
        size_t before = reply->size;
        bool whole = read->rows_left > 0 ? take_row(read, reply) : take_head(read, reply, &work);
        if (read->response.size > SK_REMOTE_READ_RESPONSE_MAX) fail(read, SK_REMOTE_READ_TOO_LARGE);
        if (read->error) return SK_TAKEN_ALL;
        if (!whole) return SK_TAKEN_TOO_LITTLE;
        work += before - reply->size;
    }
    sk_remote_field_end(&read->response, read->result_at);
    return SK_TAKEN_ALL;
}

enum sk_remote_taken sk_remote_read_take(sk_remote_read *read, sk_slice *reply)
{
    if (read->uses_filter) return take_series(read, reply);
    sk_slice rest = *reply, result;
    if (!take_bulk(&rest, &result)) return SK_TAKEN_TOO_LITTLE;
    *reply = rest;
    if (read->response.size + result.size > SK_REMOTE_READ_RESPONSE_MAX) {
        fail(read, SK_REMOTE_READ_TOO_LARGE);
    } else {
        sk_write_u8(&read->response, SK_PROTO_BYTES(1));
        sk_write_sized(&read->response, result);
    }
    return SK_TAKEN_ALL;
}

void sk_remote_read_deinit(sk_remote_read *read)
{
    sk_remote_query_close(read->query);
    sk_buffer_deinit(&read->response);
    sk_buffer_deinit(&read->labels);
    *read = (sk_remote_read){0};
}
