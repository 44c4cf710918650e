#include "site/series/format/remote_read.h"

#include <ctype.h>

#include "base/words.h"
#include "site/series/format/pattern.h"
#include "site/series/format/text.h"
#include "resp/number.h"
#include "resp/resp.h"
#include "wire/protobuf.h"

#define MALFORMED "the body is no ReadRequest"

enum { MATCH_EQUAL, MATCH_OTHER, MATCH_PATTERN, MATCH_NO_PATTERN };

static bool fail(sk_remote_read *read, const char *error)
{
    read->error = error;
    return false;
}

// ---- Queries ----

static bool add_matcher(sk_remote_read *read, sk_slice bytes)
{
    if (read->matcher_count == SK_MATCHERS_MAX) return fail(read, "a query has at most 64 matchers");
    sk_remote_matcher *matcher = &read->matchers[read->matcher_count++];
    uint64_t type = MATCH_EQUAL;
    sk_reader in = sk_reader_make(bytes);
    *matcher = (sk_remote_matcher){0};
    for (sk_proto_field field; sk_proto_next(&in, &field);) {
        if (field.tag == SK_PROTO_VARINT(1)) type = field.number;
        if (field.tag == SK_PROTO_BYTES(2)) matcher->name = field.bytes;
        if (field.tag == SK_PROTO_BYTES(3)) matcher->value = field.bytes;
    }
    if (in.bad || type > MATCH_NO_PATTERN || !matcher->name.size) return fail(read, MALFORMED);
    matcher->negated = type == MATCH_OTHER || type == MATCH_NO_PATTERN;
    matcher->is_pattern = type >= MATCH_PATTERN;
    return true;
}

// Spells the values of a condition. False: a filter cannot say them.
static bool spell_values(const sk_remote_matcher *matcher, sk_buffer *out)
{
    sk_slice rest = matcher->value, one = rest;
    for (bool more = true; more;) {
        more = matcher->is_pattern && sk_pattern_take(&rest, &one);
        if (!one.size || (matcher->is_pattern && memchr(one.data, '"', one.size))) return false;
        sk_buffer_append_byte(out, '"');
        for (size_t i = 0; i < one.size; i++) {
            i += matcher->is_pattern && one.data[i] == '\\';
            sk_buffer_append_byte(out, one.data[i]);
        }
        sk_buffer_append_text(out, more ? "\"," : "\"");
    }
    return true;
}

// Returns the number of conditions; 0 after an error.
static size_t spell_filter(sk_remote_read *read, sk_buffer *conditions)
{
    sk_buffer text = {0};
    size_t count = 0;
    bool selects = false;
    for (sk_remote_matcher *matcher = read->matchers; matcher < read->matchers + read->matcher_count; matcher++) {
        enum sk_pattern_kind kind = matcher->is_pattern ? sk_pattern_read(&matcher->value) : SK_PATTERN_LITERALS;
        if (kind == SK_PATTERN_UNSUPPORTED) fail(read, "a pattern may only have alternatives of literals, . .* and .+");
        sk_slice name = matcher->name;
        if (kind != SK_PATTERN_LITERALS || memchr(name.data, '=', name.size) || memchr(name.data, '!', name.size))
            continue;
        sk_buffer_clear(&text);
        sk_buffer_append_slice(&text, name);
        sk_buffer_printf(&text, "%s=%s", matcher->negated ? "!" : "", matcher->is_pattern ? "(" : "");
        if (!spell_values(matcher, &text)) continue;
        if (matcher->is_pattern) sk_buffer_append_byte(&text, ')');
        sk_reply_bulk(&(sk_reply){.out = conditions, .resp = 2}, sk_buffer_slice(&text));
        selects |= !matcher->negated;
        count++;
    }
    sk_buffer_deinit(&text);
    if (!selects && !read->error) fail(read, "a query needs a name, or a label with a literal value");
    return read->error ? 0 : count;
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
        if (!sk_proto_next(&read->request, &field)) return read->request.bad && fail(read, MALFORMED);
    }
    int64_t from = 0, to = 0;
    sk_reader query = sk_reader_make(field.bytes);
    for (read->matcher_count = 0; sk_proto_next(&query, &field);) {
        if (field.tag == SK_PROTO_VARINT(1)) from = (int64_t)field.number;
        if (field.tag == SK_PROTO_VARINT(2)) to = (int64_t)field.number;
        if (field.tag == SK_PROTO_BYTES(3) && !add_matcher(read, field.bytes)) return false;
    }
    if (query.bad) return fail(read, MALFORMED);
    sk_buffer conditions = {0};
    size_t count = spell_filter(read, &conditions);
    if (count) {
        sk_reply writer = {.out = out, .resp = 2};
        sk_reply_array(&writer, 5 + count);
        sk_reply_text(&writer, "TS.MRANGE");
        write_time(&writer, from);
        write_time(&writer, to);
        sk_reply_text(&writer, "WITHLABELS");
        sk_reply_text(&writer, "FILTER");
        sk_reply_ready(&writer, sk_buffer_slice(&conditions));
    }
    sk_buffer_deinit(&conditions);
    read->begun = false;
    return count > 0;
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

static bool holds(const sk_remote_matcher *matcher, const sk_label *labels, size_t count, size_t *work)
{
    sk_slice value = {0};
    for (size_t i = 0; i < count; i++) {
        if (sk_slice_equal(labels[i].name, matcher->name)) value = labels[i].value;
    }
    bool found =
        matcher->is_pattern ? sk_pattern_matches(matcher->value, value, work) : sk_slice_equal(matcher->value, value);
    return found != matcher->negated;
}

// Prometheus 2 fails a whole query over one name that it could not have made.
static sk_slice tame(sk_slice name, bool is_metric, uint8_t **room)
{
    uint8_t *first = *room;
    if (name.size && isdigit(name.data[0])) *(*room)++ = '_';
    for (size_t i = 0; i < name.size; i++)
        *(*room)++ = isalnum(name.data[i]) || (is_metric && name.data[i] == ':') ? name.data[i] : '_';
    return sk_slice_make(first, (size_t)(*room - first));
}

static void write_field(sk_buffer *out, uint8_t number, sk_slice bytes)
{
    sk_write_u8(out, (uint8_t)SK_PROTO_BYTES(number));
    sk_write_sized(out, bytes);
}

static void write_labels(sk_buffer *out, sk_label *labels, size_t count, size_t size)
{
    sk_buffer names = {0}, pair = {0};
    uint8_t *room = sk_buffer_reserve(&names, size + 1);
    for (sk_label *label = labels; label < labels + count; label++) {
        if (sk_slice_equal(label->name, sk_slice_text("__name__"))) label->value = tame(label->value, true, &room);
        else label->name = tame(label->name, false, &room);
    }
    sk_labels_sort(labels, count);
    for (size_t i = 0; i < count; i++) {
        if (i && sk_slice_equal(labels[i - 1].name, labels[i].name)) continue;
        sk_buffer_clear(&pair);
        write_field(&pair, 1, labels[i].name);
        write_field(&pair, 2, labels[i].value);
        write_field(out, 1, sk_buffer_slice(&pair));
    }
    sk_buffer_deinit(&names);
    sk_buffer_deinit(&pair);
}

static bool take_head(sk_remote_read *read, sk_slice *reply, size_t *work)
{
    sk_label labels[SK_LABELS_MAX];
    sk_slice rest = *reply, key;
    int64_t count, rows, ignored;
    if (!take_number(&rest, &ignored) || !take_bulk(&rest, &key) || !take_number(&rest, &count)) return false;
    if (count < 0 || count > SK_LABELS_MAX) return fail(read, "a series has too many labels");
    for (sk_label *label = labels; label < labels + count; label++) {
        if (!take_number(&rest, &ignored) || !take_bulk(&rest, &label->name) || !take_bulk(&rest, &label->value))
            return false;
    }
    if (!take_number(&rest, &rows)) return false;
    read->series_left--;
    read->rows_left = rows;
    read->wanted = rows > 0;
    for (size_t i = 0; read->wanted && i < read->matcher_count; i++)
        read->wanted = holds(&read->matchers[i], labels, (size_t)count, work);
    if (read->wanted) write_labels(&read->series, labels, (size_t)count, reply->size - rest.size);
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
    read->rows_left--;
    if (!read->wanted || !sk_sample_parse(text, &value)) return true;
    uint8_t sample[2 + 8 + SK_VARINT_SIZE_MAX] = {SK_PROTO_FIXED64(1), [9] = SK_PROTO_VARINT(2)};
    sk_put_u64(sample + 1, sk_bits_of(value));
    write_field(&read->series, 2, sk_slice_make(sample, (size_t)(sk_put_varint(sample + 10, (uint64_t)time) - sample)));
    if (read->rows_left) return true;
    write_field(&read->result, 1, sk_buffer_slice(&read->series));
    sk_buffer_clear(&read->series);
    return true;
}

enum sk_remote_taken sk_remote_read_take(sk_remote_read *read, sk_slice *reply)
{
    if (!read->begun && !take_number(reply, &read->series_left)) return SK_TAKEN_TOO_LITTLE;
    read->begun = true;
    for (size_t work = 0; read->series_left > 0 || read->rows_left > 0;) {
        if (work >= SK_INTAKE_SLICE) return SK_TAKEN_SLICE;
        size_t before = reply->size;
        bool whole = read->rows_left > 0 ? take_row(read, reply) : take_head(read, reply, &work);
        if (read->response.size + read->result.size + read->series.size > SK_REMOTE_READ_RESPONSE_MAX)
            fail(read, "the answer would exceed 16 MiB: ask for less time or fewer series");
        if (read->error) return SK_TAKEN_ALL;
        if (!whole) return SK_TAKEN_TOO_LITTLE;
        work += before - reply->size;
    }
    write_field(&read->response, 1, sk_buffer_slice(&read->result));
    sk_buffer_deinit(&read->result);
    return SK_TAKEN_ALL;
}

void sk_remote_read_deinit(sk_remote_read *read)
{
    sk_buffer_deinit(&read->response);
    sk_buffer_deinit(&read->result);
    sk_buffer_deinit(&read->series);
}
