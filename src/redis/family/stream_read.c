// XREAD and XREADGROUP. Nothing waits here: BLOCK is checked and ignored, as inside MULTI.
//
// A reply ends early where it would exceed the bounds of keyspace/collection.h, as if COUNT had been smaller.
#include "redis/family/feed.h"
#include "redis/family/stream_call.h"
#include "resp/number.h"
#include "redis/table.h"

enum { FEED_STREAMS_MAX = 16 }; // each may pass over many entries

typedef struct stream_read {
    bool grouped; // XREADGROUP
    bool no_ack;
    int64_t count; // for each stream
    size_t group;  // index of its name; the consumer's follows
    size_t keys;   // index of the first; the IDs follow the last
    size_t streams;
    size_t reply_end; // no entry is begun once the output has this size
} stream_read;

// ---- Arguments ----

static bool check_timeout(sk_command_call *call, size_t at)
{
    int64_t ms;
    if (!sk_number_parse(call->argv[at], &ms))
        return sk_call_fail(call, "ERR timeout is not an integer or out of range");
    if (ms > INT64_MAX / 2) return sk_call_fail(call, "ERR timeout is out of range"); // Redis adds its clock to it
    return ms >= 0 || sk_call_fail(call, "ERR timeout is negative");
}

static bool check_grouped(sk_command_call *call, const stream_read *read, const char *option)
{
    if (!read->grouped)
        sk_reply_errorf(&call->reply, "ERR The %s option is only supported by XREADGROUP. You called XREAD instead.",
                        option);
    return read->grouped;
}

static bool parse_options(sk_command_call *call, stream_read *read)
{
    size_t at = 1;
    for (; !sk_call_option(call, at, "streams", 1); at++) {
        if (sk_call_option(call, at, "block", 1)) {
            if (!check_timeout(call, ++at)) return false;
        } else if (sk_call_option(call, at, "count", 1)) {
            if (!sk_call_integer(call, ++at, &read->count)) return false;
        } else if (sk_call_option(call, at, "group", 2)) {
            if (!check_grouped(call, read, "GROUP")) return false;
            read->group = at + 1;
            at += 2;
        } else if (sk_call_is(call, at, "noack")) {
            if (!check_grouped(call, read, "NOACK")) return false;
            read->no_ack = true;
        } else {
            return sk_call_fail(call, SK_ERR_SYNTAX);
        }
    }
    read->keys = at + 1;
    read->streams = (call->argc - read->keys) / 2;
    if ((call->argc - read->keys) % 2) {
        sk_reply_errorf(&call->reply,
                        "ERR Unbalanced '%s' list of streams: for each stream key an ID or '%c' must be specified.",
                        call->command->name, read->grouped ? '>' : '$');
        return false;
    }
    if (!read->grouped) return true;
    if (!read->group) return sk_call_fail(call, "ERR Missing GROUP option for XREADGROUP");
    return sk_call_stream_consumer(call, read->group + 1);
}

static bool check_stream(sk_command_call *call, const stream_read *read, size_t key)
{
    size_t at = key + read->streams;
    sk_branch *stream;
    sk_stream_group group;
    sk_stream_id id;
    if (!read->grouped && sk_feed_is_name(call->argv[key]))
        return read->streams <= FEED_STREAMS_MAX
                   ? sk_call_feed_check(call, at)
                   : sk_call_fail(call, "ERR an XREAD of the change feed may name at most 16 streams");
    if (sk_call_collection(call, call->argv[key], SK_TYPE_STREAM, &stream) == SK_WRONG) return false;
    if (read->grouped && !sk_stream_get_group(stream, call->argv[read->group], &group)) {
        sk_reply_errorf(&call->reply,
                        "NOGROUP No such key '%.*s' or consumer group '%.*s' in XREADGROUP with GROUP option",
                        SK_QUOTED(call->argv[key]), SK_QUOTED(call->argv[read->group]));
        return false;
    }
    if (sk_call_is(call, at, read->grouped ? ">" : "$")) return true;
    if (!read->grouped && call->context->level >= SK_LEVEL_3 && sk_call_is(call, at, "+")) return true;
    if (sk_call_is(call, at, "$"))
        return sk_call_fail(call, "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the "
                                  "history of this consumer by specifying a proper ID, or use the > ID to get new "
                                  "messages. The $ ID would just return an empty result set.");
    if (sk_call_is(call, at, ">"))
        return sk_call_fail(call, "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
                                  "<consumer> option.");
    return sk_call_stream_id(call, at, &id);
}

// ---- One stream ----

static void reply_key(sk_command_call *call, size_t key)
{
    if (call->reply.resp == 2) sk_reply_array(&call->reply, 2);
    sk_reply_bulk(&call->reply, call->argv[key]);
}

// Replies the key and the entries after an ID, if there are any, and returns them.
static sk_stream_span reply_after(sk_command_call *call, const stream_read *read, size_t key, const sk_branch *stream,
                                  sk_stream_id id)
{
    if (!sk_stream_id_next(&id)) return (sk_stream_span){0};
    sk_stream_span span = sk_stream_entries(stream, id, SK_STREAM_ID_MAX);
    if (!span.count) return span;
    if (span.count > (uint64_t)read->count) span.count = (uint64_t)read->count;
    span.count = sk_collection_fit(&stream->tree[SK_STREAM_ENTRIES], span.from, span.count);
    sk_collection_charge(call, span.count, 0);
    reply_key(call, key);
    sk_reply_array(&call->reply, (size_t)span.count);
    sk_reply_stream_entries(&call->reply, stream, span);
    return span;
}

static bool deliver_new(sk_command_call *call, const stream_read *read, size_t key, sk_branch *stream)
{
    sk_stream_group group;
    sk_stream_delivery delivery = {
        .consumer = call->argv[read->group + 1], .time_ms = sk_call_wall_ms(call), .count = 1};
    sk_stream_get_group(stream, call->argv[read->group], &group);
    sk_stream_span span = reply_after(call, read, key, stream, group.last);
    for (uint64_t i = 0; i < span.count; i++) {
        delivery.id = sk_stream_id_at(stream, span, i);
        sk_stream_advance(stream, &group, delivery.id);
        if (!read->no_ack) sk_stream_put_delivery(stream, group.name, &delivery);
    }
    if (span.count) sk_stream_put_group(stream, &group);
    return span.count > 0;
}

// The consumer's pending entries after an ID.
static void deliver_again(sk_command_call *call, const stream_read *read, size_t key, sk_branch *stream,
                          sk_stream_id id)
{
    sk_reply *reply = &call->reply;
    sk_slice group = call->argv[read->group], fields;
    sk_stream_span span = {0};
    if (sk_stream_id_next(&id))
        span = sk_stream_pending(stream, group, &call->argv[read->group + 1], id, SK_STREAM_ID_MAX);
    reply_key(call, key);
    size_t begin = reply->out->size, given = 0;
    while (given < span.count && given < (uint64_t)read->count) {
        sk_stream_delivery delivery = sk_stream_delivery_at(stream, group, span, given++);
        if (sk_stream_get(stream, delivery.id, &fields)) {
            sk_reply_stream_entry(reply, delivery.id, fields);
            delivery.time_ms = sk_call_wall_ms(call);
            delivery.count++;
            sk_stream_put_delivery(stream, group, &delivery);
        } else {
            sk_reply_array(reply, 2);
            sk_reply_stream_id(reply, delivery.id);
            sk_reply_null_array(reply);
        }
        if (reply->out->size >= read->reply_end) break;
    }
    sk_reply_insert_head(reply, begin, sk_reply_array, given);
    sk_collection_charge(call, given, 0);
}

static bool serve_feed(sk_command_call *call, const stream_read *read, size_t key)
{
    size_t begin = call->reply.out->size;
    reply_key(call, key);
    if (sk_call_feed_read(call, key, key + read->streams, (uint64_t)read->count)) return true;
    call->reply.out->size = begin;
    return false;
}

// True if the stream is in the reply.
static bool serve(sk_command_call *call, const stream_read *read, size_t key)
{
    sk_branch *stream;
    sk_stream_id id;
    if (!read->grouped && sk_feed_is_name(call->argv[key])) return serve_feed(call, read, key);
    if (!read->grouped && sk_call_is(call, key + read->streams, "+"))
        return sk_call_collection(call, call->argv[key], SK_TYPE_STREAM, &stream) == SK_FOUND &&
               reply_after(call, read, key, stream, sk_stream_before_last(stream)).count;
    bool has_id = sk_stream_id_parse(call->argv[key + read->streams], 0, &id);
    if (!read->grouped)
        return has_id && sk_call_collection(call, call->argv[key], SK_TYPE_STREAM, &stream) == SK_FOUND &&
               reply_after(call, read, key, stream, id).count;
    stream = sk_collection_begin(call->keyspace, call->argv[key], SK_TYPE_STREAM);
    if (has_id) deliver_again(call, read, key, stream, id);
    bool delivered = !has_id && deliver_new(call, read, key, stream);
    sk_call_stream_seen(call, stream, call->argv[read->group], call->argv[read->group + 1], delivered && !read->no_ack);
    sk_collection_end(call->keyspace);
    return has_id || delivered;
}

static void read_streams(sk_command_call *call, bool grouped)
{
    sk_reply *reply = &call->reply;
    size_t begin = reply->out->size, served = 0;
    stream_read read = {.grouped = grouped, .reply_end = begin + SK_COLLECTION_BYTES_MAX};
    if (!parse_options(call, &read)) return;
    for (size_t i = 0; i < read.streams; i++) {
        if (!check_stream(call, &read, read.keys + i)) return;
    }
    int64_t share = (int64_t)((SK_COLLECTION_STEPS_MAX + read.streams - 1) / read.streams);
    if (read.count <= 0 || read.count > share) read.count = share;
    for (size_t i = 0; i < read.streams && reply->out->size < read.reply_end; i++)
        served += serve(call, &read, read.keys + i);
    if (served) sk_reply_insert_head(reply, begin, reply->resp == 2 ? sk_reply_array : sk_reply_map, served);
    else sk_reply_null_array(reply);
}

void sk_run_xread(sk_command_call *call)
{
    read_streams(call, false);
}

void sk_run_xreadgroup(sk_command_call *call)
{
    read_streams(call, true);
}
