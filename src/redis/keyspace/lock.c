#include "redis/keyspace/lock.h"

#include "redis/keyspace/hash.h"
#include "resp/number.h"

static const char magic[] = "LOCK ";
enum { MAGIC_SIZE = sizeof magic - 1 };

// Any client can write such a hash, so nothing in it is trusted.
static bool add_holder(sk_lock *lock, sk_slice field, const sk_value *value)
{
    sk_slice text = value->bytes;
    if (text.size < MAGIC_SIZE || memcmp(text.data, magic, MAGIC_SIZE) != 0) return false;
    text = sk_slice_make(text.data + MAGIC_SIZE, text.size - MAGIC_SIZE);
    const uint8_t *blank =
        text.size <= SK_NUMBER_SIZE_MAX + SK_LOCK_OWNER_MAX ? memchr(text.data, ' ', text.size) : NULL;
    size_t digits = blank ? (size_t)(blank - text.data) : 0;
    int64_t token, limit;
    if (!digits || !sk_number_parse(field, &token) || !sk_number_parse(sk_slice_make(text.data, digits), &limit))
        return false;
    if (token < 1 || limit <= (int64_t)lock->count || limit > SK_LOCK_HOLDERS_MAX) return false;
    lock->limit = (uint64_t)limit;
    lock->holders[lock->count++] = (sk_lock_holder){
        .token = (uint64_t)token, .deadline = value->meta, .owner = sk_slice_make(blank + 1, text.size - digits - 1)};
    return true;
}

bool sk_lock_find(sk_keyspace *keyspace, sk_slice name, sk_lock *out)
{
    sk_value value;
    out->limit = out->count = 0;
    if (!sk_keyspace_look(keyspace, name, &value)) return true;
    const sk_branch *hash = sk_hash_first_deadline(&value) ? sk_value_branch(&value) : NULL;
    if (!hash || hash->tree[1].count != hash->tree[0].count) return false;
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, &hash->tree[1], sk_hash_expired_count(keyspace, hash));
    for (sk_slice key; sk_tree_next(&cursor, &key, NULL); keyspace->machine.work++) {
        sk_slice field = sk_slice_make(key.data + SK_DEADLINE_SIZE, key.size - SK_DEADLINE_SIZE);
        if (!sk_hash_get(keyspace, hash, field, &value) || !add_holder(out, field, &value)) return false;
    }
    return true;
}

bool sk_lock_read(sk_keyspace *keyspace, sk_slice name, sk_lock *out, sk_reply *reply)
{
    if (sk_lock_find(keyspace, name, out)) return true;
    sk_reply_error(reply, "WRONGTYPE Key holds a value that is not a lock");
    return false;
}

uint64_t sk_lock_room(sk_keyspace *keyspace, sk_slice name)
{
    sk_lock lock;
    return sk_lock_find(keyspace, name, &lock) && lock.count ? lock.limit - lock.count : 1;
}

bool sk_lock_is_held(sk_keyspace *keyspace, sk_slice name)
{
    sk_lock lock;
    return keyspace->field_expiries.count && sk_lock_find(keyspace, name, &lock) && lock.count;
}

void sk_lock_put(sk_keyspace *keyspace, sk_slice name, uint64_t limit, const sk_lock_holder *holder)
{
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    sk_slice field = sk_slice_make(digits, sk_number_format(digits, (int64_t)holder->token));
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s%d ", magic, (int)limit);
    sk_buffer_append_slice(&text, holder->owner);
    sk_branch *hash = sk_collection_begin(keyspace, name, SK_TYPE_HASH);
    if (holder->deadline <= keyspace->clock_ms) sk_hash_remove(keyspace, hash, field);
    else sk_hash_put(keyspace, hash, field, (sk_value){.bytes = sk_buffer_slice(&text), .meta = holder->deadline});
    sk_collection_end(keyspace);
    sk_buffer_deinit(&text);
}

sk_lock_holder *sk_lock_holder_of(sk_lock *lock, int64_t token)
{
    for (size_t i = 0; i < lock->count; i++) {
        if ((int64_t)lock->holders[i].token == token) return &lock->holders[i];
    }
    return NULL;
}

bool sk_lock_check(sk_keyspace *keyspace, sk_slice name, sk_slice token, sk_reply *reply)
{
    int64_t number;
    sk_lock lock;
    if (!sk_number_parse(token, &number)) {
        sk_reply_error(reply, SK_ERR_NOT_INTEGER);
        return false;
    }
    if (!sk_lock_read(keyspace, name, &lock, reply)) return false;
    if (sk_lock_holder_of(&lock, number)) return true;
    sk_reply_error(reply, "STALE this token does not hold the lock");
    return false;
}

void sk_lock_reply_holders(const sk_keyspace *keyspace, sk_slice name, sk_lock *lock, uint64_t now_ms,
                           sk_standing_left *left_ms, const void *owner, sk_reply *reply)
{
    for (size_t i = 0; i < lock->count; i++) {
        sk_lock_holder one = lock->holders[i];
        sk_standing_lease lease;
        if (sk_standing_of(&keyspace->metadata, name, one.token, &lease)) {
            one.deadline = now_ms + (left_ms ? left_ms(owner, &lease) : lease.ttl_ms) + 1;
            if (one.deadline < lease.logged_ms) one.deadline = lease.logged_ms;
        }
        size_t at = i;
        for (; at && lock->holders[at - 1].deadline > one.deadline; at--) lock->holders[at] = lock->holders[at - 1];
        lock->holders[at] = one;
    }
    sk_reply_array(reply, lock->count);
    for (const sk_lock_holder *holder = lock->holders; holder < lock->holders + lock->count; holder++) {
        sk_reply_array(reply, 3);
        sk_reply_integer(reply, (int64_t)holder->token);
        sk_reply_bulk(reply, holder->owner);
        sk_reply_integer(reply, holder->deadline > now_ms ? (int64_t)(holder->deadline - now_ms - 1) : 0);
    }
}
