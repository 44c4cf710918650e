// One link to each peer. Both sides keep dialling while there is none, because either may have moved or be unable to
// accept connections. The retry delays depend on the node number:
//
//     lower number    50 ms, doubling to 1 s, with jitter
//     higher number   1 s, doubling to 4 s; at once after its own start
//
// Dialling takes a peer's addresses in turn: that in our settings, that in the member table, and the one it last
// connected from, with the port from its hello. A peer without any address has to dial us.
//
// Of two connections to one peer the newer wins, since the older is probably dead. There are two exceptions: one from
// an earlier boot of the peer loses, and if both sides dialled at once, the lower number's wins. One that the same
// boot has dialled wins only once the peer uses it.
//
// A relayed link (node/relay/relay.h) is a stand-in: dialling goes on every few seconds, and any direct link wins.
//
// A site that has succeeded another also dials that one's *former members*, every 10 to 20 s, and only exchanges hellos
// (node/lineage/lineage.h). Their entries have numbers above those of nodes.
#ifndef SK_HOST_PEERS_H
#define SK_HOST_PEERS_H

#include "base/prng.h"
#include "host/link.h"
#include "host/listener.h"
#include "host/lookup.h"
#include "host/tunnel.h"
#include "server/node.h"

typedef struct sk_host sk_host;
typedef struct sk_peers sk_peers;

typedef struct sk_host_peer {
    sk_peers *peers;
    sk_node_id id;                      // 0: this entry is free
    char address[SK_ADDRESS_SIZE_MAX];  // from the member table,
    char recorded[SK_ADDRESS_SIZE_MAX]; // and where that says it was seen
    char seen[SK_ADDRESS_TEXT_MAX];     // its address according to the last link; empty: unknown
    bool is_before_level_6;             // by its last hello
    bool first;                         // when both dial at once, ours stays
    sk_link *link;                      // UP
    sk_link *trying;                    // dialled, not UP yet
    sk_tunnel *tunnel;                  // NULL: there is no circuit to it
    uint32_t tunnels_failed;            // in a row, with TLS although it is optional
    uv_timer_t retry;
    uint32_t backoff_ms;
    uint32_t attempts;
    char said[SK_LINK_WHY_MAX]; // why there is no link, as last logged
    sk_ns said_at;
    sk_lookup *lookup; // NULL: none is under way
} sk_host_peer;

struct sk_peers {
    sk_host *host;
    bool alone; // the port is not open
    sk_listener listener;
    sk_link_setup setup;
    sk_prng prng;
    bool closing;
    sk_list links; // all
    size_t count;
    sk_host_peer list[2 * SK_NODES_MAX]; // a hello may add peers a turn before the node removes the old ones
    char guesses[SK_NODES_MAX][SK_ADDRESS_SIZE_MAX]; // where any peer may be (moving.h)
    uint32_t guess_count;
    char why[SK_LINK_WHY_MAX];
};

void sk_peers_open(sk_peers *peers, sk_host *host, int listener); // -1: alone
void sk_peers_start(sk_peers *peers);
void sk_peers_close(sk_peers *peers); // run the loop afterwards to release the handles

// The node's calls (node.h).
void sk_peers_add(sk_peers *peers, sk_node_id id, const char *address, const char *seen);
void sk_peers_remove(sk_peers *peers, sk_node_id id);
void sk_peers_send(sk_peers *peers, sk_node_id peer, sk_slice frames);
void sk_peers_send_secret(sk_peers *peers, sk_node_id peer, sk_slice frames); // only over TLS; peer 0: to all
void sk_peers_cut(sk_peers *peers, sk_node_id peer, const char *why);
// Fits the retransmission timeout of its link to the round trip.
void sk_peers_measured(sk_peers *peers, sk_node_id id, sk_ns round_trip);
void sk_peers_circuit_open(sk_peers *peers, sk_node_id peer, bool dials);
bool sk_peers_circuit_input(sk_peers *peers, sk_node_id peer, sk_slice bytes);
void sk_peers_circuit_resume(sk_peers *peers, sk_node_id peer);
void sk_peers_circuit_close(sk_peers *peers, sk_node_id peer);

#endif
