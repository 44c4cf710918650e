// Finds prepared parts and decisions that their coordinator has not finished, and hands them to this node's.
//
// Every node looks at its own replicas, eight times per request-timeout, and only while they hold any. A space's leader
// acts after half of request-timeout, or at once if it has no link to the coordinator. Other nodes act a little later.
// Acting early or twice is safe: at worst it aborts a transaction that could have committed.
#ifndef SK_NODE_COMMIT_RECOVERY_H
#define SK_NODE_COMMIT_RECOVERY_H

#include "node/commit/coordinator.h"

typedef struct sk_commit_recovery {
    sk_coordinator *coordinator;
    sk_ns sweep_at; // SK_NEVER: nothing is unfinished
} sk_commit_recovery;

// Once a turn, after the engines.
void sk_commit_recovery_turn(sk_commit_recovery *recovery, const sk_engines *engines);
// The decisions in the system space, or the prepared parts in another, as this node has them.
uint64_t sk_commit_unfinished(const sk_space *space);
uint64_t sk_commit_unfinished_total(const sk_spaces *spaces);

#endif
