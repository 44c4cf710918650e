// How the table of users reaches this node.
//
// It comes with the system space's log. Peers also send it to each other as soon as they have it, which is faster and
// needs no majority. Only committed tables are ever sent, so the higher version always wins.
//
//   USERS frame   u32 the sender's version; u32 the version on its disk; the table, unless the receiver has it
//
// The table is kept in the file `spaces` (catalogue/catalogue_cache.h). A node without that file cannot tell whether
// there are users. It gives no access until a peer has sent a table, or it has caught up with the system space's
// leader.
#ifndef SK_NODE_ACCESS_SPREAD_H
#define SK_NODE_ACCESS_SPREAD_H

#include "node/access/state.h"

void sk_spread_start(sk_access *access);
void sk_spread_turn(sk_access *access);
bool sk_spread_is_due(const sk_access *access);
void sk_spread_receive(sk_access *access, sk_peer *peer, sk_slice frame);
// Proposes to replace the encoded table `before` (empty: none). The future, if any, gets +OK, nil or an error.
void sk_spread_propose(sk_access *access, sk_future *future, sk_slice before, sk_slice after);

#endif
