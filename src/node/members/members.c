#include "node/members/members.h"

#include <stdio.h>
#include "base/assert.h"
#include "protocol/quorum.h"

enum { PEER_BUFFER_KEPT = 256 * 1024 };

static void add(sk_members *members, const sk_founder *member)
{
    SK_ASSERT(members->count < SK_FOUNDERS_MAX);
    members->list[members->count++] = *member;
    if (member->id == members->env->identity.node) return;
    sk_peer *peer = &members->peers[members->peer_count++];
    peer->id = member->id;
    sk_send_queue_init(&peer->queue, members->env->config.send_chunk, members->env->config.timing.election_min / 3);
    sk_unfinished_init(&peer->parts);
}

void sk_members_init(sk_members *members, sk_env *env)
{
    SK_ASSERT(env->identity.founder_count >= 1);
    *members = (sk_members){.env = env};
    for (uint32_t i = 0; i < env->identity.founder_count; i++) add(members, &env->identity.founders[i]);
}

void sk_members_deinit(sk_members *members)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        sk_send_queue_deinit(&members->peers[i].queue);
        sk_unfinished_clear(&members->peers[i].parts);
    }
}

void sk_members_announce(sk_members *members)
{
    sk_node_host *host = members->env->host;
    while (members->announced < members->count) {
        const sk_founder *member = &members->list[members->announced++];
        if (host->ops->peer_added && member->id != members->env->identity.node)
            host->ops->peer_added(host, member->id, member->address);
    }
}

sk_peer *sk_members_peer(sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return &members->peers[i];
    }
    return NULL;
}

uint32_t sk_members_majority(const sk_members *members)
{
    return (uint32_t)sk_quorum_majority(members->count);
}

uint32_t sk_members_linked(const sk_members *members)
{
    uint32_t linked = 0;
    for (size_t i = 0; i < members->peer_count; i++) linked += members->peers[i].linked;
    return linked;
}

// ---- Links ----

void sk_peer_up(sk_members *members, sk_peer *peer, const sk_hello *hello)
{
    SK_ASSERT(!peer->linked);
    peer->linked = true;
    peer->why[0] = 0;
    peer->wall.sets = 0; // its next clock reading replaces the old ones
    peer->boot = hello->boot;
    peer->feature_level = hello->feature_level;
    if (hello->mark != peer->mark) peer->others_until = peer->mark ? peer->down_at : members->env->started;
    peer->mark = hello->mark;
    snprintf(peer->client_address, sizeof peer->client_address, "%s", hello->client_address);
}

void sk_peer_down(sk_members *members, sk_peer *peer)
{
    SK_ASSERT(peer->linked);
    peer->linked = false;
    peer->down_at = members->env->now;
    sk_send_queue_clear(&peer->queue);
    sk_unfinished_clear(&peer->parts);
}

bool sk_peer_linked(const sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return members->peers[i].linked;
    }
    return false;
}

// ---- Frames ----

bool sk_peer_flow_control(sk_members *members, sk_peer *peer, const sk_frame *frame)
{
    if (frame->kind == SK_FRAME_MARK) {
        sk_send_queue_add(&peer->queue, &(sk_frame){.kind = SK_FRAME_MARKED, .payload = frame->payload}, true);
        return true;
    }
    if (frame->kind != SK_FRAME_MARKED) return false;
    sk_reader reader = sk_reader_make(frame->payload);
    uint64_t mark = sk_read_varint(&reader);
    if (sk_reader_done(&reader)) sk_send_queue_marked(&peer->queue, members->env->now, mark);
    return true;
}

void sk_peer_queue(sk_members *members, sk_node_id to, enum sk_frame_kind kind, uint32_t space, sk_slice payload,
                   bool urgent)
{
    sk_peer *peer = sk_members_peer(members, to);
    if (!peer || !peer->linked) return;
    if (kind >= SK_FRAME_MEMBERS && peer->feature_level < 2) return; // it would cut the link
    sk_send_queue_add(&peer->queue, &(sk_frame){.kind = kind, .space = space, .payload = payload}, urgent);
}

void sk_peers_hurry(sk_members *members)
{
    for (size_t i = 0; members->env->turning && i < members->peer_count; i++) {
        sk_peer *peer = &members->peers[i];
        sk_slice urgent = sk_buffer_slice(&peer->queue.urgent);
        if (!peer->linked || !urgent.size) continue;
        members->env->host->ops->peer_send(members->env->host, peer->id, urgent);
        sk_buffer_reset(&peer->queue.urgent, PEER_BUFFER_KEPT);
    }
}

void sk_peers_forget(sk_members *members, enum sk_frame_kind kind, uint32_t space)
{
    for (size_t i = 0; i < members->peer_count; i++) sk_send_queue_forget(&members->peers[i].queue, kind, space);
}

sk_ns sk_peer_arrived(const sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return sk_send_queue_arrived(&members->peers[i].queue, members->env->now);
    }
    return members->env->now;
}

static void flush(sk_members *members, sk_peer *peer)
{
    sk_buffer *frames = &members->env->scratch;
    sk_buffer_reset(frames, PEER_BUFFER_KEPT);
    sk_send_queue_take(&peer->queue, members->env->now, frames);
    if (frames->size) members->env->host->ops->peer_send(members->env->host, peer->id, sk_buffer_slice(frames));
    if (peer->queue.waiting <= members->env->config.peer_output_max) return;
    sk_send_queue_clear(&peer->queue);
    members->env->host->ops->peer_cut(members->env->host, peer->id, "more waits for it than peer-output-max");
}

void sk_peers_flush(sk_members *members)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        sk_peer *peer = &members->peers[i];
        if (peer->linked) flush(members, peer);
    }
}

sk_ns sk_peers_deadline(const sk_members *members)
{
    sk_ns at = SK_NEVER;
    for (size_t i = 0; i < members->peer_count; i++) {
        sk_ns mark = sk_send_queue_deadline(&members->peers[i].queue);
        if (mark < at) at = mark;
    }
    return at;
}
