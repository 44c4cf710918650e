// The primary sends its log: it probes for the last entry that a backup shares, and streams from there. A backup that
// is behind the log, or has applied entries that were lost, gets a snapshot.
#include "protocol/primary/primary.h"
#include "wire/codec.h"

// Asynchronous entries are gathered for this long, which saves the backups most of their syncs.
static const sk_ns ship_interval = 10 * SK_MS;
enum { PADDING_BATCH = 4096, SCRATCH_KEPT = 256 * 1024 };

static void rewind_to(sk_primary_replica *replica, sk_primary_peer *peer, uint64_t next)
{
    sk_primary_progress *progress = &peer->progress;
    sk_ring_pop_front(&peer->inflight, peer->inflight.count);
    progress->inflight_bytes = 0;
    progress->next = next;
    progress->streaming = progress->probed = false;
    progress->rewound = ++replica->round;
}

void sk_primary_progress_reset(sk_primary_replica *replica, sk_primary_peer *peer)
{
    if (replica->role == SK_ROLE_FOLLOWER) return;
    // What an asynchronous primary may commit still depends on the last report of a backup that is gone.
    if (peer->down && replica->role == SK_ROLE_LEADER) return;
    peer->progress = (sk_primary_progress){.owed_since = SK_NEVER};
    rewind_to(replica, peer, replica->log.last + 1);
    peer->progress.since = replica->round;
}

// ---- Reports ----

static void note_progress(sk_primary_replica *replica, sk_primary_peer *peer, const sk_primary_message *report)
{
    sk_primary_progress *progress = &peer->progress;
    progress->advanced |= report->durable > progress->matched;
    progress->matched = sk_primary_max(progress->matched, report->durable);
    progress->round = report->round;
    while (peer->inflight.count) {
        const sk_primary_batch *batch = sk_ring_at(&peer->inflight, 0);
        if (batch->last > progress->matched) break;
        progress->inflight_bytes -= batch->bytes;
        sk_ring_pop_front(&peer->inflight, 1);
    }
    if (progress->owed_since == SK_NEVER || progress->matched < progress->owed_position ||
        progress->round < progress->owed_round)
        return;
    progress->prompt = replica->now - progress->owed_since <= sk_primary_timeout(replica) / 2;
    progress->owed_since = SK_NEVER;
}

void sk_primary_on_report(sk_primary_replica *replica, sk_primary_peer *peer, const sk_primary_message *report)
{
    sk_primary_progress *progress = &peer->progress;
    const sk_raft_log *log = &replica->log;
    if (replica->role == SK_ROLE_FOLLOWER || !report->id || report->verified > log->last) return;
    if (report->round < sk_primary_max(progress->since, progress->round) || report->round > replica->round) return;
    if (progress->report.id && progress->report.id != report->id) {
        sk_primary_progress_reset(replica, peer);
        return;
    }
    progress->report = *report;
    progress->report.entries = (sk_slice){0};
    note_progress(replica, peer, report);
    if (replica->role != SK_ROLE_LEADER || replica->resyncing == peer->id || report->round < progress->rewound) return;
    // K05. Only a snapshot beyond the backup's state can replace that.
    bool diverged = report->applied.index >= log->floor.index && !sk_primary_has(replica, report->applied);
    if (progress->needs > replica->applied) progress->needs = 0; // only an earlier report can have asked for that
    if (diverged || report->needs) {
        progress->needs = sk_primary_max(report->needs, report->applied.index + 1);
    } else if (report->rejected >= progress->rewound) {
        uint64_t shared = sk_primary_min(report->at.index, sk_raft_log_term_end(log, report->at.term));
        rewind_to(replica, peer, sk_primary_max(shared, report->applied.index) + 1);
    } else if (report->verified + 1 >= progress->next) {
        progress->streaming = true;
        progress->next = report->verified + 1;
    }
}

// ---- Entries ----

static void add_entry(sk_primary_replica *replica, uint64_t epoch, sk_slice payload)
{
    sk_write_varint(&replica->scratch, epoch);
    sk_write_sized(&replica->scratch, payload);
}

// Sends the `count` entries that are in the scratch buffer.
static void send_append(sk_primary_replica *replica, sk_primary_peer *peer, size_t count)
{
    sk_primary_progress *progress = &peer->progress;
    sk_primary_send(replica, peer->id,
                    (sk_primary_message){.kind = SK_PRIMARY_APPEND,
                                         .round = replica->round,
                                         .commit = replica->commit,
                                         .at = sk_primary_position(replica, progress->next - 1),
                                         .entries = sk_buffer_slice(&replica->scratch)});
    progress->next += count;
    progress->told_commit = replica->commit;
    progress->probed = true;
    progress->inflight_bytes += replica->scratch.size;
    if (count)
        *(sk_primary_batch *)sk_ring_push(&peer->inflight) =
            (sk_primary_batch){progress->next - 1, replica->scratch.size};
    sk_buffer_reset(&replica->scratch, SCRATCH_KEPT);
}

void sk_primary_ship_fetched(sk_primary_replica *replica, sk_primary_peer *peer, const sk_record *list, size_t count)
{
    if (!peer->progress.streaming || list->position != peer->progress.next ||
        list->position <= replica->log.floor.index)
        return;
    for (size_t i = 0; i < count; i++) add_entry(replica, list[i].epoch, list[i].payload);
    send_append(replica, peer, count);
}

static void stream(sk_primary_replica *replica, sk_primary_peer *peer)
{
    sk_primary_progress *progress = &peer->progress;
    const sk_limits *limits = &replica->limits;
    uint64_t unsent = replica->log.last + 1 - progress->next;
    if (!unsent && progress->told_commit == replica->commit) return;
    bool gathers = unsent < replica->view.lag / 4 && progress->next > replica->start && !replica->successor;
    if (gathers && !sk_primary_due(replica, progress->ship_at)) return;
    progress->ship_at = replica->now + ship_interval;
    if (!unsent) send_append(replica, peer, 0);
    while (progress->next <= replica->log.last && peer->inflight.count < limits->inflight_count_max &&
           progress->inflight_bytes < limits->inflight_bytes_max) {
        size_t count = 0;
        for (const sk_raft_entry *entry; (entry = sk_raft_log_entry(&replica->log, progress->next + count)); count++) {
            if (count && replica->scratch.size + entry->payload.size > limits->message_bytes_max) break;
            add_entry(replica, entry->term, entry->payload);
        }
        if (!count) {
            sk_primary_fetch(replica, peer->id, progress->next);
            return;
        }
        send_append(replica, peer, count);
    }
}

// ---- Snapshots ----

static void resync(sk_primary_replica *replica, sk_primary_peer *peer)
{
    sk_primary_progress *progress = &peer->progress;
    sk_raft_log *log = &replica->log;
    // Empty entries take our log past that of a diverged backup.
    while (log->last < progress->needs && log->last - replica->applied < PADDING_BATCH &&
           sk_raft_log_make_room(log, replica->applied, 0)) {
        sk_primary_append(replica, replica->epoch, 0, (sk_slice){0});
        replica->tick_at = 0;
    }
    // K08: one at a time.
    if (replica->resyncing || replica->applied < progress->needs || !sk_primary_due(replica, peer->snapshot_at)) return;
    replica->resyncing = peer->id;
    progress->pinned = sk_primary_max(log->base.index, progress->needs);
    sk_effect *effect = sk_effects_add(replica->out, SK_EFFECT_SNAPSHOT_OFFERED);
    effect->snapshot_offered.to = peer->id;
    effect->snapshot_offered.at_least = progress->pinned;
}

void sk_primary_snapshot_sent(sk_primary_replica *replica, sk_primary_peer *peer, bool ok)
{
    if (!peer || peer->id != replica->resyncing) return;
    replica->resyncing = 0;
    if (replica->role != SK_ROLE_LEADER) return;
    peer->snapshot_at = replica->now + (ok ? replica->timing.heartbeat_active : replica->timing.election_max);
    peer->progress.needs = 0;
    if (!ok) peer->progress.pinned = 0;
    rewind_to(replica, peer, replica->log.last + 1);
}

// ---- Ticks ----

static void send_heartbeat(sk_primary_replica *replica, sk_primary_peer *peer)
{
    sk_primary_progress *progress = &peer->progress;
    bool unanswered = progress->owed_since != SK_NEVER;
    // On a multiple of the interval, so that all idle spaces wake the node together.
    sk_ns at = (progress->heartbeat_at / replica->timing.heartbeat_idle + 1) * replica->timing.heartbeat_idle;
    if (unanswered)
        at = sk_primary_min(at, sk_primary_max(progress->heartbeat_at, progress->owed_since) +
                                    replica->timing.heartbeat_active);
    if (!progress->told_round || sk_primary_due(replica, at)) {
        replica->round++;
        replica->tick_at = 0; // to schedule the next
        progress->heartbeat_at = replica->now;
        // An empty APPEND follows the others on the link, and is rejected if one of them was lost.
        if (!progress->advanced && progress->matched < replica->log.last) progress->probed = false;
        progress->advanced = false;
    } else if (progress->told_round >= replica->read_round) {
        return;
    }
    progress->told_round = replica->round;
    sk_primary_send(
        replica, peer->id,
        (sk_primary_message){.kind = SK_PRIMARY_HEARTBEAT, .round = replica->round, .commit = replica->commit});
}

static void watch(sk_primary_replica *replica, sk_primary_progress *progress)
{
    uint64_t position = replica->role == SK_ROLE_LEADER ? replica->log.last : 0;
    if (progress->owed_since == SK_NEVER) {
        if (progress->matched >= position && progress->round >= progress->told_round) return;
        progress->owed_since = replica->now;
        progress->owed_position = position;
        progress->owed_round = progress->told_round;
        (void)sk_primary_due(replica, replica->now + replica->timing.heartbeat_active);
    }
    (void)sk_primary_due(replica, progress->owed_since + sk_primary_timeout(replica));
}

static void ship(sk_primary_replica *replica, sk_primary_peer *peer)
{
    sk_primary_progress *progress = &peer->progress;
    if (progress->next <= replica->log.floor.index && !progress->needs) progress->needs = replica->log.floor.index;
    if (progress->needs) resync(replica, peer);
    if (progress->needs || replica->resyncing == peer->id) return;
    if (progress->streaming) stream(replica, peer);
    if (!progress->probed) send_append(replica, peer, 0);
    if (progress->matched >= replica->log.base.index) progress->pinned = 0;
}

void sk_primary_ship_tick(sk_primary_replica *replica)
{
    uint64_t kept = UINT64_MAX;
    for (size_t i = 0; i < replica->peer_count; i++) {
        sk_primary_peer *peer = &replica->peers[i];
        const sk_primary_progress *progress = &peer->progress;
        if (!sk_primary_holds(replica, peer->id)) continue;
        if (peer->linked) send_heartbeat(replica, peer);
        watch(replica, &peer->progress);
        if (!peer->linked || replica->role != SK_ROLE_LEADER) continue;
        ship(replica, peer);
        // The node bounds what is kept (K08).
        if (progress->pinned || (progress->streaming && !sk_primary_is_failing(replica, peer)))
            kept = sk_primary_min(kept, sk_primary_max(progress->pinned, progress->matched));
    }
    sk_raft_log_keep(&replica->log, kept);
}
