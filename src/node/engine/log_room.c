#include "node/engine/log_room.h"

#include "base/numbers.h"
#include "node/engine/mend.h"
#include "node/engine/snapshot_job.h"
#include "node/history/history.h"

static const sk_ns patience = 2 * SK_S; // with a full log

// Small keys count several times their bytes in a snapshot. For them the last one and the log are the better guess.
uint64_t sk_next_snapshot_size(const sk_space *space)
{
    const sk_engine *engine = sk_engine_of(space);
    if (space->closing || space->kind->transient) return 0;
    uint64_t logical = space->kind->facts(space->machine).bytes;
    if (engine->history && engine->history->keyspace->limits.history_max)
        logical += engine->history->keyspace->history.resident;
    return sk_min(logical, engine->snapshot.size + sk_wal_unpacked_size(engine->all->wal, 0));
}

uint64_t sk_log_room_needed(const sk_engines *engines)
{
    enum { SMALL_FILES = 32 * 1024 }; // what the file system rounds them up to
    uint64_t largest = 0, segment = engines->env->config.wal.segment_size;
    for (size_t i = 0; i < engines->spaces->count; i++)
        largest += sk_minus(sk_next_snapshot_size(engines->spaces->list[i]), largest);
    // The snapshot may grow by what the log still takes: the rest of this segment, and most of the new one.
    return segment + largest + sk_min(largest, segment) + SMALL_FILES;
}

uint64_t sk_free_disk_bytes(const sk_engines *engines)
{
    sk_node_host *host = engines->env->host;
    sk_capacity has = host->ops->capacity ? host->ops->capacity(host) : (sk_capacity){0};
    return has.disk_total ? has.disk_free : UINT64_MAX;
}

// Reckoned anew each time, or the log would take what shedding and a failed transfer have just freed.
static uint64_t room_for_awaited_runs(const sk_engines *engines)
{
    uint64_t awaited = 0, present = 0;
    for (size_t i = 0; i < engines->spaces->count; i++) {
        const sk_engine *engine = sk_engine_of(engines->spaces->list[i]);
        if (engine->space.closing || !engine->history) continue;
        present += engine->history->files.bytes;
        awaited += sk_minus(engine->history->awaited, awaited);
    }
    return sk_minus(awaited, present);
}

bool sk_log_has_room_for(const sk_engines *engines, uint64_t bytes)
{
    uint64_t beyond_segment = sk_minus(bytes, engines->env->config.wal.segment_size);
    return sk_free_disk_bytes(engines) >= sk_log_room_needed(engines) + room_for_awaited_runs(engines) + beyond_segment;
}

bool sk_log_may_grow(sk_wal_owner *owner)
{
    const sk_engines *engines = SK_CONTAINER(owner, sk_engines, wal_owner);
    return !engines->wal || sk_log_has_room_for(engines, 0);
}

// The space holds room that no snapshot of its own gives back: that fails, or would cover none of its entries.
static bool is_stuck(const sk_engine *engine)
{
    const sk_wal *wal = engine->all->wal;
    if (!sk_wal_stats_of(wal).full) return false;
    bool covers_nothing = engine->space.applied == engine->snapshot.position;
    return sk_snapshot_job_is_failing(engine) || (covers_nothing && sk_wal_pressed(wal, engine->space.id));
}

// Committed entries and the joining of pieces have taken these runs out of the state. A start from the older snapshot
// then lacks them, and is mended from the leader. The search walks all keys, and so is made once for each failure.
static bool shed_for_own_snapshot(sk_engine *engine)
{
    sk_history *history = engine->history;
    if (!sk_snapshot_job_is_failing(engine) || history->weighed_for == engine->job.began) return false;
    if (!history->is_whole_on_leader || engine->space.diverged || sk_history_is_damaged(history)) return false;
    bool is_busy = engine->job.writer || engine->backlog.partial || engine->space.rehearsal ||
                   history->files.flash.holds.size || history->compactor.active;
    if (is_busy || engine->space.applied <= engine->snapshot.position) return false;
    history->weighed_for = engine->job.began;
    uint64_t room = sk_free_disk_bytes(engine->all), needed = sk_next_snapshot_size(&engine->space);
    return room < needed && sk_history_shed_outdated(history, room, needed);
}

// The leader offers nothing by itself while it has the entries that we lack, or cannot learn which those are because
// our answers wait for the log. It ignores the question unless it is ahead. Its heartbeats bring the turns.
void sk_log_seek_room(sk_engine *engine)
{
    const sk_space *space = &engine->space;
    sk_transfers *transfers = &engine->transfers;
    sk_ns now = engine->env->now;
    if (engine->env->level < SK_LEVEL_5 || space->protocol->failover_may_lose || !is_stuck(engine)) {
        transfers->look_at = 0;
        return;
    }
    if (now < transfers->look_at) return;
    bool stands_still = transfers->look_at && transfers->stood_at == space->applied;
    transfers->look_at = now + patience;
    transfers->stood_at = space->applied;
    if (!stands_still || now < transfers->refuse_until || !sk_list_empty(&transfers->incoming)) return;
    if (sk_peer_linked(engine->members, space->status.leader) && !shed_for_own_snapshot(engine))
        sk_mend_ask(engine, space->status.leader, space->applied + 1);
}
