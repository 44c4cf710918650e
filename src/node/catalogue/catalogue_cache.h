// The newest catalogue that this node has seen, kept in a file.
//
//   spaces   magic, format version, node, cluster, the catalogue (catalogue.h), the users, CRC-32C;
//            replaced as .part, sync, rename, sync of folder
//
// The system space's state only comes back once a quorum has been heard. Before that, the node must already replay
// every space's records and serve the spaces that need no quorum.
//
// Crash safety:
//   opening   the file names a space before its replica writes a record. A crash in between leaves a space
//             that has promised nothing and starts afresh
//   dropping  the file drops a space before its data is freed. After a crash in between, replay skips its
//             records and the next start removes its snapshots
//
// So a replica that is new to this node may vote: the file proves that it has never promised anything. If the file is
// damaged, or missing although the log has records of created spaces, that proof is gone. Spaces found in the log then
// start without a vote and are refilled; if the log is damaged too, so do all others that are older than the damage. No
// key is routed until the catalogue has been heard again.
#ifndef SK_NODE_CATALOGUE_CACHE_H
#define SK_NODE_CATALOGUE_CACHE_H

#include "base/time.h"
#include "node/catalogue/catalogue.h"
#include "store/identity.h"
#include "store/replace.h"

enum { SK_CATALOGUE_CACHE_PASSED_OVER_MAX = 256 };

typedef struct sk_catalogue_cache {
    sk_catalogue known; // what this node routes by: from the file, then from the system space; never an older one
    uint64_t durable;   // version of the catalogue in the file
    bool absent;        // there was no file at start
    bool damaged;
    uint32_t first_new_id; // after damage: spaces from this id on were created since; 0: not known yet
    bool heard;            // a catalogue has been learnt since the start
    // Spaces with data here whose protocol is unknown. They stay closed until the next start.
    uint32_t passed_over[SK_CATALOGUE_CACHE_PASSED_OVER_MAX];
    size_t passed_over_count;
    // For cluster/unlisted.c: the catalogue according to the replayed log, up to ordered_to.
    sk_catalogue ordered;
    uint64_t ordered_to;
    bool ordered_doubtful;
    // The encoded table of users (access/spread.h). Empty: there are none. One zero byte: not known yet.
    sk_buffer users;
    uint64_t users_changes, users_writing, users_durable; // counts of sk_catalogue_cache_set_users
    // Writing
    const sk_identity *identity;
    sk_replacement file;
    uint64_t writing; // version under way; 0: none
    int error;        // of the last try
    bool is_gone;     // somebody has deleted the file
    sk_ns retry_at;
} sk_catalogue_cache;

// Reads the file at start, synchronously. 0 (also if it is missing or damaged), SK_EIO or SK_EVERSION.
int sk_catalogue_cache_load(sk_catalogue_cache *cache, sk_disk *disk, const sk_identity *identity);
void sk_catalogue_cache_deinit(sk_catalogue_cache *cache);
// Copies the catalogue if it is newer. False: it is not.
bool sk_catalogue_cache_learn(sk_catalogue_cache *cache, const sk_catalogue *catalogue);
void sk_catalogue_cache_set_users(sk_catalogue_cache *cache, sk_slice users);
static inline bool sk_catalogue_cache_has_users(const sk_catalogue_cache *cache) // in the file
{
    return cache->users_durable == cache->users_changes;
}
// Writes the file when it is behind and nothing is under way.
void sk_catalogue_cache_write(sk_catalogue_cache *cache, sk_ns now);
sk_ns sk_catalogue_cache_deadline(const sk_catalogue_cache *cache);
// The file was lost and no catalogue has been heard since, so keys cannot be routed.
static inline bool sk_catalogue_cache_lost(const sk_catalogue_cache *cache)
{
    return cache->damaged && !cache->heard;
}
bool sk_catalogue_cache_pass_over(sk_catalogue_cache *cache, uint32_t space); // false: it was already
bool sk_catalogue_cache_passes_over(const sk_catalogue_cache *cache, uint32_t space);
static inline bool sk_catalogue_cache_current(const sk_catalogue_cache *cache)
{
    return cache->durable == cache->known.version;
}
// The damaged file has not been replaced yet, so the next start would give up the votes again.
static inline bool sk_catalogue_cache_is_unmended(const sk_catalogue_cache *cache)
{
    return cache->damaged && (!cache->heard || !sk_catalogue_cache_current(cache));
}

#endif
