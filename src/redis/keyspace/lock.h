// A lock: a string at the lock's name, so it is routed, saved, expired and deleted as any key is.
//
//     "LOCK", then varints: how many may hold it; for each holder, oldest first: token, deadline, size of owner, owner
//
// Deadlines are in the space's clock. The key's own deadline is the latest of them; a holder whose deadline has passed
// is left out when the lock is read.
#ifndef SK_REDIS_KEYSPACE_LOCK_H
#define SK_REDIS_KEYSPACE_LOCK_H

#include "redis/keyspace/data.h"

enum { SK_LOCK_HOLDERS_MAX = 256, SK_LOCK_OWNER_MAX = 256 }; // decide outcomes: never change

typedef struct sk_lock_holder {
    uint64_t token, deadline;
    sk_slice owner; // borrowed until the next write; may be empty
} sk_lock_holder;

typedef struct sk_lock {
    uint64_t limit;
    size_t count;
    sk_lock_holder holders[SK_LOCK_HOLDERS_MAX];
} sk_lock;

// An absent key is a lock without holders. False: the key holds something else; the error has been replied.
bool sk_lock_read(const sk_keyspace *keyspace, sk_slice name, sk_lock *out, sk_reply *reply);
void sk_lock_write(sk_keyspace *keyspace, sk_slice name, const sk_lock *lock); // without holders: removes the key
sk_lock_holder *sk_lock_holder_of(sk_lock *lock, int64_t token);               // NULL: none
// Does this token (as a client wrote it) hold the lock now? False: the error has been replied.
bool sk_lock_check(const sk_keyspace *keyspace, sk_slice name, sk_slice token, sk_reply *reply);

#endif
