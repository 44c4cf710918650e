// XINFO, and the help texts. argv[2] is the key.
#include "base/numbers.h"
#include "redis/family/stream_call.h"
#include "redis/table.h"

static bool find_stream(sk_command_call *call, sk_branch **stream)
{
    if (sk_call_collection(call, call->argv[2], SK_TYPE_STREAM, stream) == SK_WRONG) return false;
    return *stream || sk_call_fail(call, SK_ERR_NO_KEY);
}

// Replies the name of a map's field; its value follows.
static sk_reply *field(sk_reply *reply, const char *name)
{
    sk_reply_text(reply, name);
    return reply;
}

// Three fields.
static void reply_progress(sk_reply *reply, const sk_branch *stream, const sk_stream_group *group)
{
    int64_t lag;
    sk_reply_stream_id(field(reply, "last-delivered-id"), group->last);
    field(reply, "entries-read");
    if (group->read != SK_STREAM_UNKNOWN) sk_reply_integer(reply, group->read);
    else sk_reply_null(reply);
    field(reply, "lag");
    if (sk_stream_lag(stream, group, &lag)) sk_reply_integer(reply, lag);
    else sk_reply_null(reply);
}

void sk_run_xinfo_groups(sk_command_call *call)
{
    sk_reply *reply = &call->reply;
    sk_branch *stream;
    if (!find_stream(call, &stream)) return;
    uint64_t count = stream->tree[SK_STREAM_GROUPS].count;
    if (!sk_collection_allows(call, count)) return;
    sk_reply_array(reply, (size_t)count);
    for (uint64_t i = 0; i < count; i++) {
        sk_stream_group group = sk_stream_group_at(stream, i);
        sk_reply_map(reply, 6);
        sk_reply_bulk(field(reply, "name"), group.name);
        sk_reply_integer(field(reply, "consumers"), (int64_t)sk_stream_consumers(stream, group.name).count);
        sk_reply_integer(field(reply, "pending"), (int64_t)sk_stream_all_pending(stream, group.name, NULL).count);
        reply_progress(reply, stream, &group);
    }
}

void sk_run_xinfo_consumers(sk_command_call *call)
{
    sk_reply *reply = &call->reply;
    sk_branch *stream;
    sk_stream_group group;
    if (!find_stream(call, &stream) || !sk_call_stream_named_group(call, stream, &group)) return;
    sk_stream_span span = sk_stream_consumers(stream, group.name);
    if (!sk_collection_allows(call, span.count)) return;
    sk_reply_array(reply, (size_t)span.count);
    for (uint64_t i = 0; i < span.count; i++) {
        sk_stream_consumer one = sk_stream_consumer_at(stream, span, i);
        bool was_active = one.active_ms != SK_STREAM_UNKNOWN;
        sk_reply_map(reply, 4);
        sk_reply_bulk(field(reply, "name"), one.name);
        sk_reply_integer(field(reply, "pending"), (int64_t)sk_stream_all_pending(stream, group.name, &one.name).count);
        sk_reply_integer(field(reply, "idle"), sk_call_stream_idle_ms(call, one.seen_ms));
        sk_reply_integer(field(reply, "inactive"), was_active ? sk_call_stream_idle_ms(call, one.active_ms) : -1);
    }
}

// ---- XINFO STREAM ----

// Opens a map of seven fields and `more`.
static void reply_head(sk_reply *reply, const sk_branch *stream, size_t more)
{
    sk_stream_head head = sk_stream_get_head(stream);
    sk_reply_map(reply, 7 + more);
    sk_reply_integer(field(reply, "length"), (int64_t)sk_collection_count(stream));
    // We have no radix tree. This is about the size that Redis's would have.
    int64_t blocks = (int64_t)((sk_collection_count(stream) + 99) / 100);
    sk_reply_integer(field(reply, "radix-tree-keys"), blocks);
    sk_reply_integer(field(reply, "radix-tree-nodes"), blocks + 1);
    sk_reply_stream_id(field(reply, "last-generated-id"), head.last);
    sk_reply_stream_id(field(reply, "max-deleted-entry-id"), head.deleted_max);
    sk_reply_integer(field(reply, "entries-added"), (int64_t)head.added);
    sk_reply_stream_id(field(reply, "recorded-first-entry-id"), sk_stream_first_id(stream));
}

static void reply_brief(sk_reply *reply, const sk_branch *stream)
{
    uint64_t length = sk_collection_count(stream);
    reply_head(reply, stream, 3);
    sk_reply_integer(field(reply, "groups"), (int64_t)stream->tree[SK_STREAM_GROUPS].count);
    for (int last = 0; last < 2; last++) {
        field(reply, last ? "last-entry" : "first-entry");
        if (!length) sk_reply_null(reply);
        else sk_reply_stream_entries(reply, stream, (sk_stream_span){.from = last ? length - 1 : 0, .count = 1});
    }
}

// Two fields.
static void reply_pending(sk_reply *reply, const sk_branch *stream, sk_slice group, const sk_slice *consumer,
                          uint64_t limit)
{
    sk_stream_span span = sk_stream_all_pending(stream, group, consumer);
    uint64_t count = sk_min(span.count, limit);
    sk_reply_integer(field(reply, "pel-count"), (int64_t)span.count);
    sk_reply_array(field(reply, "pending"), (size_t)count);
    for (uint64_t i = 0; i < count; i++) {
        sk_stream_delivery delivery = sk_stream_delivery_at(stream, group, span, i);
        sk_reply_array(reply, consumer ? 3 : 4);
        sk_reply_stream_id(reply, delivery.id);
        if (!consumer) sk_reply_bulk(reply, delivery.consumer);
        sk_reply_integer(reply, delivery.time_ms);
        sk_reply_integer(reply, (int64_t)delivery.count);
    }
}

static void reply_full_group(sk_reply *reply, const sk_branch *stream, sk_stream_group group, uint64_t limit)
{
    sk_stream_span span = sk_stream_consumers(stream, group.name);
    sk_reply_map(reply, 7);
    sk_reply_bulk(field(reply, "name"), group.name);
    reply_progress(reply, stream, &group);
    reply_pending(reply, stream, group.name, NULL, limit);
    sk_reply_array(field(reply, "consumers"), (size_t)span.count);
    for (uint64_t i = 0; i < span.count; i++) {
        sk_stream_consumer consumer = sk_stream_consumer_at(stream, span, i);
        sk_reply_map(reply, 5);
        sk_reply_bulk(field(reply, "name"), consumer.name);
        sk_reply_integer(field(reply, "seen-time"), consumer.seen_ms);
        sk_reply_integer(field(reply, "active-time"), consumer.active_ms);
        reply_pending(reply, stream, group.name, &consumer.name, limit);
    }
}

// Each list in it has `limit` entries at most.
static void reply_full(sk_command_call *call, const sk_branch *stream, uint64_t limit)
{
    sk_reply *reply = &call->reply;
    uint64_t entries = sk_min(sk_collection_count(stream), limit);
    uint64_t groups = stream->tree[SK_STREAM_GROUPS].count, lists = groups + stream->tree[SK_STREAM_CONSUMERS].count;
    uint64_t pending = sk_min(stream->tree[SK_STREAM_PENDING].count, lists * sk_min(limit, SK_COLLECTION_STEPS_MAX));
    if (!sk_collection_allows(call, entries + lists + pending)) return;
    reply_head(reply, stream, 2);
    sk_reply_array(field(reply, "entries"), (size_t)entries);
    sk_reply_stream_entries(reply, stream, (sk_stream_span){.count = entries});
    sk_reply_array(field(reply, "groups"), (size_t)groups);
    for (uint64_t i = 0; i < groups; i++) reply_full_group(reply, stream, sk_stream_group_at(stream, i), limit);
}

void sk_run_xinfo_stream(sk_command_call *call)
{
    enum { COUNT_DEFAULT = 10 };
    sk_branch *stream;
    int64_t count = -1;
    bool counted = call->argc == 6 && sk_call_is(call, 4, "count");
    if (!find_stream(call, &stream)) return;
    if (call->argc == 3) reply_brief(&call->reply, stream);
    else if (!sk_call_is(call, 3, "full") || (call->argc > 4 && !counted)) sk_call_fail_subcommand(call, "XINFO");
    else if (!counted || sk_call_integer(call, 5, &count))
        reply_full(call, stream, count < 0 ? COUNT_DEFAULT : count ? (uint64_t)count : UINT64_MAX);
}

// ---- Help ----

void sk_run_xinfo_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "XINFO <subcommand> with one of:",
        "CONSUMERS <key> <group>",
        "GROUPS <key>",
        "STREAM <key> [FULL [COUNT <count>]]",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}

void sk_run_xgroup_help(sk_command_call *call)
{
    static const char *const lines[] = {
        "XGROUP <subcommand> with one of:",
        "CREATE <key> <group> <id|$> [MKSTREAM] [ENTRIESREAD <count>]",
        "CREATECONSUMER <key> <group> <consumer>",
        "DELCONSUMER <key> <group> <consumer>",
        "DESTROY <key> <group>",
        "SETID <key> <group> <id|$> [ENTRIESREAD <count>]",
    };
    sk_reply_lines(&call->reply, lines, sizeof lines / sizeof lines[0]);
}
