#include "redis/keyspace/hash.h"

#include "base/assert.h"

bool sk_hash_valid(uint32_t tree, sk_slice key, const sk_value *value)
{
    return sk_name_valid(key) && value->meta <= INT64_MAX && !value->tag;
}

void sk_hash_add(sk_branch *hash, sk_slice key, const sk_value *value)
{
    if (!value->meta) return;
    sk_buffer buffer = {0};
    sk_tree_put(&hash->tree[1], sk_expiry_key(&buffer, value->meta, sk_name_of(key)), (sk_value){0});
    sk_buffer_deinit(&buffer);
}

// ---- Fields ----

bool sk_hash_get(sk_keyspace *keyspace, const sk_branch *hash, sk_slice field, sk_value *out)
{
    return hash && sk_tree_get(&hash->tree[0], sk_name_key(&keyspace->name_key, field), out) &&
           !sk_expired(out->meta, keyspace->clock_ms);
}

static uint64_t deadline_at(const sk_branch *hash, sk_slice key)
{
    sk_value old;
    return hash->tree[1].count && sk_tree_get(&hash->tree[0], key, &old) ? old.meta : 0;
}

bool sk_hash_put(sk_keyspace *keyspace, sk_branch *hash, sk_slice field, sk_value value)
{
    if (sk_expired(value.meta, keyspace->clock_ms)) {
        bool absent = !sk_hash_get(keyspace, hash, field, &value);
        sk_hash_remove(keyspace, hash, field);
        return absent;
    }
    sk_slice key = sk_name_key(&keyspace->name_key, field);
    uint64_t old = deadline_at(hash, key);
    sk_expiry_move(&hash->tree[1], &keyspace->expiry_key, field, old, value.meta);
    bool new = sk_collection_put(hash, 0, key, value);
    sk_collection_note(hash, SK_TYPE_HASH, field, field.size > value.bytes.size ? field.size : value.bytes.size);
    return new || sk_expired(old, keyspace->clock_ms);
}

void sk_hash_remove(sk_keyspace *keyspace, sk_branch *hash, sk_slice field)
{
    sk_slice key = sk_name_key(&keyspace->name_key, field);
    sk_expiry_move(&hash->tree[1], &keyspace->expiry_key, field, deadline_at(hash, key), 0);
    sk_collection_remove(hash, 0, key);
}

// ---- Expiry ----

uint64_t sk_hash_expired_count(const sk_keyspace *keyspace, const sk_branch *hash)
{
    return hash ? sk_expiry_due_count(&hash->tree[1], keyspace->clock_ms) : 0;
}

uint64_t sk_hash_first_deadline(const sk_value *value)
{
    const sk_branch *hash = (value->tag & SK_TYPE_MASK) == SK_TYPE_HASH ? sk_value_branch(value) : NULL;
    return hash && hash->tree[1].count ? sk_expiry_first(&hash->tree[1]) : 0;
}

void sk_hash_remove_expired(sk_keyspace *keyspace, size_t budget)
{
    while (budget && sk_expiry_due(&keyspace->field_expiries, keyspace->clock_ms, &keyspace->expired_key)) {
        if (sk_keyspace_is_locked(keyspace, sk_buffer_slice(&keyspace->expired_key))) break;
        sk_branch *hash = sk_collection_begin(keyspace, sk_buffer_slice(&keyspace->expired_key), SK_TYPE_HASH);
        SK_ASSERT(sk_hash_expired_count(keyspace, hash) > 0);
        for (; budget && sk_expiry_due(&hash->tree[1], keyspace->clock_ms, &keyspace->scratch); budget--)
            sk_hash_remove(keyspace, hash, sk_buffer_slice(&keyspace->scratch));
        sk_collection_end(keyspace);
    }
    sk_buffer_clear(&keyspace->scratch);
}
