// Who belongs to the cluster, and this node's links to them. No other room keeps a list of members or works out what a
// majority is. A *peer* is a member other than this node. The host hears of peers from here (peer_added), replicas get
// the list when they open, and spaces keep state for a peer, by its id, from its first link on.
//
//   members.c      the list, links coming and going, frames in and out
//   send_queue.h   what waits to be sent to one peer
//   handshake.h    whether to accept a new link
//   wall.h         the time of day according to the members' clocks
#ifndef SK_NODE_MEMBERS_MEMBERS_H
#define SK_NODE_MEMBERS_MEMBERS_H

#include "node/env/env.h"
#include "node/members/send_queue.h"

typedef struct sk_own_wall {
    bool known;
    int64_t ahead_ms; // wall clock minus monotonic clock, at the last reading
    uint32_t sets;    // how often the wall clock has jumped since the start
    sk_ns warned;     // when we last logged that it is wrong; 0: never
} sk_own_wall;

typedef struct sk_peer_wall {
    bool known;
    int64_t ahead_ms; // its wall clock minus ours
    uint64_t sets;    // its sk_own_wall.sets plus 1; 0: no reading on this link yet
} sk_peer_wall;

typedef struct sk_peer {
    sk_node_id id;
    char client_address[SK_HELLO_ADDRESS_MAX];
    uint16_t feature_level; // of its latest hello
    bool linked;
    char why[200];      // why there is no link; empty: unknown
    sk_mark mark;       // identifies the data directory at the other end of the latest link
    uint64_t boot;      // that directory's latest boot number
    sk_ns down_at;      // when the latest link was lost
    sk_ns others_until; // another directory may have been linked under this id until then
    sk_send_queue queue;
    sk_unfinished parts;
    sk_peer_wall wall;
    uint32_t told_sets; // sk_own_wall.sets when we last sent it our wall time
} sk_peer;

typedef struct sk_members {
    sk_env *env;
    sk_founder list[SK_FOUNDERS_MAX]; // including this node
    uint32_t count;
    uint32_t announced; // how many of them the host has been told about
    sk_peer peers[SK_FOUNDERS_MAX];
    size_t peer_count;
    sk_own_wall wall;
} sk_members;

void sk_members_init(sk_members *members, sk_env *env);
void sk_members_deinit(sk_members *members);
void sk_members_announce(sk_members *members);                // tells the host about new peers; once a turn
sk_peer *sk_members_peer(sk_members *members, sk_node_id id); // NULL: not a peer
uint32_t sk_members_majority(const sk_members *members);
uint32_t sk_members_linked(const sk_members *members); // the number of peers with a link

// ---- Links ----

void sk_peer_up(sk_members *members, sk_peer *peer, const sk_hello *hello);
void sk_peer_down(sk_members *members, sk_peer *peer); // drops what was queued
bool sk_peer_linked(const sk_members *members, sk_node_id id);

// ---- Frames ----

// Handles a flow control frame. False: the frame is of another kind.
bool sk_peer_flow_control(sk_members *members, sk_peer *peer, const sk_frame *frame);
// Queues a frame for the end of the turn. It is dropped if the peer has no link.
void sk_peer_queue(sk_members *members, sk_node_id to, enum sk_frame_kind kind, uint32_t space, sk_slice payload,
                   bool urgent);
// Frames queued before this time have arrived or are lost. Later ones may still be on their way.
sk_ns sk_peer_arrived(const sk_members *members, sk_node_id id);
// Sends urgent frames now, ahead of some long piece of work. Does nothing outside a turn.
void sk_peers_hurry(sk_members *members);
// Drops queued bulk frames, so that a deposed leader's log does not delay what it forwards to its successor.
void sk_peers_forget(sk_members *members, enum sk_frame_kind kind, uint32_t space);
void sk_peers_flush(sk_members *members); // at the end of a turn
sk_ns sk_peers_deadline(const sk_members *members);

#endif
