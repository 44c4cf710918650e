#include "node/space/snapshot_job.h"

#include "base/assert.h"
#include "node/state.h"

enum { SLICE_BYTES = 64 * 1024, SLICES_A_TURN = 4, PENDING_BYTES_MAX = 512 * 1024 };

// A trouble that passes costs little, one that stays wears no disk out: the pause after a failure is as long as the try
// took, doubled with every one that follows. It ends where a try costs less than so many bytes a second.
static const sk_ns pause_min = 1 * SK_S, pause_max = 10 * SK_S;
enum { WASTE_A_SECOND = 32 * 1024 };

// ---- Head ----

static void write_head(const sk_space *space, sk_buffer *out)
{
    sk_write_varint(out, space->applied);
    sk_write_varint(out, space->applied_epoch);
    sk_write_varint(out, space->clock.applied_ms);
    sk_write_u8(out, (uint8_t)space->clock.offset.word);
    sk_write_u64(out, (uint64_t)space->clock.offset.ms);
    sk_sessions_write(&space->sessions, out);
    sk_rules_write(&space->rules, out);
    if (!space->protocol->seats) return;
    sk_buffer seats = {0};
    space->protocol->seats(space->replica, &seats);
    sk_write_sized(out, sk_buffer_slice(&seats));
    sk_buffer_deinit(&seats);
    sk_scripts_write(&space->scripts, out);
}

void sk_snapshot_head_init(sk_snapshot_head *head)
{
    *head = (sk_snapshot_head){0};
    sk_sessions_init(&head->sessions);
}

void sk_snapshot_head_deinit(sk_snapshot_head *head)
{
    sk_sessions_deinit(&head->sessions);
    sk_rules_deinit(&head->rules);
    sk_buffer_deinit(&head->seats);
    sk_buffer_deinit(&head->scripts);
}

int sk_snapshot_head_read(sk_snapshot_head *head, sk_slice chunk, const sk_snapshot_info *info)
{
    sk_reader reader = sk_reader_make(chunk);
    head->position = sk_read_varint(&reader);
    head->epoch = sk_read_varint(&reader);
    head->clock_ms = sk_read_varint(&reader);
    uint8_t word = sk_read_u8(&reader);
    head->offset = (sk_wall_offset){(int64_t)sk_read_u64(&reader), (enum sk_offset_word)word};
    int error = sk_sessions_read(&head->sessions, &reader);
    // none: written before there were any
    if (!error && sk_reader_left(&reader)) error = sk_rules_read(&head->rules, &reader);
    if (!error && sk_reader_left(&reader)) sk_buffer_append_slice(&head->seats, sk_read_sized(&reader)); // likewise
    if (!error) sk_buffer_append_slice(&head->scripts, sk_read_bytes(&reader, sk_reader_left(&reader)));
    if (error || !sk_reader_done(&reader) || word > SK_OFFSET_AGREED) return SK_ECORRUPT;
    return head->position == info->position && head->epoch == info->epoch ? 0 : SK_ECORRUPT;
}

void sk_snapshot_head_take(sk_snapshot_head *head, sk_space *space)
{
    space->applied = head->position;
    space->applied_epoch = head->epoch;
    space->clock.applied_ms = head->clock_ms;
    space->clock.offset = head->offset;
    if (!space->protocol->mergeable) sk_space_clock_restored(space);
    sk_sessions_deinit(&space->sessions);
    space->sessions = head->sessions;
    sk_sessions_init(&head->sessions);
    sk_rules_deinit(&space->rules);
    space->rules = head->rules;
    head->rules = (sk_rules){0};
    sk_buffer_deinit(&space->seats);
    space->seats = head->seats;
    head->seats = (sk_buffer){0};
    sk_scripts_read(&space->scripts, sk_buffer_slice(&head->scripts));
    if (space->kind->set_memory_max && !space->protocol->mergeable)
        space->kind->set_memory_max(space->machine, space->rules.memory_max);
    sk_spaces_look(space->node);
}

// ---- Taking ----

sk_ns sk_snapshot_pause(uint32_t failures, sk_ns took, uint64_t wasted)
{
    sk_ns pause = (took > pause_min ? took : pause_min) << (failures < 16 ? failures : 16);
    sk_ns most = pause_max + wasted / WASTE_A_SECOND * SK_S;
    return pause < most ? pause : most;
}

static void on_failed(sk_space *space, int error, const sk_snapshot_info *info)
{
    sk_ns now = space->node->now, pause = sk_snapshot_pause(space->job.failures, now - space->job.began, info->size);
    if (error == SK_ENOSPC) sk_wal_room_wanted(space->node->wal);
    sk_log(space->node->sink, SK_LOG_WARN,
           "msg=\"snapshot failed\" space=%s position=%llu error=\"%s\" bytes=%llu again_after_ms=%llu", space->name,
           (unsigned long long)info->position, sk_error_text(error), (unsigned long long)info->size,
           (unsigned long long)(pause / SK_MS));
    space->job.retry_at = now + pause;
    space->job.failures++;
    space->job.wasted += info->size;
    space->snapshot_wanted = true; // whoever asked does not ask again soon
}

// One more may begin: whoever waits for that is to look.
static void wake_others(sk_node *node)
{
    for (size_t i = 0; i < node->space_count; i++) {
        if (node->spaces[i]->snapshot_wanted) sk_space_touch(node->spaces[i]);
    }
}

static void on_written(void *context, int error, const sk_snapshot_info *info)
{
    sk_space *space = context;
    if (space->job.image) {
        space->machine->ops->image_close(space->job.image);
        space->job.image = NULL;
    }
    space->job.writer = NULL;
    wake_others(space->node);
    if (error) {
        on_failed(space, error, info);
        return;
    }
    space->job.failures = 0;
    sk_log(space->node->sink, SK_LOG_DEBUG, "msg=\"snapshot taken\" space=%s position=%llu bytes=%llu", space->name,
           (unsigned long long)info->position, (unsigned long long)info->size);
    if (info->position > space->snapshot.position) space->snapshot = *info;
    space->snapshots_taken++;
    sk_space_step(space, (sk_event){.kind = SK_EVENT_SNAPSHOT_TAKEN,
                                    .snapshot = {.position = info->position, .epoch = info->epoch, .ok = true}});
}

// Each takes a descriptor and its share of the disk: a few at a time, however many spaces there are.
static bool is_room(const sk_node *node)
{
    unsigned under_way = 0;
    for (size_t i = 0; i < node->space_count; i++) under_way += node->spaces[i]->job.writer != NULL;
    return under_way < SK_SNAPSHOTS_AT_A_TIME;
}

static bool wanted(const sk_space *space)
{
    if (space->job.writer || space->job.retry_at > space->node->now || sk_transfer_installing(space)) return false;
    if (space->applied <= space->snapshot.position || space->status.loading) return false;
    bool pressed = sk_wal_pressed(space->node->wal, space->id) && !sk_space_keeps_log(space);
    return (space->snapshot_wanted || pressed) && is_room(space->node);
}

static void start(sk_space *space)
{
    sk_node *node = space->node;
    space->job.began = node->now;
    space->snapshot_wanted = false;
    sk_snapshot_info info = {
        .space = space->id, .position = space->applied, .epoch = space->applied_epoch, .protocol = space->kind->number};
    space->job.image = space->machine->ops->image_open(space->machine);
    space->job.writer = sk_snapshot_write(node->disk, &node->identity, &info, on_written, space);
    sk_buffer_clear(&node->scratch);
    write_head(space, &node->scratch);
    sk_snapshot_writer_add(space->job.writer, sk_buffer_slice(&node->scratch));
}

bool sk_snapshot_job_work(sk_space *space)
{
    if (wanted(space)) start(space);
    if (!space->job.image) return false;
    sk_buffer *chunk = &space->node->scratch;
    for (int i = 0; i < SLICES_A_TURN; i++) {
        if (sk_snapshot_writer_pending(space->job.writer) >= PENDING_BYTES_MAX) return false; // the disk's turn
        sk_buffer_clear(chunk);
        bool more = space->machine->ops->image_next(space->job.image, chunk, SLICE_BYTES);
        if (chunk->size) sk_snapshot_writer_add(space->job.writer, sk_buffer_slice(chunk));
        if (more) continue;
        space->machine->ops->image_close(space->job.image);
        space->job.image = NULL;
        sk_snapshot_writer_finish(space->job.writer);
        return false;
    }
    return true;
}

sk_ns sk_snapshot_job_deadline(const sk_space *space)
{
    return space->snapshot_wanted && !space->job.writer && space->job.retry_at > space->node->now ? space->job.retry_at
                                                                                                  : SK_NEVER;
}

// ---- Restoring at start ----

typedef struct restoring {
    sk_space *space;
    const sk_snapshot_info *info;
    sk_machine_restore *restore;
    sk_snapshot_head head;
    bool head_seen;
} restoring;

static int on_chunk(void *context, sk_slice bytes)
{
    restoring *state = context;
    if (state->head_seen) return state->space->machine->ops->restore_add(state->restore, bytes);
    state->head_seen = true;
    return sk_snapshot_head_read(&state->head, bytes, state->info);
}

int sk_snapshot_job_restore(sk_space *space)
{
    sk_node *node = space->node;
    sk_snapshot_info info = {0};
    int error = sk_snapshot_find(node->disk, &node->identity, space->id, node->sink, &info);
    if (error == SK_ENOENT) return 0;
    if (error) return error;
    // A mergeable space's is never sent: another node's is not what this one had answered for.
    if (space->protocol->mergeable && info.node != node->identity.node) {
        error = sk_snapshot_set_aside(node->disk, &info, node->sink);
        return error ? error : SK_ECORRUPT;
    }
    restoring state = {.space = space, .info = &info};
    sk_snapshot_head_init(&state.head);
    state.restore = space->machine->ops->restore_open(space->machine);
    error = sk_snapshot_read(node->disk, &node->identity, &info, on_chunk, &state);
    if (!error && !state.head_seen) error = SK_ECORRUPT;
    if (error) space->machine->ops->restore_abort(state.restore);
    else error = space->machine->ops->restore_finish(state.restore);
    if (!error) {
        sk_snapshot_head_take(&state.head, space);
        space->snapshot = info;
    }
    sk_snapshot_head_deinit(&state.head);
    return error;
}
