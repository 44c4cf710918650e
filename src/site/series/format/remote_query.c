#include "site/series/format/remote_query.h"

#include <ctype.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/text.h"
#include "site/series/format/shown.h"
#include "wire/protobuf.h"
#include "site/series/format/duration.h"

enum { MATCH_EQUAL, MATCH_OTHER, MATCH_PATTERN, MATCH_NO_PATTERN };
enum { INSTRUCTIONS_MAX = 2 * SK_REMOTE_READ_REQUEST_MAX, SIZE_DIGITS = 4 };

#define RESOLUTION_LABEL sk_slice_text("skein_resolution")

// ---- Reading ----

static const char *add_matcher(sk_remote_query *query, sk_slice bytes, size_t *instructions_left)
{
    if (query->matcher_count == SK_MATCHERS_MAX) return "a query has at most 64 matchers";
    sk_label_matcher *matcher = &query->matchers[query->matcher_count++];
    uint64_t type = MATCH_EQUAL;
    sk_reader in = sk_reader_make(bytes);
    for (sk_proto_field field; sk_proto_next(&in, &field);) {
        if (field.tag == SK_PROTO_VARINT(1)) type = field.number;
        if (field.tag == SK_PROTO_BYTES(2)) matcher->name = field.bytes;
        if (field.tag == SK_PROTO_BYTES(3)) matcher->value = field.bytes;
    }
    if (in.bad || type > MATCH_NO_PATTERN || !matcher->name.size) return SK_REMOTE_READ_MALFORMED;
    matcher->negated = type == MATCH_OTHER || type == MATCH_NO_PATTERN;
    if (type < MATCH_PATTERN) return NULL;
    const char *why = "a pattern must be UTF-8";
    if (sk_text_is_utf8(matcher->value))
        matcher->regex = sk_regex_compile(&query->arena, matcher->value, instructions_left, &why);
    return matcher->regex ? NULL : why;
}

sk_remote_query *sk_remote_query_open(sk_slice bytes)
{
    sk_remote_query *query = sk_alloc_zeroed(sizeof *query);
    sk_reader in = sk_reader_make(bytes);
    size_t instructions_left = INSTRUCTIONS_MAX;
    if (bytes.size > SK_REMOTE_READ_REQUEST_MAX) query->error = "a query has at most 16 KiB";
    for (sk_proto_field field; !query->error && sk_proto_next(&in, &field);) {
        if (field.tag == SK_PROTO_VARINT(1)) query->from = (int64_t)field.number;
        if (field.tag == SK_PROTO_VARINT(2)) query->to = (int64_t)field.number;
        if (field.tag == SK_PROTO_BYTES(3)) query->error = add_matcher(query, field.bytes, &instructions_left);
    }
    if (in.bad) query->error = SK_REMOTE_READ_MALFORMED;
    return query;
}

void sk_remote_query_close(sk_remote_query *query)
{
    if (!query) return;
    sk_arena_deinit(&query->arena);
    sk_regex_matcher_deinit(&query->matching);
    sk_buffer_deinit(&query->shown);
    sk_buffer_deinit(&query->legacy);
    sk_buffer_deinit(&query->name);
    sk_free(query);
}

// ---- Names ----

// The name as Prometheus before version 3 accepts it: each byte that it does not allow becomes an underscore.
static sk_slice legacy_name(sk_slice name, bool is_metric, sk_buffer *room)
{
    sk_buffer_clear(room);
    if (name.size && isdigit(name.data[0])) sk_buffer_append_byte(room, '_');
    for (const uint8_t *at = name.data; at < name.data + name.size; at++)
        sk_buffer_append_byte(room, isalnum(*at) || (is_metric && *at == ':') ? *at : '_');
    return sk_buffer_slice(room);
}

// If several labels get the same legacy name, the one that already had that name wins, or else the first.
static void show(sk_remote_query *query, sk_remote_series series)
{
    sk_series_show(&query->shown, (sk_slice){0}, (sk_slice){0}, series.key, series.labels);
    sk_buffer_clear(&query->legacy);
    for (sk_slice rest = sk_buffer_slice(&query->shown), name, value; sk_label_set_next(&rest, &name, &value);) {
        if (sk_slice_equal(name, SK_METRIC_NAME)) {
            sk_label_set_put(&query->legacy, name, legacy_name(value, true, &query->name));
            continue;
        }
        sk_slice legacy = legacy_name(name, false, &query->name);
        if (sk_slice_equal(legacy, name) || !sk_label_set_get(sk_buffer_slice(&query->legacy), legacy).size)
            sk_label_set_put(&query->legacy, legacy, value);
    }
}

// ---- Selecting ----

static bool requires_value(const sk_label_matcher *matcher)
{
    return !matcher->negated && !matcher->regex && matcher->value.size;
}

// A name with _ may stand for many that are stored, and __name__ also for keys.
void sk_remote_query_filter(const sk_remote_query *query, sk_filter *out)
{
    out->count = 0;
    for (const sk_label_matcher *one = query->matchers; one < query->matchers + query->matcher_count; one++) {
        if (requires_value(one) && !memchr(one->name.data, '_', one->name.size) && sk_shown_is_verbatim(one->name) &&
            sk_shown_is_verbatim(one->value))
            out->matchers[out->count++] = (sk_matcher){.name = one->name, .values = one->value};
    }
}

// Since the index cannot look names up, most series are passed over here, before anything is spelt.
static bool has_other_name(sk_remote_series series, sk_slice wanted)
{
    sk_slice name;
    if (!sk_labels_get(series.labels, SK_METRIC_NAME, &name)) name = series.key;
    for (size_t i = 0; i < name.size; i++) {
        uint8_t byte = name.data[i];
        if (!byte || byte >= 0x80 || (!i && isdigit(byte))) return false; // its spellings differ in size
        if (i == wanted.size || (wanted.data[i] != byte && (wanted.data[i] != '_' || isalnum(byte)))) return true;
    }
    return name.size != wanted.size;
}

static bool matches(sk_remote_query *query, const sk_label_matcher *matcher, sk_slice value, uint64_t *work)
{
    enum sk_regex_result result = sk_label_matcher_compare(matcher, value, &query->matching, work);
    if (result == SK_REGEX_TOO_COSTLY) query->error = "a pattern takes too long to match";
    return result == SK_REGEX_MATCHES;
}

static bool holds(sk_remote_query *query, const sk_label_matcher *matcher, uint64_t *work)
{
    sk_slice shown = sk_label_set_get(sk_buffer_slice(&query->shown), matcher->name);
    sk_slice legacy = sk_label_set_get(sk_buffer_slice(&query->legacy), matcher->name);
    *work += query->shown.size;
    bool found = matches(query, matcher, shown.size ? shown : legacy, work);
    if (!found && shown.size && legacy.size && !sk_slice_equal(shown, legacy))
        found = matches(query, matcher, legacy, work);
    return found != matcher->negated;
}

bool sk_remote_query_selects(sk_remote_query *query, sk_remote_series series, uint64_t *work)
{
    const sk_label_matcher *end = query->matchers + query->matcher_count;
    for (const sk_label_matcher *one = query->matchers; one < end; one++) {
        if (requires_value(one) && sk_slice_equal(one->name, SK_METRIC_NAME) && has_other_name(series, one->value))
            return false;
    }
    show(query, series);
    *work += query->shown.size;
    for (const sk_label_matcher *one = query->matchers; one < end; one++) {
        if (sk_slice_equal(one->name, RESOLUTION_LABEL)) continue;
        if (!holds(query, one, work) || query->error) return false;
    }
    return true;
}

static sk_slice spell_resolution(sk_remote_query *query, uint64_t bucket_ms)
{
    sk_buffer_clear(&query->name);
    if (bucket_ms) sk_duration_append(&query->name, bucket_ms);
    return sk_buffer_slice(&query->name);
}

bool sk_remote_query_selects_resolution(sk_remote_query *query, uint64_t bucket_ms)
{
    for (const sk_label_matcher *one = query->matchers; one < query->matchers + query->matcher_count; one++) {
        if (sk_slice_equal(one->name, RESOLUTION_LABEL) &&
            matches(query, one, spell_resolution(query, bucket_ms), &(uint64_t){0}) == one->negated)
            return false;
    }
    return true;
}

// ---- Results ----

// A varint may have leading zeroes, so room for the size can be left, and nothing has to be copied.
size_t sk_remote_field_begin(sk_buffer *out)
{
    sk_buffer_append(out, (uint8_t[1 + SIZE_DIGITS]){SK_PROTO_BYTES(1)}, 1 + SIZE_DIGITS);
    return out->size;
}

void sk_remote_field_end(sk_buffer *out, size_t at)
{
    size_t size = out->size - at;
    for (size_t i = SIZE_DIGITS; i; i--, size >>= 7) out->data[at - i] = (uint8_t)((size & 0x7f) | (i > 1 ? 0x80 : 0));
    SK_ASSERT(!size);
}

static void write_field(sk_buffer *out, uint8_t number, sk_slice bytes)
{
    sk_write_u8(out, (uint8_t)SK_PROTO_BYTES(number));
    sk_write_sized(out, bytes);
}

void sk_remote_query_begin_series(sk_remote_query *query, sk_buffer *out, sk_remote_series series, uint64_t bucket_ms)
{
    show(query, series);
    if (bucket_ms) sk_label_set_put(&query->legacy, RESOLUTION_LABEL, spell_resolution(query, bucket_ms));
    query->series_at = sk_remote_field_begin(out);
    for (sk_slice rest = sk_buffer_slice(&query->legacy), name, value; sk_label_set_next(&rest, &name, &value);) {
        sk_buffer_clear(&query->name);
        write_field(&query->name, 1, name);
        write_field(&query->name, 2, value);
        write_field(out, 1, sk_buffer_slice(&query->name));
    }
}

void sk_remote_query_add_sample(sk_buffer *out, sk_sample sample)
{
    uint8_t bytes[2 + 8 + SK_VARINT_SIZE_MAX] = {SK_PROTO_FIXED64(1), [9] = SK_PROTO_VARINT(2)};
    sk_put_u64(bytes + 1, sk_bits_of(sample.value));
    write_field(out, 2, sk_slice_make(bytes, (size_t)(sk_put_varint(bytes + 10, sample.time) - bytes)));
}

void sk_remote_query_end_series(sk_remote_query *query, sk_buffer *out)
{
    if (query->series_at) sk_remote_field_end(out, query->series_at);
    query->series_at = 0;
}
