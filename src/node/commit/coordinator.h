// Drives two-phase commits (docs/internals/commit.md): those of this node's clients, and those that other nodes have left behind.
// It stores nothing. Every step is a proposal, which takes effect once and is answered when it is replicated.
//
//     QUEUED --> PREPARING --> DECIDING --> COMMITTING --> FORGETTING
//                    |            |          ^      ^
//                    v            |          |      | a decision
//                 ABORTING <------+---- RESOLVING <-+- SUSPECTED      (recovery.h)
//                                              a prepared part
//
// Invariants:
//   1. Parts are prepared one after another, in the plan's order, so no two transactions wait for each other.
//   2. DECIDE is sent only after every part has voted yes.
//   3. Once DECIDE may have been applied, COMMIT and ABORT are sent only on the system space's answer.
//   4. FORGET is sent only after every part has confirmed its COMMIT, or its space has been dropped.
//   5. A client's transaction waits for a participant no longer than request-timeout, so a sick one fills no places.
//
// After any other answer the transaction is left to recovery. One that only reads skips the decision.
//
// The rest of this room: plan.h splits a transaction into parts, recovery.h finds unfinished ones, and locked.h retries
// ordinary requests that meet their locks.
#ifndef SK_NODE_COMMIT_COORDINATOR_H
#define SK_NODE_COMMIT_COORDINATOR_H

#include "data/tree.h"
#include "node/commit/plan.h"
#include "node/engine/engine.h"
#include "redis/commit/step.h"

typedef struct sk_coordinator {
    sk_env *env;
    sk_spaces *spaces;
    sk_list list; // of transactions, oldest first
    size_t own_count, suspect_count, bytes;
    uint64_t number; // the last one given out
    // Key hash, arrival -> nothing. This node's transactions on one key start one at a time, in order.
    sk_tree queues;
    sk_tree_garbage garbage;
    bool queues_changed;
    uint64_t committed, aborted, recovered, lost_parts; // for INFO
} sk_coordinator;

void sk_coordinator_init(sk_coordinator *coordinator, sk_env *env, sk_spaces *spaces);
void sk_coordinator_deinit(sk_coordinator *coordinator);
// Takes the plan and answers the slot in a later turn. Or returns why not, and has taken nothing.
const char *sk_coordinator_begin(sk_coordinator *coordinator, sk_plan *plan, sk_client *client, uint64_t slot);
// Finishes a decision, or one prepared part, if this node still sees it at `at`. May take the plan.
void sk_coordinator_suspect(sk_coordinator *coordinator, const sk_commit_id *id, sk_plan *plan, bool decided, sk_ns at);
void sk_coordinator_turn(sk_coordinator *coordinator);
sk_ns sk_coordinator_deadline(const sk_coordinator *coordinator);
sk_ns sk_coordinator_longest(const sk_coordinator *coordinator); // that a client's transaction has had its place
bool sk_coordinator_is_idle(const sk_coordinator *coordinator);  // no client waits

#endif
