// A participant of two-phase commit. Its state is in the key space's metadata, and so in its snapshots and its digest:
//
//     PREPARED   id, part -> the PREPARE step, and the clock when it was applied
//     LOCKED     key -> id, part
//     CLAIMED    the keys that the oldest waiting request needs
//
// Invariants:
//   1. A key is locked exactly if a prepared part names it, or a key that its type links it to. PREPARE takes all its
//      locks or none.
//   2. Nothing but COMMIT reads or changes a locked key, and expiry does not remove it.
//   3. COMMIT runs at the clock of its PREPARE and is not admitted again. So all that PREPARE has checked (watches,
//      fencing tokens, room) still holds, and a vote cannot be taken back.
//
// The claim only provides fairness: while it lasts, younger PREPAREs do not take its keys.
#ifndef SK_REDIS_COMMIT_PREPARED_H
#define SK_REDIS_COMMIT_PREPARED_H

#include "redis/commit/step.h"
#include "redis/keyspace/data.h"

enum { SK_PREPARED_BYTES_MAX = 16 * 1024 * 1024 }; // of a space; further PREPAREs wait. Decides outcomes: never changes

// Applies PREPARE, COMMIT, ABORT or CLAIM, and appends one reply.
void sk_prepared_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice bytes, sk_buffer *out);
// For participants of one key: gives `to` the lock and the part that `from` has for it, or none if `from` is NULL.
void sk_prepared_mirror(sk_keyspace *to, sk_slice key, const sk_keyspace *from);

static inline uint64_t sk_prepared_count(const sk_keyspace *keyspace)
{
    return keyspace->metadata.tables[SK_TABLE_PREPARED].count;
}

bool sk_prepared_conflicts(const sk_keyspace *keyspace, sk_slice request, unsigned level); // the slow path of the next
// Must this entry, ordered at `level`, wait for a lock?
static inline bool sk_prepared_blocks_entry(const sk_keyspace *keyspace, sk_slice request, unsigned level)
{
    return sk_prepared_count(keyspace) && sk_prepared_conflicts(keyspace, request, level);
}

// Likewise for a command or transaction about which this node decides alone.
static inline bool sk_prepared_blocks(const sk_keyspace *keyspace, sk_slice request)
{
    return sk_prepared_blocks_entry(keyspace, request, SK_LEVEL);
}

bool sk_prepared_has(const sk_keyspace *keyspace, const sk_commit_id *id, uint8_t part);
// The PREPARE step with this index; borrowed until the next change. False: there are not so many.
bool sk_prepared_at(const sk_keyspace *keyspace, uint64_t index, sk_commit_step *out);
bool sk_prepared_has_prefix(const sk_keyspace *keyspace, sk_slice prefix); // does a locked key begin so?

#endif
