// Acts on the members' health: moves leadership, spares weak nodes, and prepares a stop. Each node decides only for the
// spaces that it leads and for its own vote, so the nodes need not agree.
//
//   lead.c         hand-overs, and why a node leads
//   preference.h   which of two nodes should lead
//   elections.h    counts changes of leader
//   spare.h        which follower is fed lazily; when this node gives up its vote
//   moving.h       tells clients where to go before a stop
#ifndef SK_NODE_LEAD_LEAD_H
#define SK_NODE_LEAD_LEAD_H

#include "node/cluster/cluster.h"
#include "node/health/health.h"
#include "node/lead/elections.h"

// The leadership of one space, as this node has seen it.
typedef struct sk_tenure {
    uint32_t space;
    sk_node_id leader; // the last one known
    uint64_t epoch;
    sk_ns since;
    sk_node_id predecessor;
    enum sk_handover reason; // why that one handed over; NONE: it did not
    sk_ns unrivalled_at;     // when we last led without a better node in sight
    sk_node_id tried;        // the target of our last transfer in this epoch
    sk_ns retry_at;
    sk_policy policy;       // as the replica has it
    sk_elections elections; // of all tenures so far
} sk_tenure;

typedef struct sk_lead {
    sk_env *env;
    sk_health *health;
    sk_cluster *cluster;
    sk_tenure *tenures; // in the order of the spaces
    size_t count;
    sk_ns successor_until; // how long our vitals name a successor
    sk_node_id lazy;       // the follower that is fed lazily where we lead; 0: none
    sk_ns lazy_since;
    bool draining;
    sk_ns drain_until, drain_look_at;
} sk_lead;

void sk_lead_init(sk_lead *lead, sk_health *health, sk_cluster *cluster);
void sk_lead_deinit(sk_lead *lead);
void sk_lead_turn(sk_lead *lead); // before the cluster's turn, which resets status_changed
sk_ns sk_lead_deadline(const sk_lead *lead);

// Begins to hand over all spaces and to send clients away. `draining` ends when that is done, or after drain_timeout.
void sk_lead_drain(sk_lead *lead);
// Why this node cannot hand a space to that one now, as the end of a sentence about it; NULL if it can.
const char *sk_lead_obstacle(const sk_lead *lead, const sk_space *space, sk_node_id to);
// Only those obstacles that come from a protocol in which not every voter may lead.
const char *sk_lead_exclusion(const sk_space *space, sk_node_id to);
// Begins to hand over a space that this node leads. The protocol gives up after election_max.
void sk_lead_transfer(sk_lead *lead, sk_space *space, sk_node_id to, enum sk_handover reason);

const sk_tenure *sk_lead_tenure(const sk_lead *lead, const sk_space *space); // NULL: its present leader is not known
enum { SK_LEAD_WHY_MAX = 200 };
void sk_lead_why(const sk_lead *lead, const sk_space *space, char *out, size_t size); // for people

#endif
