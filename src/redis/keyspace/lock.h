// A lock: a hash at the lock's name, so it is routed, saved and deleted as any key is. Each holder is a field that
// expires with its lease, which also wakes those who wait:
//
//     token in decimal -> "LOCK limit owner"
#ifndef SK_REDIS_KEYSPACE_LOCK_H
#define SK_REDIS_KEYSPACE_LOCK_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/standing.h"
#include "redis/request.h"

enum { SK_LOCK_HOLDERS_MAX = 256, SK_LOCK_OWNER_MAX = 256 }; // decide outcomes: never change

typedef struct sk_lock_holder {
    uint64_t token, deadline;
    sk_slice owner; // borrowed until the next write; may be empty
} sk_lock_holder;

typedef struct sk_lock {
    uint64_t limit;
    size_t count;
    sk_lock_holder holders[SK_LOCK_HOLDERS_MAX]; // by deadline
} sk_lock;

// An absent key is a lock without holders. False: the key holds something else; the error has been replied.
bool sk_lock_read(sk_keyspace *keyspace, sk_slice name, sk_lock *out, sk_reply *reply);
bool sk_lock_find(sk_keyspace *keyspace, sk_slice name, sk_lock *out); // the same, without a reply
// Adds or changes a holder of a lock that has been read; a deadline that has passed removes it.
void sk_lock_put(sk_keyspace *keyspace, sk_slice name, uint64_t limit, const sk_lock_holder *holder);
sk_lock_holder *sk_lock_holder_of(sk_lock *lock, int64_t token); // NULL: none
uint64_t sk_lock_room(sk_keyspace *keyspace, sk_slice name);     // for how many more, at least; 0 only if it is full
bool sk_lock_is_held(sk_keyspace *keyspace, sk_slice name);
// Does this token (as a client wrote it) hold the lock now? False: the error has been replied.
bool sk_lock_check(sk_keyspace *keyspace, sk_slice name, sk_slice token, sk_reply *reply);

// Replies as HOLDERS does. `left_ms` says how long a standing lease has left; if NULL, each counts as just renewed.
typedef uint64_t sk_standing_left(const void *owner, const sk_standing_lease *lease);
void sk_lock_reply_holders(const sk_keyspace *keyspace, sk_slice name, sk_lock *lock, uint64_t now_ms,
                           sk_standing_left *left_ms, const void *owner, sk_reply *reply);

#endif
