#include "node/lineage/lineage.h"

#include <inttypes.h>
#include "base/words.h"

static const sk_ns report_pause = 1 * SK_S;
// A cheap card may lose its last synced writes in a power cut. If that cost votes, one cut could stop the site.
static const sk_ns aging_time = 2 * SK_S;
// The host dials every member at least once in this time.
static const sk_ns asking_time = 5 * SK_S;
// A link that has been silent for longer may lead to a node that is gone.
static const sk_ns idle_silence = 2 * SK_S;
// Machines that start together have elected a leader by then.
static const sk_ns electing_time = 10 * SK_S;

// ---- The record ----

static bool is_on(const sk_lineage *lineage)
{
    return lineage->env->identity.level >= SK_LEVEL_6;
}

static bool is_durable(const sk_lineage *lineage, uint64_t sequence)
{
    return sk_wal_durable(lineage->engines->wal) >= sequence;
}

static void save_later(sk_lineage *lineage)
{
    sk_rider *rider = &lineage->engines->rider;
    rider->space = SK_LINEAGE_SPACE;
    sk_buffer_clear(&rider->state);
    sk_lineage_record_write(&lineage->record, &rider->state);
}

// Only one save runs at a time, so that records do not pile up behind a disk that fails.
static bool is_save_due(const sk_lineage *lineage)
{
    return lineage->must_save && is_on(lineage) && is_durable(lineage, lineage->last_save);
}

static void save(sk_lineage *lineage)
{
    save_later(lineage);
    lineage->last_save = sk_rider_append(&lineage->engines->rider, lineage->engines->wal, lineage->env->now);
    if (!lineage->first_save) lineage->first_save = lineage->last_save;
    lineage->must_save = false;
    lineage->saved_unordered = lineage->record.unordered;
    lineage->engines->sync_at = sk_earlier(lineage->engines->sync_at, lineage->env->now);
}

void sk_lineage_init(sk_lineage *lineage, sk_engines *engines)
{
    *lineage = (sk_lineage){.env = engines->env, .members = engines->members, .engines = engines};
}

bool sk_lineage_needs_new_mark(const sk_lineage *lineage)
{
    return lineage->record.is_copy && lineage->record.mark == lineage->env->identity.mark;
}

bool sk_lineage_must_restart(const sk_lineage *lineage)
{
    return lineage->record.is_copy && !lineage->must_save && is_durable(lineage, lineage->last_save);
}

static bool has_order(const sk_space *space)
{
    return space->protocol->kind == SK_KIND_KEYS; // else see date_write in engine/submit.c
}

// No replay finds the place of a write to a leaderless space, so the record keeps it. That goes along with other writes,
// unless a fork may lie between it and the one that is saved: where a peer was lost, or where a term ended.
static void note_unordered_writes(sk_lineage *lineage)
{
    const sk_spaces *spaces = lineage->engines->spaces;
    sk_fork_point *last = &lineage->record.unordered;
    const sk_fork_point before = *last, *saved = &lineage->saved_unordered;
    for (size_t i = SK_SPACE_DEFAULT; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        if (!space->stored || has_order(space)) continue;
        if (space->stored > last->position) last->position = space->stored;
        if (space->stored_epoch > last->term) last->term = space->stored_epoch;
    }
    if (!last->position || !is_on(lineage)) return;
    const sk_space *dating = spaces->list[SK_SPACE_DEFAULT];
    size_t linked = sk_members_linked(lineage->members);
    if (linked < lineage->linked)
        lineage->lost_at = dating->applied > dating->recovered ? dating->applied : dating->recovered;
    lineage->linked = linked;
    bool may_have_forked = linked < lineage->members->peer_count && saved->position <= lineage->lost_at;
    if (last->term != saved->term || (last->position != saved->position && may_have_forked)) lineage->must_save = true;
    else if (last->position != before.position) save_later(lineage);
    if (is_save_due(lineage)) save(lineage);
}

// ---- The standing ----

static enum sk_standing standing_of(const sk_lineage *lineage)
{
    const sk_lineage_record *record = &lineage->record;
    sk_ns now = lineage->env->now;
    if (record->is_copy || record->is_replaced || sk_successor_retires(&record->successor)) return SK_STANDING_RETIRED;
    if (now < lineage->contested_until) return SK_STANDING_CONTESTED;
    return now < lineage->unsure_until && lineage->unsure_until != SK_NEVER ? SK_STANDING_UNSURE : SK_STANDING_PRESENT;
}

// A member that is missing at the start may have been recovered meanwhile. The time to ask it runs from when there is
// a majority, since the network may come up late.
static void watch_asking(sk_lineage *lineage)
{
    const sk_members *members = lineage->members;
    if (lineage->env->now >= lineage->unsure_until || sk_members_linked(members) == members->peer_count)
        lineage->unsure_until = 0;
    if (lineage->unsure_until == SK_NEVER && sk_members_reach_majority(members))
        lineage->unsure_until = lineage->env->now + asking_time;
}

// If the survivor is still in this site, the recovery was made on a copy of its directory.
static bool has_survivor(const sk_lineage *lineage)
{
    sk_node_id id = lineage->record.successor.fork.survivor;
    const sk_peer *peer = sk_members_peer(lineage->members, id);
    if (id == lineage->env->identity.node) return true;
    return peer && peer->linked && peer->heard_at + idle_silence > lineage->successor_since;
}

// A snapshot does not say what its entries were, so one beyond the fork counts as data. Those that are taken once the
// successor is known do not, since their entries have been looked at. Whoever restores has given up what followed the
// backup, and every site has such data.
static bool has_gone_on(const sk_lineage *lineage, bool with_snapshots)
{
    const sk_spaces *spaces = lineage->engines->spaces;
    const sk_site_fork *fork = &lineage->record.successor.fork;
    const sk_fork_point *unordered = &lineage->record.unordered;
    if (!fork->survivor) return false;
    if (sk_site_fork_lacks(fork, (sk_fork_point){SK_SPACE_DEFAULT, unordered->term, unordered->position})) return true;
    for (size_t i = SK_SPACE_DEFAULT; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        if (!has_order(space)) continue;
        const sk_snapshot_info *snapshot = &sk_engine_of(space)->snapshot;
        sk_fork_point stored = {space->id, space->stored_epoch, space->stored};
        if (!sk_protocol_trusts_leader(space->protocol)) stored.term = 0; // a batch's requests have none
        if (sk_site_fork_lacks(fork, stored)) return true;
        if (with_snapshots && sk_site_fork_lacks(fork, (sk_fork_point){space->id, snapshot->epoch, snapshot->position}))
            return true;
    }
    return has_survivor(lineage);
}

// Such a node stays retired: it could serve nobody, and would only compete for the virtual IP.
bool sk_lineage_is_retired_ahead(const sk_lineage *lineage)
{
    const sk_spaces *spaces = lineage->engines->spaces;
    const sk_successor *successor = &lineage->record.successor;
    if (!sk_successor_retires(successor) || !successor->fork.survivor) return false;
    if (lineage->env->now < lineage->env->started + electing_time) return false;
    for (size_t i = SK_SPACE_DEFAULT; i < spaces->count; i++) {
        const sk_space *space = spaces->list[i];
        const sk_status *status = &space->status;
        if (!has_order(space) || space->protocol->refuses.leader || status->role == SK_ROLE_WITNESS) continue;
        if (status->leader || status->last <= space->applied) continue; // has_gone_on sees its entries
        uint64_t term = sk_protocol_trusts_leader(space->protocol) ? status->epoch : 0;
        if (sk_site_fork_lacks(&successor->fork, (sk_fork_point){space->id, term, status->last})) return true;
    }
    return false;
}

static void spread_successor(sk_lineage *lineage)
{
    lineage->must_save = true;
    for (size_t slot = 0; slot < SK_NODES_MAX; slot++) lineage->links[slot].told = 0;
    sk_log(lineage->env->sink, SK_LOG_WARN, "msg=\"a recovery or a restore has succeeded this site, which %s\"",
           lineage->record.successor.has_gone_on ? "has gone on meanwhile and does not retire" : "retires");
}

void sk_lineage_learn_successor(sk_lineage *lineage, const sk_successor *heard)
{
    if (!sk_successor_merge(&lineage->record.successor, heard)) return;
    lineage->successor_since = lineage->env->now;
    lineage->record.successor.has_gone_on |= has_gone_on(lineage, true);
    lineage->members->standing = standing_of(lineage);
    spread_successor(lineage);
}

void sk_lineage_learn_replaced(sk_lineage *lineage, const sk_replaced *replaced)
{
    if (lineage->record.is_replaced || !sk_replaced_is_over(replaced, lineage->env->identity.mark)) return;
    lineage->record.is_replaced = lineage->must_save = true;
}

void sk_lineage_start(sk_lineage *lineage)
{
    sk_lineage_record *record = &lineage->record;
    const sk_identity *identity = &lineage->env->identity;
    if (record->mark != identity->mark) record->runs.count = record->sightings.count = 0;
    // A damaged log cannot account for its runs. It needs no new mark, since it does not vote until it is refilled.
    if (lineage->engines->found.damaged) record->runs.count = 0;
    record->mark = identity->mark;
    record->is_copy = false;
    sk_runs_begin(&record->runs, identity->boot, lineage->engines->found.last_batch);
    lineage->must_save = true;
    lineage->linked = SK_NODES_MAX; // so the first look notes the peers that are missing
    lineage->unsure_until = is_on(lineage) ? SK_NEVER : 0;
    lineage->members->standing = standing_of(lineage);
}

void sk_lineage_append_info(const sk_lineage *lineage, sk_buffer *out)
{
    static const char *const names[] = {"present", "unsure", "contested", "retired"};
    const sk_ancestry *ancestry = &sk_lineage_past(lineage)->ancestry;
    sk_buffer_printf(out, "site_epoch:%" PRIu64 "\r\nsite_ancestors:", (uint64_t)ancestry->successions + 1);
    for (uint32_t i = 0; i < ancestry->count; i++) {
        if (i) sk_buffer_append_byte(out, ',');
        sk_text_append_hex(out, ancestry->list[i].cluster.bytes, SK_CLUSTER_ID_SIZE);
    }
    sk_buffer_printf(out, "\r\nsite_standing:%s\r\n", names[lineage->members->standing]);
}

// ---- Reports: varint batch, then the successor ----

void sk_lineage_link_up(sk_lineage *lineage, const sk_peer *peer)
{
    lineage->links[peer->slot] = (sk_lineage_link){0};
}

void sk_lineage_report(sk_lineage *lineage)
{
    sk_members *members = lineage->members;
    note_unordered_writes(lineage);
    if (!members->peer_count || !lineage->first_save || !is_durable(lineage, lineage->first_save)) return; // L1
    uint64_t batch = sk_wal_last_batch(lineage->engines->wal);
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        sk_lineage_link *link = &lineage->links[peer->slot];
        if (!peer->linked || link->told == batch) continue;
        if (link->told && (lineage->env->now < link->told_at + report_pause || !peer->queue.urgent.size)) continue;
        link->told = batch;
        link->told_at = lineage->env->now;
        sk_buffer *payload = &lineage->env->scratch;
        sk_buffer_clear(payload);
        sk_write_varint(payload, batch);
        sk_successor_write(&lineage->record.successor, payload);
        sk_peer_queue(members, peer->id, SK_FRAME_LINEAGE, 0, sk_buffer_slice(payload), true);
    }
}

static void sight(sk_lineage *lineage, const sk_peer *peer, uint64_t batch)
{
    const sk_sighting *known = sk_sightings_find(&lineage->record.sightings, peer->id);
    bool is_new_run = !known || known->mark != peer->mark || known->boot != peer->boot;
    if (!is_new_run && batch <= known->batch) return;
    sk_sightings_put(&lineage->record.sightings, (sk_sighting){peer->id, peer->mark, peer->boot, batch},
                     &lineage->members->table);
    lineage->must_save |= is_new_run;
    if (!lineage->must_save) save_later(lineage);
}

void sk_lineage_receive(sk_lineage *lineage, const sk_peer *peer, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t batch = sk_read_varint(&reader);
    sk_successor successor;
    if (!sk_successor_read(&successor, &reader)) return;
    lineage->links[peer->slot].heard = batch;
    sight(lineage, peer, 0);
    sk_lineage_learn_successor(lineage, &successor);
}

static void age_report(sk_lineage *lineage, const sk_peer *peer)
{
    sk_lineage_link *link = &lineage->links[peer->slot];
    if (link->aging && peer->heard_at < link->aging_since + aging_time) return;
    if (link->aging) sight(lineage, peer, link->aging);
    link->aging = link->heard;
    link->aging_since = lineage->env->now;
    link->heard = 0;
}

// This is no power cut, so the reports need not age.
void sk_lineage_stop(sk_lineage *lineage)
{
    const sk_members *members = lineage->members;
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        const sk_lineage_link *link = &lineage->links[peer->slot];
        if (peer->linked && (link->heard || link->aging)) sight(lineage, peer, link->heard ? link->heard : link->aging);
    }
    sk_rider *rider = &lineage->engines->rider;
    sk_wal *wal = lineage->engines->wal;
    if (!rider->state.size || sk_wal_is_failing(wal) || sk_wal_stats_of(wal).full) return;
    (void)sk_rider_append(rider, wal, lineage->env->now);
    sk_wal_flush(wal);
}

// ---- A turn ----

void sk_lineage_turn(sk_lineage *lineage)
{
    sk_lineage_record *record = &lineage->record;
    sk_members *members = lineage->members;
    sk_node_host *host = lineage->env->host;
    if (lineage->unsure_until) watch_asking(lineage);
    sk_lineage_learn_replaced(lineage, &sk_lineage_past(lineage)->replaced);
    if (sk_successor_retires(&record->successor) && has_gone_on(lineage, false)) {
        record->successor.has_gone_on = true;
        spread_successor(lineage);
    }
    members->standing = standing_of(lineage);
    for (const sk_peer *peer = members->peers; peer < members->peers + members->peer_count; peer++) {
        if (!peer->linked) continue;
        if (record->is_copy || record->is_replaced) host->ops->peer_cut(host, peer->id, "this directory is outdated");
        else age_report(lineage, peer);
    }
    if (is_save_due(lineage)) save(lineage);
}

sk_ns sk_lineage_deadline(const sk_lineage *lineage)
{
    if (sk_successor_retires(&lineage->record.successor) && has_gone_on(lineage, false)) return 0;
    if (lineage->members->standing == SK_STANDING_CONTESTED) return lineage->contested_until;
    return lineage->unsure_until ? lineage->unsure_until : SK_NEVER;
}
