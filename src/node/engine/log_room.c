#include "node/engine/log_room.h"

#include "base/numbers.h"
#include "node/history/history.h"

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

bool sk_log_may_grow(sk_wal_owner *owner)
{
    const sk_engines *engines = SK_CONTAINER(owner, sk_engines, wal_owner);
    sk_node_host *host = engines->env->host;
    if (!engines->wal || !host->ops->capacity) return true;
    sk_capacity has = host->ops->capacity(host);
    return !has.disk_total || has.disk_free >= sk_log_room_needed(engines);
}
