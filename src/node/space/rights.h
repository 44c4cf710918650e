// The second check of a request's rights, at the place where it takes effect (docs/manual/users.md).
//
// Users live in the system space's log, so replicas of another space know different versions of them at the same
// position. Therefore the leader decides, as it does for time and randomness:
//
//   1. A request carries its user, and the version of the users by which its node checked it (sk_caller).
//   2. If the leader has a newer version, it checks the request again. In place of one that fails, it orders the error.
//   3. Before that, it says in the log by which version it checks, once per term and version (controls.h).
//   4. Replicas refuse the entries of a leader whose version is older than one that the log has named before.
//
// So once a version is in a space's log, nothing behind it there runs under older rights. While there are no users,
// none of this writes or sends a byte.
#ifndef SK_NODE_SPACE_RIGHTS_H
#define SK_NODE_SPACE_RIGHTS_H

#include "node/space/space.h"

// A quick test: false if a request of this caller needs no second check.
static inline bool sk_space_doubts(const sk_space *space, sk_caller caller)
{
    return caller.user != SK_USER_NODE &&
           (caller.version < space->all->users->table.version || caller.version < space->controls.users_version);
}

// Checks an encoded command or transaction that came in at node `origin`. False: the error has been appended.
bool sk_space_allows(const sk_space *space, sk_caller caller, sk_node_id origin, sk_slice command, sk_buffer *refusal);
// The same for a call from a script. `refusal` may be NULL: then it is only a question, and nothing is logged.
bool sk_space_allows_call(const sk_space *space, const sk_envelope *script, const sk_request *call, sk_reply *refusal);
// The only check of the command inside a SPACE CALL.
bool sk_space_allows_request(const sk_space *space, sk_caller caller, const sk_request *request, sk_reply *refusal);
// For a read that only this node answers: sets `user_may`.
void sk_space_lend_rights(const sk_space *space, sk_command_context *context);

#endif
