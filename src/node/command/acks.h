// WAIT: how many other nodes have on disk what a connection has written so far.
//
//   ordered spaces     a leader knows it of every follower. Elsewhere only that much is certain: an answered write is on a majority's disks,
//                      and the leader, to which there is a link, is one of them
//   mergeable spaces   each peer says how much of this node's changes it has on disk
//
// Only nodes to which there is a link count: with all others dead nobody can say what they still have.
#ifndef SK_NODE_ACKS_H
#define SK_NODE_ACKS_H

#include "node/command/command.h"

typedef struct sk_acks_part {
    uint32_t space;
    uint64_t position; // of it, or of this node's changes in it, when it was asked
} sk_acks_part;

typedef struct sk_acks {
    const sk_node *node;
    int64_t wanted;
    size_t count;
    sk_acks_part parts[];
} sk_acks;

sk_acks *sk_acks_begin(const sk_node *node, const sk_client *client, int64_t wanted); // sk_free it
int64_t sk_acks_count(const sk_acks *acks);

#endif
