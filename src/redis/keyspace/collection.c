#include "redis/keyspace/collection.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/list.h"
#include "redis/keyspace/long_run.h"
#include "redis/keyspace/recent.h"
#include "redis/listing.h"
#include "redis/scan.h"
#include "redis/values.h"

// ---- At a key ----

enum sk_found sk_call_collection(sk_command_call *call, sk_slice key, enum sk_key_type type, sk_branch **out)
{
    sk_value value;
    *out = NULL;
    if (!sk_keyspace_find(call->keyspace, key, &value)) return SK_ABSENT;
    if ((value.tag & SK_TYPE_MASK) == type) {
        *out = sk_recent_branch(call->keyspace, key, &value);
        return SK_FOUND;
    }
    sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
    return SK_WRONG;
}

sk_branch *sk_collection_open(sk_keyspace *keyspace, enum sk_key_type type)
{
    return sk_branch_open(sk_type_of(type)->trees, keyspace->garbage);
}

void sk_collection_replace(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type, sk_branch *branch)
{
    sk_value value = sk_branch_value(branch);
    value.tag = (uint8_t)type;
    if (sk_collection_count(branch) || sk_type_of(type)->stays) sk_keyspace_put(keyspace, key, value);
    else sk_keyspace_remove(keyspace, key);
    sk_branch_release(branch);
}

sk_branch *sk_collection_begin(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type)
{
    SK_ASSERT(!keyspace->changing);
    keyspace->changing = sk_keyspace_take_branch(keyspace, key, type);
    if (!keyspace->changing) {
        sk_branch *branch = sk_collection_open(keyspace, type);
        sk_value value = sk_branch_value(branch);
        value.tag = (uint8_t)type;
        sk_keyspace_put(keyspace, key, value);
        sk_branch_release(branch);
        keyspace->changing = sk_keyspace_take_branch(keyspace, key, type);
    }
    SK_ASSERT(keyspace->changing);
    keyspace->changing_key = key;
    keyspace->changing_type = type;
    return keyspace->changing;
}

void sk_collection_end(sk_keyspace *keyspace)
{
    SK_ASSERT(keyspace->changing);
    bool empty = !sk_collection_count(keyspace->changing) && !sk_type_of(keyspace->changing_type)->stays;
    sk_keyspace_give_branch(keyspace, keyspace->changing_key, keyspace->changing_type, keyspace->changing);
    keyspace->changing = NULL;
    if (empty) sk_keyspace_remove(keyspace, keyspace->changing_key);
}

// ---- Bounds ----

static bool may_be_long(const sk_command_call *call)
{
    return call->context->may_be_long && (call->command->flags & (SK_COMMAND_WALKS | SK_COMMAND_COUNTED));
}

uint64_t sk_call_steps_max(const sk_command_call *call)
{
    return may_be_long(call) ? SK_LONG_STEPS_MAX : SK_COLLECTION_STEPS_MAX;
}

uint64_t sk_call_bytes_max(const sk_command_call *call)
{
    return may_be_long(call) ? SK_LONG_BYTES_MAX : SK_COLLECTION_BYTES_MAX;
}

void sk_collection_charge(sk_command_call *call, uint64_t elements, uint64_t bytes)
{
    call->steps += (size_t)(elements * (SK_WORK_STEPS / SK_SCAN_UNIT) + bytes / SK_WORK_BYTES * SK_WORK_STEPS);
}

bool sk_collection_allows(sk_command_call *call, uint64_t elements)
{
    if (elements <= sk_call_steps_max(call)) {
        sk_collection_charge(call, elements, 0);
        return true;
    }
    sk_reply_errorf(
        &call->reply,
        "ERR '%s' would look at %llu elements, and every node would wait for it: at most %d, do it in parts",
        call->command->name, (unsigned long long)elements, (int)sk_call_steps_max(call));
    if (call->keyspace) call->keyspace->outgrew = true;
    return false;
}

bool sk_collection_allows_bytes(sk_command_call *call, uint64_t bytes)
{
    if (bytes <= sk_call_bytes_max(call)) {
        sk_collection_charge(call, 0, bytes);
        return true;
    }
    sk_reply_errorf(&call->reply,
                    "ERR '%s' would handle more than %d bytes, and every node would wait for it: do it in parts",
                    call->command->name, (int)sk_call_bytes_max(call));
    if (call->keyspace) call->keyspace->outgrew = true;
    return false;
}

// As sk_collection_fit. *bytes: of the entries that fit, and of the first that does not.
static uint64_t measure(const sk_tree *tree, uint64_t from, uint64_t count, uint64_t *bytes)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    uint64_t fit = 0;
    sk_tree_seek_at(&cursor, tree, from);
    for (*bytes = 0; fit < count && fit < SK_COLLECTION_STEPS_MAX && sk_tree_next(&cursor, &key, &value); fit++) {
        *bytes += key.size + value.bytes.size;
        if (fit && *bytes > SK_COLLECTION_BYTES_MAX) break;
    }
    return fit;
}

uint64_t sk_collection_fit(const sk_tree *tree, uint64_t from, uint64_t count)
{
    uint64_t bytes;
    return count < 2 ? count : measure(tree, from, count, &bytes);
}

bool sk_collection_allows_range(sk_command_call *call, const sk_tree *tree, uint64_t from, uint64_t count)
{
    uint64_t bytes = 0;
    if (!sk_collection_allows(call, count)) return false;
    for (uint64_t done = 0; count > 1 && done < count && bytes <= sk_call_bytes_max(call);) {
        uint64_t part, fit = measure(tree, from + done, count - done, &part);
        if (!fit) break;
        bytes += part;
        done += fit;
        sk_keyspace_pace(call->keyspace, fit / 8);
    }
    return sk_collection_allows_bytes(call, bytes);
}

// ---- Replies ----

typedef struct range_job {
    sk_listing listing; // first
    sk_range range;
    sk_tree tree; // a snapshot
    sk_tree_cursor cursor;
} range_job;

// False: the entry was passed over.
static bool range_step(const sk_range *range, sk_tree_cursor *cursor, sk_reply *reply)
{
    sk_slice key;
    sk_value value;
    bool there = (range->back ? sk_tree_previous : sk_tree_next)(cursor, &key, &value);
    SK_ASSERT(there);
    if (sk_expired(value.meta, range->clock_ms)) return false;
    range->entry(reply, key, &value);
    return true;
}

static void range_seek(sk_tree_cursor *cursor, const sk_tree *tree, const sk_range *range)
{
    sk_tree_seek_at(cursor, tree, range->index + range->back);
}

static size_t range_find(sk_listing *listing, sk_reply *body, size_t budget)
{
    range_job *job = SK_CONTAINER(listing, range_job, listing);
    size_t looked = 0;
    for (; looked < budget && !body->over && listing->given < job->range.count; looked++)
        listing->given += range_step(&job->range, &job->cursor, body);
    listing->found_all = listing->given == job->range.count;
    return looked;
}

static void range_head(const sk_listing *listing, sk_reply *reply)
{
    const range_job *job = SK_CONTAINER(listing, range_job, listing);
    job->range.head(reply, (size_t)job->range.count);
}

static void range_close(sk_listing *listing)
{
    sk_tree_drop(&SK_CONTAINER(listing, range_job, listing)->tree);
}

static const sk_listing_ops range_ops = {.find = range_find, .head = range_head, .close = range_close};

void sk_call_reply_range(sk_command_call *call, const sk_range *range)
{
    uint64_t entries = range->clock_ms ? range->tree->count : range->count;
    if (entries > SK_VALUES_AT_ONCE && (call->command->flags & SK_COMMAND_READ)) {
        range_job *job = sk_alloc_zeroed(sizeof *job);
        job->range = *range;
        job->tree = sk_tree_snapshot(range->tree);
        range_seek(&job->cursor, &job->tree, range);
        call->job = sk_listing_begin(&job->listing, &range_ops, call, &call->keyspace->machine);
        return;
    }
    sk_tree_cursor cursor;
    range->head(&call->reply, (size_t)range->count);
    range_seek(&cursor, range->tree, range);
    for (uint64_t i = 0; i < range->count && !call->reply.over;) i += range_step(range, &cursor, &call->reply);
    call->steps += (size_t)range->count * (SK_WORK_STEPS / SK_SCAN_UNIT);
}
