#include "redis/keyspace/data.h"

#include "base/assert.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/eviction.h"
#include "redis/keyspace/hash.h"
#include "redis/keyspace/packed.h"
#include "redis/keyspace/recent.h"
#include "redis/keyspace/watch.h"
#include "redis/part.h"

// What an entry costs beyond its own bytes, in the logical size: about what the tree really needs.
enum { KEY_OVERHEAD = 48, EXPIRY_OVERHEAD = 32, POSTING_OVERHEAD = 12 };

// What a value adds to the sums of its key space.
typedef struct share {
    uint64_t hash, collected;
} share;

// Two hashes, summed apart, so that a deadline changes without a look at the value.
static share share_of(sk_slice key, const sk_value *value)
{
    uint64_t hash = sk_hash64(value->tag, key.data, key.size);
    sk_summary collection;
    if ((value->tag & SK_TYPE_MASK) == SK_TYPE_STRING || !sk_value_summary(value, &collection))
        return (share){.hash = sk_hash64(hash, value->bytes.data, value->bytes.size)};
    return (share){sk_hash_mix(hash, collection.hash), collection.bytes - value->bytes.size};
}

static uint64_t hash_deadline(sk_slice key, uint64_t deadline)
{
    return deadline ? sk_hash64(sk_hash_mix(0x7dd1, deadline), key.data, key.size) : 0;
}

uint64_t sk_keyspace_entry_hash(sk_slice key, const sk_value *value)
{
    return share_of(key, value).hash + hash_deadline(key, value->meta);
}

static uint64_t collected_in(const sk_value *value)
{
    sk_summary collection;
    return sk_value_summary(value, &collection) ? collection.bytes - value->bytes.size : 0;
}

// Bytes that count as work. Those of a packed value do not: work must not depend on the form.
static size_t work_bytes(const sk_value *value)
{
    return sk_is_packed(value) ? 0 : value->bytes.size;
}

uint64_t sk_value_weight(const sk_value *value)
{
    return value->bytes.size + collected_in(value);
}

static bool is_live(const sk_keyspace *keyspace, const sk_value *value)
{
    return !sk_expired(value->meta, keyspace->clock_ms);
}

bool sk_keyspace_look(const sk_keyspace *keyspace, sk_slice key, sk_value *out)
{
    return sk_tree_get(&keyspace->keys, key, out) && is_live(keyspace, out);
}

static bool look_again(sk_keyspace *keyspace, sk_slice key, sk_tree_place *place, sk_value *out)
{
    return sk_tree_look_again(&keyspace->keys, key, &keyspace->guess, place, out) && is_live(keyspace, out);
}

bool sk_keyspace_find(sk_keyspace *keyspace, sk_slice key, sk_value *out)
{
    bool found = sk_keyspace_look(keyspace, key, out);
    keyspace->machine.hits += found;
    keyspace->machine.misses += !found;
    return found;
}

static void move_deadline(sk_keyspace *keyspace, sk_slice key, uint64_t from, uint64_t to)
{
    if (from == to) return;
    sk_expiry_move(&keyspace->expiries, &keyspace->expiry_key, key, from, to);
    keyspace->content += hash_deadline(key, to) - hash_deadline(key, from);
}

uint64_t sk_entry_bytes_in_series(sk_slice key, const sk_value *value)
{
    if ((value->tag & SK_TYPE_MASK) != SK_TYPE_SERIES) return 0;
    return key.size + sk_collection_bytes(sk_value_branch(value)) + KEY_OVERHEAD;
}

// Each sample takes its series out of the sums and puts it back, so this does at once what the two below do step by step.
// `sign` is 1 or -1. False: it is no series.
static bool count_series(sk_keyspace *keyspace, sk_slice key, const sk_value *value, int sign)
{
    if (value->tag != SK_TYPE_SERIES) return false;
    const sk_branch *series = sk_value_branch(value);
    uint64_t times = (uint64_t)sign, bytes = sk_collection_bytes(series);
    keyspace->content += times * sk_hash_mix(sk_hash64(value->tag, key.data, key.size), sk_collection_hash(series));
    keyspace->collected += times * bytes;
    keyspace->in_series += times * (key.size + bytes + KEY_OVERHEAD);
    sk_history_sums_add(&keyspace->history, series, sign);
    return true;
}

// A value enters the sums and indexes of the key space, or leaves them.
static void count_in(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if (count_series(keyspace, key, value, 1)) return;
    share own = share_of(key, value);
    keyspace->content += own.hash;
    if ((value->tag & SK_TYPE_MASK) == SK_TYPE_STRING) return;
    keyspace->collected += own.collected;
    sk_history_count(&keyspace->history, value, 1);
    keyspace->in_series += sk_entry_bytes_in_series(key, value);
    keyspace->permanent += sk_is_permanent(value);
    sk_expiry_move(&keyspace->field_expiries, &keyspace->expiry_key, key, 0, sk_hash_first_deadline(value));
    sk_recent_note(keyspace, key, value);
}

static void count_out(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if (count_series(keyspace, key, value, -1)) return;
    share own = share_of(key, value);
    keyspace->content -= own.hash;
    if ((value->tag & SK_TYPE_MASK) == SK_TYPE_STRING) return;
    keyspace->collected -= own.collected;
    sk_history_count(&keyspace->history, value, -1);
    keyspace->in_series -= sk_entry_bytes_in_series(key, value);
    keyspace->permanent -= sk_is_permanent(value);
    sk_expiry_move(&keyspace->field_expiries, &keyspace->expiry_key, key, sk_hash_first_deadline(value), 0);
    sk_recent_forget(keyspace, key, value);
}

static void note_write(sk_keyspace *keyspace, sk_slice key)
{
    sk_watch_touch(keyspace, key);
    sk_eviction_used(keyspace, key);
}

// `old` is about to leave the key, unless it is NULL. What comes has this type.
static void tell_of_streams(sk_keyspace *keyspace, sk_slice key, const sk_value *old, unsigned type)
{
    const sk_branch *gone = old && (old->tag & SK_TYPE_MASK) == SK_TYPE_STREAM ? sk_value_branch(old) : NULL;
    if (!gone && type != SK_TYPE_STREAM) return;
    SK_EACH_PART (part, keyspace, stream_changes) part->stream_changes(keyspace, key, gone, type == SK_TYPE_STREAM);
}

static bool remove_entry(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if (sk_is_permanent(value)) return false;
    sk_keyspace_touch(keyspace, key);
    bool live = is_live(keyspace, value);
    tell_of_streams(keyspace, key, value, SK_TYPE_STRING);
    keyspace->machine.work += work_bytes(value) / SK_WORK_BYTES;
    if (sk_type_of(value->tag)->leave) sk_type_of(value->tag)->leave(keyspace, key, value);
    count_out(keyspace, key, value);
    move_deadline(keyspace, key, value->meta, 0);
    sk_eviction_forget(keyspace, key);
    bool was = sk_tree_remove(&keyspace->keys, key);
    SK_ASSERT(was);
    keyspace->changes++;
    return live;
}

void sk_keyspace_put(sk_keyspace *keyspace, sk_slice key, sk_value value)
{
    if (!is_live(keyspace, &value)) {
        sk_keyspace_remove(keyspace, key);
        return;
    }
    sk_keyspace_touch(keyspace, key);
    sk_value old;
    sk_tree_place place;
    bool had = sk_tree_look(&keyspace->keys, key, &place, &old);
    if (had && sk_is_permanent(&old)) return;
    uint64_t deadline = had ? old.meta : 0;
    keyspace->machine.work += (work_bytes(&value) + (had ? work_bytes(&old) : 0)) / SK_WORK_BYTES;
    tell_of_streams(keyspace, key, had ? &old : NULL, value.tag & SK_TYPE_MASK);
    if (had) count_out(keyspace, key, &old);
    if (had && sk_type_of(old.tag)->leave) sk_type_of(old.tag)->leave(keyspace, key, &old);
    if (sk_type_of(value.tag)->enter) sk_type_of(value.tag)->enter(keyspace, key, &value);
    count_in(keyspace, key, &value);
    note_write(keyspace, key);
    move_deadline(keyspace, key, deadline, value.meta);
    keyspace->deadline_set |= keyspace->deadline_given;
    bool new = sk_tree_put_at(&keyspace->keys, &place, key, value);
    SK_ASSERT(new == !had);
    keyspace->changes += new;
}

static sk_branch *take_found(sk_keyspace *keyspace, sk_slice key, sk_tree_place *place, const sk_value *value)
{
    keyspace->deadline_set |= keyspace->deadline_given;
    keyspace->content_before = keyspace->content;
    count_out(keyspace, key, value);
    return sk_tree_own_branch(&keyspace->keys, place);
}

void sk_collection_begin_at(sk_keyspace *keyspace, sk_slice key, sk_tree_place *place, const sk_value *value)
{
    SK_ASSERT(!keyspace->changing && !sk_is_packed(value));
    sk_keyspace_touch(keyspace, key);
    keyspace->changing = take_found(keyspace, key, place, value);
    keyspace->changing_key = key;
    keyspace->changing_type = value->tag & SK_TYPE_MASK;
}

sk_branch *sk_keyspace_take_branch(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type)
{
    sk_keyspace_touch(keyspace, key);
    sk_value value;
    sk_tree_place place;
    if (!look_again(keyspace, key, &place, &value)) return NULL;
    SK_ASSERT((value.tag & SK_TYPE_MASK) == type);
    if (sk_is_packed(&value)) {
        sk_recent_unpack(keyspace, key, &value);
        sk_tree_look(&keyspace->keys, key, &place, &value);
    }
    return take_found(keyspace, key, &place, &value);
}

void sk_keyspace_give_branch(sk_keyspace *keyspace, sk_slice key, enum sk_key_type type, sk_branch *branch)
{
    sk_value value = sk_branch_value(branch);
    value.tag = (uint8_t)type;
    count_in(keyspace, key, &value);
    tell_of_streams(keyspace, key, NULL, type);
    // A list's hash does not see every reordering.
    if (type == SK_TYPE_LIST || keyspace->content != keyspace->content_before) note_write(keyspace, key);
}

void sk_keyspace_set_deadline(sk_keyspace *keyspace, sk_slice key, uint64_t deadline)
{
    sk_value old;
    bool had = sk_tree_get(&keyspace->keys, key, &old);
    SK_ASSERT(had);
    if (sk_is_permanent(&old)) return;
    if (deadline && deadline <= keyspace->clock_ms) {
        remove_entry(keyspace, key, &old);
        return;
    }
    note_write(keyspace, key);
    sk_keyspace_touch(keyspace, key);
    move_deadline(keyspace, key, old.meta, deadline);
    keyspace->deadline_set |= keyspace->deadline_given;
    sk_tree_set_meta(&keyspace->keys, key, deadline);
}

bool sk_keyspace_remove(sk_keyspace *keyspace, sk_slice key)
{
    sk_value old;
    return sk_tree_get(&keyspace->keys, key, &old) && remove_entry(keyspace, key, &old);
}

static void drop_keys(sk_keyspace *keyspace)
{
    keyspace->changes += keyspace->keys.count;
    keyspace->content = 0;
    keyspace->collected = 0;
    keyspace->in_series = 0;
    sk_tree_drop(&keyspace->keys);
    sk_tree_drop(&keyspace->expiries);
    sk_tree_drop(&keyspace->field_expiries);
    sk_tree_drop(&keyspace->recent);
    sk_eviction_forget_all(keyspace);
}

void sk_keyspace_remove_all(sk_keyspace *keyspace)
{
    if (keyspace->permanent) return;
    sk_keyspace_touch_all(keyspace);
    sk_tree_drop(&keyspace->index.postings);
    sk_tree_drop(&keyspace->index.due);
    SK_EACH_PART (part, keyspace, flush) part->flush(keyspace);
    keyspace->history = (sk_history_sums){0};
    drop_keys(keyspace);
}

void sk_keyspace_keep_only(sk_keyspace *keyspace, sk_tree kept)
{
    SK_ASSERT(!keyspace->permanent && kept.garbage == keyspace->garbage);
    sk_history_sums history = keyspace->history;
    uint64_t in_series = keyspace->in_series;
    sk_keyspace_touch_all(keyspace);
    drop_keys(keyspace);
    keyspace->keys = kept;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_tree_seek_at(&cursor, &keyspace->keys, 0);
    for (sk_value value; sk_tree_next(&cursor, &key, &value);) {
        count_in(keyspace, key, &value);
        move_deadline(keyspace, key, 0, value.meta);
    }
    keyspace->history = history;
    SK_ASSERT(keyspace->in_series == in_series);
}

// While a locked key holds up the removals, the clock must still reach the deadlines of other keys.
static uint64_t next_deadline_in(const sk_keyspace *keyspace, const sk_tree *index)
{
    if (!index->count) return UINT64_MAX;
    sk_slice key = {0};
    uint64_t first = sk_expiry_at(index, 0, &key);
    if (first > keyspace->clock_ms || !sk_keyspace_is_locked(keyspace, key)) return first;
    return sk_expiry_at(index, sk_expiry_due_count(index, keyspace->clock_ms), &key);
}

uint64_t sk_keyspace_next_deadline(const sk_keyspace *keyspace)
{
    if (sk_eviction_is_behind(keyspace)) return keyspace->clock_ms;
    uint64_t deadline = next_deadline_in(keyspace, &keyspace->expiries);
    uint64_t of_field = next_deadline_in(keyspace, &keyspace->field_expiries);
    if (of_field < deadline) deadline = of_field;
    return deadline > keyspace->clock_ms ? deadline : keyspace->clock_ms;
}

void sk_keyspace_remove_expired(sk_keyspace *keyspace, size_t budget)
{
    const sk_tree *index = &keyspace->expiries;
    for (; budget && index->count && sk_expiry_due(index, keyspace->clock_ms, &keyspace->expired_key); budget--) {
        if (sk_keyspace_is_locked(keyspace, sk_buffer_slice(&keyspace->expired_key))) break;
        SK_EACH_PART (part, keyspace, releases) part->releases(keyspace, sk_buffer_slice(&keyspace->expired_key), NULL);
        bool live = sk_keyspace_remove(keyspace, sk_buffer_slice(&keyspace->expired_key));
        SK_ASSERT(!live);
        keyspace->machine.expired++;
    }
    if (keyspace->field_expiries.count) sk_hash_remove_expired(keyspace, budget);
}

uint64_t sk_keyspace_expired_count(const sk_keyspace *keyspace)
{
    return sk_expiry_due_count(&keyspace->expiries, keyspace->clock_ms);
}

uint64_t sk_keyspace_live_count(const sk_keyspace *keyspace)
{
    return keyspace->keys.count - sk_keyspace_expired_count(keyspace);
}

uint64_t sk_keyspace_entry_bytes(sk_slice key, const sk_value *value)
{
    uint64_t bytes = key.size + sk_value_weight(value) + KEY_OVERHEAD;
    return value->meta ? bytes + SK_DEADLINE_SIZE + key.size + EXPIRY_OVERHEAD : bytes;
}

static uint64_t bytes_of_keys(const sk_keyspace *keyspace)
{
    return keyspace->keys.bytes + keyspace->collected + keyspace->keys.count * KEY_OVERHEAD + keyspace->expiries.bytes +
           keyspace->expiries.count * EXPIRY_OVERHEAD;
}

uint64_t sk_keyspace_bytes(const sk_keyspace *keyspace)
{
    return bytes_of_keys(keyspace) + keyspace->index.postings.bytes +
           keyspace->index.postings.count * POSTING_OVERHEAD + sk_parts_bytes(keyspace) + sk_eviction_bytes(keyspace) -
           (keyspace->limits.history_max ? sk_history_sums_discount(&keyspace->history) : 0);
}

bool sk_history_is_full(const sk_keyspace *keyspace)
{
    const sk_keyspace_limits *limits = &keyspace->limits;
    uint64_t disk = limits->history_refuses ? limits->disk.smallest : limits->disk.majority;
    uint64_t bytes = keyspace->history.bytes, limit = bytes ? sk_history_limit_on(keyspace, disk) : 0;
    sk_value row;
    if (!limit || bytes <= limit) return false;
    return keyspace->limits.history_refuses || bytes - limit > limit / 8 ||
           (sk_tree_get(&keyspace->metadata.tables[SK_TABLE_SERIES], sk_slice_text(SK_HISTORY_ROW), &row) && row.meta);
}

static bool memory_is_full(const sk_keyspace *keyspace, uint64_t more)
{
    uint64_t max = keyspace->limits.memory_max;
    uint64_t used = sk_keyspace_bytes(keyspace);
    if (!max || (used <= max && more <= max - used)) return false;
    return !sk_eviction_makes_room(keyspace) || used > 2 * max || more > 2 * max - used;
}

const char *sk_keyspace_refusal(const sk_keyspace *keyspace, bool of_series, uint64_t more)
{
    if (memory_is_full(keyspace, more)) return SK_ERR_OOM;
    if (!of_series || !sk_history_is_full(keyspace)) return NULL;
    if (sk_history_limit(keyspace) == keyspace->limits.disk.smallest)
        return "OOM the space's history is full: make room on its disks, or let old samples go";
    return "OOM the space's history is full: raise its history-max or memory-max, or let old samples go";
}

bool sk_keyspace_is_full(const sk_keyspace *keyspace, uint64_t more)
{
    return sk_keyspace_refusal(keyspace, true, more) != NULL;
}

static const char protection_row[] = "protection";

uint64_t sk_keyspace_protection_version(const sk_keyspace *keyspace)
{
    return sk_metadata_counter(&keyspace->metadata, protection_row).meta;
}

void sk_keyspace_protect(sk_keyspace *keyspace, uint64_t version, bool is_on)
{
    if (version <= sk_keyspace_protection_version(keyspace)) return;
    sk_metadata_next(&keyspace->metadata, protection_row, version);
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_PROTECTION);
    if (is_on)
        sk_metadata_put(&keyspace->metadata, SK_TABLE_PROTECTION, sk_slice_text(protection_row), (sk_slice){0}, 0);
}

uint64_t sk_keyspace_programs_bytes(const sk_keyspace *keyspace)
{
    if (!sk_keyspace_is_protected(keyspace)) return 0;
    uint64_t bytes = sk_minus(bytes_of_keys(keyspace), keyspace->in_series);
    SK_EACH_PART (part, keyspace, site_bytes) bytes = sk_minus(bytes, part->site_bytes(keyspace));
    return bytes;
}

// Together they have the share of one account (site/series/format/account.h). This decides outcomes.
bool sk_keyspace_is_crowded(const sk_keyspace *keyspace, uint64_t more)
{
    uint64_t max = keyspace->limits.memory_max;
    if (!max || !sk_keyspace_is_protected(keyspace) || (!keyspace->is_default && !keyspace->in_series)) return false;
    uint64_t left = sk_minus(max, sk_keyspace_bytes(keyspace) + more);
    uint64_t taken = sk_minus(bytes_of_keys(keyspace), keyspace->in_series) + more;
    if (left >= max / 4 || taken <= left) return false;
    SK_EACH_PART (part, keyspace, site_bytes) taken = sk_minus(taken, part->site_bytes(keyspace));
    return taken > left && taken > max / 16;
}

static void check_value(const sk_value *value)
{
    sk_tree_garbage garbage = {0};
    sk_branch *branch = sk_is_packed(value) ? sk_packed_unpack(value, &garbage) : sk_value_branch(value);
    const sk_collection_type *type = sk_type_of(value->tag);
    SK_ASSERT(type->name && (branch ? branch->count : 0) == type->trees);
    if (branch) sk_collection_check(branch, type);
    SK_ASSERT(!type->is_whole || type->is_whole(branch));
    if (sk_is_packed(value)) sk_branch_release(branch);
    sk_tree_garbage_deinit(&garbage);
}

void sk_keyspace_check(const sk_keyspace *keyspace)
{
    sk_tree_check(&keyspace->keys);
    sk_tree_check(&keyspace->expiries);
    uint64_t content = 0;
    uint64_t expiries = 0, field_expiries = 0;
    uint64_t collected = 0, permanent = 0, in_series = 0;
    sk_history_sums history = {0};
    SK_ASSERT(!keyspace->changing);
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &keyspace->keys, sk_slice_make(NULL, 0));
    sk_slice key;
    sk_value value;
    sk_buffer buffer = {0};
    while (sk_tree_next(&cursor, &key, &value)) {
        content += sk_keyspace_entry_hash(key, &value);
        collected += collected_in(&value);
        permanent += sk_is_permanent(&value);
        in_series += sk_entry_bytes_in_series(key, &value);
        check_value(&value);
        sk_history_count(&history, &value, 1);
        sk_value nothing;
        uint64_t first = sk_hash_first_deadline(&value);
        field_expiries += first != 0;
        SK_ASSERT(!first || sk_tree_get(&keyspace->field_expiries, sk_expiry_key(&buffer, first, key), &nothing));
        if (!value.meta) continue;
        expiries++;
        SK_ASSERT(sk_tree_get(&keyspace->expiries, sk_expiry_key(&buffer, value.meta, key), &nothing));
    }
    sk_buffer_deinit(&buffer);
    sk_tree_seek_at(&cursor, &keyspace->metadata.tables[SK_TABLE_COPIES], 0);
    while (sk_tree_next(&cursor, &key, &value)) {
        check_value(&value);
        sk_history_sums_add_copy(&history, sk_value_branch(&value), 1);
    }
    SK_ASSERT(content == keyspace->content && !memcmp(&history, &keyspace->history, sizeof history));
    SK_ASSERT(collected == keyspace->collected && permanent == keyspace->permanent && in_series == keyspace->in_series);
    SK_ASSERT(expiries == keyspace->expiries.count && field_expiries == keyspace->field_expiries.count);
}
