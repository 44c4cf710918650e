// XGROUP: a stream's groups and consumers. argv[2] is the key, argv[3] the group.
#include "redis/family/stream_call.h"
#include "redis/table.h"

static bool find_stream(sk_command_call *call, bool may_create, sk_branch **stream)
{
    if (sk_call_collection(call, call->argv[2], SK_TYPE_STREAM, stream) == SK_WRONG) return false;
    if (*stream || may_create) return true;
    return sk_call_fail(call, "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want "
                              "to use the MKSTREAM option to create an empty stream automatically.");
}

static bool find_group(sk_command_call *call, sk_branch **stream)
{
    sk_stream_group group;
    return find_stream(call, false, stream) && sk_call_stream_named_group(call, *stream, &group);
}

static sk_branch *begin_change(sk_command_call *call)
{
    return sk_collection_begin(call->keyspace, call->argv[2], SK_TYPE_STREAM);
}

// MKSTREAM is an option only where `may_create` is not NULL.
static bool parse_options(sk_command_call *call, sk_stream_group *group, bool *may_create)
{
    *group = (sk_stream_group){.name = call->argv[3], .read = SK_STREAM_UNKNOWN};
    for (size_t at = 5; at < call->argc; at++) {
        if (may_create && sk_call_is(call, at, "mkstream")) {
            *may_create = true;
        } else if (sk_call_option(call, at, "entriesread", 1)) {
            if (!sk_call_integer(call, ++at, &group->read)) return false;
            if (group->read < SK_STREAM_UNKNOWN)
                return sk_call_fail(call, "ERR value for ENTRIESREAD must be positive or -1");
        } else {
            return sk_call_fail_subcommand(call, "XGROUP");
        }
    }
    return true;
}

static bool parse_position(sk_command_call *call, const sk_branch *stream, sk_stream_id *out)
{
    *out = sk_stream_get_head(stream).last;
    return sk_call_is(call, 4, "$") || sk_call_stream_id(call, 4, out);
}

static void put_group(sk_command_call *call, const sk_stream_group *group)
{
    sk_stream_put_group(begin_change(call), group);
    sk_collection_end(call->keyspace);
    sk_reply_simple(&call->reply, "OK");
}

void sk_run_xgroup_create(sk_command_call *call)
{
    sk_stream_group group, old;
    sk_branch *stream;
    bool may_create = false;
    if (!parse_options(call, &group, &may_create) || !find_stream(call, may_create, &stream)) return;
    if (!parse_position(call, stream, &group.last) || !sk_call_stream_name(call, 3)) return;
    if (!sk_stream_get_group(stream, group.name, &old)) put_group(call, &group);
    else sk_reply_error(&call->reply, "BUSYGROUP Consumer Group name already exists");
}

void sk_run_xgroup_setid(sk_command_call *call)
{
    sk_stream_group group;
    sk_branch *stream;
    if (!parse_options(call, &group, NULL) || !find_group(call, &stream)) return;
    if (sk_call_is(call, 4, "-")) group.last = SK_STREAM_ID_MIN;
    else if (sk_call_is(call, 4, "+")) group.last = SK_STREAM_ID_MAX;
    else if (!parse_position(call, stream, &group.last)) return;
    put_group(call, &group);
}

void sk_run_xgroup_destroy(sk_command_call *call)
{
    sk_stream_group group;
    sk_branch *stream;
    if (!find_stream(call, false, &stream)) return;
    bool there = sk_stream_get_group(stream, call->argv[3], &group);
    if (there) {
        uint64_t pending = sk_stream_all_pending(stream, group.name, NULL).count;
        if (!sk_collection_allows(call, pending + sk_stream_consumers(stream, group.name).count)) return;
        sk_stream_remove_group(begin_change(call), group.name);
        sk_collection_end(call->keyspace);
    }
    sk_reply_integer(&call->reply, there);
}

void sk_run_xgroup_createconsumer(sk_command_call *call)
{
    sk_stream_consumer consumer;
    sk_branch *stream;
    if (!find_group(call, &stream) || !sk_call_stream_name(call, 4)) return;
    bool there = sk_stream_get_consumer(stream, call->argv[3], call->argv[4], &consumer);
    if (!there) {
        sk_call_stream_seen(call, begin_change(call), call->argv[3], call->argv[4], false);
        sk_collection_end(call->keyspace);
    }
    sk_reply_integer(&call->reply, !there);
}

void sk_run_xgroup_delconsumer(sk_command_call *call)
{
    sk_stream_consumer consumer;
    sk_branch *stream;
    uint64_t pending = 0;
    if (!find_group(call, &stream)) return;
    if (sk_stream_get_consumer(stream, call->argv[3], call->argv[4], &consumer)) {
        pending = sk_stream_all_pending(stream, call->argv[3], &consumer.name).count;
        if (!sk_collection_allows(call, pending)) return;
        sk_stream_remove_consumer(begin_change(call), call->argv[3], consumer.name);
        sk_collection_end(call->keyspace);
    }
    sk_reply_integer(&call->reply, (int64_t)pending);
}
