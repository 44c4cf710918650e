// Leases, and the passage from one view to the next: L1 to L3 and D3 of replica.h.
#include "protocol/cache/replica.h"

#include "base/assert.h"

enum { MILLION = 1000000 };

// ---- Leases ----

void sk_cache_want_confirmation(sk_cache_replica *cache)
{
    if (cache->unleased_since == SK_NEVER) cache->unleased_since = cache->now;
    if (cache->asked_at != SK_NEVER || !sk_cache_has_come(cache, cache->ask_again_at)) return;
    cache->asked_at = cache->now;
    sk_effects_add(cache->out, SK_EFFECT_CONFIRM);
}

void sk_cache_on_confirmed(sk_cache_replica *cache, bool confirmed)
{
    SK_ASSERT(cache->asked_at <= cache->now);
    if (confirmed) {
        // Our clock may be slow, and that of the node that waits for us fast.
        sk_ns held = cache->lease / (MILLION + cache->drift_ppm) * (MILLION - cache->drift_ppm);
        cache->confirmed_from = cache->asked_at;
        cache->lease_until = cache->asked_at + held;
        cache->unleased_since = SK_NEVER;
        if (cache->trusted_at == SK_NEVER) cache->trusted_at = cache->now + (cache->replacement ? cache->lease : 0);
    } else {
        cache->ask_again_at = cache->now + cache->lease / 8;
    }
    cache->asked_at = SK_NEVER;
}

bool sk_cache_has_lease(const sk_cache_replica *cache, sk_ns now)
{
    return now < cache->lease_until && now >= cache->trusted_at;
}

bool sk_cache_use_lease(sk_cache_replica *cache)
{
    if (cache->now >= cache->lease_until || cache->now >= cache->confirmed_from + cache->lease / 4)
        sk_cache_want_confirmation(cache);
    return sk_cache_has_lease(cache, cache->now);
}

void sk_cache_epoch_tick(sk_cache_replica *cache)
{
    if (cache->trusted_at == SK_NEVER || cache->unleased_since != SK_NEVER) sk_cache_want_confirmation(cache);
    if (cache->unleased_since != SK_NEVER)
        (void)sk_cache_has_come(cache, cache->unleased_since + cache->lease); // status
    if (cache->announced == cache->view.epoch || !sk_cache_has_come(cache, cache->trusted_at)) return;
    cache->announced = cache->view.epoch;
    for (size_t i = 0; i < cache->peer_count; i++) cache->known[i]->channel.due |= cache->known[i]->channel.ours != 0;
}

// ---- Views ----

bool sk_cache_is_settled(const sk_cache_replica *cache, sk_ns now, const uint8_t *previous_owners, size_t count)
{
    if (now >= cache->settled_at) return true;
    bool heard = !cache->blind;
    for (size_t i = 0; heard && i < count; i++) {
        sk_node_id id = previous_owners[i];
        heard = id == cache->self || (cache->peers[id] && cache->peers[id]->channel.epoch >= cache->view.epoch);
    }
    return heard;
}

static void sort_out_arcs(sk_cache_replica *cache, bool kept)
{
    const sk_cache_view *view = &cache->view, *previous = &cache->previous;
    bool any = false;
    for (size_t arc = 0; arc < SK_CACHE_ARCS; arc++) {
        bool had = sk_cache_view_owns(previous, arc, cache->self);
        bool stays = kept && had && sk_cache_view_owns(view, arc, cache->self);
        bool changed = memcmp(view->owners[arc], previous->owners[arc], sizeof view->owners[arc]) != 0;
        cache->dirty[arc] |= had && !stays;
        cache->unfilled[arc] = stays && view->owners[arc][0] == cache->self && (changed || cache->unfilled[arc]);
        any |= stays;
    }
    if (!any) {
        cache->ops->clear(cache->machine);
        memset(cache->dirty, 0, sizeof cache->dirty);
    }
    cache->walking = memchr(cache->dirty, true, SK_CACHE_ARCS) || memchr(cache->unfilled, true, SK_CACHE_ARCS);
    sk_buffer_clear(&cache->cursor);
}

void sk_cache_adopt(sk_cache_replica *cache, const sk_cache_view *view)
{
    const sk_cache_nodes *before = &cache->previous.nodes;
    bool follows = view->epoch == cache->view.epoch + 1;
    cache->blind = !follows || !sk_cache_is_settled(cache, cache->now, before->ids, before->count);
    cache->settled_at = view->epoch > 1 ? cache->now + cache->lease : 0;
    cache->previous = cache->view;
    cache->view = *view;
    bool kept = follows && view->flush == cache->previous.flush;
    sort_out_arcs(cache, kept);
    sk_cache_requests_new_view(cache, kept);

    bool left = sk_cache_nodes_have(before, cache->self) && !sk_cache_nodes_have(&view->nodes, cache->self);
    if (left && cache->now > cache->started_at + 2 * cache->lease) cache->ejected_at = cache->now; // not for a restart
    for (size_t i = 0; i < cache->peer_count; i++)
        cache->known[i]->restarted &= follows && sk_cache_nodes_have(&view->nodes, cache->known[i]->id);
    cache->change_since = SK_NEVER;
    cache->propose_at = 0;
}
