#include "redis/keyspace/expiry.h"

#include "base/assert.h"

static void put_deadline(uint8_t *at, uint64_t deadline)
{
    for (int i = 0; i < SK_DEADLINE_SIZE; i++) at[i] = (uint8_t)(deadline >> (56 - 8 * i));
}

static uint64_t deadline_of(sk_slice key)
{
    SK_ASSERT(key.size >= SK_DEADLINE_SIZE);
    uint64_t deadline = 0;
    for (int i = 0; i < SK_DEADLINE_SIZE; i++) deadline = deadline << 8 | key.data[i];
    return deadline;
}

sk_slice sk_expiry_key(sk_buffer *buffer, uint64_t deadline, sk_slice name)
{
    sk_buffer_clear(buffer);
    uint8_t *at = sk_buffer_reserve(buffer, SK_DEADLINE_SIZE + name.size);
    put_deadline(at, deadline);
    if (name.size) memcpy(at + SK_DEADLINE_SIZE, name.data, name.size);
    return sk_slice_make(at, SK_DEADLINE_SIZE + name.size);
}

void sk_expiry_move(sk_tree *index, sk_buffer *buffer, sk_slice name, uint64_t from, uint64_t to)
{
    if (from == to) return;
    if (from) {
        bool was = sk_tree_remove(index, sk_expiry_key(buffer, from, name));
        SK_ASSERT(was);
    }
    if (to) {
        bool new = sk_tree_put(index, sk_expiry_key(buffer, to, name), (sk_value){0});
        SK_ASSERT(new);
    }
}

uint64_t sk_expiry_first(const sk_tree *index)
{
    sk_slice first;
    return sk_tree_at(index, 0, &first, NULL) ? deadline_of(first) : UINT64_MAX;
}

uint64_t sk_expiry_at(const sk_tree *index, uint64_t rank, sk_slice *name)
{
    sk_slice key;
    if (!sk_tree_at(index, rank, &key, NULL)) return UINT64_MAX;
    *name = sk_slice_make(key.data + SK_DEADLINE_SIZE, key.size - SK_DEADLINE_SIZE);
    return deadline_of(key);
}

bool sk_expiry_due(const sk_tree *index, uint64_t clock_ms, sk_buffer *name)
{
    sk_slice first;
    if (!sk_tree_at(index, 0, &first, NULL) || deadline_of(first) > clock_ms) return false;
    sk_buffer_clear(name);
    sk_buffer_append(name, first.data + SK_DEADLINE_SIZE, first.size - SK_DEADLINE_SIZE);
    return true;
}

uint64_t sk_expiry_due_count(const sk_tree *index, uint64_t clock_ms)
{
    if (!index->count || clock_ms == UINT64_MAX) return index->count;
    uint8_t bound[SK_DEADLINE_SIZE];
    put_deadline(bound, clock_ms + 1);
    return sk_tree_rank(index, sk_slice_make(bound, sizeof bound));
}
