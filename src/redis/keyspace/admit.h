// Whether the commands of an EXEC run at all. This is decided before the first one, so that it is all or none:
//
//     a watched key has changed                         nil
//     an IFTOKEN among them names a lost lock           STALE
//     the space is full, and one of them adds memory    EXECABORT
#ifndef SK_REDIS_KEYSPACE_ADMIT_H
#define SK_REDIS_KEYSPACE_ADMIT_H

#include "redis/command.h"
#include "redis/keyspace/data.h"
#include "redis/transaction.h"

// True: its watches have been taken off `transaction`, and the rest is to run. False: the reply has been appended.
bool sk_keyspace_admit(sk_keyspace *keyspace, const sk_command_context *context, sk_transaction *transaction,
                       sk_reply *reply);

// ---- Results ----

// A command that makes far more than its arguments must not take the room that a protected space keeps for sensors.
// These decide outcomes.
#define SK_ERR_KEPT_FOR_SENSORS \
    SK_ERR_OOM " The rest of this space is kept for sensors: delete keys, or raise its memory-max"

// What the keys of programs take of a protected space, and 0 elsewhere. Its time grows with the site's streams.
uint64_t sk_keyspace_programs_bytes(const sk_keyspace *keyspace);

// False: the error has been replied.
bool sk_admit_bytes(sk_command_call *call, uint64_t more);
bool sk_admit_value(sk_command_call *call, sk_slice key, const sk_value *value); // in place of the key's own
// Stores a command's result, and replies its length or the error. It takes over the reference.
void sk_admit_result(sk_command_call *call, sk_slice key, enum sk_key_type type, sk_branch *result);

#endif
