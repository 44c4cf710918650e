// Compares one space's digest with each peer's.
//
// Two digests can be compared only if they have the same *stamp*, which names what the replica has applied: a position
// in an ordered space, a version vector in a mergeable one. Idle replicas have the same stamp. Busy ones rarely do, so
// in an ordered space a checkpoint entry makes every replica note its digest at one position. A peer that shows no
// matching stamp in time counts as not compared.
//
// Mergeable replicas with one stamp can differ after a backup was put back, and their protocol repairs that. So a
// difference counts only if both say that their repairs have not helped. Until then they count as not compared.
//
//   DIGEST frame   empty: a question. Else stamp u64 and digest u64, of now and then of the last checkpoint.
//                  A mergeable space has no checkpoints: it gives the first pair again if its repairs have not helped
#ifndef SK_NODE_SCRUB_COMPARE_H
#define SK_NODE_SCRUB_COMPARE_H

#include "node/engine/engine.h"

typedef struct sk_stamped_digest {
    uint64_t stamp; // 0: there is nothing to compare
    uint64_t digest;
} sk_stamped_digest;

typedef struct sk_compared_peer {
    sk_node_id id;
    bool compared, equal;
    bool repairing; // it was seen to differ while repairs were left
    sk_stamped_digest theirs;
} sk_compared_peer;

typedef struct sk_comparison {
    uint64_t from; // checkpoints before this position are too old
    unsigned rounds;
    bool moving, checkpoint_ordered; // a peer has answered with another stamp; what was done about it
    sk_compared_peer peers[SK_MEMBERS_MAX];
    size_t count;
} sk_comparison;

void sk_comparison_begin(sk_comparison *comparison, const sk_space *space);
// Asks the peers that have not been compared yet. False: none is left, or they have been asked often enough.
bool sk_comparison_ask(sk_comparison *comparison, sk_space *space);
void sk_comparison_answer(const sk_space *space, sk_node_id to);
void sk_comparison_hear(sk_comparison *comparison, const sk_space *space, sk_node_id from, sk_slice answer);
// Do more than half of all replicas have one digest that is not ours?
bool sk_comparison_outvoted(const sk_comparison *comparison, const sk_space *space);
// A replica that discards its copy has no vote until it is refilled. Can the other voters commit meanwhile?
bool sk_comparison_others_suffice(const sk_comparison *comparison, const sk_space *space);

#endif
