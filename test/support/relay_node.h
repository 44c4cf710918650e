// The room node/relay of node 3 among the members 1 to 6, with a host that notes what it is asked to do. Member 6 runs
// a program of the first level.
#ifndef SK_TEST_SUPPORT_RELAY_NODE_H
#define SK_TEST_SUPPORT_RELAY_NODE_H

#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "node/relay/circuits.h"
#include "node/relay/relay.h"

enum { SELF = 3, OLD = 6, MEMBERS = 6 };
enum { OPEN = 1, DATA, CREDIT, CLOSE };

typedef struct relay_node {
    sk_node_host host;
    sk_log_sink sink;
    sk_env env;
    sk_members members;
    sk_health health;
    sk_relay relay;
    struct {
        size_t topologies, circuits[CLOSE + 1]; // frames sent to it, by kind
        size_t input;                           // bytes from its circuit
        bool open, resumed;
    } peers[MEMBERS + 1];
} relay_node;

static inline void on_send(sk_node_host *host, sk_node_id to, sk_slice frames)
{
    relay_node *node = (relay_node *)host;
    sk_frame frame;
    for (size_t used = 0; sk_frame_parse(frames, &frame, &used) == 1;
         frames = sk_slice_make(frames.data + used, frames.size - used)) {
        if (frame.kind != SK_FRAME_TOPOLOGY && frame.kind != SK_FRAME_CIRCUIT) continue;
        SK_ASSERT(to != OLD && !sk_members_peer(&node->members, to)->relayed);
        if (frame.kind == SK_FRAME_TOPOLOGY) node->peers[to].topologies++;
        else node->peers[to].circuits[frame.payload.data[0]]++;
    }
}

static inline void on_cut(sk_node_host *host, sk_node_id peer, const char *why) {}

static inline void on_open(sk_node_host *host, sk_node_id peer, bool dials)
{
    SK_ASSERT(peer && peer <= MEMBERS && peer != SELF && dials == (peer > SELF));
    SK_ASSERT(!((relay_node *)host)->peers[peer].open);
    ((relay_node *)host)->peers[peer].open = true;
}

static inline bool on_input(sk_node_host *host, sk_node_id peer, sk_slice bytes)
{
    SK_ASSERT(((relay_node *)host)->peers[peer].open && bytes.size <= SK_CIRCUIT_WINDOW);
    ((relay_node *)host)->peers[peer].input += bytes.size;
    return true;
}

static inline void on_resume(sk_node_host *host, sk_node_id peer)
{
    ((relay_node *)host)->peers[peer].resumed = true;
}

static inline void on_close(sk_node_host *host, sk_node_id peer)
{
    SK_ASSERT(((relay_node *)host)->peers[peer].open);
    ((relay_node *)host)->peers[peer].open = false;
}

static inline void on_log(sk_log_sink *sink, enum sk_log_level level, const char *line) {}

static inline void link_down(relay_node *node, sk_node_id id)
{
    sk_peer *peer = sk_members_peer(&node->members, id);
    if (!peer || !peer->linked) return;
    sk_peer_down(&node->members, peer);
    sk_health_link_changed(&node->health, peer);
    sk_relay_link_changed(&node->relay, peer);
}

static inline void link_up(relay_node *node, sk_node_id id, bool relayed)
{
    sk_peer *peer = sk_members_peer(&node->members, id);
    if (!peer) return;
    link_down(node, id);
    peer->relayed = relayed;
    sk_peer_up(&node->members, peer, &(sk_hello){.node = id, .feature_level = id == OLD ? SK_LEVEL_FIRST : SK_LEVEL});
    sk_health_link_changed(&node->health, peer);
    sk_relay_link_changed(&node->relay, peer);
}

// It has direct links to 2, 4 and 6.
static inline relay_node *relay_node_open(bool relays)
{
    static const sk_node_host_ops ops = {.peer_send = on_send,
                                         .peer_cut = on_cut,
                                         .circuit_open = on_open,
                                         .circuit_input = on_input,
                                         .circuit_resume = on_resume,
                                         .circuit_close = on_close};
    relay_node *node = sk_alloc_zeroed(sizeof *node);
    node->host.ops = &ops;
    node->sink = (sk_log_sink){.write = on_log, .level = SK_LOG_ERROR};
    node->env = (sk_env){
        .identity = {.node = SELF, .founder_count = MEMBERS}, .host = &node->host, .sink = &node->sink, .now = SK_S};
    for (sk_node_id id = 1; id <= MEMBERS; id++) node->env.identity.founders[id - 1].id = id;
    sk_node_config_default(&node->env.config);
    node->env.config.relay = relays;
    sk_prng_init(&node->env.prng, 1);
    bool listed = sk_members_init(&node->members, &node->env);
    SK_ASSERT(listed);
    sk_health_init(&node->health, &node->members);
    sk_relay_init(&node->relay, &node->health);
    for (sk_node_id id = 2; id <= MEMBERS; id += 2) link_up(node, id, false);
    return node;
}

static inline void relay_node_close(relay_node *node)
{
    sk_relay_deinit(&node->relay);
    sk_health_deinit(&node->health);
    sk_members_deinit(&node->members);
    sk_buffer_deinit(&node->env.scratch);
    sk_free(node);
}

static inline void turn(relay_node *node, sk_ns step)
{
    node->env.now += step;
    sk_health_turn(&node->health);
    sk_relay_turn(&node->relay);
    node->health.changed = false;
    sk_peers_flush(&node->members);
    SK_ASSERT(sk_relay_deadline(&node->relay) > node->env.now);
}

static inline void receive(relay_node *node, sk_node_id from, enum sk_frame_kind kind, sk_slice payload)
{
    sk_peer *peer = sk_members_peer(&node->members, from);
    if (!peer || !peer->linked) return;
    peer->heard_at = node->env.now;
    sk_relay_receive(&node->relay, peer, &(sk_frame){.kind = kind, .payload = payload});
}

#endif
