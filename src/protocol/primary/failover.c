// How the primary changes: a backup claims the next epoch in the system space, then collects reports (V1, V3).
#include "protocol/primary/primary.h"

void sk_primary_wait_for_primary(sk_primary_replica *replica)
{
    replica->suspect_at = replica->now + replica->timing.heartbeat_idle + sk_primary_timeout(replica);
}

void sk_primary_follow(sk_primary_replica *replica, uint64_t epoch)
{
    SK_ASSERT(epoch >= replica->epoch);
    for (uint64_t index = replica->log.last; replica->submits; index--) {
        sk_raft_entry *entry = sk_raft_log_entry(&replica->log, index);
        SK_ASSERT(entry && index > replica->applied);
        if (!entry->request) continue;
        sk_primary_refuse(replica, entry->request, SK_EUNKNOWN);
        entry->request = 0;
        replica->submits--;
    }
    sk_primary_reads_refuse(replica);
    sk_raft_log_keep(&replica->log, UINT64_MAX);
    replica->role = SK_ROLE_FOLLOWER;
    replica->primary = replica->successor = 0;
    replica->verified = replica->round = replica->read_round = replica->start = replica->announced = 0;
    replica->commit = replica->applied;
    replica->dropped_round = 0;
    replica->invited = false;
    sk_primary_wait_for_primary(replica);
    if (epoch == replica->epoch) return;
    replica->epoch = epoch;
    sk_primary_save_state(replica);
}

// K03: only a copy in the stored set may become the primary.
static bool is_eligible(const sk_primary_replica *replica)
{
    return sk_primary_view_copy(&replica->view, replica->self) == replica->copy;
}

// V6: nobody but us has a copy, or takes over unless the operator says so.
static bool is_own(const sk_primary_replica *replica, const sk_primary_view *view)
{
    const sk_primary_settings *settings = &replica->settings;
    return settings->manual && settings->node_count == 1 && settings->nodes[0] == replica->self && view->count == 1;
}

static bool names_us(const sk_primary_replica *replica, const sk_primary_view *view)
{
    if (view->primary != replica->self || !is_eligible(replica)) return false;
    return view->life == SK_PRIMARY_ANY_LIFE ? is_own(replica, view) : view->life == replica->life;
}

static void stand(sk_primary_replica *replica)
{
    replica->role = SK_ROLE_CANDIDATE;
    replica->elect_at = replica->now + replica->timing.election_min;
    for (size_t i = 0; i < replica->peer_count; i++) sk_primary_progress_reset(replica, &replica->peers[i]);
}

// Only a copy of a synchronous set that takes over by the rules is sure to have every acknowledged write (V3).
static bool may_have_lost(const sk_primary_replica *replica, const sk_primary_view *next)
{
    const sk_primary_view *view = &replica->view;
    if (next->epoch == view->epoch || next->epoch == 1) return false;
    if (view->lag || next->lag || replica->settings.max_lag || replica->settings.forced) return true;
    return sk_primary_view_copy(view, next->primary) != sk_primary_view_copy(next, next->primary);
}

void sk_primary_take_options(sk_primary_replica *replica, sk_space_options options)
{
    sk_primary_settings settings;
    sk_primary_view view;
    bool first = !replica->settings.node_count, newer = options.version > replica->version;
    if (!newer && !(first && options.version == replica->version)) return;
    if (sk_primary_settings_read(options, &settings) || !sk_primary_view_read(options, &view)) return;
    bool other_timeout = settings.timeout != replica->settings.timeout;
    if (may_have_lost(replica, &view)) replica->lost_at = replica->now;
    replica->settings = settings;
    replica->view = view;
    uint64_t before = replica->version;
    replica->version = options.version;
    // Whatever we proposed has now been stored, or never will be.
    replica->wanted.count = 0;
    replica->proposed = false;
    replica->propose_at = 0;
    if (first || other_timeout) sk_primary_wait_for_primary(replica);
    if (first) replica->resume_at = replica->now + replica->timing.election_max;
    if (view.epoch > replica->epoch) {
        sk_primary_follow(replica, view.epoch);
        if (names_us(replica, &view)) stand(replica);
    } else if (newer) {
        sk_primary_save_version(replica, before);
    }
    for (size_t i = 0; replica->role == SK_ROLE_LEADER && i < replica->peer_count; i++) {
        if (!sk_primary_holds(replica, replica->peers[i].id)) sk_primary_progress_reset(replica, &replica->peers[i]);
    }
    if (sk_primary_holds(replica, replica->self)) return;
    replica->filling = true;
    replica->primary = 0;
    // Entries that will never be applied would pin the node's log.
    if (replica->log.last > replica->applied) sk_primary_abandon_copy(replica);
}

void sk_primary_propose(sk_primary_replica *replica, const sk_primary_view *view, bool forced)
{
    if (!sk_primary_due(replica, replica->propose_at)) return;
    replica->propose_at = replica->now + replica->timing.election_max;
    (void)sk_primary_due(replica, replica->propose_at);
    sk_space_options options = sk_primary_view_write(view, forced, &replica->out->arena);
    options.version = replica->version;
    sk_effects_add(replica->out, SK_EFFECT_ALTER)->alter = options;
}

// ---- Claims ----

static bool wants_to_lead(sk_primary_replica *replica)
{
    if (replica->invited) return true;
    bool restarted = replica->view.epoch == replica->epoch && replica->view.primary == replica->self &&
                     replica->view.life != replica->life;
    bool may =
        !replica->settings.manual || replica->settings.named == replica->self || replica->view.primary == replica->self;
    if (!restarted && !sk_primary_due(replica, replica->suspect_at)) return false;
    replica->primary = 0;
    return may;
}

static void claim(sk_primary_replica *replica)
{
    const sk_primary_settings *settings = &replica->settings;
    sk_primary_view view = replica->view;
    bool forced = settings->forced == replica->self;
    if (forced || (!view.epoch && replica->self == (settings->named ? settings->named : settings->nodes[0]))) {
        view = (sk_primary_view){.lag = settings->max_lag};
        sk_primary_view_add(&view, replica->self, replica->copy);
    } else if (!wants_to_lead(replica) || !is_eligible(replica) || view.epoch != replica->epoch) {
        return;
    }
    if (replica->snapshot_ahead) (void)sk_primary_due(replica, replica->now + replica->timing.heartbeat_active);
    if (replica->snapshot_ahead || replica->record_durable < replica->record_last) return;
    view.epoch = replica->epoch + 1;
    view.primary = replica->self;
    view.life = is_own(replica, &view) ? SK_PRIMARY_ANY_LIFE : replica->life;
    sk_primary_propose(replica, &view, forced);
}

// The claim has a head start: where the system space answers, we learn first whether we have been replaced.
static bool may_resume(sk_primary_replica *replica)
{
    const sk_primary_view *view = &replica->view;
    return view->epoch == replica->epoch && view->life == SK_PRIMARY_ANY_LIFE && names_us(replica, view) &&
           !replica->settings.forced && sk_primary_due(replica, replica->resume_at);
}

// ---- Elections ----

static bool is_better(sk_raft_position a, sk_raft_position b)
{
    return a.term > b.term || (a.term == b.term && a.index > b.index);
}

static void invite(sk_primary_replica *replica, sk_node_id to)
{
    if (!sk_primary_due(replica, replica->handover_at)) return;
    replica->handover_at = replica->now + replica->timing.heartbeat_active;
    sk_primary_send(replica, to, (sk_primary_message){.kind = SK_PRIMARY_TAKE_OVER});
}

static void lead(sk_primary_replica *replica)
{
    replica->role = SK_ROLE_LEADER;
    replica->proven = true;
    replica->filling = false;
    replica->handover_until = 0;
    // The former primary has been silent since before our claim, and is not given a second timeout.
    for (size_t i = 0; i < replica->peer_count; i++) {
        sk_primary_peer *peer = &replica->peers[i];
        if (!peer->progress.report.id && peer->heard) peer->progress.owed_since = peer->heard;
    }
    sk_primary_append(replica, replica->epoch, 0, (sk_slice){0});
    replica->start = replica->log.last;
}

static void elect(sk_primary_replica *replica)
{
    const sk_primary_view *view = &replica->view;
    sk_raft_position best = sk_primary_position(replica, replica->log.last);
    sk_node_id better = 0;
    size_t intact = 1, answers = 1, awaited = 0;
    for (size_t i = 0; i < view->count; i++) {
        const sk_primary_peer *peer = sk_primary_peer_of(replica, view->nodes[i]);
        if (!peer) continue;
        const sk_primary_message *report = &peer->progress.report;
        bool answered = report->id && (!report->needs || report->id != view->copies[i]);
        answers += answered;
        awaited += !answered && !peer->down;
        if (!answered || !sk_primary_is_counted(view, peer)) continue;
        intact++;
        if (!is_better(report->at, best)) continue;
        best = report->at;
        better = peer->id;
    }
    if (better) invite(replica, better);
    if (better || intact <= view->slack || (awaited && !sk_primary_due(replica, replica->elect_at))) return;
    // K10: a disk can lose its last write without a trace. So after a restart we ask as many copies as a write needs.
    if (!replica->proven && answers < sk_primary_min(view->count, replica->settings.min_copies)) return;
    if (!replica->snapshot_ahead && replica->record_durable >= replica->barrier) lead(replica);
}

// ---- Hand-overs ----

bool sk_primary_may_hand_over(const sk_primary_replica *replica)
{
    return !replica->settings.manual && (replica->settings.named != replica->view.primary || replica->reluctant);
}

// `wanted` 0: any. Returns 0 if it cannot take over.
static sk_node_id ready_successor(const sk_primary_replica *replica, uint64_t wanted)
{
    for (size_t i = 0; i < replica->settings.node_count; i++) {
        const sk_primary_peer *peer = sk_primary_peer_of(replica, replica->settings.nodes[i]);
        if (peer && (!wanted || peer->id == wanted) && sk_primary_is_counted(&replica->view, peer) &&
            !sk_primary_is_failing(replica, peer))
            return peer->id;
    }
    return 0;
}

void sk_primary_hand_over(sk_primary_replica *replica, sk_node_id to, sk_ns within)
{
    if (replica->role != SK_ROLE_LEADER || replica->successor) return;
    replica->successor = ready_successor(replica, to);
    if (replica->successor) replica->handover_until = replica->now + (within ? within : sk_primary_timeout(replica));
}

// Writes are refused meanwhile, so a hand-over loses nothing in any mode.
static void tend_handover(sk_primary_replica *replica)
{
    const sk_primary_settings *settings = &replica->settings;
    const sk_primary_peer *named = sk_primary_peer_of(replica, settings->named);
    bool misplaced = !sk_primary_settings_list(settings, replica->self) ||
                     (named && (settings->manual || !named->progress.report.reluctant));
    // After an attempt that failed, serve for a while.
    sk_ns again = replica->handover_until ? replica->handover_until + 4 * sk_primary_timeout(replica) : 0;
    if (misplaced && sk_primary_due(replica, again)) sk_primary_hand_over(replica, (sk_node_id)settings->named, 0);
    if (!replica->successor) return;
    if (sk_primary_due(replica, replica->handover_until)) replica->successor = 0;
    else if (sk_primary_peer_of(replica, replica->successor)->progress.matched == replica->log.last)
        invite(replica, replica->successor);
}

// Our heartbeats would keep the backups from taking over.
static bool is_disk_stuck(sk_primary_replica *replica)
{
    const sk_primary_settings *settings = &replica->settings;
    return replica->record_durable < replica->record_last && (!settings->manual || settings->named != replica->self) &&
           sk_primary_due(replica, replica->disk_moved_at + 2 * sk_primary_timeout(replica)) &&
           ready_successor(replica, 0);
}

void sk_primary_failover_tick(sk_primary_replica *replica)
{
    if (!sk_primary_holds(replica, replica->self)) return;
    if (replica->role != SK_ROLE_FOLLOWER && (replica->settings.forced == replica->self || is_disk_stuck(replica)))
        sk_primary_follow(replica, replica->epoch);
    // V6: a space that becomes our own, or ceases to be, needs another epoch.
    if (replica->role != SK_ROLE_FOLLOWER &&
        (replica->view.life == SK_PRIMARY_ANY_LIFE) != is_own(replica, &replica->view)) {
        sk_primary_follow(replica, replica->epoch);
        replica->invited = true;
    }
    if (replica->role == SK_ROLE_FOLLOWER && may_resume(replica)) stand(replica);
    if (replica->role == SK_ROLE_FOLLOWER) claim(replica);
    else if (replica->role == SK_ROLE_CANDIDATE) elect(replica);
    else tend_handover(replica);
}
