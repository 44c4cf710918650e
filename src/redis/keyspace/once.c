// A record's meta is the time until which it is kept. Its bytes: varint number, u64 hash, the reply (none: too large).
#include "redis/keyspace/once.h"

#include "base/assert.h"
#include "base/hash.h"
#include "redis/keyspace/data.h"
#include "redis/pack.h"
#include "redis/transaction.h"
#include "wire/codec.h"
#include "redis/request.h"

// Records looked at for each new client. With four, about a fifth of the table is out of date.
enum { SWEPT = 4, SWEPT_WHEN_FULL = 256 };

static const char offset_counter[] = "once-offset", sweep_counter[] = "once-sweep";

// ---- The entry. Its header: varints number and deadline, then the record's key ----

void sk_once_write(sk_buffer *out, const sk_once *once, size_t argc, const sk_slice *argv)
{
    SK_ASSERT(once->client.size && once->client.size <= SK_ONCE_CLIENT_MAX);
    sk_transaction_begin(out);
    sk_transaction_add(out, argc, argv);
    sk_buffer_append_byte(out, 0);
    sk_buffer_append_byte(out, SK_ANSWER_ONCE);
    sk_pack_append(out, once->number);
    sk_pack_append(out, once->deadline_ms);
    sk_write_u32(out, once->user);
    sk_buffer_append_slice(out, once->client);
}

static bool is_command(sk_slice bytes)
{
    sk_request_read read;
    bool known = sk_request_read_begin(&read, bytes) && read.request.command;
    sk_request_read_end(&read);
    return known;
}

static bool read_entry(sk_once_run *run, sk_transaction *entry, uint64_t *deadline_ms)
{
    run->key = entry->step;
    return sk_unpack(&run->key, &run->number) == 1 && sk_unpack(&run->key, deadline_ms) == 1 &&
           *deadline_ms <= INT64_MAX && run->key.size > sizeof(uint32_t) &&
           run->key.size <= sizeof(uint32_t) + SK_ONCE_CLIENT_MAX && sk_transaction_next(entry, &run->command) &&
           is_command(run->command);
}

// ---- The table ----

static const sk_tree *table_of(const sk_once_run *run)
{
    return &run->keyspace->metadata.tables[SK_TABLE_ONCE];
}

static void change(sk_once_run *run, sk_metadata_edit edit)
{
    if (run->edit) run->edit(run->owner, edit);
    else if (edit.kind == SK_EDIT_REMOVE) sk_metadata_remove(&run->keyspace->metadata, edit.table, edit.key);
    else sk_metadata_put(&run->keyspace->metadata, edit.table, edit.key, edit.bytes, edit.number);
}

static void set_counter(sk_once_run *run, const char *counter, uint64_t number)
{
    change(run, (sk_metadata_edit){.table = SK_TABLE_COUNTERS, .key = sk_slice_text(counter), .number = number});
}

// The space's clock plus the greatest offset to wall time so far. Were it to go back, a forgotten call could run again.
static uint64_t time_of(sk_once_run *run, const sk_command_context *context)
{
    const uint64_t bias = (uint64_t)1 << 62; // offsets may be negative, and a missing counter is 0
    uint64_t kept = sk_metadata_counter(&run->keyspace->metadata, offset_counter).meta;
    uint64_t offset = bias + (uint64_t)context->wall_offset_ms;
    if (offset > kept) set_counter(run, offset_counter, offset);
    else offset = kept;
    return context->clock_ms + offset > bias ? context->clock_ms + offset - bias : 0;
}

// Looks at the next few records, going round, and removes those that are out of date.
static void sweep(sk_once_run *run, uint64_t now_ms, size_t count)
{
    const sk_tree *table = table_of(run);
    uint64_t at = sk_metadata_counter(&run->keyspace->metadata, sweep_counter).meta;
    for (size_t i = 0; i < count && table->count; i++) {
        uint8_t own[sizeof(uint32_t) + SK_ONCE_CLIENT_MAX];
        sk_slice key;
        sk_value record;
        at %= table->count;
        if (!sk_tree_at(table, at, &key, &record) || record.meta > now_ms || key.size > sizeof own) {
            at++;
            continue;
        }
        key.data = memcpy(own, key.data, key.size);
        change(run, (sk_metadata_edit){.kind = SK_EDIT_REMOVE, .table = SK_TABLE_ONCE, .key = key});
    }
    set_counter(run, sweep_counter, at);
}

// `held`: the bytes of this client's record, which the next one replaces.
static bool has_room(sk_once_run *run, uint64_t now_ms, uint64_t held)
{
    if (table_of(run)->bytes - held >= SK_ONCE_TABLE_MAX) sweep(run, now_ms, SWEPT_WHEN_FULL);
    else if (!held) sweep(run, now_ms, SWEPT);
    return table_of(run)->bytes < SK_ONCE_TABLE_MAX + held;
}

// ---- A copy ----

static void write_head(sk_reply *reply, uint64_t now_ms)
{
    sk_reply_array(reply, 2);
    sk_reply_integer(reply, (int64_t)now_ms);
}

size_t sk_once_head_size(sk_slice answer)
{
    enum { ARRAY_SIZE = 4 };
    bool has_head = answer.size > ARRAY_SIZE && answer.data[0] == '*';
    const uint8_t *end = has_head ? memchr(answer.data + ARRAY_SIZE, '\n', answer.size - ARRAY_SIZE) : NULL;
    return end ? (size_t)(end - answer.data) + 1 : 0;
}

// `kept` is the rest of its record.
static void repeat(const sk_once_run *run, sk_reader *kept, uint64_t now_ms, sk_reply *reply)
{
    if (sk_read_u64(kept) != run->hash) {
        sk_reply_error(reply, "ERR this client has used this number for another command, deadline or RESP version");
        return;
    }
    write_head(reply, now_ms);
    if (sk_reader_left(kept)) sk_buffer_append_slice(reply->out, sk_read_bytes(kept, sk_reader_left(kept)));
    else sk_reply_error(reply, "APPLIED the call has run before, but its reply was too large to be kept");
}

bool sk_once_begin(sk_once_run *run, const sk_command_context *context, sk_transaction *entry, sk_buffer *out)
{
    sk_reply reply = {.out = out, .resp = context->resp};
    uint64_t deadline_ms;
    if (context->level < SK_LEVEL_3 || !read_entry(run, entry, &deadline_ms)) {
        sk_reply_error(&reply, "ERR malformed command");
        return false;
    }
    uint64_t now_ms = time_of(run, context);
    sk_value record = {0};
    bool known = sk_tree_get(table_of(run), run->key, &record);
    sk_reader kept = sk_reader_make(record.bytes);
    uint64_t last = known ? sk_read_varint(&kept) : 0;
    run->hash = sk_hash64(deadline_ms * 2 + (context->resp == 3), run->command.data, run->command.size);
    run->until_ms = deadline_ms + SK_ONCE_KEPT_MS > record.meta ? deadline_ms + SK_ONCE_KEPT_MS : record.meta;
    if (known && run->number == last) {
        repeat(run, &kept, now_ms, &reply);
    } else if (run->number < last) {
        sk_reply_error(&reply, "UNKNOWN may or may not have been applied: this client has gone on to a greater number");
    } else if (deadline_ms > now_ms + SK_ONCE_AHEAD_MS || deadline_ms + SK_ONCE_KEPT_MS <= now_ms) {
        sk_reply_errorf(&reply,
                        "CLOCK %llu is the time here, and a deadline is at most 30 s ahead: this copy has not run",
                        (unsigned long long)now_ms);
    } else if (deadline_ms <= now_ms) {
        sk_reply_errorf(&reply, "LATE %llu is past the deadline: certainly not applied", (unsigned long long)now_ms);
    } else if (!has_room(run, now_ms, known && record.meta > now_ms ? run->key.size + record.bytes.size : 0)) {
        sk_reply_error(&reply, "TRYAGAIN this space keeps the replies of too many clients: this copy has not run");
    } else {
        write_head(&reply, now_ms);
        run->reply_at = out->size;
        return true;
    }
    return false;
}

void sk_once_end(sk_once_run *run, const sk_buffer *out)
{
    sk_buffer *record = &run->keyspace->scratch;
    size_t size = out->size - run->reply_at;
    sk_buffer_clear(record);
    sk_write_varint(record, run->number);
    sk_write_u64(record, run->hash);
    if (size <= SK_ONCE_REPLY_MAX) sk_buffer_append_slice(record, sk_buffer_part(out, run->reply_at, size));
    change(run,
           (sk_metadata_edit){
               .table = SK_TABLE_ONCE, .key = run->key, .bytes = sk_buffer_slice(record), .number = run->until_ms});
}
