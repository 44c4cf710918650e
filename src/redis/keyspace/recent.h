// When small collections are packed (packed.h). Commands work on trees, so a collection is unpacked when it is used,
// and packed again some commands later. A busy key is therefore a tree nearly all the time and pays little.
//
// keyspace->recent has the keys that were used since the last packing:
//
//     key -> branch     it was read: it is still packed, and this is a copy as trees
//     key -> nothing    it was written, and may be small enough to pack
#ifndef SK_REDIS_KEYSPACE_RECENT_H
#define SK_REDIS_KEYSPACE_RECENT_H

#include "redis/keyspace/data.h"

// The trees of the collection that was found at a key, to be read until the command ends or writes that key. NULL: the
// value is no collection. Nothing that was borrowed from the key space moves.
sk_branch *sk_recent_branch(sk_keyspace *keyspace, sk_slice key, const sk_value *value);
// Replaces the packed value at a key by its trees.
void sk_recent_unpack(sk_keyspace *keyspace, sk_slice key, const sk_value *value);
// This value is about to be replaced or removed.
void sk_recent_forget(sk_keyspace *keyspace, sk_slice key, const sk_value *old);
// This value is written at the key.
void sk_recent_note(sk_keyspace *keyspace, sk_slice key, const sk_value *value);
// Called between commands. Packs what was written and drops the copies, if that is due.
void sk_recent_pack(sk_keyspace *keyspace);

#endif
