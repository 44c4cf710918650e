// WAIT: how many other nodes have a connection's writes on disk.
//
//   ordered spaces     a leader knows this for each follower. Others go by the protocol's row
//   mergeable spaces   each peer reports how many of this node's changes it has
//
// Only linked peers count. None does after a failover that may have lost one of the writes: not until WAIT has said so,
// and the connection has written again.
#ifndef SK_NODE_ACKS_H
#define SK_NODE_ACKS_H

#include "server/command/command.h"

typedef struct sk_acks_part {
    uint32_t space;
    uint64_t position; // the commit position, or this node's change count, when WAIT began
} sk_acks_part;

typedef struct sk_acks {
    const sk_node *node;
    int64_t wanted;
    sk_ns unconfirmed; // see sk_client
    size_t count;
    sk_acks_part parts[];
} sk_acks;

sk_acks *sk_acks_begin(const sk_node *node, const sk_client *client, int64_t wanted); // sk_free it
int64_t sk_acks_count(const sk_acks *acks);
void sk_acks_answered(const sk_acks *acks, sk_client *client, int64_t count); // WAIT replies this count

#endif
