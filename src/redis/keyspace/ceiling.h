// How much programs may hold in a space while the site is short of memory (node/cluster/headroom.h).
//
// It binds programs at once. Each administrator, and each function that rules call, has an *account*, and is bound like a
// program once that is spent. It is charged for raising the space's *peak* above the ceiling. So what takes the place of
// expired or deleted keys costs nothing.
//
//     the ceiling          programs may not add; administrators are charged
//     one margin above     workers' scripts may not add either
//     two margins above    rules' functions are charged, and administrators' transactions across spaces, which cannot
//                          be charged, may not add. Others' leaks seldom get so far
//
// All this is replicated, but only the leader reads it, before it orders a request. The one exception is the bound on
// the site's own data, which comes and goes with the ceiling: one request may feed old series and make new ones.
#ifndef SK_REDIS_KEYSPACE_CEILING_H
#define SK_REDIS_KEYSPACE_CEILING_H

#include "redis/keyspace/data.h"
#include "redis/request.h"

#define SK_ERR_CEILING  SK_ERR_OOM " The site is short of memory: delete keys, or give its machines more"
#define SK_CEILING_PEAK "ceiling peak" // a counter

uint64_t sk_ceiling_of(const sk_keyspace *keyspace);                        // 0: there is none
uint64_t sk_ceiling_bytes(const sk_keyspace *keyspace);                     // what counts against it
bool sk_ceiling_is_exceeded(const sk_keyspace *keyspace, unsigned margins); // false without one
// Whether the site's own data has grown so much under the ceiling that no series may be added. This decides outcomes.
bool sk_ceiling_bars_new_series(const sk_keyspace *keyspace);
// Appends the entry that sets it, and empties all accounts.
void sk_ceiling_write(sk_buffer *out, const sk_keyspace *keyspace, uint64_t ceiling);

typedef struct sk_ceiling_account {
    char row[32];
} sk_ceiling_account;

sk_ceiling_account sk_ceiling_user_account(uint32_t user);
sk_ceiling_account sk_ceiling_function_account(sk_slice name);
bool sk_ceiling_is_spent(const sk_keyspace *keyspace, sk_ceiling_account account);

// About how many bytes a command, encoded, or all of a transaction, may make besides its own.
uint64_t sk_ceiling_growth(const sk_keyspace *keyspace, sk_slice request);
// The length of the longest string that one of them builds anew, as SETBIT and APPEND do for any change.
uint64_t sk_ceiling_longest_string(const sk_keyspace *keyspace, sk_slice request);
bool sk_ceiling_builds_string(const sk_command *command); // false: this one never does
// Whether a command, encoded, or one of a transaction, may add to what counts against a ceiling.
bool sk_ceiling_concerns(const sk_keyspace *keyspace, sk_slice request);
// For a request of somebody whom the ceiling binds. True: the error has been replied.
bool sk_ceiling_refuses(const sk_keyspace *keyspace, sk_slice request, sk_reply *reply);

#endif
