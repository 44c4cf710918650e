// What this node can tell of each voter's fitness, from links, vitals and seats. It guards an operator's commands and
// informs status. Safety does not depend on it: raft itself proves new voters before it relies on them.
#ifndef SK_NODE_CLUSTER_VOTERS_H
#define SK_NODE_CLUSTER_VOTERS_H

#include "node/health/health.h"
#include "node/space/space.h"

// Why this member would not count in a quorum now, as words that follow "node N"; NULL: it would.
const char *sk_voter_weakness(const sk_health *health, const sk_spaces *spaces, sk_node_id id);
// It runs from a directory to which some space has not yet given the vote of its number.
bool sk_voter_awaits_seat(const sk_health *health, const sk_spaces *spaces, sk_node_id id);
// The space may have a leader, but too few of its voters can store an entry.
bool sk_voters_disks_prevent_commit(const sk_health *health, const sk_space *space);
// The witness will not elect this node, and that member's directory, which is away, may have the latest writes.
bool sk_voter_is_missed(const sk_health *health, const sk_space *space, sk_node_id id);

#endif
