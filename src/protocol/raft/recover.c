// Recovery from the disk, and healing after data loss.
//
// A replica that lost records may have voted or acknowledged with them. It stays recovering until it holds an entry
// that the leader appended after learning of the loss and committed without it (docs/internals/raft.md, C2).
#include "base/assert.h"
#include "protocol/raft/raft.h"
#include "wire/codec.h"

enum { STATE_RECOVERING = 1, STATE_BY_NUMBER = 2, STATE_COUNTED = 4, STATE_SIZE = 12, STATE_SIZE_WITNESS = 28 };
enum { WARY_ATTEMPTS = 8 }; // enough for a reluctant peer with longer timeouts to stand (election.c)
// All spaces recover at once, and a node must start in the memory that it ran in. The rest is read back to be applied.
enum { RECOVERED_BYTES_MAX = 256 * 1024 }; // or half of a small window, such as the simulator's

// State record: vote u8, flags u8, then optionally the longest lease granted in ms (u16) and the mark voted for (u64).
// A witness adds the index and term of the stored configuration (u64 each).
void sk_raft_state_write(sk_raft_replica *raft)
{
    if (!raft->state_dirty) return;
    raft->state_dirty = false;
    uint8_t bytes[STATE_SIZE_WITNESS] = {(uint8_t)raft->vote,
                                         raft->recovering && !raft->healing ? STATE_RECOVERING : 0};
    if (raft->by_number && raft->mark) bytes[1] |= STATE_BY_NUMBER;
    if (raft->memory.counted) bytes[1] |= STATE_COUNTED;
    (void)sk_put_u64(sk_put_u16(bytes + 2, (uint16_t)raft->lease_granted_ms), raft->vote_mark);
    (void)sk_put_u64(sk_put_u64(bytes + STATE_SIZE, raft->stored.index), raft->stored.term);
    size_t size = raft->witness ? STATE_SIZE_WITNESS : raft->mark ? STATE_SIZE : raft->lease_granted_ms ? 4 : 2;
    sk_slice payload = sk_arena_copy(&raft->out->arena, sk_slice_make(bytes, size));
    sk_raft_persist(raft, SK_RECORD_STATE, 0, raft->term, payload);
    raft->state_record = raft->record_last;
}

static void recover_state(sk_raft_replica *raft, const sk_record *record)
{
    sk_slice payload = record->payload;
    bool of_witness = payload.size == STATE_SIZE_WITNESS;
    if (of_witness) payload.size = STATE_SIZE;
    if (record->number < raft->state_record || (payload.size != 2 && payload.size != 4 && payload.size != STATE_SIZE))
        return; // an outdated copy, carried into a later segment
    raft->state_record = record->number;
    raft->recovering = payload.data[1] & STATE_RECOVERING;
    raft->memory.counted = raft->memory.unsure = payload.data[1] & STATE_COUNTED;
    raft->by_number = payload.size < STATE_SIZE || payload.data[1] & STATE_BY_NUMBER;
    if (payload.size >= 4) raft->lease_granted_ms = payload.data[2] | (uint64_t)payload.data[3] << 8;
    raft->witness = of_witness; // whatever the setup says: it has voted and been counted as what it was
    if (of_witness)
        raft->stored =
            (sk_raft_position){sk_get_u64(payload.data + STATE_SIZE), sk_get_u64(payload.data + STATE_SIZE + 8)};
    if (record->epoch < raft->term) return; // a vote older than the snapshot's term is irrelevant
    raft->term = record->epoch;
    raft->vote = payload.data[0];
    raft->vote_mark = payload.size == STATE_SIZE ? sk_get_u64(payload.data + 4) : 0;
}

static void truncate_above_base(sk_raft_replica *raft, uint64_t index)
{
    if (index <= raft->log.base.index) index = raft->log.base.index + 1;
    if (index <= raft->log.last) sk_raft_truncate(raft, index);
}

static void recover_entry(sk_raft_replica *raft, const sk_record *record)
{
    sk_raft_log *log = &raft->log;
    if (record->position <= log->base.index) raft->hole = false; // all beyond a gap is replaced (C6)
    // Whatever was written at this position or above before is replaced.
    truncate_above_base(raft, record->position);
    if (record->position == log->base.index) raft->void_tail = record->epoch != log->base.term;
    if (record->position <= log->base.index) return;
    if (raft->void_tail) return;            // N01
    if (record->position > log->last + 1) { // N05; a later record may still replace it
        raft->hole = true;
        return;
    }
    if (record->epoch < sk_raft_log_last_term(log) || !record->epoch) return; // belongs to a replaced branch of the log
    bool configuration = record->kind == SK_RECORD_CONFIGURATION;
    if (configuration && !sk_raft_seats_valid(record->payload)) return;
    (void)sk_raft_log_make_room(log, 0, record->payload.size);
    sk_raft_log_append(log, record->epoch, record->number, record->payload)->configuration = configuration;
    if (configuration) sk_raft_seats_add(&raft->seats, log->last, record->payload);
    sk_raft_log_durable(log, record->number);
    sk_raft_log_trim(log, log->durable, (size_t)sk_raft_earlier(RECOVERED_BYTES_MAX, log->bytes_max / 2));
    raft->hole = false; // all above it is replaced
}

void sk_raft_recover(sk_raft_replica *raft, const sk_record *record)
{
    bool again = record->number <= raft->record_last;
    if (!again) raft->record_last = record->number;
    switch (record->kind) {
    case SK_RECORD_STATE: recover_state(raft, record); break;
    case SK_RECORD_ENTRY:
    case SK_RECORD_CONFIGURATION:
        if (!again) recover_entry(raft, record);
        break;
    case SK_RECORD_TRUNCATE:
        if (again) break;
        // This record followed a snapshot from a peer. If that snapshot is lost, the entries below are invalid (C6).
        if (record->position > raft->log.base.index + 1) {
            raft->hole = true;
            truncate_above_base(raft, 0);
            break;
        }
        truncate_above_base(raft, record->position);
        raft->void_tail = raft->hole = false; // nothing above the snapshot is left, so nothing is missing
        break;
    }
}

void sk_raft_start(sk_raft_replica *raft, bool damaged)
{
    raft->record_durable = raft->record_last; // the store synced what it gave (R21)
    if (raft->log.last) raft->witness = false;
    raft->recovered = raft->witness ? raft->stored.index : raft->log.last;
    raft->verified = raft->commit;
    sk_raft_seating_changed(raft);
    sk_raft_lease_grant_start(raft);
    raft->attempt = (raft->boot & UINT32_MAX) << 24; // no answer to an earlier life's pre-vote counts
    raft->wary_attempts = WARY_ATTEMPTS;
    uint64_t last_term = sk_raft_log_last_term(&raft->log);
    bool behind = last_term > raft->term; // an entry outlived its term's state record
    if (behind) {
        raft->term = last_term;
        raft->vote = 0;
    }
    // A single node has no peer to refill from or to contradict, so it continues with what is left.
    bool alone = sk_raft_alone(raft) && sk_raft_may_stand(raft);
    bool newly = (damaged || behind || raft->hole) && !raft->recovering && !alone;
    if (newly) raft->recovering = true;
    if (newly || behind) sk_raft_state_changed(raft);
    // The changed state goes to disk first: after this truncation, no later start would see the hole (C6).
    if (raft->void_tail) { // log the truncation before any new entry (docs/internals/raft.md, C5)
        uint64_t above = raft->log.base.index + 1;
        sk_raft_persist(raft, SK_RECORD_TRUNCATE, above, raft->log.base.term, sk_slice_make(NULL, 0));
        raft->void_tail = false;
        raft->base_record = raft->record_last;
        raft->base_shown = 0;
    }
    if (raft->recovering) {
        if (sk_raft_founding(raft)) raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
        raft->why = damaged      ? "its log was damaged"
                    : raft->hole ? "a snapshot that its log goes on from is gone"
                                 : "it lost records that it had answered for";
        return; // else election_at stays at never until a leader is heard
    }
    sk_ns silence = sk_raft_election_timeout_random(raft);
    if (raft->first_choice && !raft->term) silence = raft->timing.election_min / 2;
    raft->election_at = alone ? raft->now : raft->now + silence;
}

// ---- The flag `counted` (unsure.c) ----

// Term and vote stay the same, so no message needs to wait for this record.
static void write_flag(sk_raft_replica *raft, bool counted)
{
    sk_raft_state_write(raft);
    uint64_t state_record = raft->state_record;
    raft->memory.counted = counted;
    sk_raft_state_changed(raft);
    sk_raft_state_write(raft);
    raft->memory.counted_record = raft->state_record;
    raft->state_record = state_record;
}

bool sk_raft_offer_memory(sk_raft_replica *raft)
{
    sk_raft_memory *memory = &raft->memory;
    if (memory->syncing.stopping || memory->syncing.troubled) return false;
    memory->counted_at = raft->now;
    if (!memory->counted) write_flag(raft, true);
    return raft->record_durable >= memory->counted_record;
}

// Records reach the disk in order: once this one is there, so is every entry that we were counted for.
void sk_raft_uncount_tick(sk_raft_replica *raft)
{
    if (raft->now >= sk_raft_uncount_at(raft)) write_flag(raft, false);
}

// ---- Leader ----

void sk_raft_peer_lost(sk_raft_peer *peer)
{
    if (peer->recovering) return; // it knows, or is being told
    peer->lost = peer->recovering = true;
    peer->heal_index = 0;
}

void sk_raft_peer_recovering(sk_raft_replica *raft, sk_raft_peer *peer, bool says)
{
    if (sk_raft_chartering(raft)) { // the charter itself heals
        peer->lost = peer->lost && !says;
        peer->recovering = says || peer->lost;
        return;
    }
    if (says) {
        peer->lost = false; // it knows
        peer->recovering = true;
        if (!peer->heal_index) {
            // Once committed without the peer, this entry makes every candidate that it may have voted for out of date.
            // A witness can acknowledge only configuration entries.
            sk_raft_configuration same = sk_raft_draft(raft);
            if (peer->witness && same.known) sk_raft_configure(raft, &same, 0);
            else sk_raft_append(raft, 0, sk_slice_make(NULL, 0));
            peer->heal_index = raft->log.last;
        }
        sk_raft_active(raft);
        return;
    }
    bool healed = peer->recovering && !peer->lost && sk_raft_heal_of(raft, peer) && peer->matched >= peer->heal_index;
    if (!healed) return;
    peer->recovering = false;
    peer->heal_index = 0;
}

uint64_t sk_raft_heal_of(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer->recovering && peer->heal_index <= raft->commit ? peer->heal_index : 0;
}

// ---- Follower ----

// An empty replica joined a log without seats, where votes count by number. It may be replacing a directory that has
// voted, so it must recover. With seats this is unnecessary: it has none until the log assigns one.
void sk_raft_recovery_begun(sk_raft_replica *raft, bool was_new)
{
    if (!was_new || raft->log.last == 0 || sk_raft_seats_now(&raft->seats)->known) return;
    raft->recovering = true;
    raft->why = "it is new to a cluster that has begun without it";
    sk_raft_state_changed(raft);
}

// Every member voted for this term's leader, so no lost vote can elect another and no log is more up to date.
void sk_raft_recovery_chartered(sk_raft_replica *raft)
{
    if (!raft->recovering) return;
    raft->recovering = false;
    raft->why = NULL;
    sk_raft_state_changed(raft);
}

void sk_raft_recovery_told(sk_raft_replica *raft, bool refill, uint64_t heal)
{
    if (refill && !raft->recovering && !raft->refilled) {
        raft->recovering = true;
        raft->why = "it lost records that it had acknowledged";
        sk_raft_state_changed(raft);
        return;
    }
    uint64_t holds = raft->witness && raft->stored.term == raft->term ? raft->stored.index : raft->verified;
    if (!raft->recovering || raft->healing || !heal || holds < heal) return;
    // Records reach the disk in order: once this one is there, so are the entries up to `heal`.
    raft->healing = true;
    sk_raft_state_changed(raft);
}

void sk_raft_recovery_durable(sk_raft_replica *raft)
{
    if (!raft->healing || raft->record_durable < raft->state_record) return;
    raft->healing = false;
    raft->recovering = false;
    raft->refilled = true;
    raft->why = NULL;
    if (raft->election_at == SK_NEVER) raft->election_at = raft->now + sk_raft_election_timeout_random(raft);
}
