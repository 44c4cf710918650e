// Rules 6 to 8: reports, digest comparison and settling.
#include "protocol/causal/causal.h"

static const sk_ns again_pause_min = 1 * SK_S;
static const sk_ns again_pause_max = 16 * SK_S;

void sk_causal_watch(sk_causal_replica *causal)
{
    if (causal->again_at != SK_NEVER) return;
    causal->again_pause = again_pause_min;
    causal->again_at = causal->core.now + causal->again_pause;
}

void sk_causal_changed(sk_causal_replica *causal)
{
    sk_merger_changed(&causal->core);
    sk_causal_watch(causal);
}

static bool is_exact(const sk_causal_replica *causal)
{
    return !causal->core.loading && causal->core.operations.size == 0 && !causal->core.unsaved;
}

void sk_causal_report_to(sk_causal_replica *causal, sk_causal_peer *peer, bool wanted)
{
    sk_merger_message message = {
        .kind = SK_CAUSAL_REPORT, .heard_life = peer->core.life, .wanted = wanted, .flag = is_exact(causal)};
    sk_merger_report(&causal->core, peer->core.id, &message);
}

// Settling drops reset tallies, which a change concurrent with the reset may still need. A report that includes the
// reset also includes that peer's earlier changes, so we settle only once we have everything that was reported.
void sk_causal_settle(sk_causal_replica *causal)
{
    bool all = !causal->core.loading;
    for (size_t i = 0; i < causal->core.peer_count; i++) {
        const sk_merger_peer *peer = &causal->peers[i].core;
        all &= peer->reported && sk_vector_covers(sk_causal_seen(causal), &peer->told);
    }
    if (all) sk_merger_settle(&causal->core);
    sk_causal_log_trim(causal);
}

// Our earlier lives can be closed when every peer, after hearing of our current life from us, reports no more of them
// than we have.
//
// Older reports are not enough. Suppose A sends c to B and crashes before c is durable. Neither A nor C knows c, and
// B's last report predates it. If A closed the life now, nobody would accept c from B. Peers drop held batches before
// they report, and a peer with less than we have catches up first, because the closing batch depends on it.
//
// Closing is done by a batch because reports are not durable: a decision based on them could not be repeated in
// recovery (test V04_a_life_is_closed_by_a_batch).
uint64_t sk_causal_life_over(const sk_causal_replica *causal)
{
    const sk_vector *seen = sk_causal_seen(causal);
    uint64_t over = 0;
    for (size_t i = 0; i < seen->count; i++) {
        sk_dot dot = seen->list[i];
        bool past = sk_actor_node(dot.actor) == causal->core.self && dot.actor < sk_causal_self(causal);
        if (past && dot.counter != SK_RETIRED) over = sk_actor_life(dot.actor);
    }
    for (size_t k = 0; over && k < causal->core.peer_count; k++) {
        const sk_causal_peer *peer = &causal->peers[k];
        if (peer->heard_life != causal->core.life || !sk_vector_covers(seen, &peer->core.told)) return 0;
    }
    return sk_merger_members_agree(&causal->core) ? over : 0;
}

static void restart_life(sk_causal_replica *causal, const sk_causal_peer *peer)
{
    uint64_t beyond = sk_merger_outlived(&causal->core, &peer->core);
    if (beyond) sk_causal_begin_life(causal, beyond);
}

void sk_causal_on_report(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message)
{
    // A reported V is durable and never shrinks within a life, so a smaller one is an overtaken report.
    bool stale = peer->core.reported && peer->core.life == message->life &&
                 sk_vector_compare(&message->seen, &peer->core.told) == SK_ORDER_BEFORE;
    if (stale) {
        causal->counts.stale++;
        return;
    }
    bool born = peer->core.life != message->life; // a new life needs a report that acknowledges it
    sk_merger_on_report(&causal->core, &peer->core, message, message->flag);
    peer->heard_life = message->heard_life;
    if (born) sk_causal_drop_held(causal);
    if (born || message->wanted) sk_causal_report_to(causal, peer, false);
    restart_life(causal, peer);
    if (!causal->core.loading) sk_causal_settle(causal);
    sk_merger_compare(&causal->core, &peer->core, peer->core.exact && is_exact(causal));
    if (sk_merger_is_repairing(&causal->core, &peer->core)) sk_causal_watch(causal);
    if (is_exact(causal)) sk_causal_retire_removed(causal);
    sk_causal_catch_up(causal);
}

static bool is_satisfied(const sk_causal_replica *causal, const sk_merger_peer *peer)
{
    if (!peer->linked) return true;
    return peer->exact && peer->version == causal->core.version && !sk_merger_is_repairing(&causal->core, peer) &&
           sk_vector_compare(&peer->told, sk_causal_seen(causal)) == SK_ORDER_EQUAL;
}

static void report_again(sk_causal_replica *causal)
{
    bool any = false;
    for (size_t i = 0; i < causal->core.peer_count; i++) {
        sk_causal_peer *peer = &causal->peers[i];
        if (is_satisfied(causal, &peer->core)) continue;
        sk_causal_report_to(causal, peer, true);
        any = true;
    }
    if (causal->again_pause < again_pause_max) causal->again_pause *= 2;
    causal->again_at = any ? causal->core.now + causal->again_pause : SK_NEVER;
}

void sk_causal_report_tick(sk_causal_replica *causal)
{
    if (causal->core.now >= causal->again_at) report_again(causal);
    if (!sk_merger_report_due(&causal->core)) return;
    for (size_t i = 0; i < causal->core.peer_count; i++) {
        if (causal->peers[i].core.linked) sk_causal_report_to(causal, &causal->peers[i], false);
    }
    if (is_exact(causal)) sk_causal_retire_removed(causal);
    sk_causal_settle(causal); // we may have caught up since the last report came
}
