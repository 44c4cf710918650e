#include "redis/family/stream_call.h"

#include "base/assert.h"
#include "resp/number.h"
#include "redis/pack.h"

static bool parse_unsigned(const uint8_t *text, size_t size, uint64_t *out)
{
    size_t first = 0; // Redis lets spaces and a plus sign pass
    while (first < size && text[first] == ' ') first++;
    first += first < size && text[first] == '+';
    *out = 0;
    for (size_t i = first; i < size; i++) {
        if (text[i] < '0' || text[i] > '9') return false;
        if (__builtin_mul_overflow(*out, 10, out) || __builtin_add_overflow(*out, text[i] - '0', out)) return false;
    }
    return size > first;
}

bool sk_stream_id_parse(sk_slice text, uint64_t sequence, sk_stream_id *out)
{
    size_t dash = 0;
    while (dash < text.size && text.data[dash] != '-') dash++;
    out->sequence = sequence;
    if (!parse_unsigned(text.data, dash, &out->ms)) return false;
    return dash == text.size || parse_unsigned(text.data + dash + 1, text.size - dash - 1, &out->sequence);
}

bool sk_call_stream_id(sk_command_call *call, size_t index, sk_stream_id *out)
{
    return sk_stream_id_parse(call->argv[index], 0, out) || sk_call_fail(call, SK_ERR_STREAM_ID);
}

bool sk_call_stream_ids(sk_command_call *call, size_t index)
{
    for (sk_stream_id id; index < call->argc; index++) {
        if (!sk_call_stream_id(call, index, &id)) return false;
    }
    return true;
}

bool sk_call_stream_bound(sk_command_call *call, size_t index, bool last, sk_stream_id *out)
{
    sk_slice text = call->argv[index];
    if (sk_call_is(call, index, "-") || sk_call_is(call, index, "+")) {
        *out = text.data[0] == '-' ? SK_STREAM_ID_MIN : SK_STREAM_ID_MAX;
        return true;
    }
    bool open = text.size && text.data[0] == '(';
    if (open) text = sk_slice_make(text.data + 1, text.size - 1);
    if (!sk_stream_id_parse(text, last ? UINT64_MAX : 0, out)) return sk_call_fail(call, SK_ERR_STREAM_ID);
    if (!open || (last ? sk_stream_id_previous(out) : sk_stream_id_next(out))) return true;
    return sk_call_fail(call, last ? "ERR invalid end ID for the interval" : "ERR invalid start ID for the interval");
}

bool sk_call_stream_name(sk_command_call *call, size_t index)
{
    if (call->argv[index].size <= SK_STREAM_NAME_MAX) return true;
    sk_reply_errorf(&call->reply, "ERR the name of a group or consumer has at most %d bytes", SK_STREAM_NAME_MAX);
    return false;
}

bool sk_call_stream_consumer(sk_command_call *call, size_t index)
{
    if (!sk_call_stream_name(call, index)) return false;
    uint64_t max = call->keyspace->limits.memory_max, used = sk_keyspace_bytes(call->keyspace);
    return !max || used <= max || used - max <= max / 2 + SK_COLLECTION_BYTES_MAX || sk_call_fail(call, SK_ERR_OOM);
}

bool sk_call_stream_group(sk_command_call *call, sk_branch **stream, sk_stream_group *group)
{
    if (sk_call_collection(call, call->argv[1], SK_TYPE_STREAM, stream) == SK_WRONG) return false;
    if (sk_stream_get_group(*stream, call->argv[2], group)) return true;
    sk_reply_errorf(&call->reply, "NOGROUP No such key '%.*s' or consumer group '%.*s'", SK_QUOTED(call->argv[1]),
                    SK_QUOTED(call->argv[2]));
    return false;
}

bool sk_call_stream_named_group(sk_command_call *call, const sk_branch *stream, sk_stream_group *group)
{
    if (sk_stream_get_group(stream, call->argv[3], group)) return true;
    sk_reply_errorf(&call->reply, "NOGROUP No such consumer group '%.*s' for key name '%.*s'", SK_QUOTED(call->argv[3]),
                    SK_QUOTED(call->argv[2]));
    return false;
}

void sk_call_stream_seen(sk_command_call *call, sk_branch *stream, sk_slice group, sk_slice name, bool active)
{
    sk_stream_consumer consumer = {.name = name, .active_ms = SK_STREAM_UNKNOWN};
    sk_stream_get_consumer(stream, group, name, &consumer);
    consumer.seen_ms = sk_call_wall_ms(call);
    if (active) consumer.active_ms = consumer.seen_ms;
    sk_stream_put_consumer(stream, group, &consumer);
}

int64_t sk_call_stream_idle_ms(const sk_command_call *call, int64_t since_ms)
{
    int64_t now_ms = sk_call_wall_ms(call), idle_ms;
    // The applied clock stands still while nobody writes; a read knows how late it really is.
    if (call->context->clock_ms > call->keyspace->clock_ms)
        now_ms += (int64_t)(call->context->clock_ms - call->keyspace->clock_ms);
    if (since_ms >= now_ms) return 0;
    return __builtin_sub_overflow(now_ms, since_ms, &idle_ms) ? INT64_MAX : idle_ms;
}

// Writes the digits in front of `end`, and returns where they begin.
static uint8_t *prepend_digits(uint8_t *end, uint64_t number)
{
    do *--end = (uint8_t)('0' + number % 10);
    while (number /= 10);
    return end;
}

void sk_reply_stream_id(sk_reply *reply, sk_stream_id id)
{
    uint8_t text[2 * SK_NUMBER_SIZE_MAX + 1], *end = text + sizeof text;
    uint8_t *at = prepend_digits(end, id.sequence);
    *--at = '-';
    at = prepend_digits(at, id.ms);
    sk_reply_bulk(reply, sk_slice_make(at, (size_t)(end - at)));
}

void sk_reply_stream_entry(sk_reply *reply, sk_stream_id id, sk_slice fields)
{
    uint64_t count = 0, size;
    sk_reply_array(reply, 2);
    sk_reply_stream_id(reply, id);
    sk_unpack(&fields, &count);
    sk_reply_array(reply, (size_t)count);
    while (!reply->over && sk_unpack(&fields, &size) == 1) {
        SK_ASSERT(size <= fields.size);
        sk_reply_bulk(reply, sk_slice_make(fields.data, (size_t)size));
        fields = sk_slice_make(fields.data + size, fields.size - (size_t)size);
    }
}

void sk_reply_stream_entries(sk_reply *reply, const sk_branch *stream, sk_stream_span span)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    sk_tree_seek_at(&cursor, &stream->tree[SK_STREAM_ENTRIES], span.from);
    while (span.count-- && !reply->over && sk_tree_next(&cursor, &key, &value))
        sk_reply_stream_entry(reply, sk_stream_id_of(key), value.bytes);
}
