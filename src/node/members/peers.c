#include <stdio.h>

#include "base/assert.h"
#include "node/state.h"

enum { PEER_BUFFER_KEPT = 256 * 1024 };

sk_peer *sk_node_peer(sk_node *node, sk_node_id id)
{
    for (size_t i = 0; i < node->peer_count; i++) {
        if (node->peers[i].id == id) return &node->peers[i];
    }
    return NULL;
}

bool sk_peer_linked(const sk_node *node, sk_node_id id)
{
    for (size_t i = 0; i < node->peer_count; i++) {
        if (node->peers[i].id == id) return node->peers[i].linked;
    }
    return false;
}

void sk_peer_queue(sk_node *node, sk_node_id to, enum sk_frame_kind kind, uint32_t space, sk_slice payload, bool urgent)
{
    sk_peer *peer = sk_node_peer(node, to);
    if (!peer || !peer->linked) return;
    sk_send_queue_add(&peer->queue, &(sk_frame){.kind = kind, .space = space, .payload = payload}, urgent);
}

void sk_peers_hurry(sk_node *node)
{
    for (size_t i = 0; node->turning && i < node->peer_count; i++) {
        sk_peer *peer = &node->peers[i];
        sk_slice urgent = sk_buffer_slice(&peer->queue.urgent);
        if (!peer->linked || !urgent.size) continue;
        node->host->ops->peer_send(node->host, peer->id, urgent);
        sk_buffer_reset(&peer->queue.urgent, PEER_BUFFER_KEPT);
    }
}

void sk_peers_forget(sk_node *node, enum sk_frame_kind kind, uint32_t space)
{
    for (size_t i = 0; i < node->peer_count; i++) sk_send_queue_forget(&node->peers[i].queue, kind, space);
}

sk_ns sk_peer_arrived(const sk_node *node, sk_node_id id)
{
    for (size_t i = 0; i < node->peer_count; i++) {
        if (node->peers[i].id == id) return sk_send_queue_arrived(&node->peers[i].queue, node->now);
    }
    return node->now;
}

static void flush(sk_node *node, sk_peer *peer)
{
    sk_buffer *frames = &node->scratch;
    sk_buffer_reset(frames, PEER_BUFFER_KEPT);
    sk_send_queue_take(&peer->queue, node->now, frames);
    if (frames->size) node->host->ops->peer_send(node->host, peer->id, sk_buffer_slice(frames));
    if (peer->queue.waiting <= node->config.peer_output_max) return;
    sk_send_queue_clear(&peer->queue);
    node->host->ops->peer_cut(node->host, peer->id, "more waits for it than peer-output-max");
}

void sk_peers_flush(sk_node *node)
{
    for (size_t i = 0; i < node->peer_count; i++) {
        sk_peer *peer = &node->peers[i];
        if (!peer->linked) continue;
        // Nobody goes by what it showed before.
        if (peer->told_sets != node->wall.sets) sk_space_clock_tell(node->spaces[SK_SPACE_SYSTEM], peer, false);
        flush(node, peer);
    }
}

sk_ns sk_peers_deadline(const sk_node *node)
{
    sk_ns at = SK_NEVER;
    for (size_t i = 0; i < node->peer_count; i++) {
        sk_ns mark = sk_send_queue_deadline(&node->peers[i].queue);
        if (mark < at) at = mark;
    }
    return at;
}

void sk_node_hello(const sk_node *node, sk_hello *out)
{
    *out = (sk_hello){.version = SK_WIRE_VERSION,
                      .feature_level = SK_FEATURE_LEVEL,
                      .node = node->identity.node,
                      .boot = node->identity.boot,
                      .mark = node->identity.mark,
                      .founding = node->spaces[SK_SPACE_SYSTEM]->status.founding};
    memcpy(out->cluster, node->identity.cluster.bytes, sizeof out->cluster);
    snprintf(out->client_address, sizeof out->client_address, "%s", node->config.client_address);
}

static const sk_peer *peer_of(const sk_node *node, sk_node_id id)
{
    for (size_t i = 0; i < node->peer_count; i++) {
        if (node->peers[i].id == id) return &node->peers[i];
    }
    return NULL;
}

// Only a node that holds nothing yet is told to begin anew: a newcomer's log must not lead anybody to empty a cluster
// that serves.
static void say_foreign(const sk_node *node, const sk_hello *hello, char *why, size_t why_size)
{
    bool replaces = node->spaces[SK_SPACE_SYSTEM]->status.founding && !hello->founding && peer_of(node, hello->node);
    int used = snprintf(why, why_size, "it belongs to another cluster");
    if (!replaces || (size_t)used >= why_size) return;
    char id[2 * SK_CLUSTER_ID_SIZE + 1];
    for (size_t i = 0; i < SK_CLUSTER_ID_SIZE; i++) snprintf(id + 2 * i, 3, "%02x", node->identity.cluster.bytes[i]);
    snprintf(why + used, why_size - (size_t)used,
             " and holds nothing yet: to replace node %u, start it on an empty directory with --cluster-id %s",
             hello->node, id);
}

int sk_node_peer_judge(const sk_node *node, const sk_hello *hello, char *why, size_t why_size)
{
    if (memcmp(hello->cluster, node->identity.cluster.bytes, sizeof hello->cluster) != 0) {
        say_foreign(node, hello, why, why_size);
        return SK_EFOREIGN;
    }
    uint64_t founding = node->spaces[SK_SPACE_SYSTEM]->status.founding;
    if (hello->founding && founding && hello->founding != founding) {
        snprintf(why, why_size,
                 "its cluster was founded apart from ours, with the same name: one of the two is left from another "
                 "time; see "
                 "which has your data before you touch either");
        return SK_EFOREIGN;
    }
    if (hello->boot > SK_BOOT_MAX) { // nothing greater would be left for the true one
        snprintf(why, why_size, "no node has been started as often as it says");
        return SK_EPROTOCOL;
    }
    if (hello->node == node->identity.node) {
        snprintf(why, why_size, "it calls itself node %u, as we do: two nodes have one identity, stop one",
                 hello->node);
        return SK_EFOREIGN;
    }
    const sk_peer *peer = peer_of(node, hello->node);
    if (!peer) {
        snprintf(why, why_size, "node %u is not a member of this cluster, and none can be added yet", hello->node);
        return SK_EFOREIGN;
    }
    if (peer->linked && hello->mark != peer->mark) {
        snprintf(why, why_size, "node %u lives in another directory (clients: %s): stop one of the two", hello->node,
                 peer->client_address);
        return SK_EFOREIGN;
    }
    if (hello->mark == peer->mark && hello->boot < peer->boot) { // of another directory no number is kept
        snprintf(why, why_size,
                 "node %u was there in a later life: its disk is of some time ago: start it on an empty directory, and "
                 "it is refilled",
                 hello->node);
        return SK_EPROTOCOL;
    }
    return 0;
}

void sk_node_peer_up(sk_node *node, const sk_hello *hello)
{
    sk_peer *peer = sk_node_peer(node, hello->node);
    SK_ASSERT(peer);
    if (peer->linked) sk_node_peer_down(node, peer->id);
    peer->linked = node->driver_look = true;
    peer->why[0] = 0;
    peer->wall.sets = 0; // what it tells now counts, whatever it told before
    peer->boot = hello->boot;
    if (hello->mark != peer->mark) peer->others_until = peer->mark ? peer->down_at : node->started;
    peer->mark = hello->mark;
    snprintf(peer->client_address, sizeof peer->client_address, "%s", hello->client_address);
    for (size_t i = 0; i < node->space_count; i++) {
        node->spaces[i]->clock.told[peer - node->peers] = 0;
        if (i == SK_SPACE_SYSTEM) sk_space_clock_tell(node->spaces[i], peer, true);
        sk_forward_peer_up(node->spaces[i], peer->id);
        sk_space_step(node->spaces[i],
                      (sk_event){.kind = SK_EVENT_LINK, .link = {.peer = peer->id, .up = true, .mark = peer->mark}});
    }
}

void sk_node_peer_absent(sk_node *node, sk_node_id id, const char *why)
{
    sk_peer *peer = sk_node_peer(node, id);
    if (peer) snprintf(peer->why, sizeof peer->why, "%s", why);
}

void sk_node_peer_down(sk_node *node, sk_node_id id)
{
    sk_peer *peer = sk_node_peer(node, id);
    if (!peer || !peer->linked) return;
    peer->linked = false;
    peer->down_at = node->now;
    sk_send_queue_clear(&peer->queue);
    sk_unfinished_clear(&peer->parts);
    for (size_t i = 0; i < node->space_count; i++) {
        sk_space *space = node->spaces[i];
        if (space->origin.leader == id) space->origin.leader = 0; // what was on its way may be lost
        sk_transfer_link_down(space, id);
        sk_space_link_down(space, id);
    }
}

static void receive(sk_node *node, sk_peer *peer, const sk_frame *frame)
{
    sk_space *space = sk_node_space(node, frame->space);
    if (!space || space->closing) return;
    sk_space_touch(space);
    switch (frame->kind) {
    case SK_FRAME_PROTOCOL:
        sk_space_step(space, (sk_event){.kind = SK_EVENT_RECEIVE,
                                        .receive = {.from = peer->id,
                                                    .message = frame->payload,
                                                    .arrived = sk_send_queue_arrived(&peer->queue, node->now)}});
        break;
    case SK_FRAME_FORWARD: sk_forward_receive(space, peer->id, frame->payload); break;
    case SK_FRAME_ANSWER: sk_forward_answered(space, peer->id, frame->payload); break;
    case SK_FRAME_CLOCK: sk_space_clock_told(space, peer, frame->payload); break;
    case SK_FRAME_SNAPSHOT_OFFER:
    case SK_FRAME_SNAPSHOT_ACCEPT:
    case SK_FRAME_SNAPSHOT_PIECE: sk_transfer_receive(space, peer->id, frame); break;
    default: break; // a second hello: harmless
    }
}

static void on_part(sk_node *node, sk_peer *peer, const sk_frame *part)
{
    sk_frame frame;
    if (!sk_unfinished_add(&peer->parts, part, &frame)) return;
    receive(node, peer, &frame);
    sk_unfinished_taken(&peer->parts, frame.space);
}

void sk_node_peer_receive(sk_node *node, sk_node_id id, const sk_frame *frame)
{
    sk_peer *peer = sk_node_peer(node, id);
    if (!peer || !peer->linked) return;
    switch (frame->kind) {
    case SK_FRAME_PART: on_part(node, peer, frame); break;
    case SK_FRAME_MARK:
        sk_send_queue_add(&peer->queue, &(sk_frame){.kind = SK_FRAME_MARKED, .payload = frame->payload}, true);
        break;
    case SK_FRAME_MARKED: {
        sk_reader reader = sk_reader_make(frame->payload);
        uint64_t mark = sk_read_varint(&reader);
        if (sk_reader_done(&reader)) sk_send_queue_marked(&peer->queue, node->now, mark);
        break;
    }
    default: receive(node, peer, frame); break;
    }
}
