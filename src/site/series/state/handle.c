#include "site/series/state/handle.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "site/series/state/record.h"

enum { HANDLES_MIN = 16, PROBES = 16 };

_Static_assert(SK_TREE_GUESSED == 4, "a handle holds whole guesses");

// Open addressing. No slot is ever freed: the handle of a series that has gone waits until another needs its slot.
typedef struct handle_table {
    uint32_t count, used; // `count` is a power of two
    uint32_t evictions;
    sk_series_handle slots[]; // a free one has the hash 0
} handle_table;

// Returns the slot with this hash, or a free slot. NULL: there is neither nearby.
static inline sk_series_handle *slot_for(handle_table *table, uint64_t hash)
{
    for (uint32_t i = 0; i < PROBES; i++) {
        sk_series_handle *slot = &table->slots[(hash + i) & (table->count - 1)];
        if (slot->hash == hash || !slot->hash) return slot;
    }
    return NULL;
}

static sk_series_handle *add(handle_table *table, sk_series_handle handle)
{
    sk_series_handle *slot = slot_for(table, handle.hash);
    if (slot) table->used += !slot->hash;
    else slot = &table->slots[(handle.hash + table->evictions++ % PROBES) & (table->count - 1)];
    *slot = handle;
    return slot;
}

static handle_table *table_with_room(sk_keyspace *keyspace)
{
    handle_table *old = keyspace->caches[SK_CACHE_SERIES];
    if (old &&
        (old->used < old->count / 4 * 3 || old->count == SK_HANDLES_MAX || old->count > 2 * keyspace->keys.count))
        return old;
    uint32_t count = old ? 2 * old->count : HANDLES_MIN;
    handle_table *table = sk_alloc_zeroed(sizeof *table + count * sizeof *table->slots);
    table->count = count;
    for (uint32_t i = 0; old && i < old->count; i++) {
        if (old->slots[i].hash) add(table, old->slots[i]);
    }
    sk_free(old);
    return keyspace->caches[SK_CACHE_SERIES] = table;
}

static void verify(const sk_keyspace *keyspace, sk_slice key, const sk_tree_place *place)
{
#ifdef SK_VERIFY
    sk_tree_place fresh;
    SK_ASSERT(sk_tree_look(&keyspace->keys, key, &fresh, &(sk_value){0}) == place->found);
    SK_ASSERT(fresh.depth == place->depth);
    for (uint32_t i = 0; i < fresh.depth; i++)
        SK_ASSERT(fresh.node[i] == place->node[i] && fresh.at[i] == place->at[i]);
#endif
}

enum sk_found sk_series_find(sk_keyspace *keyspace, sk_slice key, sk_series_found *out)
{
    SK_ASSERT(!keyspace->changing); // its writer would have a handle, which may move
    uint64_t hash = sk_hash64(0, key.data, key.size);
    handle_table *table = keyspace->caches[SK_CACHE_SERIES];
    sk_series_handle *handle = table ? slot_for(table, hash) : NULL;
    if (handle && handle->hash != hash) handle = NULL;
    if (handle) keyspace->guess = sk_guess_of(handle->row);
    bool exists = sk_tree_look_again(&keyspace->keys, key, &keyspace->guess, &out->place, &out->value);
    verify(keyspace, key, &out->place);
    if (!exists || sk_expired(out->value.meta, keyspace->clock_ms)) return SK_ABSENT;
    if (!sk_is_series(&out->value)) return SK_WRONG;
    out->handle = handle ? handle : add(table_with_room(keyspace), (sk_series_handle){.hash = hash});
    out->handle->row = sk_guess_keep(keyspace->guess);
    return SK_FOUND;
}
