// Who can reach whom, worked out from what each member says that it hears. A node that is down looks the same as one
// that is cut off, and nothing is known about the links within another side.
#ifndef SK_NODE_HEALTH_PARTITIONS_H
#define SK_NODE_HEALTH_PARTITIONS_H

#include "node/health/vitals.h"

typedef struct sk_member_health {
    sk_node_id id;
    bool votes, witness, leaving;
    bool still_votes; // it is leaving, and the others have not taken over yet
    bool known;       // `vitals` has arrived. It stays when the member is lost
    sk_vitals vitals;
    // Set by sk_partitions_update:
    bool on_our_side;  // there is a chain of two-way links to it
    bool has_majority; // it has two-way links to a majority of the voters, so it could lead
} sk_member_health;

typedef struct sk_cut {
    sk_node_id from, to; // `to` does not hear `from`
    sk_ns since;         // when this node learnt of it
} sk_cut;

// A partition lasts from the first cut until there is none. The wait for links after a start is not counted as one.
typedef struct sk_partitions {
    bool quorum; // a member on our side could lead
    sk_cut *cuts;
    size_t cut_count;
    sk_ns since;    // of the present partition
    bool was_whole; // at some time since the start, or since a member came
    size_t member_count;
    uint64_t count;             // of partitions that have ended,
    sk_ns last, longest, total; // and their lengths
} sk_partitions;

// members[0] is this node.
void sk_partitions_update(sk_partitions *partitions, sk_member_health *members, size_t count, sk_ns now);
void sk_partitions_deinit(sk_partitions *partitions);

#endif
