// The change feed of a key space (docs/programming/messages.md): its latest changes, kept in a metadata table. Being replicated state,
// it is the same on every node and survives snapshots and restarts.
//
//     revision, index (eight bytes each, most significant first) -> fields and values, encoded as a command's arguments
//
// One log entry makes one revision. The table is empty while the feed is off. Its first entry is never delivered: it
// only marks the oldest position from which a reader misses nothing.
#ifndef SK_REDIS_KEYSPACE_FEED_H
#define SK_REDIS_KEYSPACE_FEED_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/stream.h"

#define SK_FEED_NAME "__feed__" // in XREAD; "__feed__:abc" selects the keys that begin with "abc"

enum { SK_FEED_VALUE_MAX = 4096 }; // longer strings are left out of entries. Part of the state: never changes

static inline bool sk_feed_is_on(const sk_keyspace *keyspace)
{
    return keyspace->metadata.tables[SK_TABLE_FEED].count > 0;
}

// If it is on already, only its size changes.
void sk_feed_start(sk_keyspace *keyspace, uint64_t bytes_max);
void sk_feed_stop(sk_keyspace *keyspace);
// For a restored space: its next revision comes so much later, beyond all that the history after the backup has used.
void sk_feed_skip(sk_keyspace *keyspace, uint64_t revisions);
// Is this position, from the oldest to the newest, one of those? Then `next` is the first after them.
bool sk_feed_was_skipped(const sk_keyspace *keyspace, sk_stream_id id, sk_stream_id *next);
// These do nothing while it is off.
void sk_feed_add(sk_keyspace *keyspace, const char *event, sk_slice key, const sk_key_state *before,
                 const sk_key_state *after);
void sk_feed_add_flush(sk_keyspace *keyspace);

// Zero while it is off.
sk_stream_id sk_feed_oldest(const sk_keyspace *keyspace);
sk_stream_id sk_feed_newest(const sk_keyspace *keyspace);
uint64_t sk_feed_bytes_max(const sk_keyspace *keyspace);
// Puts the cursor behind this position.
void sk_feed_seek(const sk_keyspace *keyspace, sk_stream_id id, sk_tree_cursor *cursor);
sk_stream_id sk_feed_id_of(sk_slice key);

bool sk_feed_is_name(sk_slice name);
// Is this entry for those who read the feed under this name?
bool sk_feed_selects(sk_slice name, sk_slice entry);

#endif
