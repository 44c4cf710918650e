// Records, recovery, applying and snapshots.
//
// A STATE record has the epoch, and as payload the copy's id, the directory's mark and the version of the options (u64
// each). Each ENTRY continues the record before it. Otherwise a TRUNCATE comes first, with the epoch of the entry that
// the log continues from.
#include "protocol/primary/primary.h"
#include "wire/codec.h"

enum { STATE_SIZE = 24 };

sk_raft_position sk_primary_position(const sk_primary_replica *replica, uint64_t index)
{
    return (sk_raft_position){index, sk_raft_log_term(&replica->log, index)};
}

bool sk_primary_has(const sk_primary_replica *replica, sk_raft_position position)
{
    const sk_raft_log *log = &replica->log;
    return position.index >= log->floor.index && position.index <= log->last &&
           sk_raft_log_term(log, position.index) == position.term;
}

// ---- Writing ----

static void raise_barrier(sk_primary_replica *replica)
{
    replica->barrier = replica->record_last;
    replica->stored_version = 0;
}

static void persist(sk_primary_replica *replica, sk_record record)
{
    if (replica->record_durable == replica->record_last) replica->disk_moved_at = replica->now;
    record.number = ++replica->record_last;
    sk_effects_add(replica->out, SK_EFFECT_PERSIST)->persist.record = record;
    if (record.kind != SK_RECORD_ENTRY) raise_barrier(replica);
}

void sk_primary_save_state(sk_primary_replica *replica)
{
    uint8_t *bytes = sk_arena_take(&replica->out->arena, STATE_SIZE);
    (void)sk_put_u64(sk_put_u64(sk_put_u64(bytes, replica->copy), replica->mark), replica->version);
    persist(replica,
            (sk_record){.kind = SK_RECORD_STATE, .epoch = replica->epoch, .payload = sk_slice_make(bytes, STATE_SIZE)});
}

// Reports go on meanwhile. Otherwise: (1) a backup with a slow disk joins the set; (2) it is silent while it stores that
// view, and is taken out; (3) it answers again, and joins again, for ever.
void sk_primary_save_version(sk_primary_replica *replica, uint64_t before)
{
    uint64_t stored = replica->record_durable < replica->barrier ? replica->stored_version : before;
    sk_primary_save_state(replica);
    replica->stored_version = stored;
}

void sk_primary_append(sk_primary_replica *replica, uint64_t epoch, uint64_t request, sk_slice payload)
{
    sk_raft_entry *entry = sk_raft_log_append(&replica->log, epoch, replica->record_last + 1, payload);
    entry->request = request;
    replica->submits += request != 0;
    persist(
        replica,
        (sk_record){.kind = SK_RECORD_ENTRY, .position = replica->log.last, .epoch = epoch, .payload = entry->payload});
}

void sk_primary_truncate(sk_primary_replica *replica, uint64_t from)
{
    SK_ASSERT(from > replica->applied && replica->role == SK_ROLE_FOLLOWER); // V5
    sk_raft_log_truncate(&replica->log, from);
    replica->commit = sk_primary_min(replica->commit, from - 1);
    replica->verified = sk_primary_min(replica->verified, from - 1);
    persist(replica,
            (sk_record){.kind = SK_RECORD_TRUNCATE, .position = from, .epoch = sk_raft_log_last_term(&replica->log)});
}

// V4, K04.
static void take_new_id(sk_primary_replica *replica)
{
    replica->copy = sk_prng_next(&replica->prng) >> 8 | 1;
    sk_primary_save_state(replica);
}

void sk_primary_abandon_copy(sk_primary_replica *replica)
{
    sk_primary_follow(replica, replica->epoch);
    take_new_id(replica);
    sk_primary_truncate(replica, replica->applied + 1);
}

void sk_primary_durable(sk_primary_replica *replica, uint64_t record)
{
    SK_ASSERT(record <= replica->record_last);
    replica->record_durable = record;
    replica->disk_moved_at = replica->now;
    replica->report_due = true;
    sk_raft_log_durable(&replica->log, record);
    if (record >= replica->barrier) replica->released = replica->log.base.index;
}

// ---- Recovery ----

void sk_primary_recover(sk_primary_replica *replica, const sk_record *record)
{
    sk_raft_log *log = &replica->log;
    bool again = record->number <= replica->record_last;
    if (!again) replica->record_last = record->number;
    if (record->kind == SK_RECORD_STATE) {
        if (record->number < replica->state_record || record->payload.size != STATE_SIZE) return;
        replica->state_record = record->number;
        replica->epoch = record->epoch;
        // A directory that was copied or restored has a new mark.
        replica->copy = sk_get_u64(record->payload.data + 8) == replica->mark ? sk_get_u64(record->payload.data) : 0;
        replica->version = sk_get_u64(record->payload.data + 16);
        return;
    }
    if (again || !record->position) return;
    sk_raft_position before = replica->replayed;
    bool entry = record->kind == SK_RECORD_ENTRY;
    replica->replayed = (sk_raft_position){record->position - !entry, record->epoch};
    sk_raft_log_truncate(log, sk_primary_max(record->position, log->base.index + 1));
    // What does not continue the snapshot belongs to a history that a peer's snapshot has replaced (K05).
    if (!entry || record->position != before.index + 1 || !sk_primary_has(replica, before)) return;
    if (!record->epoch || record->epoch < before.term) return;
    (void)sk_raft_log_make_room(log, 0, record->payload.size);
    (void)sk_raft_log_append(log, record->epoch, record->number, record->payload);
    sk_raft_log_durable(log, record->number);
}

void sk_primary_recovered(sk_primary_replica *replica, bool damaged)
{
    replica->record_durable = replica->record_last;
    replica->epoch = sk_primary_max(replica->epoch, sk_raft_log_last_term(&replica->log));
    bool lost = damaged || replica->replayed.index > replica->log.last;
    if (lost || !replica->copy) take_new_id(replica);
    if (lost) replica->lost_record = replica->record_last;
    if (!sk_primary_has(replica, replica->replayed)) sk_primary_truncate(replica, replica->log.last + 1);
    if (!replica->barrier) replica->released = replica->log.base.index;
}

// ---- Applying ----

static void apply_next(sk_primary_replica *replica, uint64_t epoch, uint64_t request, sk_slice payload)
{
    sk_effect *effect = sk_effects_add(replica->out, SK_EFFECT_APPLY);
    effect->apply.position = ++replica->applied;
    effect->apply.epoch = epoch;
    effect->apply.request = request;
    effect->apply.payload = payload;
    replica->submits -= request != 0;
}

void sk_primary_apply(sk_primary_replica *replica)
{
    sk_raft_log *log = &replica->log;
    while (replica->applied < sk_primary_min(replica->commit, log->durable)) {
        const sk_raft_entry *entry = sk_raft_log_entry(log, replica->applied + 1);
        if (!entry) {
            sk_primary_fetch(replica, replica->self, replica->applied + 1);
            break;
        }
        apply_next(replica, entry->term, entry->request, entry->payload);
    }
    uint64_t entries = replica->applied - log->base.index;
    bool is_long = entries > replica->limits.log_entries_max || log->bytes_since_base > replica->limits.log_bytes_max;
    if (!entries || !is_long || replica->snapshot_asked > log->base.index) return;
    replica->snapshot_asked = log->base.index + 1;
    sk_effects_add(replica->out, SK_EFFECT_SNAPSHOT_WANTED);
}

void sk_primary_fetch(sk_primary_replica *replica, sk_node_id owner, uint64_t from)
{
    if (replica->fetching || !sk_primary_due(replica, replica->fetch_at)) return;
    replica->fetching = owner;
    sk_effect *effect = sk_effects_add(replica->out, SK_EFFECT_FETCH);
    effect->fetch.from = from;
    effect->fetch.to = sk_raft_log_window_first(&replica->log) - 1;
    SK_ASSERT(from <= effect->fetch.to);
}

void sk_primary_fetched(sk_primary_replica *replica, const sk_event *event)
{
    sk_primary_peer *peer = replica->role == SK_ROLE_LEADER ? sk_primary_peer_of(replica, replica->fetching) : NULL;
    const sk_record *list = event->records.list;
    uint64_t from = event->records.from;
    replica->fetching = 0;
    if (event->records.error) {
        replica->fetch_at = replica->now + replica->timing.heartbeat_active;
        if (from > replica->applied && event->records.error == SK_ECORRUPT) sk_primary_abandon_copy(replica);
        else if (peer && from == peer->progress.next && from <= replica->applied) peer->progress.needs = from;
        return;
    }
    // The log may have changed since they were asked for.
    size_t count = 0;
    while (count < event->records.count && sk_primary_has(replica, (sk_raft_position){from + count, list[count].epoch}))
        count++;
    if (peer && count) sk_primary_ship_fetched(replica, peer, list, count);
    uint64_t end = sk_primary_min(replica->commit, sk_raft_log_window_first(&replica->log) - 1);
    for (size_t i = 0; i < count && replica->applied < end; i++) {
        if (from + i == replica->applied + 1)
            apply_next(replica, list[i].epoch, 0, sk_arena_copy(&replica->out->arena, list[i].payload));
    }
}

void sk_primary_snapshot_installed(sk_primary_replica *replica, sk_raft_position position)
{
    sk_raft_log *log = &replica->log;
    SK_ASSERT(position.index > replica->applied);
    if (replica->role != SK_ROLE_FOLLOWER || position.term > replica->epoch)
        sk_primary_follow(replica, sk_primary_max(replica->epoch, position.term));
    replica->applied = position.index;
    replica->commit = sk_primary_max(replica->commit, position.index);
    replica->report_due = true;
    if (sk_primary_has(replica, position)) {
        log->durable = sk_primary_max(log->durable, position.index);
        sk_raft_log_compact(log, position);
        raise_barrier(replica);
        return;
    }
    sk_raft_log_reset(log, position);
    replica->verified = 0;
    sk_primary_truncate(replica, position.index + 1);
}
