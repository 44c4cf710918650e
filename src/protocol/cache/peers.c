// The other nodes, and how long each has kept us waiting.
#include "protocol/cache/replica.h"

#include "base/alloc.h"
#include "base/assert.h"

sk_cache_peer *sk_cache_peer_of(sk_cache_replica *cache, sk_node_id id)
{
    SK_ASSERT(id && id <= SK_NODE_ID_MAX && id != cache->self);
    if (cache->peers[id]) return cache->peers[id];
    sk_cache_peer *peer = sk_alloc(sizeof *peer);
    *peer = (sk_cache_peer){.id = id, .changed_at = cache->started_at, .owed_since = SK_NEVER};
    sk_ring_init(&peer->asked, sizeof(void *));
    cache->known = sk_realloc(cache->known, (cache->peer_count + 1) * sizeof *cache->known);
    return cache->peers[id] = cache->known[cache->peer_count++] = peer;
}

bool sk_cache_peer_is_ready(sk_cache_replica *cache, sk_cache_peer *peer, uint64_t backlog_max)
{
    const sk_cache_channel *channel = &peer->channel;
    if (channel->epoch == cache->view.epoch && sk_cache_channel_backlog(channel) <= backlog_max) return true;
    peer->needed |= channel->epoch <= cache->view.epoch; // else it is we who are behind
    return false;
}

void sk_cache_peers_watch(sk_cache_replica *cache)
{
    for (size_t i = 0; i < cache->peer_count; i++) {
        sk_cache_peer *peer = cache->known[i];
        if (!peer->needed && !sk_cache_channel_backlog(&peer->channel)) {
            peer->owed_since = SK_NEVER;
            continue;
        }
        if (peer->owed_since == SK_NEVER) {
            peer->owed_since = cache->now;
        } else if (cache->now >= peer->probe_at) {
            sk_cache_channel_probe(&peer->channel);
        }
        if (peer->owed_since == cache->now || cache->now >= peer->probe_at)
            peer->probe_at = cache->now + cache->lease / 8;
        sk_cache_wake_at(cache, peer->probe_at);
    }
}

void sk_cache_peers_flush(sk_cache_replica *cache)
{
    for (size_t i = 0; i < cache->peer_count; i++) {
        sk_cache_peer *peer = cache->known[i];
        sk_cache_channel_flush(&peer->channel, peer->id, cache->announced, cache->limits.message_bytes_max, cache->out);
        peer->needed = false;
    }
}
