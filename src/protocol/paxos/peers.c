// Peers, and sending. All items of a turn for one peer share a message.
#include "protocol/paxos/replica.h"

#include "base/alloc.h"
#include "base/assert.h"

enum { URGENT_SIZE_MAX = 4096, BUFFER_KEPT = 64 * 1024 };

static const sk_ns round_trip_guess = 10 * SK_MS;
static const sk_ns lag_max = 3600 * SK_S; // a reply may have been lost, so chores never stop for good
// No chore outlasts two such round trips. A later answer ends a stall, and an idle space would not measure again.
static const sk_ns answer_lag_max = 90 * SK_S;

sk_paxos_peer *sk_paxos_peer_find(const sk_paxos_replica *paxos, uint64_t id)
{
    for (size_t i = 0; i < paxos->peer_count; i++) {
        if (paxos->peers[i]->id == id) return paxos->peers[i];
    }
    return NULL;
}

sk_paxos_peer *sk_paxos_peer_get(sk_paxos_replica *paxos, sk_node_id id)
{
    SK_ASSERT(id >= 1 && id <= SK_NODE_ID_MAX);
    sk_paxos_peer *peer = sk_paxos_peer_find(paxos, id);
    if (peer) return peer;
    paxos->peers = sk_realloc(paxos->peers, (paxos->peer_count + 1) * sizeof *paxos->peers);
    peer = paxos->peers[paxos->peer_count++] = sk_alloc_zeroed(sizeof *peer);
    peer->id = id;
    return peer;
}

void sk_paxos_peers_deinit(sk_paxos_replica *paxos)
{
    for (size_t i = 0; i < paxos->peer_count; i++) {
        sk_paxos_peer *peer = paxos->peers[i];
        sk_buffer_deinit(&peer->replies[0]);
        sk_buffer_deinit(&peer->replies[1]);
        sk_buffer_deinit(&peer->pull.from);
        sk_free(peer);
    }
    sk_free(paxos->peers);
    sk_buffer_deinit(&paxos->requests);
}

sk_paxos_set sk_paxos_peer_bit(const sk_paxos_replica *paxos, const sk_paxos_peer *peer)
{
    if (peer->state.config.epoch != paxos->state.config.epoch) return 0;
    return sk_paxos_config_find(&paxos->state.config, peer->id, peer->state.incarnation);
}

sk_paxos_set sk_paxos_reachable(const sk_paxos_replica *paxos)
{
    sk_paxos_set set = paxos->own;
    for (size_t i = 1; i < paxos->peer_count; i++) set |= sk_paxos_peer_bit(paxos, paxos->peers[i]);
    return set;
}

sk_ns sk_paxos_round_trip(const sk_paxos_replica *paxos)
{
    sk_ns slowest = 0;
    for (size_t i = 0; i < paxos->peer_count; i++) {
        const sk_paxos_peer *peer = paxos->peers[i];
        if (peer->linked && peer->round_trip > slowest) slowest = peer->round_trip;
    }
    return slowest ? slowest : round_trip_guess;
}

void sk_paxos_note_answer(sk_paxos_replica *paxos, sk_paxos_peer *peer, uint64_t sent_us)
{
    if (sent_us > paxos->now / SK_US) return;
    sk_ns lag = sk_paxos_earlier(paxos->now - sent_us * SK_US, answer_lag_max);
    if (peer->lag > 2 * lag + paxos->timing.heartbeat_idle) paxos->sweep_at = 0; // tombstones are due much sooner
    peer->lag = lag;
    peer->awaited_since = 0;
}

void sk_paxos_note_silence(sk_paxos_replica *paxos, sk_paxos_set answered, sk_ns since)
{
    for (size_t i = 0; i < paxos->peer_count; i++) {
        sk_paxos_peer *peer = paxos->peers[i];
        if (!((i ? sk_paxos_peer_bit(paxos, peer) : paxos->own) & ~answered)) continue;
        if (!peer->awaited_since) peer->awaited_since = since;
        sk_ns waited = sk_paxos_earlier(paxos->now - peer->awaited_since, lag_max);
        waited = sk_paxos_earlier(waited, 4 * peer->lag + paxos->now - since); // the space may have rested meanwhile
        if (waited > peer->lag) peer->lag = waited;
    }
}

sk_ns sk_paxos_lag(const sk_paxos_replica *paxos, bool silent_too)
{
    sk_ns longest = 0;
    for (size_t i = 0; i < paxos->peer_count; i++) {
        const sk_paxos_peer *peer = paxos->peers[i];
        if (peer->lag > longest && (silent_too || !peer->awaited_since)) longest = peer->lag;
    }
    return longest;
}

static sk_slice encode(sk_paxos_replica *paxos, enum sk_paxos_kind kind, uint64_t stamp, sk_slice body)
{
    sk_paxos_message message = {kind, paxos->state.config.epoch, paxos->state.incarnation, stamp, body};
    return sk_paxos_message_write(&paxos->out->arena, &message);
}

// Requests are bulk: a proposer goes at the speed of its fastest peers, and would flood a slow link.
static void emit(sk_paxos_replica *paxos, sk_node_id to, sk_slice message, uint64_t after)
{
    bool bulk = message.data[0] == SK_PAXOS_REQUESTS || message.size > URGENT_SIZE_MAX;
    sk_effect *effect = sk_effects_add(paxos->out, SK_EFFECT_SEND);
    effect->send.to = to;
    effect->send.message = message;
    effect->send.after = after > paxos->durable ? after : 0;
    effect->send.class = bulk ? SK_SEND_BULK : SK_SEND_URGENT;
    if (effect->send.after) paxos->held_bytes += message.size;
}

void sk_paxos_send(sk_paxos_replica *paxos, sk_node_id to, enum sk_paxos_kind kind, uint64_t stamp, sk_slice body)
{
    emit(paxos, to, encode(paxos, kind, stamp, body), paxos->number);
}

void sk_paxos_send_request(sk_paxos_replica *paxos, sk_node_id to, const sk_paxos_item *item)
{
    sk_buffer_clear(&paxos->scratch);
    sk_paxos_item_write(&paxos->scratch, item);
    emit(paxos, to, encode(paxos, SK_PAXOS_REQUESTS, paxos->now / SK_US, sk_buffer_slice(&paxos->scratch)), 0);
}

static void flush_requests(sk_paxos_replica *paxos)
{
    if (!paxos->requests.size) return;
    sk_slice message = encode(paxos, SK_PAXOS_REQUESTS, paxos->now / SK_US, sk_buffer_slice(&paxos->requests));
    for (size_t i = 1; i < paxos->peer_count; i++) {
        if (sk_paxos_peer_bit(paxos, paxos->peers[i])) emit(paxos, paxos->peers[i]->id, message, 0);
    }
    sk_buffer_reset(&paxos->requests, BUFFER_KEPT);
}

static void flush_replies(sk_paxos_replica *paxos, sk_paxos_peer *peer, bool held)
{
    if (!peer->replies[held].size) return;
    sk_slice message = encode(paxos, SK_PAXOS_REPLIES, peer->stamp, sk_buffer_slice(&peer->replies[held]));
    if (peer->linked) emit(paxos, peer->id, message, held ? paxos->number : 0);
    sk_buffer_reset(&peer->replies[held], BUFFER_KEPT);
}

void sk_paxos_queue_request(sk_paxos_replica *paxos, const sk_paxos_item *item)
{
    sk_paxos_item_write(&paxos->requests, item);
    if (paxos->requests.size >= paxos->limits.message_bytes_max) flush_requests(paxos);
    paxos->tick_wanted = true;
}

void sk_paxos_queue_reply(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_item *item, uint64_t after)
{
    bool held = after > paxos->durable || paxos->shared_number > paxos->durable;
    sk_paxos_item_write(&peer->replies[held], item);
    if (peer->replies[held].size >= paxos->limits.message_bytes_max) flush_replies(paxos, peer, held);
    paxos->tick_wanted = true;
}

void sk_paxos_flush(sk_paxos_replica *paxos)
{
    flush_requests(paxos);
    for (size_t i = 0; i < paxos->peer_count; i++) {
        flush_replies(paxos, paxos->peers[i], false);
        flush_replies(paxos, paxos->peers[i], true);
    }
}
