// Cuts a backup into chunks, and knows where those lie that are stored. A cut depends on the 64 bytes before it and not
// on its offset, so an insertion changes only the chunks around it.
#ifndef SK_CONNECTORS_BACKUP_CHUNKS_H
#define SK_CONNECTORS_BACKUP_CHUNKS_H

#include "connectors/backup/manifest.h"

// A chunk has 8 KiB on average. Smaller ones take more memory, and larger ones more of the link for each series.
enum { SK_BACKUP_CHUNK_MIN = 4096, SK_BACKUP_CHUNK_MAX = 32768 };

// The size of the first chunk. `bytes` has SK_BACKUP_CHUNK_MAX or more, or all that is left.
size_t sk_backup_cut(const uint64_t gear[256], sk_slice bytes);
void sk_backup_gear_init(uint64_t gear[256], const sk_secret *key); // a random number for each value of a byte

typedef struct sk_backup_chunk {
    uint8_t id[SK_BACKUP_CHUNK_ID_SIZE];
    uint32_t pack; // the caller's number for it; 0: none yet
    uint32_t offset : 31, is_used : 1;
} sk_backup_chunk;

// Many small hash tables, so that growing never takes twice the memory. Zeroed is empty.
typedef struct sk_backup_index {
    struct sk_backup_shard {
        sk_backup_chunk *slots;
        size_t count, capacity;
    } shards[256];
} sk_backup_index;

// Finds or adds it; the caller must then give it a pack. Valid until the next call.
sk_backup_chunk *sk_backup_index_at(sk_backup_index *index, const uint8_t id[SK_BACKUP_CHUNK_ID_SIZE]);
void sk_backup_index_deinit(sk_backup_index *index);

#endif
