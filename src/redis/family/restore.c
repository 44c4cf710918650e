// RESTORE: a value in Redis's format (rdb/item.h). It is built aside and put at its key only when all of it was good.
#include "rdb/read.h"
#include "redis/arguments.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/hash.h"
#include "redis/keyspace/list.h"
#include "redis/keyspace/stream.h"
#include "redis/keyspace/zset.h"
#include "redis/part.h"
#include "redis/table.h"

typedef struct restored_value {
    sk_rdb_sink sink; // first
    sk_command_call *call;
    enum sk_key_type type;
    sk_branch *branch; // NULL: a string, in keyspace->scratch
    sk_slice rest;     // of a part's own payload, for its hook `restored`
} restored_value;

static sk_branch *branch_of(restored_value *job, enum sk_key_type type)
{
    if (!job->branch) job->branch = sk_collection_open(job->call->keyspace, type);
    job->type = type;
    return job->branch;
}

static sk_stream_id id_of(sk_rdb_id id)
{
    return (sk_stream_id){id.ms, id.sequence};
}

static bool take_of_stream(sk_branch *stream, const sk_rdb_item *item, sk_buffer *scratch)
{
    sk_stream_group group = {item->group, id_of(item->id), (int64_t)item->count};
    sk_stream_consumer consumer = {item->name, item->time_ms, item->active_ms};
    if (item->group.size > SK_STREAM_NAME_MAX || item->name.size > SK_STREAM_NAME_MAX) return false;
    switch (item->kind) {
    case SK_RDB_ENTRY:
        sk_command_encode(scratch, item->field_count, item->fields);
        sk_stream_put(stream, id_of(item->id), sk_buffer_slice(scratch));
        return true;
    case SK_RDB_HEAD:
        sk_stream_put_head(stream, &(sk_stream_head){id_of(item->id), id_of(item->deleted_max), item->count});
        return true;
    case SK_RDB_GROUP:
        if (sk_stream_get_group(stream, item->group, &group)) return false;
        sk_stream_put_group(stream, &group);
        return true;
    case SK_RDB_CONSUMER:
        if (sk_stream_get_consumer(stream, item->group, item->name, &consumer)) return false;
        sk_stream_put_consumer(stream, item->group, &consumer);
        return true;
    default:
        sk_stream_put_delivery(stream, item->group,
                               &(sk_stream_delivery){id_of(item->id), item->name, item->time_ms, item->count});
        return true;
    }
}

// Refuses duplicates.
static bool take(sk_rdb_sink *sink, const sk_rdb_item *item)
{
    restored_value *job = (restored_value *)sink;
    sk_keyspace *keyspace = job->call->keyspace;
    uint64_t count = job->branch ? sk_collection_count(job->branch) : 0;
    sk_value value = {.bytes = item->value};
    sk_keyspace_pace(keyspace, 1);
    sk_buffer_clear(&keyspace->scratch);
    switch (item->kind) {
    case SK_RDB_STRING: sk_buffer_append_slice(&keyspace->scratch, item->value); return true;
    case SK_RDB_ELEMENT: sk_list_insert(branch_of(job, SK_TYPE_LIST), count, item->value); break;
    case SK_RDB_SCORED: sk_zset_put(keyspace, branch_of(job, SK_TYPE_ZSET), item->name, item->score); break;
    case SK_RDB_MEMBER:
        sk_collection_put(branch_of(job, SK_TYPE_SET), 0, sk_name_key(&keyspace->name_key, item->name), value);
        sk_collection_note(job->branch, SK_TYPE_SET, item->name, item->name.size);
        break;
    case SK_RDB_FIELD:
        if (item->time_ms) value.meta = sk_call_deadline(job->call, item->time_ms);
        return sk_hash_put(keyspace, branch_of(job, SK_TYPE_HASH), item->name, value);
    default: return take_of_stream(branch_of(job, SK_TYPE_STREAM), item, &keyspace->scratch);
    }
    return sk_collection_count(job->branch) > count;
}

// IDLETIME and FREQ are checked and then ignored: nothing is evicted here.
static bool parse_options(sk_command_call *call, bool *replace, bool *absolute)
{
    int64_t idle = -1, frequency = -1;
    for (size_t i = 4; i < call->argc; i++) {
        if (sk_call_is(call, i, "replace")) {
            *replace = true;
        } else if (sk_call_is(call, i, "absttl")) {
            *absolute = true;
        } else if (sk_call_option(call, i, "idletime", 1) && frequency < 0) {
            if (!sk_call_integer(call, ++i, &idle)) return false;
            if (idle < 0) return sk_call_fail(call, "ERR Invalid IDLETIME value, must be >= 0");
        } else if (sk_call_option(call, i, "freq", 1) && idle < 0) {
            if (!sk_call_integer(call, ++i, &frequency)) return false;
            if (frequency < 0 || frequency > 255)
                return sk_call_fail(call, "ERR Invalid FREQ value, must be >= 0 and <= 255");
        } else {
            return sk_call_fail(call, SK_ERR_SYNTAX);
        }
    }
    return true;
}

static bool parse(sk_command_call *call, uint64_t *deadline)
{
    bool replace = false, absolute = false;
    sk_value old;
    int64_t time;
    if (!parse_options(call, &replace, &absolute)) return false;
    if (!replace && sk_keyspace_find(call->keyspace, call->argv[1], &old))
        return sk_call_fail(call, "BUSYKEY Target key name already exists.");
    if (!sk_call_integer(call, 2, &time)) return false;
    if (time < 0) return sk_call_fail(call, "ERR Invalid TTL value, must be >= 0");
    if (time == 0) return true;
    if (!absolute && __builtin_add_overflow(time, sk_call_date_ms(call), &time)) time = INT64_MAX;
    *deadline = sk_call_deadline(call, time);
    return true;
}

static void store(const restored_value *job, uint64_t deadline)
{
    sk_command_call *call = job->call;
    sk_value value = {.bytes = sk_buffer_slice(&call->keyspace->scratch)};
    if (job->branch) value = sk_branch_value(job->branch);
    value.tag = (uint8_t)job->type;
    value.meta = deadline;
    const char *refusal = sk_keyspace_refusal(call->keyspace, job->type == SK_TYPE_SERIES, sk_value_weight(&value));
    if (refusal) {
        sk_reply_error(&call->reply, refusal);
        return;
    }
    if (!sk_admit_value(call, call->argv[1], &value) || !sk_site_releases(call, call->argv[1], &value)) return;
    bool all_expired = job->type == SK_TYPE_HASH && !sk_collection_count(job->branch);
    if (all_expired) sk_keyspace_remove(call->keyspace, call->argv[1]);
    else sk_keyspace_put(call->keyspace, call->argv[1], value);
    // A value whose deadline has passed is not stored.
    if (job->rest.size && sk_keyspace_look(call->keyspace, call->argv[1], &value))
        sk_type_of(job->type)->restored(call->keyspace, call->argv[1], job->rest);
    sk_reply_simple(&call->reply, "OK");
}

// A part's own payload, or else one of Redis's.
static enum sk_rdb_result read_payload(restored_value *job, sk_rdb_reader *reader, sk_slice payload)
{
    const sk_collection_type *type = NULL;
    unsigned level = job->call->context->level;
    SK_EACH_PART (part, NULL, type) {
        if (part->type->restore && level >= part->level && payload.size && payload.data[0] == part->type->payload)
            type = part->type;
    }
    if (!type) return sk_rdb_read_payload(reader, payload);
    enum sk_rdb_result result = sk_rdb_open_payload(reader, payload);
    if (result != SK_RDB_OK) return result;
    if (payload.size > reader->bytes_max) return SK_RDB_TOO_LARGE;
    sk_read_u8(&reader->in);
    job->type = type->number;
    sk_slice body = sk_slice_make(reader->in.at, sk_reader_left(&reader->in));
    job->branch = type->restore(job->call->keyspace, body, level, &job->rest);
    sk_rdb_require(reader, job->branch != NULL);
    return sk_rdb_result_of(reader);
}

void sk_run_restore(sk_command_call *call)
{
    uint64_t deadline = 0;
    if (!parse(call, &deadline)) return;
    restored_value job = {.sink = {take}, .call = call};
    sk_rdb_reader reader = {
        .sink = &job.sink, .items_max = sk_call_steps_max(call), .bytes_max = sk_call_bytes_max(call)};
    reader.before_15 = call->context->level < 3;
    switch (read_payload(&job, &reader, call->argv[3])) {
    case SK_RDB_OK: store(&job, deadline); break;
    case SK_RDB_BAD_FOOTER: sk_reply_error(&call->reply, "ERR DUMP payload version or checksum are wrong"); break;
    case SK_RDB_TOO_LARGE:
        sk_reply_errorf(
            &call->reply,
            "ERR RESTORE takes at most %d elements and %d bytes: 'skein import' writes larger values in parts",
            (int)sk_call_steps_max(call), (int)sk_call_bytes_max(call));
        call->keyspace->outgrew = true;
        break;
    default: sk_reply_error(&call->reply, "ERR Bad data format");
    }
    call->steps += (size_t)(reader.items * SK_WORK_STEPS + reader.bytes + reader.inflated) + call->argv[3].size;
    if (job.branch) sk_branch_release(job.branch);
}
