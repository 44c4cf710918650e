#include "redis/keyspace/metadata.h"

#include "base/hash.h"

void sk_metadata_init(sk_metadata *metadata, sk_tree_garbage *garbage)
{
    *metadata = (sk_metadata){0};
    for (enum sk_table table = 0; table < SK_TABLES; table++) sk_tree_init(&metadata->tables[table], garbage);
}

void sk_metadata_drop(sk_metadata *metadata)
{
    for (enum sk_table table = 0; table < SK_TABLES; table++) sk_metadata_clear(metadata, table);
}

sk_metadata sk_metadata_snapshot(sk_metadata *metadata, sk_tree_garbage *garbage)
{
    sk_metadata copy = *metadata;
    for (enum sk_table table = 0; table < SK_TABLES; table++) {
        copy.tables[table] = sk_tree_snapshot(&metadata->tables[table]);
        copy.tables[table].garbage = garbage;
    }
    return copy;
}

uint64_t sk_metadata_count(const sk_metadata *metadata)
{
    uint64_t count = 0;
    for (enum sk_table table = 0; table < SK_TABLES; table++) count += metadata->tables[table].count;
    return count;
}

uint64_t sk_metadata_digest(const sk_metadata *metadata)
{
    uint64_t digest = 0;
    for (enum sk_table table = 0; table < SK_TABLES; table++) {
        if (metadata->tables[table].count) digest += sk_hash_mix(metadata->content[table], table);
    }
    return digest;
}

static uint64_t entry_hash(sk_slice key, const sk_value *value)
{
    return sk_hash64(sk_hash_mix(sk_hash64(0, key.data, key.size), value->meta), value->bytes.data, value->bytes.size);
}

void sk_metadata_put(sk_metadata *metadata, enum sk_table table, sk_slice key, sk_slice bytes, uint64_t number)
{
    sk_value old, value = {.bytes = bytes, .meta = number};
    sk_tree_place place;
    if (sk_tree_look(&metadata->tables[table], key, &place, &old)) metadata->content[table] -= entry_hash(key, &old);
    metadata->content[table] += entry_hash(key, &value);
    sk_tree_put_at(&metadata->tables[table], &place, key, value);
}

void sk_metadata_remove(sk_metadata *metadata, enum sk_table table, sk_slice key)
{
    sk_value old;
    sk_tree_place place;
    if (!sk_tree_look(&metadata->tables[table], key, &place, &old)) return;
    metadata->content[table] -= entry_hash(key, &old);
    sk_tree_remove_at(&metadata->tables[table], &place);
}

void sk_metadata_clear(sk_metadata *metadata, enum sk_table table)
{
    sk_tree_drop(&metadata->tables[table]);
    metadata->content[table] = 0;
}

void sk_metadata_move(sk_metadata *metadata, enum sk_table from, enum sk_table to)
{
    sk_metadata_clear(metadata, to);
    metadata->tables[to] = sk_tree_snapshot(&metadata->tables[from]);
    metadata->content[to] = metadata->content[from];
    sk_metadata_clear(metadata, from);
}

bool sk_metadata_at(const sk_metadata *metadata, uint64_t index, enum sk_table *table, sk_slice *key, sk_value *value)
{
    for (*table = 0; *table < SK_TABLES; ++*table) {
        if (sk_tree_at(&metadata->tables[*table], index, key, value)) return true;
        index -= metadata->tables[*table].count;
    }
    return false;
}

uint64_t sk_metadata_next(sk_metadata *metadata, const char *counter, uint64_t least)
{
    sk_value last;
    sk_slice name = sk_slice_text(counter);
    uint64_t next = sk_tree_get(&metadata->tables[SK_TABLE_COUNTERS], name, &last) ? last.meta + 1 : 1;
    if (next < least) next = least;
    sk_metadata_put(metadata, SK_TABLE_COUNTERS, name, (sk_slice){0}, next);
    return next;
}
