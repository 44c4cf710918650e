// How much programs may hold in a space while the site is short of memory (node/cluster/headroom.h).
//
// The ceiling is replicated, but decides no outcome: only the leader reads it, before it orders a program's request.
#ifndef SK_REDIS_KEYSPACE_CEILING_H
#define SK_REDIS_KEYSPACE_CEILING_H

#include "redis/keyspace/data.h"
#include "redis/request.h"

#define SK_ERR_CEILING SK_ERR_OOM " The site is short of memory: delete keys, or give its machines more"

uint64_t sk_ceiling_of(const sk_keyspace *keyspace);      // 0: there is none
uint64_t sk_ceiling_bytes(const sk_keyspace *keyspace);   // what counts against it
bool sk_ceiling_is_exceeded(const sk_keyspace *keyspace); // false without one
void sk_ceiling_write(sk_buffer *out, uint64_t ceiling);  // appends the entry that sets it

// For a program's command, encoded, or each of its transaction. True: the error has been replied.
bool sk_ceiling_refuses(const sk_keyspace *keyspace, sk_slice request, sk_reply *reply);

#endif
