#include "connectors/backup/chunks.h"

#include "base/alloc.h"
#include "base/numbers.h"

enum { WINDOW = 64, CUT_BITS = 12 };

void sk_backup_gear_init(uint64_t gear[256], const sk_secret *key)
{
    for (size_t i = 0; i < 256; i++) {
        sk_secret random = sk_secret_derive(key, "gear", sk_slice_make(&(uint8_t){(uint8_t)i}, 1));
        gear[i] = sk_get_u64(random.bytes);
    }
}

size_t sk_backup_cut(const uint64_t gear[256], sk_slice bytes)
{
    size_t end = (size_t)sk_min(bytes.size, SK_BACKUP_CHUNK_MAX);
    uint64_t hash = 0;
    for (size_t at = SK_BACKUP_CHUNK_MIN - WINDOW; at < end; at++) {
        if (!(hash >> (64 - CUT_BITS)) && at >= SK_BACKUP_CHUNK_MIN) return at;
        hash = (hash << 1) + gear[bytes.data[at]];
    }
    return end;
}

// Ids are keyed hashes, so nobody can choose them to collide.
static sk_backup_chunk *slot_of(const struct sk_backup_shard *shard, const uint8_t *id)
{
    size_t at = sk_get_u32(id + 1) % shard->capacity;
    while (shard->slots[at].pack && memcmp(shard->slots[at].id, id, SK_BACKUP_CHUNK_ID_SIZE) != 0)
        at = (at + 1) % shard->capacity;
    return &shard->slots[at];
}

static void grow(struct sk_backup_shard *shard)
{
    struct sk_backup_shard old = *shard;
    shard->capacity += shard->capacity / 4 + 8;
    shard->slots = sk_alloc_zeroed(shard->capacity * sizeof *shard->slots);
    for (size_t i = 0; i < old.capacity; i++) {
        if (old.slots[i].pack) *slot_of(shard, old.slots[i].id) = old.slots[i];
    }
    sk_free(old.slots);
}

sk_backup_chunk *sk_backup_index_at(sk_backup_index *index, const uint8_t id[SK_BACKUP_CHUNK_ID_SIZE])
{
    struct sk_backup_shard *shard = &index->shards[id[0]];
    if (shard->count >= shard->capacity / 8 * 7) grow(shard);
    sk_backup_chunk *chunk = slot_of(shard, id);
    shard->count += !chunk->pack;
    memcpy(chunk->id, id, sizeof chunk->id);
    return chunk;
}

void sk_backup_index_deinit(sk_backup_index *index)
{
    for (size_t i = 0; i < sizeof index->shards / sizeof *index->shards; i++) sk_free(index->shards[i].slots);
}
