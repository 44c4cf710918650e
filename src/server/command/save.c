// BGSAVE and its relatives, and SYNC as `redis-cli --rdb` uses it.
#include "server/command/family.h"

#include "base/alloc.h"
#include "node/client/wait.h"
#include "rdb/file.h"
#include "rdb/write.h"
#include "redis/family/dump.h"
#include "redis/keyspace/data.h"

// ---- Snapshots ----

// A space with a signed genesis takes them at agreed positions only.
static void ask_for_snapshots(sk_node *node)
{
    for (size_t i = 0; i < node->spaces.count; i++) {
        sk_space *space = node->spaces.list[i];
        sk_engine *engine = sk_engine_of(space);
        if (space->closing || engine->byzantine || space->applied <= engine->snapshot.position) continue;
        engine->snapshot_wanted = true;
        sk_space_touch(space);
    }
}

void sk_node_run_bgsave(sk_node_call *call)
{
    if (call->argc > 2 || (call->argc == 2 && !sk_slice_equal_nocase(call->argv[1], "schedule"))) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    ask_for_snapshots(call->node);
    sk_reply_simple(&call->reply, "Background saving started");
}

void sk_node_run_bgrewriteaof(sk_node_call *call)
{
    ask_for_snapshots(call->node);
    sk_reply_simple(&call->reply, "Background append only file rewriting started");
}

// ---- An RDB file: "$EOF:", a mark, the file, the mark again ----
//
// First this node catches up with every space. Then each is written as of the moment when its turn comes.

enum { MARK_SIZE = 40, SLICE_BYTES = 64 * 1024, WITH_FUNCTIONS = 10, WITH_FIELD_DEADLINES = 12 };

typedef struct rdb_transfer {
    sk_subrequest subrequest;
    sk_spaces *spaces;
    uint32_t id; // of the space that is being asked or written; 0: none yet
    char mark[MARK_SIZE + 1];
    uint32_t version;
    uint64_t checksum;
    bool has_keys; // `keys` is a snapshot of that space's
    sk_tree keys;
    sk_tree_cursor cursor;
    sk_command_context context;
    sk_buffer name, payload;
} rdb_transfer;

static sk_keyspace *keyspace_of(const sk_space *space)
{
    return sk_keyspace_of(space->machine) ? SK_CONTAINER(space->machine, sk_keyspace, machine) : NULL;
}

static sk_space *next_space(rdb_transfer *transfer)
{
    for (size_t i = SK_SPACE_DEFAULT; i < transfer->spaces->count; i++) {
        sk_space *space = transfer->spaces->list[i];
        if (space->id <= transfer->id || space->closing || !keyspace_of(space)) continue;
        transfer->id = space->id;
        return space;
    }
    return NULL;
}

// A record is the library's SHA-1 and its sized text (eval/functions.c).
static void write_functions(const sk_keyspace *keyspace, sk_buffer *out)
{
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, &keyspace->metadata.tables[SK_TABLE_LIBRARIES], 0);
    for (sk_value value; sk_tree_next(&cursor, NULL, &value);) {
        sk_reader record = sk_reader_make(value.bytes);
        sk_read_bytes(&record, SK_SHA1_HEX_SIZE);
        sk_write_u8(out, SK_RDB_FUNCTION);
        sk_rdb_write_string(out, sk_read_sized(&record));
    }
}

static void begin_file(rdb_transfer *transfer, sk_buffer *out)
{
    const sk_keyspace *first = keyspace_of(transfer->spaces->list[SK_SPACE_DEFAULT]);
    transfer->version = WITH_FUNCTIONS;
    transfer->id = 0;
    for (const sk_space *space; (space = next_space(transfer));) {
        if (keyspace_of(space)->field_expiries.count) transfer->version = WITH_FIELD_DEADLINES;
    }
    transfer->id = 0;
    sk_buffer_printf(out, "$EOF:%s\r\n", transfer->mark);
    size_t from = out->size;
    sk_rdb_file_write_header(out, transfer->version);
    write_functions(first, out);
    transfer->checksum = sk_rdb_checksum(0, sk_buffer_part(out, from, out->size - from));
}

static void begin_space(rdb_transfer *transfer, sk_space *space, sk_buffer *out)
{
    transfer->subrequest.wait.client->space = space->id; // dropping it closes this client
    transfer->keys = sk_tree_snapshot(&keyspace_of(space)->keys);
    transfer->has_keys = true;
    sk_tree_seek_at(&transfer->cursor, &transfer->keys, 0);
    sk_space_context(space, 2, &transfer->context);
    sk_write_u8(out, SK_RDB_SELECT);
    sk_write_u8(out, (uint8_t)(space->id == SK_SPACE_DEFAULT || space->prefix.size ? 0 : space->number));
}

static void end_space(rdb_transfer *transfer)
{
    if (!transfer->has_keys) return;
    transfer->has_keys = false;
    sk_tree_drop(&transfer->keys);
    sk_space_touch(sk_spaces_find(transfer->spaces, transfer->id)); // it has memory to give back
}

// False: a value needs a newer version than the file began with.
static bool write_slice(rdb_transfer *transfer, sk_buffer *out)
{
    const sk_space *space = sk_spaces_find(transfer->spaces, transfer->id);
    sk_command_call call = {.keyspace = keyspace_of(space), .context = &transfer->context};
    sk_slice key;
    sk_value value;
    for (size_t taken = 0; taken < SLICE_BYTES; taken += 64 + key.size + transfer->payload.size) {
        if (!sk_tree_next(&transfer->cursor, &key, &value)) {
            end_space(transfer);
            break;
        }
        sk_buffer_clear(&transfer->payload);
        if (sk_expired(value.meta, call.keyspace->clock_ms)) continue;
        uint32_t version = sk_dump_value(&call, &value, &transfer->payload);
        if (version > transfer->version) return false;
        if (!version) continue;
        sk_buffer_set(&transfer->name, sk_buffer_slice(&space->prefix));
        sk_buffer_append_slice(&transfer->name, key);
        sk_rdb_file_write_key(out, sk_buffer_slice(&transfer->name),
                              value.meta ? sk_call_wall_of(&call, value.meta) : 0, sk_buffer_slice(&transfer->payload));
    }
    return true;
}

static enum sk_wait_result poll_file(rdb_transfer *transfer, sk_buffer *out)
{
    sk_client *client = transfer->subrequest.wait.client;
    size_t from = out->size;
    sk_space *next = transfer->has_keys ? NULL : next_space(transfer);
    if (next) begin_space(transfer, next, out);
    if (!transfer->has_keys) {
        sk_rdb_file_write_end(out, transfer->checksum);
        sk_buffer_append_text(out, transfer->mark);
        return SK_WAIT_DONE;
    }
    sk_quota_take(client, SLICE_BYTES / 64);
    if (!write_slice(transfer, out)) {
        sk_client_close(client); // without the mark, so that it knows
        return SK_WAIT_DONE;
    }
    transfer->checksum = sk_rdb_checksum(transfer->checksum, sk_buffer_part(out, from, out->size - from));
    return SK_WAIT_ON;
}

static enum sk_wait_result poll_transfer(sk_wait *wait, sk_reply *reply, bool late)
{
    rdb_transfer *transfer = SK_CONTAINER(wait, rdb_transfer, subrequest.wait);
    if (wait->when == SK_WAIT_SLICES) return poll_file(transfer, reply->out);
    if (late || (!transfer->subrequest.asking && transfer->subrequest.future.reply.size)) {
        sk_reply_error(reply, "CLUSTERDOWN this node could not catch up with every space: try again, or elsewhere");
        return SK_WAIT_DONE;
    }
    if (transfer->subrequest.asking) return SK_WAIT_ON;
    sk_space *next = next_space(transfer);
    if (next) {
        sk_subrequest_catch_up(&transfer->subrequest, next);
        return SK_WAIT_ON;
    }
    begin_file(transfer, reply->out);
    wait->when = SK_WAIT_SLICES;
    wait->deadline = SK_NEVER;
    sk_wait_look(wait);
    return SK_WAIT_ON;
}

static void close_transfer(sk_wait *wait)
{
    rdb_transfer *transfer = SK_CONTAINER(wait, rdb_transfer, subrequest.wait);
    end_space(transfer);
    sk_buffer_deinit(&transfer->name);
    sk_buffer_deinit(&transfer->payload);
    sk_subrequest_close(wait);
}

// A file must not lack keys in silence.
static bool refuse_spaces(sk_node_call *call)
{
    for (size_t i = SK_SPACE_DEFAULT; i < call->node->spaces.count; i++) {
        const sk_keyspace *keyspace = keyspace_of(call->node->spaces.list[i]);
        if (!keyspace || !keyspace->index.postings.count) continue;
        sk_reply_error(&call->reply, "ERR an RDB file cannot hold series: use skein export");
        return true;
    }
    const sk_catalogue *known = &call->node->spaces.cache.known;
    for (const sk_space_record *record = known->records; record < known->records + known->count; record++) {
        if (!sk_space_record_is_open(record)) continue;
        const sk_space *space = sk_spaces_find(&call->node->spaces, record->id);
        if (space && !space->status.remote && (keyspace_of(space) || !space->kind->facts(space->machine).keys))
            continue;
        sk_reply_errorf(&call->reply, "ERR this node cannot write space '%s' (%s) to an RDB file: use skein export",
                        record->name, record->protocol);
        return true;
    }
    return false;
}

void sk_node_run_sync(sk_node_call *call)
{
    static const sk_wait_ops ops = {.poll = poll_transfer, .close = close_transfer};
    sk_node *node = call->node;
    if (!call->client->wants_rdb) {
        sk_reply_error(&call->reply, "ERR a Redis cannot be a replica of Skein: SYNC is only for redis-cli --rdb");
        return;
    }
    if (node->env.identity.witness) {
        sk_reply_error(&call->reply, "ERR a witness has no data: ask another node");
        return;
    }
    if (refuse_spaces(call)) return;
    rdb_transfer *transfer = sk_alloc_zeroed(sizeof *transfer);
    transfer->spaces = &node->spaces;
    for (size_t i = 0; i < MARK_SIZE; i++) transfer->mark[i] = "0123456789abcdef"[sk_prng_below(&node->env.prng, 16)];
    sk_subrequest_begin(&node->router.databases.subrequests, &transfer->subrequest, &ops, call->client, call->slot);
}

void sk_node_run_replconf(sk_node_call *call)
{
    if (call->argc >= 2 && sk_slice_equal_nocase(call->argv[1], "ack")) return; // Redis does not answer it
    if (call->argc % 2 == 0) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    for (size_t i = 1; i < call->argc; i += 2) {
        if (sk_slice_equal_nocase(call->argv[i], "rdb-only")) {
            call->client->wants_rdb = sk_slice_equal_nocase(call->argv[i + 1], "1");
        } else if (!sk_slice_equal_nocase(call->argv[i], "capa")) {
            sk_reply_errorf(&call->reply, "ERR Unrecognized REPLCONF option: %.*s", SK_CALL_TEXT(call->argv[i]));
            return;
        }
    }
    sk_reply_simple(&call->reply, "OK");
}
