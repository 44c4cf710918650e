// The primary's commit rule, and how it changes the in-sync set (V2).
#include "protocol/primary/primary.h"

bool sk_primary_is_counted(const sk_primary_view *view, const sk_primary_peer *peer)
{
    return peer && peer->progress.report.id && peer->progress.report.id == sk_primary_view_copy(view, peer->id);
}

bool sk_primary_is_failing(const sk_primary_replica *replica, const sk_primary_peer *peer)
{
    if (!peer || peer->down || peer->progress.needs) return true;
    return peer->progress.owed_since != SK_NEVER &&
           replica->now >= peer->progress.owed_since + sk_primary_timeout(replica);
}

// ---- Committing ----

// The greatest position, or round, that all but `slack` of the view's backups have confirmed.
static uint64_t confirmed(const sk_primary_replica *replica, const sk_primary_view *view, bool round)
{
    uint64_t sorted[SK_PRIMARY_VIEW_MAX] = {0};
    SK_ASSERT(view->slack < view->count);
    for (size_t i = 0; i < view->count; i++) {
        const sk_primary_peer *peer = sk_primary_peer_of(replica, view->nodes[i]);
        uint64_t value = 0;
        if (view->nodes[i] == replica->self) value = round ? replica->round : replica->log.last;
        else if (sk_primary_is_counted(view, peer)) value = round ? peer->progress.round : peer->progress.matched;
        size_t at = i;
        for (; at && sorted[at - 1] > value; at--) sorted[at] = sorted[at - 1];
        sorted[at] = value;
    }
    return sorted[view->slack];
}

// A backup that does not answer may be taking over, and what we acknowledged meanwhile would be lost.
static bool may_run_ahead(const sk_primary_replica *replica, const sk_primary_view *view)
{
    for (size_t i = 0; view->lag && !replica->settings.manual && i < view->count; i++) {
        if (view->nodes[i] != replica->self &&
            sk_primary_is_failing(replica, sk_primary_peer_of(replica, view->nodes[i])))
            return false;
    }
    return view->lag > 0;
}

// How far this view lets us commit. As in Raft, entries of earlier epochs commit only with one of ours.
static uint64_t reach(const sk_primary_replica *replica, const sk_primary_view *view)
{
    uint64_t position = confirmed(replica, view, false);
    if (position < replica->start || replica->log.durable < replica->start) return 0;
    return sk_primary_min(replica->log.durable, position + (may_run_ahead(replica, view) ? view->lag : 0));
}

void sk_primary_commit(sk_primary_replica *replica)
{
    uint64_t position = reach(replica, &replica->view);
    if (replica->wanted.count) position = sk_primary_min(position, reach(replica, &replica->wanted));
    replica->commit = sk_primary_max(replica->commit, position);
}

static bool confirms(const sk_primary_replica *replica, const sk_primary_view *view, uint64_t round)
{
    return !view->count || may_run_ahead(replica, view) || confirmed(replica, view, true) >= round;
}

bool sk_primary_round_confirmed(const sk_primary_replica *replica, uint64_t round)
{
    return confirms(replica, &replica->view, round) && confirms(replica, &replica->wanted, round);
}

// ---- The set ----

// V8. Release 0.5.0 and earlier report no version.
static bool has_old_options(const sk_primary_replica *replica, const sk_primary_peer *peer)
{
    uint64_t version = peer->progress.report.commit;
    return version && version < replica->version;
}

// The id under which a listed backup belongs in the set; 0: it does not. `needed`: a slow one will do.
static uint64_t fit_copy(const sk_primary_replica *replica, const sk_primary_peer *peer, bool needed)
{
    if (!peer || (!sk_primary_is_counted(&replica->view, peer) && has_old_options(replica, peer))) return 0;
    const sk_primary_progress *progress = &peer->progress;
    if (needed && progress->matched >= sk_primary_max(replica->commit, replica->start)) return progress->report.id;
    if (sk_primary_is_failing(replica, peer)) return 0;
    if (!progress->report.id) return sk_primary_view_copy(&replica->view, peer->id);
    bool keeps_up = progress->prompt && progress->matched >= replica->start;
    return keeps_up || sk_primary_is_counted(&replica->view, peer) ? progress->report.id : 0;
}

static void add_fit(const sk_primary_replica *replica, sk_primary_view *view, bool needed)
{
    for (size_t i = 0; i < replica->settings.node_count; i++) {
        uint64_t node = replica->settings.nodes[i], copy = fit_copy(replica, sk_primary_peer_of(replica, node), needed);
        if (copy && !sk_primary_view_copy(view, node)) sk_primary_view_add(view, node, copy);
    }
}

static sk_primary_view best_view(const sk_primary_replica *replica)
{
    const sk_primary_settings *settings = &replica->settings;
    const sk_primary_view *old = &replica->view;
    sk_primary_view view = {.epoch = old->epoch, .primary = old->primary, .life = old->life, .lag = settings->max_lag};
    sk_primary_view_add(&view, replica->self, replica->copy);
    add_fit(replica, &view, false);
    if (view.count < settings->min_copies) add_fit(replica, &view, true);
    // K06, K10: the set does not shrink below min-copies, so its members hold up writes and can still take over. One
    // that was asynchronous may, because a diverged member can only be repaired once we commit without it.
    if (view.count < settings->min_copies && !old->lag && view.count <= old->count) return *old;
    if (settings->replication == SK_PRIMARY_SEMI_SYNC && view.count > settings->min_copies)
        view.slack = view.count - settings->min_copies;
    return view;
}

// Commits wait for the wanted view from now on, which lets a joining backup close the gap. Once that view is proposed
// it may be stored at any time, so it stays wanted until the options change.
void sk_primary_in_sync_tick(sk_primary_replica *replica)
{
    if (!replica->proposed) {
        replica->wanted = best_view(replica);
        if (sk_primary_view_same_rule(&replica->wanted, &replica->view)) replica->wanted.count = 0;
        else replica->proposed = reach(replica, &replica->wanted) >= sk_primary_answered(replica);
    }
    // A forced node that is away would erase our writes whenever it returns, so a working primary withdraws the order.
    const sk_primary_peer *forced = sk_primary_peer_of(replica, replica->settings.forced);
    if (replica->proposed) sk_primary_propose(replica, &replica->wanted, false);
    else if (forced && !forced->linked && replica->commit >= replica->start)
        sk_primary_propose(replica, &replica->view, true);
}
