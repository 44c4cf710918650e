// What this node knows of the cluster's spaces, on its own disk: the newest catalogue it has seen applied.
//
//   spaces   magic, format version, node, cluster, the catalogue (catalogue.h), CRC-32C; replaced as .part, sync, rename, sync of folder
//
// Why beside the system space's log: applied state comes back only after a quorum has been heard, and before that the
// records of every space must already be replayed to its replica, and spaces that need no quorum must serve.
//
// Order of things, and what a crash leaves:
//   opening   the file names the space, durably, before its replica writes its first record. A crash between leaves a space without
//             records: it has promised nothing, and begins as a fresh one
//   dropping  the file no longer names it, durably, before anything of it is given back. A crash between leaves records and
//             snapshots that nobody asks for: records of unknown spaces are passed over at replay, ids are never used again, and
//             leftover snapshots are removed at the next start
//
// May a replica that this node never had vote? Yes: the file says that no replica of that space was ever opened here,
// so nothing was promised here in its name, and an empty log without a vote is the truth. That stands on the file: when
// it is damaged, or gone while the log has records of created spaces, every space found in the log (and, if the log is
// damaged too, every other that is not newer than the damage) begins as after damage, without a vote, and refills
// (sk_catalogue_cache.damaged). Which protocol a space has its records and snapshots say too; what the list alone says
// (names, prefixes) is not known until the catalogue is heard, and no key is routed before: a key that belongs
// elsewhere would seem to be absent. A node whose whole disk was lost has no say before the log gives its new directory
// the seat.
#ifndef SK_NODE_CATALOGUE_CACHE_H
#define SK_NODE_CATALOGUE_CACHE_H

#include "base/time.h"
#include "node/catalogue/catalogue.h"
#include "store/disk.h"
#include "store/identity.h"

enum { SK_CATALOGUE_CACHE_PASSED_OVER_MAX = 256 };

typedef struct sk_catalogue_cache {
    sk_catalogue known; // what this node routes by: from the file, then from the system space; never an older one
    uint64_t durable;   // version of the catalogue in the file
    bool absent;        // there was no file at start
    bool damaged;
    uint32_t first_new_id; // after damage: spaces from this id on were created since; 0: not known yet
    bool heard;            // a catalogue came since the start
    // Spaces that left something here which does not say their protocol: neither read nor opened in this life.
    uint32_t passed_over[SK_CATALOGUE_CACHE_PASSED_OVER_MAX];
    size_t passed_over_count;
    // found.c: what the system space's log ordered up to this position.
    sk_catalogue ordered;
    uint64_t ordered_to;
    bool ordered_doubtful;
    // Writing
    sk_disk *disk;
    const sk_identity *identity;
    sk_disk_request request;
    sk_buffer bytes;
    uint64_t writing; // version under way; 0: none
    int step;
    int error; // of the last try
    sk_ns retry_at;
} sk_catalogue_cache;

// Synchronously, at start. 0 (a file that is damaged, another node's or missing is 0 too), SK_EIO, SK_EVERSION.
int sk_catalogue_cache_load(sk_catalogue_cache *cache, sk_disk *disk, const sk_identity *identity);
void sk_catalogue_cache_deinit(sk_catalogue_cache *cache);
// A newer catalogue was applied: it is copied. False: not newer.
bool sk_catalogue_cache_learn(sk_catalogue_cache *cache, const sk_catalogue *catalogue);
// Writes the file when it is behind and nothing is under way.
void sk_catalogue_cache_write(sk_catalogue_cache *cache, sk_ns now);
sk_ns sk_catalogue_cache_deadline(const sk_catalogue_cache *cache);
// Nothing is known yet of which keys belong where.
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

#endif
