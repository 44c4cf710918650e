// How the members are doing: who is alive, the links between them, their batteries and load. This room only observes.
//
//   health.c       runs the failure detector over the peer links, and exchanges vitals
//   vitals.h       what a node says about itself
//   risk.h         whether it expects to reach a limit
//   partitions.h   who can reach whom
//
// A HEALTH frame holds a detector's message (sized; may be empty), the sender's vitals, and those of the members that
// the receiver does not hear. So vitals need no messages of their own, except to announce a change at once.
//
// The detector ticks once per idle heartbeat, if possible in a turn that happens anyway. Nothing here goes to disk.
#ifndef SK_NODE_HEALTH_HEALTH_H
#define SK_NODE_HEALTH_HEALTH_H

#include "detect/detector.h"
#include "node/health/partitions.h"
#include "node/members/members.h"

typedef struct sk_health {
    sk_env *env;
    sk_members *members;
    sk_detector detector;
    sk_member_health list[SK_NODES_MAX]; // this node first
    size_t count;
    sk_partitions partitions;
    bool logged_dead[SK_NODE_ID_MAX + 1];
    sk_risks risks;
    sk_ns ticked_at, sample_at, gauges_at;
    bool profile_given; // by NODE PROFILE, so the host is not asked
    bool stale;         // the partitions must be worked out again
    bool news;          // our vitals must be announced in this turn
    bool changed;       // for the rooms above, which reset it; set at least once a tick
} sk_health;

void sk_health_init(sk_health *health, sk_members *members);
void sk_health_deinit(sk_health *health);
void sk_health_link_changed(sk_health *health, const sk_peer *peer);
void sk_health_receive(sk_health *health, const sk_peer *peer, sk_slice payload);
void sk_health_turn(sk_health *health);
sk_ns sk_health_deadline(const sk_health *health);

// Our own vitals. The rooms above fill in disk, stopping, successor and reason.
static inline sk_vitals *sk_health_own(sk_health *health)
{
    return &health->list[0].vitals;
}

void sk_health_announce(sk_health *health);                               // queues our vitals for every peer
void sk_health_set_profile(sk_health *health, const sk_profile *profile); // NULL: ask the host again

const sk_member_health *sk_health_member(const sk_health *health, sk_node_id id); // NULL: not a member
const sk_vitals *sk_health_vitals(const sk_health *health, sk_node_id id);        // NULL: none have arrived
enum sk_liveness sk_health_verdict(const sk_health *health, sk_node_id id);
sk_link_quality sk_health_link(const sk_health *health, sk_node_id id); // zeros for this node
// It is alive, holds data, is not about to go, and has a two-way link with this node: work can be handed to it.
bool sk_health_is_available(const sk_health *health, sk_node_id id);

#endif
