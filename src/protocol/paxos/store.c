// An acceptor's state. The machine keeps the registers, so they are in its snapshots. Each change is one log entry:
//
//     enum sk_paxos_change   state, floor
//     RECORD_PROMISE         key, ballot
//     RECORD_VALUE           key, register
//     RECORD_FORGET          key, floor
//     RECORD_PATCH           key, the ballot accepted before, register with a patch for its bytes (from level 3)
#include "protocol/paxos/replica.h"

#include "base/assert.h"

enum { RECORD_PROMISE = 4, RECORD_VALUE, RECORD_FORGET, RECORD_PATCH };
enum { PATCHED_BYTES_A_BYTE = 16 }; // replaying a patch copies the value, so that counts towards the next snapshot too
enum { ROUNDS_RESERVED = 65536 };
enum { WALL_MARGIN_MS = 1000 };           // readings of peers' wall clocks are late by a message's delay
enum { SLEEP_MS_MAX = 24 * 3600 * 1000 }; // a far deadline would overflow in nanoseconds

// ---- Time ----

uint64_t sk_paxos_wall_age_ms(const sk_paxos_replica *paxos, const sk_paxos_timer *timer)
{
    uint64_t began_ms = timer->wall_ms + WALL_MARGIN_MS;
    return timer->wall_ms && paxos->sure_ms > began_ms ? paxos->sure_ms - began_ms : 0;
}

uint64_t sk_paxos_age_ms(const sk_paxos_replica *paxos, const sk_paxos_register *reg)
{
    if (!reg->value.timer.id) return 0;
    uint64_t own_ms = (paxos->now - reg->since) / SK_MS;
    uint64_t wall_ms = reg->counted ? 0 : sk_paxos_wall_age_ms(paxos, &reg->value.timer);
    return own_ms > wall_ms ? own_ms : wall_ms;
}

// The key's last proposer goes first, then the others in turn. A turn lasts at least a round trip. Otherwise chores
// outbid each other, a late one creates a forgotten register again, and an idle space writes for ever.
sk_ns sk_paxos_chore_at(const sk_paxos_replica *paxos, const sk_paxos_register *reg)
{
    if (reg->value.bytes.size && !reg->value.timer.id) return SK_NEVER;
    size_t turn = reg->promised.node == paxos->self || !paxos->own ? 0 : 2 + sk_paxos_set_size(paxos->own - 1);
    sk_ns pause = sk_paxos_round_trip(paxos);
    if (pause < paxos->timing.heartbeat_idle) pause = paxos->timing.heartbeat_idle;
    if (!reg->value.bytes.size) { // expiry needs only a majority, but forgetting needs everybody
        sk_ns lag = sk_paxos_lag(paxos, true);
        return reg->changed + (turn + 1) * (lag > pause ? lag : pause);
    }
    uint64_t age_ms = sk_paxos_age_ms(paxos, reg), due_ms = reg->value.timer.due_ms + turn * pause / SK_MS;
    if (age_ms < due_ms) {
        sk_ns at = paxos->now + sk_paxos_earlier(due_ms - age_ms, SLEEP_MS_MAX) * SK_MS;
        if (reg->value.timer.wall_ms) return at;
        // A restart would count it from zero. It is written again, with a time of day, as soon as the clocks agree.
        return sk_paxos_earlier(at, paxos->agreed_ms ? reg->changed + (turn + 1) * pause : paxos->now + pause);
    }
    // If it was written when it was already due by our count, the others' counts are behind: back off.
    // An age by the wall clocks may include a power cut, so wait no longer than we had known the timer.
    uint64_t due_since_ms = age_ms - due_ms, written_since_ms = (paxos->now - reg->changed) / SK_MS;
    uint64_t overdue_ms = due_since_ms > written_since_ms ? due_since_ms - written_since_ms : 0;
    return reg->changed + pause + sk_paxos_earlier(overdue_ms, (reg->changed - reg->since) / SK_MS) * SK_MS;
}

// ---- Reading ----

static sk_paxos_register decode(const sk_paxos_replica *paxos, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_paxos_register reg = sk_paxos_register_read(&reader);
    if (reg.number <= paxos->started_number) { // its times are another process's
        reg.changed = reg.since = paxos->started_at;
        reg.counted = false;
    }
    return reg;
}

sk_paxos_register sk_paxos_load(const sk_paxos_replica *paxos, sk_slice key)
{
    sk_slice bytes;
    if (paxos->ops->get(paxos->machine, key, &bytes)) return decode(paxos, bytes);
    return (sk_paxos_register){.promised = paxos->floor};
}

bool sk_paxos_next(const sk_paxos_replica *paxos, sk_buffer *cursor, sk_slice *key, sk_paxos_register *out)
{
    sk_slice bytes;
    if (!paxos->ops->next(paxos->machine, sk_buffer_slice(cursor), key, &bytes)) return false;
    *out = decode(paxos, bytes);
    sk_buffer_clear(cursor);
    sk_buffer_append_slice(cursor, *key);
    sk_buffer_append_byte(cursor, 0);
    key->data = cursor->data;
    return true;
}

// ---- Writing ----

static uint64_t hash_of(sk_slice key, const sk_ballot *accepted)
{
    if (!accepted->epoch) return 0;
    uint64_t seed = sk_hash_mix(sk_hash_mix(0, accepted->epoch), accepted->round);
    seed = sk_hash_mix(sk_hash_mix(seed, accepted->boot << 8 | accepted->node), accepted->step);
    return sk_hash64(seed, key.data, key.size);
}

static void advance_position(sk_paxos_replica *paxos)
{
    sk_effect *effect = sk_effects_add(paxos->out, SK_EFFECT_APPLY);
    effect->apply.position = paxos->number;
    effect->apply.epoch = paxos->state.config.epoch;
}

static sk_buffer *begin_record(sk_paxos_replica *paxos, uint8_t kind, sk_slice key)
{
    paxos->number++;
    sk_buffer_clear(&paxos->record);
    sk_write_u8(&paxos->record, kind);
    sk_write_sized(&paxos->record, key);
    return &paxos->record;
}

static void end_record(sk_paxos_replica *paxos)
{
    sk_effects_add(paxos->out, SK_EFFECT_PERSIST)->persist.record =
        (sk_record){.kind = SK_RECORD_ENTRY,
                    .number = paxos->number,
                    .position = paxos->number,
                    .epoch = paxos->state.config.epoch,
                    .payload = sk_arena_copy(&paxos->out->arena, sk_buffer_slice(&paxos->record))};
    advance_position(paxos);
    paxos->log_bytes += paxos->record.size;
    bool full = paxos->number - paxos->first >= paxos->limits.log_entries_max ||
                paxos->log_bytes >= paxos->limits.log_bytes_max;
    if (full && !paxos->snapshot_asked) sk_effects_add(paxos->out, SK_EFFECT_SNAPSHOT_WANTED);
    paxos->snapshot_asked |= full;
}

// Appends the register to `record`, and stores those bytes in the machine.
static void put(sk_paxos_replica *paxos, sk_slice key, sk_paxos_register *reg)
{
    sk_buffer *record = &paxos->record;
    size_t from = record->size, size = reg->value.bytes.size, authors = reg->value.authors.size;
    reg->number = paxos->number;
    reg->changed = paxos->now;
    sk_paxos_register_write(record, reg);
    reg->value.bytes = sk_buffer_part(record, record->size - size, size);
    reg->value.authors = sk_buffer_part(record, record->size - size - sk_varint_size(size) - authors, authors);
    paxos->ops->put(paxos->machine, key, sk_buffer_part(record, from, record->size - from), reg->value.bytes);
    paxos->sweep_at = sk_paxos_earlier(paxos->sweep_at, sk_paxos_chore_at(paxos, reg));
}

void sk_paxos_save_promise(sk_paxos_replica *paxos, sk_slice key, sk_paxos_register *reg, const sk_ballot *ballot)
{
    SK_ASSERT(sk_ballot_less(&reg->promised, ballot));
    sk_ballot_write(begin_record(paxos, RECORD_PROMISE, key), ballot);
    end_record(paxos);
    reg->promised = *ballot;
    put(paxos, key, reg);
}

void sk_paxos_save_first_promise(sk_paxos_replica *paxos, sk_slice key, sk_paxos_register *reg, const sk_ballot *ballot)
{
    SK_ASSERT(!reg->number && paxos->number && sk_ballot_less(&reg->promised, ballot));
    if (!sk_ballot_less(ballot, &paxos->reserved)) {
        paxos->reserved = (sk_ballot){.epoch = ballot->epoch, .round = ballot->round + ROUNDS_RESERVED};
        sk_paxos_save_state(paxos, SK_PAXOS_CHANGED);
    }
    reg->promised = *ballot;
    sk_buffer_clear(&paxos->record);
    put(paxos, key, reg);
}

// A timer that starts again takes over whole milliseconds. What is left of our count must not be lost each time.
static sk_ns left_over(const sk_paxos_replica *paxos, const sk_paxos_register *reg, const sk_paxos_timer *next)
{
    const sk_paxos_timer *timer = &reg->value.timer;
    sk_ns counted = paxos->now - reg->since;
    if (!timer->id || !next->id || next->clock_ms < timer->clock_ms) return 0;
    uint64_t taken_ms = next->clock_ms - timer->clock_ms;
    return taken_ms > counted / SK_MS ? 0 : sk_paxos_earlier(counted - taken_ms * SK_MS, SK_MS - 1);
}

static void log_patch(sk_paxos_replica *paxos, const sk_paxos_register *reg, const sk_paxos_item *accept)
{
    sk_paxos_register logged = *reg;
    logged.changed = paxos->now;
    logged.value.bytes = accept->patch;
    sk_ballot_write(begin_record(paxos, RECORD_PATCH, accept->key), &accept->known);
    sk_paxos_register_write(&paxos->record, &logged);
    paxos->log_bytes += reg->value.bytes.size / PATCHED_BYTES_A_BYTE;
    end_record(paxos);
}

void sk_paxos_save_value(sk_paxos_replica *paxos, sk_paxos_register *reg, const sk_paxos_item *accept)
{
    if (accept->value.timer.id != reg->value.timer.id) {
        reg->since = paxos->now - left_over(paxos, reg, &accept->value.timer);
        reg->counted = accept->value.timer.id == accept->nonce; // this very accept starts it
    }
    paxos->digest += hash_of(accept->key, &accept->ballot) - hash_of(accept->key, &reg->accepted);
    reg->voted = !sk_ballot_less(&accept->ballot, &reg->promised);
    if (reg->voted) reg->promised = accept->ballot; // P02
    reg->accepted = accept->ballot;
    reg->value = accept->value;
    if (accept->patch.size) {
        log_patch(paxos, reg, accept);
        put(paxos, accept->key, reg);
        return;
    }
    begin_record(paxos, RECORD_VALUE, accept->key);
    put(paxos, accept->key, reg);
    end_record(paxos);
}

static const sk_ballot *floor_after_restart(const sk_paxos_replica *paxos)
{
    return sk_ballot_less(&paxos->floor, &paxos->reserved) ? &paxos->reserved : &paxos->floor;
}

void sk_paxos_save_forget(sk_paxos_replica *paxos, sk_slice key, const sk_paxos_register *reg)
{
    SK_ASSERT(reg->number && !reg->value.bytes.size);
    paxos->digest -= hash_of(key, &reg->accepted);
    paxos->ops->remove(paxos->machine, key);
    sk_ballot_write(begin_record(paxos, RECORD_FORGET, key), floor_after_restart(paxos));
    end_record(paxos);
    paxos->shared_number = paxos->number;
}

void sk_paxos_write_head(const sk_paxos_replica *paxos, sk_buffer *out)
{
    sk_paxos_state_write(out, &paxos->state);
    sk_ballot_write(out, floor_after_restart(paxos));
}

void sk_paxos_save_state(sk_paxos_replica *paxos, enum sk_paxos_change change)
{
    if (change == SK_PAXOS_ADMITTED) {
        paxos->ops->clear(paxos->machine);
        paxos->digest = 0;
    }
    sk_paxos_write_head(paxos, begin_record(paxos, (uint8_t)change, (sk_slice){0}));
    end_record(paxos);
    paxos->shared_number = paxos->number;
}

// ---- Recovery ----

void sk_paxos_read_head(sk_paxos_replica *paxos, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_paxos_state_read(&reader, &paxos->state);
    paxos->floor = sk_ballot_read(&reader);
    paxos->incomplete |= !sk_reader_done(&reader);
}

static void recover_register(sk_paxos_replica *paxos, uint8_t kind, sk_slice key, sk_reader *reader)
{
    sk_paxos_register reg = kind == RECORD_VALUE ? sk_paxos_register_read(reader) : sk_paxos_load(paxos, key);
    if (kind == RECORD_PROMISE) reg.promised = sk_ballot_read(reader);
    reg.since = paxos->now;
    sk_buffer_clear(&paxos->record);
    if (sk_reader_done(reader)) put(paxos, key, &reg);
}

static void recover_patch(sk_paxos_replica *paxos, sk_slice key, sk_reader *reader)
{
    sk_ballot before = sk_ballot_read(reader);
    sk_paxos_register reg = sk_paxos_register_read(reader), old = sk_paxos_load(paxos, key);
    reader->bad |= !sk_ballot_equal(&before, &old.accepted) || // only after a gap
                   !sk_patch_apply(old.value.bytes, reg.value.bytes, &paxos->patched);
    reg.value.bytes = sk_buffer_slice(&paxos->patched);
    reg.since = paxos->now;
    paxos->log_bytes += reg.value.bytes.size / PATCHED_BYTES_A_BYTE;
    sk_buffer_clear(&paxos->record);
    if (sk_reader_done(reader)) put(paxos, key, &reg);
}

void sk_paxos_recover(sk_paxos_replica *paxos, const sk_record *record)
{
    if (record->kind != SK_RECORD_ENTRY || record->number <= paxos->number) return;
    paxos->incomplete |= record->number != paxos->number + 1;
    paxos->number = record->number;
    paxos->log_bytes += record->payload.size;
    sk_reader reader = sk_reader_make(record->payload);
    uint8_t kind = sk_read_u8(&reader);
    sk_slice key = sk_read_sized(&reader);
    if (kind == RECORD_PROMISE || kind == RECORD_VALUE) {
        recover_register(paxos, kind, key, &reader);
    } else if (kind == RECORD_PATCH) {
        recover_patch(paxos, key, &reader);
    } else if (kind == RECORD_FORGET) {
        paxos->floor = sk_ballot_read(&reader);
        paxos->ops->remove(paxos->machine, key);
    } else if (kind >= SK_PAXOS_CHANGED && kind <= SK_PAXOS_ADMITTED) {
        if (kind != SK_PAXOS_CHANGED) paxos->incomplete = false;
        if (kind == SK_PAXOS_ADMITTED) paxos->ops->clear(paxos->machine);
        sk_paxos_read_head(paxos, sk_read_bytes(&reader, sk_reader_left(&reader)));
    }
    paxos->incomplete |= !sk_reader_done(&reader);
}

uint64_t sk_paxos_store_start(sk_paxos_replica *paxos)
{
    paxos->durable = paxos->started_number = paxos->number;
    paxos->started_at = paxos->now;
    if (paxos->number >= paxos->first) advance_position(paxos);
    uint64_t epoch = 0;
    sk_slice key;
    sk_paxos_register reg;
    sk_buffer_clear(&paxos->scratch);
    while (sk_paxos_next(paxos, &paxos->scratch, &key, &reg)) {
        paxos->digest += hash_of(key, &reg.accepted);
        if (reg.promised.epoch > epoch) epoch = reg.promised.epoch;
    }
    return epoch;
}
