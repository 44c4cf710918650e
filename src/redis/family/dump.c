// DUMP: a value in Redis's format (rdb/item.h). It is made in one go, so it has the same bounds as RESTORE.
#include "redis/family/dump.h"

#include "base/arena.h"
#include "base/assert.h"
#include "rdb/write.h"
#include "redis/keyspace/packed.h"
#include "redis/keyspace/recent.h"
#include "redis/keyspace/stream.h"
#include "redis/keyspace/zset.h"
#include "redis/pack.h"
#include "redis/table.h"

typedef struct dump {
    sk_command_call *call;
    const sk_branch *branch;
    sk_rdb_writer writer;
    uint64_t bytes, bytes_max; // of the items; beyond the bound they are no longer written
    sk_arena arena;            // for one entry of a stream
} dump;

static void add(dump *job, sk_rdb_item item)
{
    job->bytes += sk_rdb_item_size(&item);
    sk_keyspace_pace(job->call->keyspace, 1);
    if (item.time_ms < 0) item.time_ms = 0;
    if (job->bytes <= job->bytes_max) job->writer.sink.take(&job->writer.sink, &item);
}

static sk_rdb_id id_of(sk_stream_id id)
{
    return (sk_rdb_id){id.ms, id.sequence};
}

static void add_entry(dump *job, sk_slice key, sk_slice encoded)
{
    uint64_t count = 0;
    sk_slice rest = encoded;
    sk_unpack(&rest, &count);
    sk_arena_reset(&job->arena);
    sk_slice *fields = sk_arena_take(&job->arena, (size_t)count * sizeof *fields);
    int decoded = sk_command_decode(encoded, fields, (size_t)count);
    SK_ASSERT(count == 0 || (uint64_t)decoded == count);
    add(job,
        (sk_rdb_item){
            .kind = SK_RDB_ENTRY, .id = id_of(sk_stream_id_of(key)), .fields = fields, .field_count = (size_t)count});
}

static void add_field(dump *job, sk_slice key, const sk_value *value)
{
    sk_rdb_item item = {.kind = SK_RDB_FIELD, .name = sk_name_of(key), .value = value->bytes};
    if (value->meta) item.time_ms = sk_call_wall_of(job->call, value->meta);
    if (!sk_expired(value->meta, job->call->keyspace->clock_ms)) add(job, item);
}

static void add_elements(dump *job, enum sk_key_type type)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    sk_tree_seek_at(&cursor, &job->branch->tree[0], 0);
    while (job->bytes <= job->bytes_max && sk_tree_next(&cursor, &key, &value)) {
        switch (sk_type_of(type)->list ? SK_TYPE_LIST : type) { // Redis has only one kind
        case SK_TYPE_LIST: add(job, (sk_rdb_item){.kind = SK_RDB_ELEMENT, .value = value.bytes}); break;
        case SK_TYPE_SET: add(job, (sk_rdb_item){.kind = SK_RDB_MEMBER, .name = sk_name_of(key)}); break;
        case SK_TYPE_ZSET:
            add(job, (sk_rdb_item){.kind = SK_RDB_SCORED, .name = sk_name_of(key), .score = sk_score_read(&value)});
            break;
        case SK_TYPE_HASH: add_field(job, key, &value); break;
        case SK_TYPE_STREAM: add_entry(job, key, value.bytes); break;
        default: SK_UNREACHABLE();
        }
    }
}

static void add_consumer(dump *job, sk_slice group, sk_stream_consumer consumer)
{
    add(job, (sk_rdb_item){.kind = SK_RDB_CONSUMER,
                           .group = group,
                           .name = consumer.name,
                           .time_ms = consumer.seen_ms,
                           .active_ms = consumer.active_ms});
    sk_stream_span pending = sk_stream_all_pending(job->branch, group, &consumer.name);
    for (uint64_t i = 0; i < pending.count; i++) {
        sk_stream_delivery delivery = sk_stream_delivery_at(job->branch, group, pending, i);
        add(job, (sk_rdb_item){.kind = SK_RDB_PENDING,
                               .group = group,
                               .name = consumer.name,
                               .id = id_of(delivery.id),
                               .time_ms = delivery.time_ms,
                               .count = delivery.count});
    }
}

static void add_head_and_groups(dump *job)
{
    const sk_branch *stream = job->branch;
    sk_stream_head head = sk_stream_get_head(stream);
    add(job,
        (sk_rdb_item){
            .kind = SK_RDB_HEAD, .id = id_of(head.last), .deleted_max = id_of(head.deleted_max), .count = head.added});
    for (uint64_t i = 0; i < stream->tree[SK_STREAM_GROUPS].count; i++) {
        sk_stream_group group = sk_stream_group_at(stream, i);
        add(job,
            (sk_rdb_item){
                .kind = SK_RDB_GROUP, .group = group.name, .id = id_of(group.last), .count = (uint64_t)group.read});
        sk_stream_span consumers = sk_stream_consumers(stream, group.name);
        for (uint64_t j = 0; j < consumers.count; j++)
            add_consumer(job, group.name, sk_stream_consumer_at(stream, consumers, j));
    }
}

static void add_all(dump *job, const sk_value *value)
{
    enum sk_key_type type = value->tag & SK_TYPE_MASK;
    if (job->branch) add_elements(job, type);
    else add(job, (sk_rdb_item){.kind = SK_RDB_STRING, .value = value->bytes});
    if (type == SK_TYPE_STREAM) add_head_and_groups(job);
}

// False: it is too large.
static bool add_value(dump *job, const sk_value *value)
{
    enum sk_key_type type = value->tag & SK_TYPE_MASK;
    job->branch = sk_recent_branch(job->call->keyspace, job->call->argv[1], value);
    uint64_t items = job->branch ? job->branch->paged_count : 0;
    for (uint32_t i = 0; i < sk_type_of(type)->kept; i++) items += job->branch->tree[i].count;
    if (items > sk_call_steps_max(job->call)) return false;
    if (sk_type_of(type)->dump) job->bytes = sk_value_weight(value);
    else add_all(job, value);
    job->call->steps += (size_t)(items * SK_WORK_STEPS + job->bytes);
    return job->bytes <= sk_call_bytes_max(job->call);
}

void sk_run_dump(sk_command_call *call)
{
    sk_value value;
    dump job = {.call = call, .bytes_max = sk_call_bytes_max(call)};
    sk_rdb_writer_init(&job.writer);
    if (sk_keyspace_find(call->keyspace, call->argv[1], &value) && !add_value(&job, &value)) {
        sk_reply_errorf(&call->reply,
                        "ERR DUMP gives at most %d elements and %d bytes: 'skein export' reads larger values in parts",
                        (int)sk_call_steps_max(call), (int)sk_call_bytes_max(call));
        call->keyspace->outgrew = true;
    } else if (job.branch && sk_type_of(value.tag)->dump) {
        sk_type_of(value.tag)->dump(call->keyspace, call->argv[1], job.branch, &call->keyspace->scratch);
        sk_reply_bulk(&call->reply, sk_buffer_slice(&call->keyspace->scratch));
    } else if (job.writer.items) {
        sk_rdb_writer_finish(&job.writer, &call->keyspace->scratch);
        sk_reply_bulk(&call->reply, sk_buffer_slice(&call->keyspace->scratch));
    } else {
        sk_reply_null(&call->reply);
    }
    sk_rdb_writer_deinit(&job.writer);
    sk_arena_deinit(&job.arena);
}

uint32_t sk_dump_value(sk_command_call *call, const sk_value *value, sk_buffer *out)
{
    if (sk_type_of(value->tag)->dump) return UINT32_MAX; // no version of Redis's files holds it
    sk_tree_garbage garbage = {0};
    sk_branch *unpacked = sk_is_packed(value) ? sk_packed_unpack(value, &garbage) : NULL;
    dump job = {.call = call, .branch = unpacked ? unpacked : sk_value_branch(value), .bytes_max = UINT64_MAX};
    sk_rdb_writer_init(&job.writer);
    job.writer.for_7_0 = true;
    add_all(&job, value);
    uint32_t version = job.writer.items ? sk_rdb_writer_finish(&job.writer, out) : 0;
    sk_rdb_writer_deinit(&job.writer);
    sk_arena_deinit(&job.arena);
    if (unpacked) sk_branch_release(unpacked);
    sk_tree_garbage_deinit(&garbage);
    return version;
}
