#include "node/engine/snapshot_job.h"

#include "base/assert.h"
#include "node/engine/byzantine.h"
#include "node/engine/durability.h"
#include "node/engine/risk.h"
#include "node/history/history.h"
#include "redis/keyspace/history.h"
#include "redis/keyspace/image.h"
#include "redis/keyspace/keyspace.h"

enum { SLICE_BYTES = 64 * 1024, SLICES_A_TURN = 4 };

// The pause after a failed snapshot starts at the time the attempt took and doubles with each failure. It stops growing
// when retries write less than WASTE_A_SECOND bytes a second, so a lasting fault does not wear out the disk.
static const sk_ns pause_min = 1 * SK_S, pause_max = 10 * SK_S;
enum { WASTE_A_SECOND = 32 * 1024 };

// ---- Head ----

static void write_state(const sk_space *space, const sk_dedup *dedup, sk_buffer *out)
{
    sk_write_varint(out, space->applied);
    sk_write_varint(out, space->applied_epoch);
    sk_write_varint(out, space->clock.applied_ms);
    sk_write_u8(out, (uint8_t)space->clock.offset.source);
    sk_write_u64(out, (uint64_t)space->clock.offset.ms);
    sk_dedup_write(dedup, out);
    sk_controls_write(&space->controls, out);
}

void sk_snapshot_head_write_portable(const sk_space *space, sk_buffer *out)
{
    write_state(space, &(sk_dedup){0}, out);
}

static void write_head(const sk_engine *engine, sk_buffer *out)
{
    const sk_space *space = &engine->space;
    write_state(space, &space->dedup, out);
    if (!space->protocol->seats && !engine->byzantine) return;
    sk_buffer seats = {0};
    if (engine->byzantine) sk_byzantine_write_seats(engine, &seats);
    else space->protocol->seats(space->replica, &seats);
    sk_write_sized(out, sk_buffer_slice(&seats));
    sk_buffer_deinit(&seats);
}

void sk_snapshot_head_init(sk_snapshot_head *head)
{
    *head = (sk_snapshot_head){0};
    sk_dedup_init(&head->dedup);
}

void sk_snapshot_head_deinit(sk_snapshot_head *head)
{
    sk_dedup_deinit(&head->dedup);
    sk_controls_deinit(&head->controls);
    sk_buffer_deinit(&head->seats);
}

int sk_snapshot_head_read(sk_snapshot_head *head, sk_slice chunk, const sk_snapshot_info *info)
{
    sk_reader reader = sk_reader_make(chunk);
    head->position = sk_read_varint(&reader);
    head->epoch = sk_read_varint(&reader);
    head->clock_ms = sk_read_varint(&reader);
    uint8_t source = sk_read_u8(&reader);
    head->offset = (sk_wall_offset){(int64_t)sk_read_u64(&reader), (enum sk_offset_source)source};
    int error = sk_dedup_read(&head->dedup, &reader);
    // absent in older versions
    if (!error && sk_reader_left(&reader)) error = sk_controls_read(&head->controls, &reader);
    if (!error && sk_reader_left(&reader)) sk_buffer_append_slice(&head->seats, sk_read_sized(&reader)); // likewise
    if (!error) sk_read_bytes(&reader, sk_reader_left(&reader)); // older: script texts, which clients send again
    if (error || !sk_reader_done(&reader) || source > SK_OFFSET_AGREED) return SK_ECORRUPT;
    return head->position == info->position && head->epoch == info->epoch ? 0 : SK_ECORRUPT;
}

void sk_snapshot_head_take(sk_snapshot_head *head, sk_engine *engine)
{
    engine->space.applied = head->position;
    engine->space.applied_epoch = head->epoch;
    engine->space.clock.applied_ms = head->clock_ms;
    engine->space.clock.offset = head->offset;
    if (!engine->space.protocol->leaderless) sk_space_clock_restored(&engine->space.clock, head->position, head->epoch);
    sk_dedup_deinit(&engine->space.dedup);
    engine->space.dedup = head->dedup;
    sk_dedup_init(&head->dedup);
    sk_controls_deinit(&engine->space.controls);
    engine->space.controls = head->controls;
    head->controls = (sk_controls){0};
    sk_buffer_deinit(&engine->seats);
    engine->seats = head->seats;
    head->seats = (sk_buffer){0};
    if (engine->byzantine) sk_byzantine_restored(engine);
    if (engine->space.kind->set_memory_max && !engine->space.protocol->leaderless)
        engine->space.kind->set_memory_max(engine->space.machine, engine->space.controls.memory_max);
    sk_history_options history = engine->space.controls.history;
    sk_history_set_limits(engine->space.machine, history.max, history.refuses);
    sk_history_set_disk_bound(engine->space.machine, engine->space.controls.disk);
    engine->all->spaces->layout_changed = true;
}

// ---- Taking ----

sk_ns sk_snapshot_pause(uint32_t failures, sk_ns took, uint64_t wasted)
{
    sk_ns pause = (took > pause_min ? took : pause_min) << (failures < 16 ? failures : 16);
    sk_ns most = pause_max + wasted / WASTE_A_SECOND * SK_S;
    return pause < most ? pause : most;
}

static void on_failed(sk_engine *engine, int error, const sk_snapshot_info *info)
{
    sk_ns now = engine->env->now, pause = sk_snapshot_pause(engine->job.failures, now - engine->job.began, info->size);
    if (error == SK_ENOSPC) sk_wal_room_wanted(engine->all->wal);
    sk_log(engine->env->sink, SK_LOG_WARN,
           "msg=\"snapshot failed\" space=%s position=%llu error=\"%s\" bytes=%llu again_after_ms=%llu",
           engine->space.name, (unsigned long long)info->position, sk_error_text(error), (unsigned long long)info->size,
           (unsigned long long)(pause / SK_MS));
    engine->job.retry_at = now + pause;
    engine->job.failures++;
    engine->job.wasted += info->size;
    engine->snapshot_wanted = true; // the replica will not ask again soon
}

// Another space may start its snapshot now.
static void wake_others(sk_engines *engines)
{
    for (size_t i = 0; i < engines->spaces->count; i++) {
        if (sk_engine_of(engines->spaces->list[i])->snapshot_wanted) sk_space_touch(engines->spaces->list[i]);
    }
}

static void on_written(void *context, int error, const sk_snapshot_info *info)
{
    sk_engine *engine = context;
    if (engine->job.image) {
        engine->space.machine->ops->image_close(engine->job.image);
        engine->job.image = NULL;
    }
    engine->job.writer = NULL;
    wake_others(engine->all);
    if (error == SK_EFAILED && engine->job.at_risk) return; // given up
    if (error) {
        on_failed(engine, error, info);
        return;
    }
    engine->job.failures = 0;
    sk_log(engine->env->sink, SK_LOG_DEBUG, "msg=\"snapshot taken\" space=%s position=%llu bytes=%llu",
           engine->space.name, (unsigned long long)info->position, (unsigned long long)info->size);
    // At the same position, a peer's file may be the one that stays.
    if (engine->history && info->position > engine->snapshot.position)
        sk_history_snapshot_taken(engine->history, engine->job.generation);
    if (info->position >= engine->snapshot.position) {
        engine->snapshot = *info;
        engine->snapshot_unused = false;
        if (engine->history && engine->job.generation > engine->history->shed_in) engine->history->shed_in = 0;
        if (engine->byzantine) engine->byzantine->digest = sk_byzantine_end_digest(engine->byzantine->written, info);
    }
    if (engine->history) engine->history->resident_saved = engine->history->resident_saving;
    engine->snapshot_damaged = false;
    engine->snapshots_taken++;
    sk_engine_step(engine, (sk_event){.kind = SK_EVENT_SNAPSHOT_TAKEN,
                                      .snapshot = {.position = info->position, .epoch = info->epoch, .ok = true}});
}

// Each snapshot takes a descriptor and disk bandwidth, so only a few run at a time.
static bool is_room(const sk_engines *engines)
{
    unsigned under_way = 0;
    for (size_t i = 0; i < engines->spaces->count; i++)
        under_way += sk_engine_of(engines->spaces->list[i])->job.writer != NULL;
    return under_way < SK_SNAPSHOTS_AT_A_TIME;
}

// Chunks that found no room in a file went into the snapshot, and now take the disk twice. A node that lacks room
// for its log or for a peer's snapshot applies nothing, so no later position would free that.
static bool is_swollen(const sk_engine *engine)
{
    const sk_history *history = engine->history;
    if (!history || history->resident_saved <= history->keyspace->history.resident + engine->snapshot.size / 4)
        return false;
    return history->files.room && !history->pager.pass && sk_list_empty(&engine->transfers.incoming) &&
           (engine->transfers.failures || sk_wal_stats_of(engine->all->wal).full);
}

static bool wanted(const sk_engine *engine)
{
    if (engine->job.writer || engine->job.retry_at > engine->env->now) return false;
    if (engine->space.diverged && !engine->mend.stands) return false;
    if (engine->space.applied < engine->snapshot.position || engine->space.status.loading) return false;
    if (engine->history && engine->history->gives_way) return false;
    if (engine->env->stopping && engine->space.status.at_risk) return false;
    if (sk_risk_is_stalled(&engine->space)) return false; // it would only take the room of another space's
    // A start that finds a snapshot and no record takes the replica's votes for lost.
    if (engine->byzantine && !engine->durable_number && !engine->snapshot.position) return false;
    if (is_swollen(engine)) return is_room(engine->all);
    bool again = engine->snapshot_damaged || (engine->snapshot_unused && sk_list_empty(&engine->transfers.incoming));
    if (engine->space.applied == engine->snapshot.position && !again) return false;
    bool pressed = sk_wal_pressed(engine->all->wal, engine->space.id) && !sk_engine_keeps_log(engine);
    return (engine->snapshot_wanted || pressed) && is_room(engine->all);
}

static void add_chunk(sk_engine *engine, sk_slice chunk)
{
    if (engine->byzantine) sk_digest_extend(&engine->byzantine->written, chunk);
    sk_snapshot_writer_add(engine->job.writer, chunk);
}

static void start(sk_engine *engine)
{
    sk_space *space = &engine->space;
    engine->job.began = engine->env->now;
    engine->job.position = space->applied;
    engine->snapshot_wanted = false;
    engine->job.at_risk = sk_risk_hurry(engine, space->applied);
    sk_snapshot_info info = {.space = space->id,
                             .position = space->applied,
                             .epoch = space->applied_epoch,
                             .protocol = space->protocol->number};
    engine->job.image = space->machine->ops->image_open(space->machine);
    if (engine->history) {
        engine->job.generation = sk_history_snapshot_begun(engine->history);
        sk_keyspace_image_keep_stubs(engine->job.image);
    }
    engine->job.writer = sk_snapshot_write(engine->env->disk, &engine->env->identity, &info, on_written, engine);
    // Large values fill the log so fast that most snapshots are replaced before anybody reads them.
    if (engine->logged_large) sk_snapshot_writer_bypass_cache(engine->job.writer);
    engine->logged_large = false;
    sk_buffer_clear(&engine->env->scratch);
    write_head(engine, &engine->env->scratch);
    if (engine->byzantine) {
        engine->byzantine->written = (sk_digest){0};
        engine->job.after = engine->byzantine->proof;
    }
    add_chunk(engine, sk_buffer_slice(&engine->env->scratch));
}

// A pbft snapshot waits for the COMMITs that prove its position: after a power cut, only they can bring other members
// there. So a log that is merely slow does not count as stuck.
static bool is_stuck(const sk_wal *wal)
{
    return sk_wal_is_failing(wal) || sk_wal_stats_of(wal).full;
}

// A peer's snapshot that overtakes ours says nothing about our entries: they may be lost ones.
static bool waits_for_disks(sk_engine *engine)
{
    bool overtaken = engine->snapshot.position >= engine->job.position;
    engine->job.at_risk = overtaken || sk_is_at_risk(&engine->space, engine->job.position);
    if (engine->job.at_risk && (overtaken || engine->env->stopping)) {
        engine->space.machine->ops->image_close(engine->job.image);
        engine->job.image = NULL;
        sk_snapshot_writer_abort(engine->job.writer);
    }
    return engine->job.at_risk;
}

bool sk_snapshot_job_work(sk_engine *engine, bool may_start)
{
    if (may_start && wanted(engine)) start(engine);
    if (!engine->job.image || (engine->job.at_risk && waits_for_disks(engine))) return false;
    // A log that is stuck may need this snapshot to make room.
    if (engine->job.after > engine->durable_number && !is_stuck(engine->all->wal)) return false;
    sk_buffer *chunk = &engine->env->scratch;
    for (int i = 0; i < SLICES_A_TURN; i++) {
        if (sk_snapshot_writer_is_full(engine->job.writer)) return false; // the disk's turn
        sk_buffer_clear(chunk);
        bool more = engine->space.machine->ops->image_next(engine->job.image, chunk, SLICE_BYTES);
        if (chunk->size) add_chunk(engine, sk_buffer_slice(chunk));
        if (more) continue;
        engine->space.machine->ops->image_close(engine->job.image);
        engine->job.image = NULL;
        sk_snapshot_writer_finish(engine->job.writer);
        return false;
    }
    return true;
}

sk_ns sk_snapshot_job_deadline(const sk_engine *engine)
{
    return engine->snapshot_wanted && !engine->job.writer && engine->job.retry_at > engine->env->now
               ? engine->job.retry_at
               : SK_NEVER;
}

// The log would take that room during the pause, and only a snapshot gives it back. The change alone counts, since a
// disk with free bytes may still refuse a file.
void sk_snapshot_job_note_room(sk_engine *engine, bool has_room, bool log_resumes)
{
    if (engine->job.writer) return; // its own file takes the room
    if (has_room && (engine->job.lacked_room || log_resumes) && engine->job.retry_at > engine->env->now) {
        engine->job.retry_at = 0;
        sk_space_touch(&engine->space);
    }
    engine->job.lacked_room = !has_room;
}

bool sk_snapshot_job_is_failing(const sk_engine *engine)
{
    return engine->job.failures && (engine->space.applied > engine->snapshot.position || engine->snapshot_damaged);
}

// ---- Restoring at start ----

typedef struct snapshot_restoring {
    sk_engine *engine;
    const sk_snapshot_info *info;
    sk_machine_restore *restore;
    sk_snapshot_head head;
    bool head_seen;
    sk_digest digest;
} snapshot_restoring;

static int on_chunk(void *context, sk_slice bytes)
{
    snapshot_restoring *state = context;
    if (state->engine->byzantine) sk_digest_extend(&state->digest, bytes);
    if (state->head_seen) return state->engine->space.machine->ops->restore_add(state->restore, bytes);
    state->head_seen = true;
    return sk_snapshot_head_read(&state->head, bytes, state->info);
}

bool sk_snapshot_is_foreign(const sk_space *space, sk_node_id author)
{
    return space->protocol->leaderless && author != space->env->identity.node;
}

int sk_snapshot_job_restore(sk_engine *engine)
{
    sk_space *space = &engine->space;
    sk_snapshot_info info = {0};
    int error = engine->history ? sk_history_load(engine->history) : 0;
    if (!error)
        error = sk_snapshot_find(engine->env->disk, &engine->env->identity, space->id, engine->env->sink, &info);
    if (error == SK_ENOENT) return 0;
    if (error) return error;
    if (sk_snapshot_is_foreign(space, info.node)) {
        error = sk_snapshot_set_aside(engine->env->disk, &info, engine->env->sink);
        return error ? error : SK_ECORRUPT;
    }
    snapshot_restoring state = {.engine = engine, .info = &info};
    sk_snapshot_head_init(&state.head);
    state.restore = space->machine->ops->restore_open(space->machine);
    if (sk_keyspace_of(space->machine)) sk_keyspace_restore_index_last(state.restore);
    error = sk_snapshot_read(engine->env->disk, &engine->env->identity, &info, on_chunk, &state);
    if (!error && !state.head_seen) error = SK_ECORRUPT;
    if (error) space->machine->ops->restore_abort(state.restore);
    else error = space->machine->ops->restore_finish(state.restore);
    if (!error) {
        sk_snapshot_head_take(&state.head, engine);
        engine->snapshot = info;
        sk_snapshot_delete_older(engine->env->disk, &info);
        if (engine->history) sk_history_restored(engine->history);
        if (engine->byzantine) engine->byzantine->digest = sk_byzantine_end_digest(state.digest, &info);
    }
    sk_snapshot_head_deinit(&state.head);
    return error;
}

bool sk_snapshot_is_relied_on(const sk_engine *engine)
{
    return engine->snapshot.position && !engine->snapshot_damaged && !engine->job.writer &&
           sk_list_empty(&engine->transfers.incoming) && sk_list_empty(&engine->transfers.abandoned);
}

void sk_snapshot_condemn(sk_engine *engine)
{
    engine->snapshot_damaged = engine->snapshot_wanted = true;
    sk_space_touch(&engine->space);
}
