// Keeps this node's users (users/users.h) up to date, changes them, and logs clients in.
//
//   access.c   a turn; closes the connections that a change has left without rights
//   spread.c   learns the table from the system space and from peers, and keeps it on disk
//   change.c   ACL SETUSER, DELUSER and LOAD, and the first users from the settings
//   login.c    passwords, and back-off after wrong ones
//
// The table is one value of the system space. A change replaces it on condition that it is still the one that the
// change was computed from.
#ifndef SK_NODE_ACCESS_ACCESS_H
#define SK_NODE_ACCESS_ACCESS_H

#include "node/access/state.h"

void sk_access_init(sk_access *access, sk_engines *engines, sk_clients *clients);
// After recovery. 0, or SK_EINVAL with `problem`: the ACL file is needed and is wrong.
int sk_access_start(sk_access *access, char *problem, size_t problem_size);
void sk_access_deinit(sk_access *access); // after the clients
void sk_access_turn(sk_access *access);   // before the cluster's and the engines'
sk_ns sk_access_deadline(const sk_access *access);

#endif
