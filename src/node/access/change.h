// Changes of the users. A node makes one at a time.
//
//     PREPARING --(passwords are hashed)--> PROPOSED --(applied)--> SPREADING --(it holds everywhere)--> reply
//         ^------------ another change came first ------+
//
// Each try checks the client's rights by the table that it replaces, so changes are authorised in log order.
//
// The reply is OK once all ordered spaces have applied the version (space/rights.h) and every node has the table on
// its disk. If a node does not answer, the reply names it.
#ifndef SK_NODE_ACCESS_CHANGE_H
#define SK_NODE_ACCESS_CHANGE_H

#include "node/access/state.h"

// With their arguments.
enum sk_user_change_kind {
    SK_USERS_SET,      // a name and rules
    SK_USERS_DELETE,   // names
    SK_USERS_LOAD,     // the text of an ACL file
    SK_USERS_PASSWORD, // the default user's only password; empty: it needs none
};

// Begins a wait in the client's slot. The client's last command is the one that it needs the right for.
void sk_change_users(sk_access *access, sk_client *client, uint64_t slot, enum sk_user_change_kind kind, size_t argc,
                     const sk_slice *argv);
// True if the client's own change is under way. Its connection will then be closed after the reply.
bool sk_change_closes_later(sk_access *access, const sk_client *client);

int sk_changes_start(sk_access *access, char *problem, size_t problem_size); // see sk_access_start
void sk_changes_turn(sk_access *access);
sk_ns sk_changes_deadline(const sk_access *access);
void sk_changes_deinit(sk_access *access);

#endif
