#include "redis/keyspace/metadata.h"

#include "base/hash.h"
#include "data/tree_sweep.h"
#include "redis/pack.h"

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
        copy.unwritten[table] = 0;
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

static uint64_t hash_with(uint64_t of_key, const sk_value *value)
{
    if (value->tag) of_key = sk_hash_mix(of_key, sk_value_branch(value)->content + sk_value_branch(value)->form);
    return sk_hash64(sk_hash_mix(of_key, value->meta), value->bytes.data, value->bytes.size);
}

static uint64_t entry_hash(sk_slice key, const sk_value *value)
{
    return hash_with(sk_hash64(0, key.data, key.size), value);
}

static void unmark(sk_metadata *metadata, enum sk_table table, sk_slice key)
{
    if (key.size) metadata->unwritten[table] &= ~SK_LETTER(key.data[0]);
}

static bool look(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, sk_tree_place *place, sk_value *out)
{
    return guess ? sk_tree_look_near(tree, key, guess, place, out) : sk_tree_look(tree, key, place, out);
}

void sk_metadata_put(sk_metadata *metadata, enum sk_table table, sk_slice key, sk_slice bytes, uint64_t number)
{
    sk_metadata_put_near(metadata, table, NULL, key, bytes, number);
}

// `old` counts only if the place was found.
void sk_metadata_put_at(sk_metadata *metadata, enum sk_table table, const sk_tree_place *place, const sk_value *old,
                        sk_slice key, sk_value value)
{
    uint64_t of_key = sk_hash64(0, key.data, key.size);
    metadata->content[table] += hash_with(of_key, &value) - (place->found ? hash_with(of_key, old) : 0);
    unmark(metadata, table, key);
    sk_tree_put_at(&metadata->tables[table], place, key, value);
}

void sk_metadata_put_near(sk_metadata *metadata, enum sk_table table, sk_tree_guess *guess, sk_slice key,
                          sk_slice bytes, uint64_t number)
{
    sk_value old;
    sk_tree_place place;
    look(&metadata->tables[table], key, guess, &place, &old);
    sk_metadata_put_at(metadata, table, &place, &old, key, (sk_value){.bytes = bytes, .meta = number});
}

void sk_metadata_put_again(sk_metadata *metadata, enum sk_table table, sk_tree_guess *guess, sk_slice key,
                           sk_slice bytes, uint64_t number)
{
    sk_value old;
    sk_tree_place place;
    sk_tree_look_again(&metadata->tables[table], key, guess, &place, &old);
    sk_metadata_put_at(metadata, table, &place, &old, key, (sk_value){.bytes = bytes, .meta = number});
}

void sk_metadata_put_copy(sk_metadata *metadata, sk_slice name, sk_value collection)
{
    sk_value old;
    sk_tree_place place;
    sk_tree_look(&metadata->tables[SK_TABLE_COPIES], name, &place, &old);
    sk_metadata_put_at(metadata, SK_TABLE_COPIES, &place, &old, name, collection);
}

size_t sk_metadata_remove(sk_metadata *metadata, enum sk_table table, sk_slice key)
{
    return sk_metadata_remove_near(metadata, table, NULL, key);
}

size_t sk_metadata_remove_near(sk_metadata *metadata, enum sk_table table, sk_tree_guess *guess, sk_slice key)
{
    sk_value old;
    sk_tree_place place;
    if (!look(&metadata->tables[table], key, guess, &place, &old)) return 0;
    metadata->content[table] -= entry_hash(key, &old);
    unmark(metadata, table, key);
    sk_tree_remove_at(&metadata->tables[table], &place);
    return old.bytes.size;
}

typedef struct sweep {
    uint64_t *content;
    sk_metadata_removed removed;
} sweep;

static void on_leaving(void *context, sk_slice key, const sk_value *value)
{
    sweep *self = context;
    *self->content -= entry_hash(key, value);
    self->removed.count += value->bytes.size > 0;
    self->removed.bytes += value->bytes.size;
}

sk_metadata_removed sk_metadata_sweep(sk_metadata *metadata, enum sk_table table, const sk_slice *keys, size_t count)
{
    sweep self = {.content = &metadata->content[table]};
    metadata->unwritten[table] = 0;
    sk_tree_sweep(&metadata->tables[table], keys, count, on_leaving, &self);
    return self.removed;
}

void sk_metadata_clear(sk_metadata *metadata, enum sk_table table)
{
    sk_tree_drop(&metadata->tables[table]);
    metadata->content[table] = metadata->unwritten[table] = 0;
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

sk_value sk_metadata_counter(const sk_metadata *metadata, const char *counter)
{
    sk_value value;
    return sk_tree_get(&metadata->tables[SK_TABLE_COUNTERS], sk_slice_text(counter), &value) ? value : (sk_value){0};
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

void sk_metadata_edit_write(sk_buffer *out, const sk_metadata_edit *edit)
{
    const uint8_t head[] = {0, (uint8_t)edit->kind, (uint8_t)edit->table};
    sk_buffer_append(out, head, sizeof head);
    sk_pack_append(out, edit->number);
    sk_pack_append(out, edit->key.size);
    sk_buffer_append_slice(out, edit->key);
    sk_buffer_append_slice(out, edit->bytes);
}

bool sk_metadata_edit_apply(sk_metadata *metadata, sk_slice edit)
{
    if (edit.size < 3 || edit.data[0] || edit.data[2] >= SK_TABLES) return false;
    if (edit.data[2] == SK_TABLE_TRASH || edit.data[2] == SK_TABLE_COPIES) return false;
    enum sk_table table = edit.data[2];
    sk_slice rest = sk_slice_make(edit.data + 3, edit.size - 3);
    uint64_t number, size;
    if (sk_unpack(&rest, &number) != 1 || sk_unpack(&rest, &size) != 1 || size > rest.size) return false;
    sk_slice key = sk_slice_make(rest.data, (size_t)size);
    sk_slice bytes = sk_slice_make(rest.data + key.size, rest.size - key.size);
    switch (edit.data[1]) {
    case SK_EDIT_PUT: sk_metadata_put(metadata, table, key, bytes, number); return true;
    case SK_EDIT_REMOVE: sk_metadata_remove(metadata, table, key); return true;
    case SK_EDIT_CLEAR: sk_metadata_clear(metadata, table); return true;
    default: return false;
    }
}
