#include "redis/commit/prepared.h"

#include "base/hash.h"
#include "redis/commit/footprint.h"
#include "redis/keyspace/admit.h"
#include "redis/notice.h"

typedef struct part_name {
    uint8_t bytes[SK_COMMIT_ID_SIZE + 1];
} part_name;

static sk_slice name_of(const sk_commit_id *id, uint8_t part, part_name *room)
{
    memcpy(room->bytes, id->bytes, SK_COMMIT_ID_SIZE);
    room->bytes[SK_COMMIT_ID_SIZE] = part;
    return sk_slice_make(room->bytes, sizeof room->bytes);
}

static const sk_tree *table_of(const sk_keyspace *keyspace, enum sk_table table)
{
    return &keyspace->metadata.tables[table];
}

// ---- Tables of keys ----

static size_t linked_to(const sk_keyspace *keyspace, sk_slice key, sk_slice out[SK_LINKED_KEYS_MAX])
{
    sk_value value;
    if (!keyspace->index.postings.count || !sk_tree_get(&keyspace->keys, key, &value)) return 0;
    return sk_type_of(value.tag)->linked ? sk_type_of(value.tag)->linked(keyspace, key, out) : 0;
}

static bool has_key(const sk_keyspace *keyspace, const sk_tree *keys, sk_slice key)
{
    sk_slice linked[SK_LINKED_KEYS_MAX];
    for (size_t i = linked_to(keyspace, key, linked); i--;) {
        if (sk_tree_get(keys, linked[i], &(sk_value){0})) return true;
    }
    return sk_tree_get(keys, key, &(sk_value){0});
}

static bool overlaps(const sk_keyspace *keyspace, const sk_tree *keys, sk_slice request, unsigned level)
{
    if (!keys->count) return false;
    sk_footprint footprint;
    sk_footprint_begin(&footprint, request);
    bool found = false;
    for (sk_slice key; !found && sk_footprint_next(&footprint, &key);) found = has_key(keyspace, keys, key);
    sk_footprint_end(&footprint);
    return found || footprint.unnamed || (footprint.fenced && level >= SK_LEVEL_3);
}

static void add_keys(sk_keyspace *keyspace, enum sk_table table, sk_slice request, sk_slice value)
{
    sk_footprint footprint;
    sk_footprint_begin(&footprint, request);
    for (sk_slice key; sk_footprint_next(&footprint, &key); keyspace->machine.work++) {
        sk_slice linked[SK_LINKED_KEYS_MAX];
        for (size_t i = linked_to(keyspace, key, linked); i--;)
            sk_metadata_put(&keyspace->metadata, table, linked[i], value, 0);
        sk_metadata_put(&keyspace->metadata, table, key, value, 0);
    }
    sk_footprint_end(&footprint);
}

// Before the part runs, which may change the links.
static void unlock_linked(sk_keyspace *keyspace, sk_slice request)
{
    sk_footprint footprint;
    sk_footprint_begin(&footprint, request);
    for (sk_slice key, linked[SK_LINKED_KEYS_MAX]; sk_footprint_next(&footprint, &key);) {
        for (size_t i = linked_to(keyspace, key, linked); i--;)
            sk_metadata_remove(&keyspace->metadata, SK_TABLE_LOCKED, linked[i]);
    }
    sk_footprint_end(&footprint);
}

static void unlock(sk_keyspace *keyspace, sk_slice request)
{
    sk_footprint footprint;
    sk_footprint_begin(&footprint, request);
    for (sk_slice key; sk_footprint_next(&footprint, &key); keyspace->machine.work++) {
        sk_metadata_remove(&keyspace->metadata, SK_TABLE_LOCKED, key);
        sk_notice_add(keyspace->machine.notices, &(sk_notice){.kind = SK_NOTICE_KEY, .name = key}); // wakes XREAD
    }
    sk_footprint_end(&footprint);
}

// ---- The claim. Two counters hold its owner and its times. Without keys it covers the whole space ----

static const char claim_since[] = "claim-since", claim_until[] = "claim-until";

static uint64_t waiting_since(const sk_keyspace *keyspace, const sk_commit_step *step)
{
    return keyspace->clock_ms > step->age_ms ? keyspace->clock_ms - step->age_ms : 0;
}

static bool owns_claim(const sk_keyspace *keyspace, const sk_commit_step *step)
{
    return sk_slice_equal(sk_metadata_counter(&keyspace->metadata, claim_since).bytes, sk_commit_id_slice(&step->id));
}

static bool older_has_claim(const sk_keyspace *keyspace, const sk_commit_step *step)
{
    return sk_metadata_counter(&keyspace->metadata, claim_until).meta > keyspace->clock_ms &&
           sk_metadata_counter(&keyspace->metadata, claim_since).meta <= waiting_since(keyspace, step) &&
           !owns_claim(keyspace, step);
}

static void claim(sk_keyspace *keyspace, const sk_commit_step *step, sk_slice bytes)
{
    sk_metadata *metadata = &keyspace->metadata;
    if (step->one_key || older_has_claim(keyspace, step)) return;
    sk_metadata_put(metadata, SK_TABLE_COUNTERS, sk_slice_text(claim_since), sk_commit_id_slice(&step->id),
                    waiting_since(keyspace, step));
    sk_metadata_put(metadata, SK_TABLE_COUNTERS, sk_slice_text(claim_until), (sk_slice){0},
                    keyspace->clock_ms + step->lease_ms);
    sk_metadata_clear(metadata, SK_TABLE_CLAIMED);
    add_keys(keyspace, SK_TABLE_CLAIMED, bytes, (sk_slice){0});
}

static void end_claim(sk_keyspace *keyspace, const sk_commit_step *step)
{
    if (!owns_claim(keyspace, step)) return;
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(claim_since));
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(claim_until));
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_CLAIMED);
}

// ---- Steps ----

static bool must_wait(const sk_keyspace *keyspace, const sk_commit_step *step, sk_slice bytes, unsigned level)
{
    const sk_tree *claimed = table_of(keyspace, SK_TABLE_CLAIMED);
    if (overlaps(keyspace, table_of(keyspace, SK_TABLE_LOCKED), bytes, level)) return true;
    if (table_of(keyspace, SK_TABLE_PREPARED)->bytes + bytes.size > SK_PREPARED_BYTES_MAX) return true;
    return older_has_claim(keyspace, step) && (!claimed->count || overlaps(keyspace, claimed, bytes, level));
}

static void keep(sk_keyspace *keyspace, const sk_commit_step *step, sk_slice bytes)
{
    part_name room;
    sk_slice name = name_of(&step->id, step->part, &room);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_PREPARED, name, bytes, keyspace->clock_ms);
    add_keys(keyspace, SK_TABLE_LOCKED, bytes, name);
}

static void on_prepare(sk_keyspace *keyspace, const sk_commit_step *step, sk_slice bytes,
                       const sk_command_context *context, sk_reply *reply)
{
    if (!sk_prepared_has(keyspace, &step->id, step->part)) {
        if (must_wait(keyspace, step, bytes, context->level)) {
            claim(keyspace, step, bytes);
            sk_buffer_append_text(reply->out, SK_REPLY_LOCKED);
            return;
        }
        end_claim(keyspace, step);
        sk_transaction transaction = {0};
        sk_transaction_read(bytes, &transaction);
        if (!sk_keyspace_admit(keyspace, context, &transaction, reply)) return;
        keep(keyspace, step, bytes);
    }
    sk_buffer_append_text(reply->out, SK_REPLY_YES);
}

// Runs the commands of a PREPARE as an ordinary transaction that has been admitted.
static void run(sk_keyspace *keyspace, const sk_command_context *context, sk_value prepared, sk_buffer *out)
{
    sk_transaction transaction = {0};
    sk_transaction_read(prepared.bytes, &transaction);
    sk_slice command;
    for (uint64_t ticket; sk_transaction_next_watch(&transaction, &command, &ticket);) continue;
    sk_buffer plain = {0};
    sk_transaction_begin(&plain);
    while (sk_transaction_next(&transaction, &command)) sk_transaction_add_encoded(&plain, command);
    sk_transaction_end(&plain);

    // The leader's fork (eval/eval.h) has another seed than the replicas, and must get the same result.
    uint64_t seed = sk_hash64(0, transaction.step.data, transaction.step.size), now_ms = keyspace->clock_ms;
    sk_command_context then = sk_transaction_context(context, seed, 0);
    keyspace->clock_ms = then.clock_ms = prepared.meta;
    keyspace->machine.ops->apply(&keyspace->machine, &then, sk_buffer_slice(&plain), out);
    keyspace->clock_ms = now_ms;
    sk_buffer_deinit(&plain);
}

static void on_outcome(sk_keyspace *keyspace, const sk_command_context *context, const sk_commit_step *step,
                       sk_buffer *out)
{
    part_name room;
    sk_slice name = name_of(&step->id, step->part, &room);
    sk_value prepared;
    bool found = sk_tree_get(table_of(keyspace, SK_TABLE_PREPARED), name, &prepared);
    end_claim(keyspace, step);
    if (found && keyspace->index.postings.count) unlock_linked(keyspace, prepared.bytes);
    if (found && step->kind == SK_STEP_COMMIT) run(keyspace, context, prepared, out);
    else sk_buffer_append_text(out, SK_REPLY_DONE);
    if (!found) return;
    unlock(keyspace, prepared.bytes);
    sk_metadata_remove(&keyspace->metadata, SK_TABLE_PREPARED, name);
}

void sk_prepared_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice bytes, sk_buffer *out)
{
    sk_reply reply = {.out = out, .resp = context->resp};
    sk_commit_step step;
    keyspace->machine.work += 1 + bytes.size / SK_WORK_BYTES;
    if (!sk_commit_step_read(bytes, &step) || step.kind > SK_STEP_CLAIM) {
        sk_reply_error(&reply, "ERR malformed command");
    } else if (step.kind == SK_STEP_PREPARE) {
        on_prepare(keyspace, &step, bytes, context, &reply);
    } else if (step.kind == SK_STEP_CLAIM) {
        claim(keyspace, &step, bytes);
        sk_buffer_append_text(out, SK_REPLY_DONE);
    } else {
        on_outcome(keyspace, context, &step, out);
    }
}

void sk_prepared_mirror(sk_keyspace *to, sk_slice key, const sk_keyspace *from)
{
    sk_value name, part;
    if (sk_tree_get(table_of(to, SK_TABLE_LOCKED), key, &name)) {
        sk_metadata_remove(&to->metadata, SK_TABLE_PREPARED, name.bytes);
        sk_metadata_remove(&to->metadata, SK_TABLE_LOCKED, key);
    }
    if (from && sk_tree_get(table_of(from, SK_TABLE_LOCKED), key, &name) &&
        sk_tree_get(table_of(from, SK_TABLE_PREPARED), name.bytes, &part)) {
        sk_metadata_put(&to->metadata, SK_TABLE_PREPARED, name.bytes, part.bytes, part.meta);
        sk_metadata_put(&to->metadata, SK_TABLE_LOCKED, key, name.bytes, 0);
    }
}

// ---- Questions ----

// WATCH reads no value, steps check for themselves, and the leader has checked what it has run.
bool sk_prepared_conflicts(const sk_keyspace *keyspace, sk_slice request, unsigned level)
{
    sk_transaction transaction;
    if (sk_transaction_read(request, &transaction) == 0 && !sk_transaction_is_request(&transaction)) return false;
    return overlaps(keyspace, table_of(keyspace, SK_TABLE_LOCKED), request, level);
}

bool sk_prepared_has(const sk_keyspace *keyspace, const sk_commit_id *id, uint8_t part)
{
    part_name room;
    return sk_tree_get(table_of(keyspace, SK_TABLE_PREPARED), name_of(id, part, &room), &(sk_value){0});
}

bool sk_prepared_at(const sk_keyspace *keyspace, uint64_t index, sk_commit_step *out)
{
    sk_slice name;
    sk_value value;
    return sk_tree_at(table_of(keyspace, SK_TABLE_PREPARED), index, &name, &value) &&
           sk_commit_step_read(value.bytes, out);
}

bool sk_prepared_has_prefix(const sk_keyspace *keyspace, sk_slice prefix)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_tree_seek(&cursor, table_of(keyspace, SK_TABLE_LOCKED), prefix);
    return sk_tree_next(&cursor, &key, NULL) && key.size >= prefix.size &&
           sk_slice_equal(sk_slice_make(key.data, prefix.size), prefix);
}
