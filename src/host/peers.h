// The other nodes: one link to each. Both sides dial whenever there is none, for ever: a node may have moved where
// nobody finds it, or be unable to be dialled at all.
//
//     lower number    50 ms after a link is lost, doubling to 1 s, with jitter
//     higher number   1 s, doubling to 4 s; at its own start at once, so that nobody waits out a back-off for it
//
// A peer is dialled where the settings say, and in turn where it last came from: its own hello says at which port it
// waits.
//
// Two connections to the same peer: the newer one stays unless it comes from an older start of the peer (the old one is
// most likely dead, and only we do not know yet), or both dialled at once: then that of the lower number.
#ifndef SK_HOST_PEERS_H
#define SK_HOST_PEERS_H

#include "base/prng.h"
#include "host/link.h"
#include "host/listener.h"
#include "node/node.h"

typedef struct sk_host sk_host;
typedef struct sk_peers sk_peers;

typedef struct sk_host_peer {
    sk_peers *peers;
    sk_node_id id;
    char address[SK_ADDRESS_SIZE_MAX]; // as configured
    char seen[SK_ADDRESS_TEXT_MAX];    // where it waits as of its last link; empty: not known
    bool first;                        // when both dial at once, ours stays
    sk_link *link;                     // UP
    sk_link *trying;                   // dialled, not UP yet
    uv_timer_t retry;
    uint32_t backoff_ms;
    uint32_t attempts;
    char said[SK_LINK_WHY_MAX]; // why there is no link, as last logged
    sk_ns said_at;
    uv_getaddrinfo_t lookup;
    bool looking;
} sk_host_peer;

struct sk_peers {
    sk_host *host;
    bool alone; // no port, nobody to dial
    sk_listener listener;
    sk_link_setup setup;
    sk_prng prng;
    bool closing;
    uint32_t handshakes; // accepted, no hello yet
    sk_list links;       // all
    size_t count;
    sk_host_peer list[SK_FOUNDERS_MAX];
    char why[SK_LINK_WHY_MAX];
};

void sk_peers_open(sk_peers *peers, sk_host *host, int listener); // -1: alone
void sk_peers_start(sk_peers *peers);
void sk_peers_close(sk_peers *peers); // the loop must run until it has let go

// The node's calls (node.h).
void sk_peers_send(sk_peers *peers, sk_node_id peer, sk_slice frames);
void sk_peers_cut(sk_peers *peers, sk_node_id peer, const char *why);

#endif
