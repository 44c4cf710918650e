#include "site/ledger/state/ledger.h"

#include "base/assert.h"
#include "redis/keyspace/list.h"

// ---- Hashes ----

static void push(sk_tree *list, const sk_merkle_hash *hash)
{
    sk_tree_place place;
    (void)sk_tree_look_at(list, list->count, &place, &(sk_value){0});
    sk_tree_put_at(list, &place, (sk_slice){0}, (sk_value){.bytes = sk_slice_make(hash, sizeof *hash)});
}

// n leaves have n - popcount(n) complete subtrees above them, and the next leaf completes its own from level 1 up.
static sk_merkle_hash subtree(const void *owner, unsigned level, uint64_t index)
{
    const sk_branch *ledger = owner;
    uint64_t before = ((index + 1) << level) - 1;
    if (level) index = before - (uint64_t)__builtin_popcountll(before) + level - 1;
    sk_value value;
    sk_slice key;
    sk_merkle_hash hash;
    bool there = sk_tree_at(&ledger->tree[level ? SK_LEDGER_NODES : SK_LEDGER_LEAVES], index, &key, &value);
    SK_ASSERT(there && value.bytes.size == sizeof hash);
    memcpy(&hash, value.bytes.data, sizeof hash);
    return hash;
}

static void add_leaf(sk_branch *ledger, sk_merkle_hash hash)
{
    uint64_t index = ledger->tree[SK_LEDGER_LEAVES].count;
    push(&ledger->tree[SK_LEDGER_LEAVES], &hash);
    for (unsigned level = 0; index & 1; level++, index >>= 1) {
        sk_merkle_hash left = subtree(ledger, level, index - 1);
        hash = sk_merkle_join(&left, &hash);
        push(&ledger->tree[SK_LEDGER_NODES], &hash);
    }
}

// The index that a leaf has, or gets if it is added next.
static uint64_t index_leaf(sk_branch *ledger, const sk_merkle_hash *leaf)
{
    sk_tree *indexes = &ledger->tree[SK_LEDGER_INDEXES];
    sk_slice key = sk_slice_make(leaf, sizeof *leaf);
    sk_tree_place place;
    sk_value value;
    if (sk_tree_look(indexes, key, &place, &value)) return value.meta;
    value = (sk_value){.meta = ledger->tree[SK_LEDGER_LEAVES].count};
    sk_tree_put_at(indexes, &place, key, value);
    return value.meta;
}

uint64_t sk_ledger_append(sk_branch *ledger, sk_slice entry)
{
    SK_ASSERT(entry.size <= SK_LEDGER_ENTRY_SIZE_MAX);
    sk_merkle_hash leaf = sk_merkle_leaf(entry);
    uint64_t index = index_leaf(ledger, &leaf);
    if (index < sk_collection_count(ledger)) return index;
    sk_list_insert(ledger, index, entry);
    add_leaf(ledger, leaf);
    return index;
}

bool sk_ledger_find(const sk_branch *ledger, const sk_merkle_hash *leaf, uint64_t *index)
{
    sk_value value;
    if (!sk_tree_get(&ledger->tree[SK_LEDGER_INDEXES], sk_slice_make(leaf, sizeof *leaf), &value)) return false;
    *index = value.meta;
    return true;
}

sk_merkle_tree sk_ledger_tree(const sk_branch *ledger)
{
    return (sk_merkle_tree){ledger, subtree};
}

bool sk_ledger_valid(uint32_t tree, sk_slice key, const sk_value *value)
{
    return sk_list_valid(tree, key, value) && value->bytes.size <= SK_LEDGER_ENTRY_SIZE_MAX;
}

void sk_ledger_restore(sk_branch *ledger, sk_slice key, const sk_value *value)
{
    sk_merkle_hash leaf = sk_merkle_leaf(value->bytes);
    (void)index_leaf(ledger, &leaf);
    add_leaf(ledger, leaf);
}

// ---- Keys ----

const sk_branch *sk_ledger_at(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value value;
    bool found = keyspace->permanent && sk_tree_get(&keyspace->keys, key, &value) &&
                 (value.tag & SK_TYPE_MASK) == SK_TYPE_LEDGER;
    return found ? sk_value_branch(&value) : NULL;
}
