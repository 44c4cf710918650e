#include "node/engine/relog.h"

#include "base/alloc.h"
#include "node/engine/log_room.h"
#include "node/engine/risk.h"

enum { COPY_BYTES_MAX = 256 << 20, RECORD_OVERHEAD = 16 };

// Copying more than half of the log would free too little. A full log keeps half of what it has left for votes.
static size_t bytes_max(const sk_engine *engine)
{
    const sk_wal *wal = engine->all->wal;
    uint64_t half = (sk_wal_stats_of(wal).full ? sk_wal_bytes_left(wal) : engine->env->config.wal.size_max) / 2;
    return half < COPY_BYTES_MAX ? (size_t)half : COPY_BYTES_MAX;
}

// No snapshot can help, the disk has exactly the replica's entries, and it takes writes.
static bool may_copy(const sk_engine *engine)
{
    const sk_space *space = &engine->space;
    const sk_wal *wal = engine->all->wal;
    uint64_t base = engine->snapshot.position;
    if (space->protocol->leaderless || space->closing || engine->env->stopping) return false;
    if (space->applied != base && !sk_risk_is_stalled(space)) return false;
    if (engine->released != base || engine->snapshot_damaged) return false;
    if (engine->marks.count || space->status.last <= base) return false;
    if (space->status.last != sk_wal_last_position(wal, space->id)) return false;
    return !sk_wal_is_behind(wal);
}

void sk_relog_free(sk_engine *engine)
{
    if (!engine->relog) return;
    sk_arena_deinit(&engine->relog->payloads);
    sk_free(engine->relog->list);
    sk_free(engine->relog);
    engine->relog = NULL;
}

// False: the entries are too large to copy.
static bool keep_entries(sk_relog *relog)
{
    const sk_wal_read *read = &relog->read;
    for (size_t i = 0; i < read->count; i++) {
        sk_record record = read->list[i];
        relog->bytes += record.payload.size + RECORD_OVERHEAD;
        if (relog->bytes > read->bytes_max) return false;
        record.payload = sk_arena_copy(&relog->payloads, record.payload);
        relog->list[relog->count++] = record;
    }
    return true;
}

static void append_copy(sk_engine *engine)
{
    sk_relog *relog = engine->relog;
    for (size_t i = 0; i < relog->count; i++) {
        relog->list[i].number = relog->number + ++engine->relogged;
        relog->list[i].protocol = engine->space.protocol->number;
    }
    sk_wal_append_copy(engine->all->wal, engine->space.id, relog->list, relog->count);
    sk_wal_flush(engine->all->wal);
    sk_log(engine->env->sink, SK_LOG_INFO, "msg=\"unapplied entries copied forward\" space=%s entries=%zu bytes=%zu",
           engine->space.name, relog->count - 1, relog->bytes);
}

// The log makes a segment for a large batch without asking whether it may grow.
static bool has_room(const sk_engine *engine, size_t bytes)
{
    if (bytes > bytes_max(engine)) return false;
    return bytes <= sk_wal_bytes_left(engine->all->wal) / 2 || sk_log_has_room_for(engine->all, bytes);
}

static void on_read(sk_wal_read *read)
{
    sk_engine *engine = read->owner;
    sk_relog *relog = engine->relog;
    if (!may_copy(engine) || relog->base != engine->released || relog->number != engine->durable_number) {
        sk_relog_free(engine); // what was read may be out of date
        return;
    }
    bool good = !read->error && keep_entries(relog);
    read->from += read->count;
    if (good && read->from <= read->to) {
        sk_wal_read_start(engine->all->wal, read);
        return;
    }
    if (good && has_room(engine, relog->bytes)) append_copy(engine);
    // Only new records allow another attempt, so copies never cause more copies.
    engine->relog_after = engine->all->logged + engine->env->config.wal.size_max / 2;
    engine->relog_segment = sk_wal_current_segment(engine->all->wal);
    sk_relog_free(engine);
}

// On a small disk the log is full before it has taken half of its size. A copy there begins no segment.
static bool is_due(const sk_engine *engine)
{
    const sk_wal *wal = engine->all->wal;
    if (sk_wal_stats_of(wal).full) return sk_wal_current_segment(wal) > engine->relog_segment;
    return engine->all->logged >= engine->relog_after;
}

void sk_relog_turn(sk_engine *engine)
{
    if (!sk_wal_pressed(engine->all->wal, engine->space.id)) return;
    if (engine->relog || !is_due(engine) || !may_copy(engine)) return;
    uint64_t base = engine->snapshot.position, last = engine->space.status.last;
    if (last - base > bytes_max(engine) / RECORD_OVERHEAD) return;
    sk_relog *relog = engine->relog = sk_alloc_zeroed(sizeof *relog);
    relog->base = base;
    relog->number = engine->durable_number;
    relog->list = sk_alloc((size_t)(last - base + 1) * sizeof *relog->list);
    relog->list[relog->count++] =
        (sk_record){.kind = SK_RECORD_TRUNCATE, .position = base + 1, .epoch = engine->snapshot.epoch};
    relog->read = (sk_wal_read){.space = engine->space.id,
                                .from = base + 1,
                                .to = last,
                                .bytes_max = bytes_max(engine),
                                .done = on_read,
                                .owner = engine};
    sk_wal_read_start(engine->all->wal, &relog->read);
}
