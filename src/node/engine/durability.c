#include "node/engine/durability.h"

#include "base/assert.h"
#include "base/level.h"
#include "node/engine/cause.h"
#include "node/engine/risk.h"
#include "redis/part.h"
#include "store/pages.h"
#include "store/wal_prune.h"

typedef struct durability_mark {
    uint64_t number, sequence, epoch;
    sk_ns at; // when it was appended
} durability_mark;

// Records that nobody waits for are flushed when they reach this size, so that they do not slow down the next urgent
// sync.
// At 10 MB/s this takes 26 ms.
enum { UNHURRIED_MAX = 256 * 1024 };

void sk_engine_durability_init(sk_engine *engine)
{
    sk_ring_init(&engine->marks, sizeof(durability_mark));
    sk_list_init(&engine->marked);
    engine->commit_delay = SK_NEVER;
}

static void log_grew(sk_engines *engines, size_t bytes, sk_ns within)
{
    sk_ns at = engines->env->now + within;
    if (at < engines->sync_at) engines->sync_at = at;
    engines->unsynced += bytes;
}

// How long a record may stay in memory. Raft's votes and terms go at once: an election waits for them, and they are
// few.
static sk_ns may_wait(const sk_engine *engine, enum sk_record_kind kind)
{
    if (sk_engine_answers_early(engine)) return engine->sync_within;
    if (!sk_record_is_entry(kind)) return 0;
    return engine->commit_delay == SK_NEVER ? engine->env->config.commit_delay : engine->commit_delay;
}

// `least`: how long it may wait whatever the delay.
static void tell_wear(sk_engine *engine, enum sk_record_kind kind, size_t size, sk_ns least)
{
    if (!engine->env->config.flash_endurance) return;
    bool follows = sk_record_is_entry(kind) && engine->commit_delay == SK_NEVER && !sk_engine_answers_early(engine);
    sk_ns within = follows ? 0 : may_wait(engine, kind);
    sk_wear_record(&engine->all->wear, engine->env, size, within > least ? within : least, follows);
}

// Only a slow disk gathers, so only there is the entry read.
static uint32_t writers_of(const sk_engine *engine, const sk_record *record)
{
    sk_envelope envelope;
    if (engine->all->sync_latency < engine->env->config.gather_from || record->kind != SK_RECORD_ENTRY ||
        !sk_protocol_trusts_leader(engine->space.protocol) || sk_envelope_read(record->payload, &envelope) < 0 ||
        !sk_is_transaction(envelope.command))
        return 1;
    SK_EACH_PART (part, NULL, writers) return part->writers(envelope.command);
    return 1;
}

// For readings that wait for sync-every. A flood fills its batches sooner than this, and is not slowed down by packing.
// While readings are left to disks, they are gathered before they come here, and an uplink's cursor outweighs them.
static bool is_worth_packing(const sk_engine *engine, const sk_effect *effect)
{
    static const sk_ns gathering_min = 100 * SK_MS;
    const sk_env *env = engine->env;
    if (env->level < SK_LEVEL_5 || env->identity.level < SK_LEVEL_5) return false;
    if (sk_risk_is_left_to_disks(engine)) return true;
    const durability_mark *oldest = sk_ring_at(&engine->marks, 0);
    return effect->persist.within && engine->space.status.counted && env->now >= oldest->at + gathering_min;
}

void sk_engine_persist(sk_engine *engine, const sk_effect *effect)
{
    sk_space *space = &engine->space;
    sk_record record = effect->persist.record;
    record.protocol = space->protocol->number;
    record.number += engine->relogged;
    engine->logged_large |= record.payload.size >= SK_UNCACHED_MIN;
    engine->all->logged += record.payload.size + SK_RECORD_COST;
    uint64_t sequence = sk_wal_append(engine->all->wal, space->id, &record);
    if (engine->all->tracer) sk_tracer_append(engine->all->tracer, space->id, sequence);
    durability_mark *last = engine->marks.count ? sk_ring_at(&engine->marks, engine->marks.count - 1) : NULL;
    SK_ASSERT(!last || (effect->persist.record.number > last->number && sequence > last->sequence));
    uint64_t epoch = effect->persist.record.epoch;
    *(durability_mark *)sk_ring_push(&engine->marks) = (durability_mark){
        .number = effect->persist.record.number, .sequence = sequence, .epoch = epoch, .at = engine->env->now};
    engine->persisted_epoch = epoch;
    if (sk_protocol_trusts_leader(space->protocol))
        sk_space_clock_logged(&space->clock, space->applied, &effect->persist.record);
    sk_ns within = may_wait(engine, effect->persist.record.kind);
    // With a durability window, that decides.
    bool unhurried = engine->durability == SK_DURABILITY_ALWAYS && engine->all->unsynced < UNHURRIED_MAX;
    if (unhurried && within < effect->persist.within) within = effect->persist.within;
    tell_wear(engine, record.kind, record.payload.size, unhurried ? effect->persist.within : 0);
    if (engine->env->now + within < engine->all->sync_at)
        sk_askers_ask(&engine->all->wear.askers, sk_engine_cause_of(engine, &record));
    log_grew(engine->all, effect->persist.record.payload.size, within);
    if (!within && sk_record_is_entry(record.kind))
        sk_gather_add(&engine->all->gather, writers_of(engine, &record), engine->env->now);
    else if (!within) engine->all->gather.hurried = true;
    if (is_worth_packing(engine, effect)) sk_wal_allow_packing(engine->all->wal);
    if (sk_list_empty(&engine->marked)) sk_list_push_back(&engine->all->marked, &engine->marked);
}

uint64_t sk_engine_synced(sk_engine *engine, uint64_t sequence)
{
    uint64_t number = 0;
    while (engine->marks.count) {
        durability_mark *first = sk_ring_at(&engine->marks, 0);
        if (first->sequence > sequence) break;
        number = first->number;
        engine->durable_epoch = first->epoch;
        sk_ring_pop_front(&engine->marks, 1);
    }
    if (number) engine->durable_number = number;
    return number;
}

void sk_engine_set_durability(sk_engine *engine, enum sk_durability durability, uint32_t group_ms)
{
    if (engine->durability == durability && engine->durability_ms == group_ms) return;
    engine->durability = durability;
    engine->durability_ms = group_ms;
    engine->window = sk_durability_window_ms(durability, group_ms) * SK_MS;
    engine->sync_within = engine->window / 2;
    log_grew(engine->all, 0, 0); // flush what waited under the old setting
}

void sk_engine_ask_sync(sk_engine *engine)
{
    if (!engine->marks.count) return;
    tell_wear(engine, SK_RECORD_ENTRY, 0, 0);
    if (engine->env->now + may_wait(engine, SK_RECORD_ENTRY) < engine->all->sync_at)
        sk_askers_ask(&engine->all->wear.askers,
                      (sk_cause){"writes that had waited in memory", "space", sk_slice_text(engine->space.name)});
    log_grew(engine->all, 0, may_wait(engine, SK_RECORD_ENTRY));
}

// The oldest unsynced record is a window old, or too much is unsynced.
static bool disk_is_behind(const sk_engine *engine)
{
    if (sk_wal_is_behind(engine->all->wal)) return true;
    return engine->marks.count &&
           engine->env->now >= ((const durability_mark *)sk_ring_at(&engine->marks, 0))->at + engine->window;
}

bool sk_engine_answers_early(const sk_engine *engine)
{
    return engine->durability != SK_DURABILITY_ALWAYS && engine->persisted_epoch &&
           engine->durable_epoch == engine->persisted_epoch && !disk_is_behind(engine);
}

bool sk_engine_wants_sync(const sk_engine *engine)
{
    return engine->marks.count && (engine->snapshot_wanted || engine->job.writer);
}

bool sk_engine_is_durable(const sk_engine *engine, uint64_t number)
{
    return engine->marks.count == 0 || ((const durability_mark *)sk_ring_at(&engine->marks, 0))->number > number;
}

// A full log must not wait for records that only it can write. Of the entries that the snapshot covers, a start needs
// only the last, to tell whether those after it are of the same history.
static bool must_free_covered(const sk_engine *engine)
{
    const sk_protocol *protocol = engine->space.protocol;
    if (!engine->marks.count || !sk_protocol_trusts_leader(protocol) || protocol->failover_may_lose) return false;
    if (engine->snapshot_unused || engine->snapshot_damaged) return false;
    return sk_wal_is_far_over(engine->all->wal) && sk_wal_stats_of(engine->all->wal).full;
}

// Lets the log drop what the replica has compacted. Entries for a slow peer stay until the log is twice its limit.
void sk_engine_release_log(sk_engine *engine)
{
    uint64_t first = engine->space.status.first, kept = engine->space.status.kept;
    if (kept && kept < first && !sk_wal_is_far_over(engine->all->wal)) first = kept;
    bool frees_covered = must_free_covered(engine);
    if (frees_covered && first < engine->snapshot.position) first = engine->snapshot.position;
    if (first > 1 && first - 1 > engine->released) {
        engine->released = first - 1;
        sk_wal_release(engine->all->wal, engine->space.id, engine->released);
    }
    if (frees_covered) sk_wal_prune(engine->all->wal, engine->space.id);
}

bool sk_engine_keeps_log(const sk_engine *engine)
{
    const sk_space *space = &engine->space;
    return space->status.kept && space->status.kept < space->status.first && engine->released + 1 < space->status.first;
}
