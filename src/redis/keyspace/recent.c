#include "redis/keyspace/recent.h"

#include "base/assert.h"
#include "redis/keyspace/packed.h"

// Packing is due when either is reached. With more busy keys than this, each write unpacks one and packs another.
enum { KEYS_MAX = 256, COMMANDS_MAX = 4096 };

sk_branch *sk_recent_branch(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if (!sk_is_packed(value)) return sk_value_branch(value);
    sk_tree_place place;
    sk_value copy;
    if (sk_tree_look(&keyspace->recent, key, &place, &copy) && copy.shared) return sk_value_branch(&copy);
    sk_branch *branch = sk_packed_unpack(value, keyspace->garbage);
    sk_tree_put_at(&keyspace->recent, &place, key, sk_branch_value(branch));
    sk_branch_release(branch);
    return branch;
}

// The logical size stays the same: what the tree of keys counts more or less is made up for in `collected`.
static void change_form(sk_keyspace *keyspace, sk_slice key, sk_value value)
{
    uint64_t bytes = keyspace->keys.bytes;
    bool new = sk_tree_put(&keyspace->keys, key, value);
    SK_ASSERT(!new);
    keyspace->collected += bytes - keyspace->keys.bytes;
}

void sk_recent_unpack(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    SK_ASSERT(sk_is_packed(value));
    sk_value trees = sk_branch_value(sk_recent_branch(keyspace, key, value));
    trees.tag = value->tag;
    trees.meta = value->meta;
    change_form(keyspace, key, trees);
    sk_tree_put(&keyspace->recent, key, (sk_value){0});
}

void sk_recent_forget(sk_keyspace *keyspace, sk_slice key, const sk_value *old)
{
    if (sk_is_packed(old)) sk_tree_remove(&keyspace->recent, key);
}

void sk_recent_note(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    sk_value known;
    if (sk_packed_may_fit(value) && !sk_tree_get(&keyspace->recent, key, &known))
        sk_tree_put(&keyspace->recent, key, (sk_value){0});
}

void sk_recent_pack(sk_keyspace *keyspace)
{
    SK_ASSERT(!keyspace->changing);
    if (!keyspace->recent.count) return;
    if (keyspace->recent.count < KEYS_MAX && ++keyspace->recent_commands < COMMANDS_MAX) return;
    keyspace->recent_commands = 0;
    size_t garbage = keyspace->garbage->count;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value copy, value;
    uint8_t room[SK_PACKED_SIZE_MAX];
    sk_tree_seek_at(&cursor, &keyspace->recent, 0);
    while (sk_tree_next(&cursor, &key, &copy)) {
        if (!copy.shared && sk_tree_get(&keyspace->keys, key, &value) && sk_packed_make(&value, room))
            change_form(keyspace, key, value);
    }
    sk_tree_drop(&keyspace->recent);
    sk_tree_collect_since(keyspace->garbage, garbage);
}
