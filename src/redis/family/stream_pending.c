// A group's pending entries: XACK, XPENDING, XCLAIM and XAUTOCLAIM. argv[1] is the key, argv[2] the group.
#include "redis/family/stream_call.h"
#include "resp/number.h"
#include "redis/table.h"

void sk_run_xack(sk_command_call *call)
{
    sk_branch *stream;
    sk_stream_group group;
    sk_stream_id id;
    int64_t removed = 0;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_STREAM, &stream) == SK_WRONG) return;
    if (sk_stream_get_group(stream, call->argv[2], &group)) {
        if (!sk_call_stream_ids(call, 3)) return;
        stream = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_STREAM);
        for (size_t i = 3; i < call->argc; i++)
            removed += sk_stream_id_parse(call->argv[i], 0, &id) && sk_stream_remove_delivery(stream, group.name, id);
        sk_collection_end(call->keyspace);
    }
    sk_reply_integer(&call->reply, removed);
}

// ---- XPENDING ----

static void reply_summary(sk_command_call *call, const sk_branch *stream, sk_slice group)
{
    sk_reply *reply = &call->reply;
    sk_stream_span pending = sk_stream_all_pending(stream, group, NULL), consumers = sk_stream_consumers(stream, group);
    if (!sk_collection_allows(call, consumers.count)) return;
    sk_reply_array(reply, 4);
    sk_reply_integer(reply, (int64_t)pending.count);
    if (!pending.count) {
        sk_reply_null(reply);
        sk_reply_null(reply);
        sk_reply_null_array(reply);
        return;
    }
    sk_reply_stream_id(reply, sk_stream_id_at(stream, pending, 0));
    sk_reply_stream_id(reply, sk_stream_id_at(stream, pending, pending.count - 1));
    size_t begin = reply->out->size, given = 0;
    for (uint64_t i = 0; i < consumers.count; i++) {
        uint8_t text[SK_NUMBER_SIZE_MAX];
        sk_slice name = sk_stream_consumer_at(stream, consumers, i).name;
        uint64_t count = sk_stream_all_pending(stream, group, &name).count;
        if (!count) continue;
        sk_reply_array(reply, 2);
        sk_reply_bulk(reply, name);
        sk_reply_bulk(reply, sk_slice_make(text, sk_number_format(text, (int64_t)count)));
        given++;
    }
    sk_reply_insert_head(reply, begin, sk_reply_array, given);
}

typedef struct pending_query {
    int64_t idle_ms_min, count;
    sk_stream_id first, last;
    const sk_slice *consumer; // NULL: all
} pending_query;

static bool parse_query(sk_command_call *call, pending_query *query)
{
    size_t at = sk_call_is(call, 3, "idle") ? 5 : 3;
    if (call->argc < 6 || call->argc > 9) return sk_call_fail(call, SK_ERR_SYNTAX);
    if (at == 5 && !sk_call_integer(call, 4, &query->idle_ms_min)) return false;
    if (at + 3 > call->argc) return sk_call_fail(call, SK_ERR_SYNTAX);
    if (at + 3 < call->argc) query->consumer = &call->argv[at + 3];
    return sk_call_integer(call, at + 2, &query->count) && sk_call_stream_bound(call, at, false, &query->first) &&
           sk_call_stream_bound(call, at + 1, true, &query->last);
}

static void reply_deliveries(sk_command_call *call, const sk_branch *stream, sk_slice group, const pending_query *query)
{
    sk_reply *reply = &call->reply;
    sk_stream_span span = sk_stream_pending(stream, group, query->consumer, query->first, query->last);
    size_t begin = reply->out->size, given = 0;
    for (uint64_t i = 0; i < span.count && (int64_t)given < query->count; i++) {
        if (i == SK_COLLECTION_STEPS_MAX) {
            reply->out->size = begin;
            sk_collection_allows(call, span.count); // replies the error
            return;
        }
        sk_collection_charge(call, 1, 0);
        sk_stream_delivery delivery = sk_stream_delivery_at(stream, group, span, i);
        int64_t idle_ms = sk_call_stream_idle_ms(call, delivery.time_ms);
        if (idle_ms < query->idle_ms_min) continue;
        sk_reply_array(reply, 4);
        sk_reply_stream_id(reply, delivery.id);
        sk_reply_bulk(reply, delivery.consumer);
        sk_reply_integer(reply, idle_ms);
        sk_reply_integer(reply, (int64_t)delivery.count);
        given++;
    }
    sk_reply_insert_head(reply, begin, sk_reply_array, given);
}

void sk_run_xpending(sk_command_call *call)
{
    pending_query query = {0};
    sk_branch *stream;
    sk_stream_group group;
    if ((call->argc > 3 && !parse_query(call, &query)) || !sk_call_stream_group(call, &stream, &group)) return;
    if (call->argc > 3) reply_deliveries(call, stream, group.name, &query);
    else reply_summary(call, stream, group.name);
}

// ---- Claiming, for the consumer argv[3] ----

typedef struct claiming {
    int64_t idle_ms_min;
    int64_t time_ms;    // of the new delivery
    int64_t deliveries; // the new count; negative: one more than before
    bool force, just_id;
} claiming;

enum claim_result { CLAIM_SKIPPED, CLAIM_TAKEN, CLAIM_DELETED };

// Replies the entry if it is taken. An entry that is no longer in the stream stops being pending.
static enum claim_result claim_entry(sk_command_call *call, sk_branch *stream, const claiming *claim, sk_stream_id id)
{
    sk_slice group = call->argv[2], fields;
    sk_stream_delivery delivery = {.id = id, .count = 1};
    if (!sk_stream_get(stream, id, &fields)) {
        sk_stream_remove_delivery(stream, group, id);
        return CLAIM_DELETED;
    }
    bool pending = sk_stream_get_delivery(stream, group, id, &delivery);
    if (pending ? sk_call_stream_idle_ms(call, delivery.time_ms) < claim->idle_ms_min : !claim->force)
        return CLAIM_SKIPPED;
    delivery.consumer = call->argv[3];
    delivery.time_ms = claim->time_ms;
    delivery.count = claim->deliveries >= 0 ? (uint64_t)claim->deliveries : delivery.count + !claim->just_id;
    sk_stream_put_delivery(stream, group, &delivery);
    if (claim->just_id) sk_reply_stream_id(&call->reply, id);
    else sk_reply_stream_entry(&call->reply, id, fields);
    return CLAIM_TAKEN;
}

static bool parse_number(sk_command_call *call, size_t at, const char *what, const char *command, int64_t *out)
{
    if (sk_number_parse(call->argv[at], out)) return true;
    sk_reply_errorf(&call->reply, "ERR Invalid %s argument for %s", what, command);
    return false;
}

static bool parse_claim_options(sk_command_call *call, size_t at, claiming *claim, sk_stream_id *last)
{
    int64_t now_ms = sk_call_wall_ms(call), ms;
    for (; at < call->argc; at++) {
        if (sk_call_is(call, at, "force")) {
            claim->force = true;
        } else if (sk_call_is(call, at, "justid")) {
            claim->just_id = true;
        } else if (sk_call_option(call, at, "idle", 1)) {
            if (!parse_number(call, ++at, "IDLE option", "XCLAIM", &ms)) return false;
            claim->time_ms = ms >= 0 && ms <= now_ms ? now_ms - ms : now_ms;
        } else if (sk_call_option(call, at, "time", 1)) {
            if (!parse_number(call, ++at, "TIME option", "XCLAIM", &ms)) return false;
            claim->time_ms = ms >= 0 && ms <= now_ms ? ms : now_ms;
        } else if (sk_call_option(call, at, "retrycount", 1)) {
            if (!parse_number(call, ++at, "RETRYCOUNT option", "XCLAIM", &claim->deliveries)) return false;
        } else if (sk_call_option(call, at, "lastid", 1)) {
            if (!sk_call_stream_id(call, ++at, last)) return false;
        } else {
            sk_reply_errorf(&call->reply, "ERR Unrecognized XCLAIM option '%.*s'", SK_QUOTED(call->argv[at]));
            return false;
        }
    }
    return true;
}

void sk_run_xclaim(sk_command_call *call)
{
    claiming claim = {.time_ms = sk_call_wall_ms(call), .deliveries = -1};
    sk_branch *stream;
    sk_stream_group group;
    sk_stream_id id, last = {0};
    sk_slice fields;
    if (!sk_call_stream_group(call, &stream, &group) || !sk_call_stream_consumer(call, 3)) return;
    if (!parse_number(call, 4, "min-idle-time", "XCLAIM", &claim.idle_ms_min)) return;
    size_t end = 5, begin = call->reply.out->size, taken = 0;
    uint64_t bytes = 0;
    for (; end < call->argc && sk_stream_id_parse(call->argv[end], 0, &id); end++) {
        if (end > 5 && sk_stream_get(stream, id, &fields)) bytes += fields.size; // one entry may have any size
    }
    if (!parse_claim_options(call, end, &claim, &last) || !sk_collection_allows(call, end - 5)) return;
    if (!claim.just_id && !sk_collection_allows_bytes(call, bytes)) return;
    stream = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_STREAM);
    if (sk_stream_id_less(group.last, last)) {
        group.last = last;
        sk_stream_put_group(stream, &group);
    }
    for (size_t at = 5; at < end; at++)
        taken += sk_stream_id_parse(call->argv[at], 0, &id) && claim_entry(call, stream, &claim, id) == CLAIM_TAKEN;
    sk_call_stream_seen(call, stream, group.name, call->argv[3], taken > 0);
    sk_collection_end(call->keyspace);
    sk_reply_insert_head(&call->reply, begin, sk_reply_array, taken);
}

static bool parse_autoclaim(sk_command_call *call, claiming *claim, sk_stream_id *first, int64_t *count)
{
    if (!parse_number(call, 4, "min-idle-time", "XAUTOCLAIM", &claim->idle_ms_min)) return false;
    if (!sk_call_stream_bound(call, 5, false, first)) return false;
    for (size_t at = 6; at < call->argc; at++) {
        if (sk_call_is(call, at, "justid")) claim->just_id = true;
        else if (!sk_call_option(call, at, "count", 1)) return sk_call_fail(call, SK_ERR_SYNTAX);
        else if (!sk_number_parse(call->argv[++at], count) || *count < 1 || *count > INT64_MAX / 16)
            return sk_call_fail(call, "ERR COUNT must be > 0");
    }
    return sk_call_stream_consumer(call, 3);
}

// Stops early at the bounds of one command: the cursor in the reply says where to go on.
void sk_run_xautoclaim(sk_command_call *call)
{
    enum { COUNT_DEFAULT = 100, LOOKS_PER_ENTRY = 10 };
    claiming claim = {.time_ms = sk_call_wall_ms(call), .deliveries = -1};
    sk_branch *stream;
    sk_stream_group group;
    sk_stream_id first;
    int64_t count = COUNT_DEFAULT;
    if (!parse_autoclaim(call, &claim, &first, &count) || !sk_call_stream_group(call, &stream, &group)) return;
    stream = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_STREAM);
    sk_stream_span left = sk_stream_pending(stream, group.name, NULL, first, SK_STREAM_ID_MAX);
    sk_buffer entries = {0}, deleted_ids = {0}, *out = call->reply.out;
    size_t taken = 0, deleted = 0;
    call->reply.out = &entries; // the cursor comes first in the reply, and is known last
    for (int64_t looks = 0; left.count && looks < count * LOOKS_PER_ENTRY && looks < SK_COLLECTION_STEPS_MAX; looks++) {
        if ((int64_t)(taken + deleted) == count || entries.size >= SK_COLLECTION_BYTES_MAX) break;
        sk_stream_id id = sk_stream_id_at(stream, left, 0);
        enum claim_result result = claim_entry(call, stream, &claim, id);
        sk_collection_charge(call, 1, 0);
        taken += result == CLAIM_TAKEN;
        deleted += result == CLAIM_DELETED;
        if (result == CLAIM_DELETED) sk_reply_stream_id(&(sk_reply){.out = &deleted_ids}, id);
        else left.from++;
        left.count--;
    }
    call->reply.out = out;
    sk_reply_array(&call->reply, 3);
    sk_reply_stream_id(&call->reply, left.count ? sk_stream_id_at(stream, left, 0) : SK_STREAM_ID_MIN);
    sk_reply_array(&call->reply, taken);
    sk_reply_ready(&call->reply, sk_buffer_slice(&entries));
    sk_reply_array(&call->reply, deleted);
    sk_reply_ready(&call->reply, sk_buffer_slice(&deleted_ids));
    sk_call_stream_seen(call, stream, group.name, call->argv[3], taken > 0);
    sk_collection_end(call->keyspace);
    sk_buffer_deinit(&entries);
    sk_buffer_deinit(&deleted_ids);
}
