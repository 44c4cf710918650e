// Links between members that cannot dial each other, through members that have the setting `relay`. The rooms above see
// a link like any other, and a changed path as a new link.
//
//   relay.c      when to take which path, and when to give it up
//   topology.h   who has direct links to whom; shortest paths; hubs
//   circuits.h   the stream of bytes under such a link
//
// The room sleeps, without memory, frames or timers, unless this node relays or hears of one that does. Programs below
// level 3 are sent nothing, so they are neither relays nor ends.
//
// Of two members without a working link, the lower opens a circuit. The host keeps dialling, and a direct link replaces
// the relayed one. One that keeps breaking or falling silent is not dialled for a while, if there is another path.
#ifndef SK_NODE_RELAY_RELAY_H
#define SK_NODE_RELAY_RELAY_H

#include "node/health/health.h"
#include "node/relay/topology.h"

typedef struct sk_relay {
    sk_health *health;
    struct sk_relay_state *state; // NULL: asleep
} sk_relay;

void sk_relay_init(sk_relay *relay, sk_health *health);
void sk_relay_deinit(sk_relay *relay);
void sk_relay_link_changed(sk_relay *relay, const sk_peer *peer);
void sk_relay_receive(sk_relay *relay, const sk_peer *peer, const sk_frame *frame); // TOPOLOGY or CIRCUIT
void sk_relay_turn(sk_relay *relay);                                                // after that of health
sk_ns sk_relay_deadline(const sk_relay *relay);

// The host's calls (node.h).
size_t sk_relay_write(sk_relay *relay, sk_node_id peer, sk_slice bytes);
void sk_relay_end(sk_relay *relay, sk_node_id peer);
bool sk_relay_shuns(const sk_relay *relay, sk_node_id peer);

// A member's place in the topology, for people. Zeros while the room sleeps, or if there is no path to it.
typedef struct sk_relay_facts {
    bool relays, hub;
    sk_id_list direct;
    sk_id_list via; // the relays of our link to it, the nearest first
} sk_relay_facts;

sk_relay_facts sk_relay_facts_of(const sk_relay *relay, sk_node_id member);

#endif
