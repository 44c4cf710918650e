// Open and close, append, and the writing of batches.
#include "store/wal_private.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "store/pages.h"
#include "wire/lz77.h"

// ---- Requests ----

void sk_wal_submit(sk_wal *wal, sk_disk_request *request, void (*done)(sk_disk_request *), void *owner)
{
    request->done = done;
    request->owner = owner;
    wal->under_way++;
    sk_disk_submit(wal->disk, request);
}

void sk_wal_request_done(sk_wal *wal)
{
    SK_ASSERT(wal->under_way > 0);
    wal->under_way--;
}

// ---- Batches ----

static void batch_clear(sk_wal *wal, sk_wal_batch *batch)
{
    batch->bytes.size = SK_WAL_BATCH_HEADER_SIZE;
    batch->records = 0;
    batch->serial = ++wal->serial;
    batch->run_count = batch->state_count = 0;
    batch->optional = batch->may_pack = false;
    batch->saved = 0;
}

static sk_wal_batch *batch_take(sk_wal *wal)
{
    sk_wal_batch *batch;
    if (sk_list_empty(&wal->pool)) {
        batch = sk_alloc_zeroed(sizeof *batch);
    } else {
        batch = SK_CONTAINER(wal->pool.next, sk_wal_batch, link);
        sk_list_remove(&batch->link);
        wal->pool_count--;
    }
    sk_buffer_reserve(&batch->bytes, SK_WAL_BATCH_HEADER_SIZE);
    batch_clear(wal, batch);
    return batch;
}

static void batch_free(sk_wal_batch *batch)
{
    sk_buffer_deinit(&batch->bytes);
    sk_free(batch->runs);
    sk_free(batch->states);
    sk_free(batch);
}

static void batch_give_back(sk_wal *wal, sk_wal_batch *batch)
{
    if (wal->pool_count >= SK_WAL_POOL) {
        batch_free(batch);
        return;
    }
    sk_buffer_reset(&batch->bytes, SK_WAL_BUFFER_KEEP);
    sk_list_push_front(&wal->pool, &batch->link);
    wal->pool_count++;
}

static void batches_drop(sk_wal *wal, sk_list *list)
{
    while (!sk_list_empty(list)) {
        sk_wal_batch *batch = SK_CONTAINER(list->next, sk_wal_batch, link);
        sk_list_remove(&batch->link);
        batch_free(batch);
    }
}

// ---- Failure ----

// The batch stays, so that its sequence numbers still become durable.
bool sk_wal_give_up_copies(sk_wal *wal)
{
    bool any = false;
    for (sk_list *node = wal->pending.next; node != &wal->pending; node = node->next) {
        sk_wal_batch *batch = SK_CONTAINER(node, sk_wal_batch, link);
        if (!batch->optional) continue;
        size_t size = batch->bytes.size - SK_WAL_BATCH_HEADER_SIZE;
        sk_log(wal->sink, SK_LOG_WARN, "msg=\"no room to copy unapplied entries forward\" bytes=%zu", size);
        wal->waiting -= size;
        batch_clear(wal, batch);
        any = true;
    }
    return any;
}

void sk_wal_fail(sk_wal *wal, int error)
{
    SK_ASSERT(error < 0);
    if (error == SK_ENOSPC) (void)sk_wal_give_up_copies(wal);
    if (!wal->failed)
        sk_log(wal->sink, SK_LOG_WARN,
               "msg=\"the log cannot be written: what comes waits, and it is tried again\" error=\"%s\" durable=%llu "
               "appended=%llu",
               sk_error_text(error), (unsigned long long)wal->durable, (unsigned long long)wal->appended);
    wal->failed = error;
    wal->resting = true;
    wal->stats.failures++;
}

void sk_wal_clear_failure(sk_wal *wal)
{
    if (!wal->failed) return;
    wal->failed = 0;
    sk_log(wal->sink, SK_LOG_WARN, "msg=\"the log is written again\" failures=%llu",
           (unsigned long long)wal->stats.failures);
}

bool sk_wal_is_failing(const sk_wal *wal)
{
    return wal->failed || wal->held;
}

bool sk_wal_is_resting(const sk_wal *wal)
{
    return wal->resting && !wal->writing && !wal->naming && wal->preparing != SK_WAL_PREPARING;
}

void sk_wal_try_again(sk_wal *wal)
{
    wal->resting = false;
    sk_wal_prepare_early(wal);
    sk_wal_write_next(wal);
}

void sk_wal_hold(sk_wal *wal, bool held)
{
    bool resumes = wal->held && !held;
    wal->held = held;
    if (resumes) sk_wal_write_next(wal);
}

// ---- Append ----

// A batch is closed at the target, and well before it would not fit into a segment with others.
static uint64_t batch_size_max(const sk_wal *wal)
{
    uint64_t half = wal->config.segment_size / 2;
    return half < SK_WAL_BATCH_TARGET ? half : SK_WAL_BATCH_TARGET;
}

static sk_wal_batch *batch_open(sk_wal *wal, size_t more)
{
    if (!sk_list_empty(&wal->pending)) {
        sk_wal_batch *last = SK_CONTAINER(wal->pending.previous, sk_wal_batch, link);
        if (last->records == 0 || last->bytes.size + more <= batch_size_max(wal)) return last;
    }
    sk_wal_batch *batch = batch_take(wal);
    sk_list_push_back(&wal->pending, &batch->link);
    return batch;
}

static sk_wal_run *run_add(sk_wal_batch *batch, uint32_t space, uint64_t first, uint64_t last)
{
    if (batch->run_count == batch->run_capacity) {
        batch->run_capacity = batch->run_capacity ? batch->run_capacity * 2 : 8;
        batch->runs = sk_realloc(batch->runs, batch->run_capacity * sizeof *batch->runs);
    }
    sk_wal_run *run = &batch->runs[batch->run_count++];
    *run = (sk_wal_run){.space = space, .first = first, .last = last};
    return run;
}

static void note_entry(sk_wal *wal, sk_wal_batch *batch, uint32_t id, uint64_t position)
{
    sk_wal_space *space = sk_wal_space_get(wal, id);
    if (space->run_serial == batch->serial) {
        sk_wal_run *run = &batch->runs[space->run];
        SK_ASSERT(run->space == id);
        if (!run->void_run && run->last + 1 == position && run->last >= run->first) {
            run->last = position;
            return;
        }
    }
    space->run_serial = batch->serial;
    space->run = batch->run_count;
    run_add(batch, id, position, position);
}

static void note_truncate(sk_wal *wal, sk_wal_batch *batch, uint32_t id, uint64_t position)
{
    sk_wal_space_get(wal, id)->run_serial = 0;
    run_add(batch, id, position, position - 1);
}

static void note_state(sk_wal_batch *batch, size_t offset)
{
    if (batch->state_count == batch->state_capacity) {
        batch->state_capacity = batch->state_capacity ? batch->state_capacity * 2 : 4;
        batch->states = sk_realloc(batch->states, batch->state_capacity * sizeof *batch->states);
    }
    batch->states[batch->state_count++] = offset;
}

static uint64_t append_to(sk_wal *wal, sk_wal_batch *batch, uint32_t space, const sk_record *record)
{
    uint64_t sequence = ++wal->appended;
    size_t offset = batch->bytes.size;
    // With room for the record's header, and for the filler that ends the batch.
    sk_pages_reserve(&batch->bytes, record->payload.size + (size_t)wal->config.block_size + 256);
    sk_wal_record_put(&batch->bytes, space, record);
    wal->waiting += batch->bytes.size - offset;
    batch->records++;
    batch->sequence = sequence;
    switch (record->kind) {
    case SK_RECORD_ENTRY:
    case SK_RECORD_CONFIGURATION:
        SK_ASSERT(record->position > 0);
        note_entry(wal, batch, space, record->position);
        break;
    case SK_RECORD_STATE: note_state(batch, offset); break;
    case SK_RECORD_TRUNCATE:
        SK_ASSERT(record->position > 0);
        note_truncate(wal, batch, space, record->position);
        break;
    }
    wal->stats.records++;
    return sequence;
}

uint64_t sk_wal_append(sk_wal *wal, uint32_t space, const sk_record *record)
{
    SK_ASSERT(record->payload.size < SK_WAL_BATCH_SIZE_MAX - 1024);
    return append_to(wal, batch_open(wal, record->payload.size + 64), space, record);
}

bool sk_wal_has_spare_room(const sk_wal *wal, size_t payload_size)
{
    if (sk_list_empty(&wal->pending)) return false;
    const sk_wal_batch *last = SK_CONTAINER(wal->pending.previous, sk_wal_batch, link);
    return last->bytes.size + payload_size + 64 <= wal->config.block_size;
}

void sk_wal_append_copy(sk_wal *wal, uint32_t space, const sk_record *list, size_t count)
{
    size_t size = 0;
    for (size_t i = 0; i < count; i++) size += list[i].payload.size + 64;
    SK_ASSERT(count > 0 && size < SK_WAL_BATCH_SIZE_MAX - 1024);
    sk_wal_batch *batch = batch_open(wal, size);
    for (size_t i = 0; i < count; i++) (void)append_to(wal, batch, space, &list[i]);
    batch->optional = batch->bytes.size > batch_size_max(wal); // then no other record is in it, or will be
}

// Forces no write. The note goes out with the next batch, before any segment is freed.
void sk_wal_note_snapshot(sk_wal *wal, uint32_t id, uint64_t position)
{
    sk_wal_space *space = sk_wal_space_get(wal, id);
    space->snapshot = position;
    sk_wal_batch *batch = batch_open(wal, 64);
    size_t offset = batch->bytes.size;
    sk_wal_record_snapshot(&batch->bytes, space);
    wal->waiting += batch->bytes.size - offset;
    batch->records++;
    batch->sequence = wal->appended;
}

void sk_wal_flush(sk_wal *wal)
{
    wal->flush_wanted = wal->appended;
    sk_wal_write_next(wal);
}

void sk_wal_conclude(sk_wal *wal)
{
    wal->batch_wanted |= !wal->told;
    sk_wal_write_next(wal);
}

uint64_t sk_wal_last_batch(const sk_wal *wal)
{
    return wal->synced;
}

uint64_t sk_wal_durable(const sk_wal *wal)
{
    return wal->durable;
}

bool sk_wal_is_behind(const sk_wal *wal)
{
    return sk_wal_is_failing(wal) || wal->waiting > wal->config.size_max / 4;
}

// ---- Packing ----

enum { RECORD_HEADER_MAX = 16 }; // of a packed record

void sk_wal_allow_packing(sk_wal *wal)
{
    SK_ASSERT(!sk_list_empty(&wal->pending));
    SK_CONTAINER(wal->pending.previous, sk_wal_batch, link)->may_pack = true;
}

// A batch whose write has failed comes here again, perhaps with more records.
static bool may_pack(const sk_wal *wal, const sk_wal_batch *batch)
{
    if (!batch->may_pack || batch->saved || batch->state_count || batch->bytes.size > SK_WAL_UNPACKED_MAX) return false;
    // No snapshot frees the current segment, so it must not hold much of the log (I9).
    return batch->bytes.size > wal->config.block_size && wal->current->saved < wal->config.size_max / 2;
}

static void pack(sk_wal *wal, sk_wal_batch *batch)
{
    if (!may_pack(wal, batch)) return;
    batch->may_pack = false;
    size_t before = batch->bytes.size, size = before - SK_WAL_BATCH_HEADER_SIZE;
    sk_buffer packed = {0};
    sk_lz77_pack(&packed, sk_buffer_part(&batch->bytes, SK_WAL_BATCH_HEADER_SIZE, size));
    size_t after = SK_WAL_BATCH_HEADER_SIZE + RECORD_HEADER_MAX + packed.size;
    if (after < before && sk_wal_size_in(wal, wal->current, after) < sk_wal_size_in(wal, wal->current, before)) {
        sk_record record = {(enum sk_record_kind)SK_WAL_RECORD_PACKED, size, .payload = sk_buffer_slice(&packed)};
        batch->bytes.size = SK_WAL_BATCH_HEADER_SIZE;
        sk_wal_record_put(&batch->bytes, SK_WAL_FILLER_SPACE, &record);
        SK_ASSERT(batch->bytes.size <= after);
        batch->records = 1;
        batch->saved = size - packed.size;
        wal->waiting -= before - batch->bytes.size;
    }
    sk_buffer_deinit(&packed);
}

// ---- Writing ----

static void seal(sk_wal *wal, sk_buffer *bytes, uint32_t records, uint64_t oldest)
{
    uint32_t fillers = sk_wal_fill(bytes, wal->config.block_size, wal->current->used); // I8
    size_t size = bytes->size;
    SK_ASSERT(size <= SK_WAL_BATCH_SIZE_MAX);
    wal->number += wal->passed_over ? 2 : 1;
    wal->passed_over = false;
    sk_wal_batch_header header = {.size = (uint32_t)size,
                                  .number = wal->number,
                                  .synced = wal->synced,
                                  .oldest = oldest,
                                  .boot = wal->identity.boot,
                                  .records = records + fillers,
                                  .next = wal->preparing == SK_WAL_PREPARED,
                                  .chain = wal->chain};
    sk_wal_batch_seal(bytes->data, wal->current->seed, &header);
    memset(sk_buffer_reserve(bytes, 8), 0, 8);
    bytes->size = (size_t)sk_wal_aligned(size);
    wal->told = records == 0;
    wal->writing_next = header.next;
    wal->chain = header.header;
    wal->stats.batches++;
}

// After a failed write, a later sync of this file proves nothing (D01). The batch is written again to a new segment,
// which skips its number and so invalidates its remains.
static void take_back(sk_wal *wal)
{
    if (wal->written) {
        wal->written->bytes.size = SK_WAL_BATCH_HEADER_SIZE + (size_t)wal->written_bytes;
        sk_list_push_front(&wal->pending, &wal->written->link);
        wal->written = NULL;
    }
    wal->written_bytes = 0;
    wal->batch_wanted = true;
    wal->number = wal->synced;
    wal->chain = wal->synced_chain;
    wal->passed_over = true;
    wal->oldest_sealed = wal->oldest_durable;
    sk_wal_leave_segment(wal);
    sk_wal_fail(wal, wal->write_error);
}

static void settle_written(sk_wal *wal)
{
    wal->current->durable = wal->current->used;
    if (wal->written) {
        sk_wal_index_batch(wal, wal->written, wal->written_at, wal->current->used);
        wal->current->saved += wal->written->saved;
        batch_give_back(wal, wal->written);
        // Its entries may have replaced the last ones of an old segment, and no other batch may follow to free that.
        if (sk_wal_is_far_over(wal) && sk_wal_oldest_needed(wal) > wal->oldest_sealed) wal->batch_wanted = true;
    }
    wal->written = NULL;
    SK_ASSERT(wal->waiting >= wal->written_bytes);
    wal->waiting -= wal->written_bytes;
    wal->written_bytes = 0;
    wal->synced = wal->number;
    wal->synced_chain = wal->chain;
    wal->oldest_durable = wal->written_oldest;
    wal->next_announced = wal->writing_next;
    sk_wal_clear_failure(wal);
}

static void write_done(sk_disk_request *request)
{
    sk_wal *wal = request->owner;
    sk_wal_request_done(wal);
    if (request->result < 0 && !wal->write_error) wal->write_error = (int)request->result;
    if (request->sync) wal->stats.sync_last = request->took;
    SK_ASSERT(wal->writing && wal->writes_left > 0);
    if (--wal->writes_left > 0) return;
    wal->writing = false;
    if (wal->write_error) {
        take_back(wal);
        return;
    }
    settle_written(wal);
    bool news = wal->written_sequence > wal->durable;
    if (news) wal->durable = wal->written_sequence;
    SK_ASSERT(wal->durable <= wal->appended);
    sk_wal_free_segments(wal);
    sk_wal_prepare_early(wal);
    sk_wal_write_next(wal); // before the callback, to keep the disk busy
    if (news) wal->owner->durable(wal->owner, wal->durable);
}

// The header's block is never written again, so from now on its loss is damage.
static void erase_header_copy(sk_wal *wal)
{
    static const uint8_t zeros[SK_WAL_HEADER_SIZE];
    wal->current->header_copied = false;
    wal->carry_request = (sk_disk_request){.op = SK_DISK_WRITE,
                                           .file = wal->current->file,
                                           .offset = wal->current->size - sizeof zeros,
                                           .bytes = sk_slice_make(zeros, sizeof zeros)};
    wal->stats.bytes_written += sizeof zeros;
    wal->writes_left++;
    sk_wal_submit(wal, &wal->carry_request, write_done, wal);
}

// The first write to a preallocated block also changes the file's extents, which doubles the cost of a small sync. So
// small batches prepare the blocks ahead, once a segment has proved busy. Recycled segments need none of that.
static uint32_t zeros_ahead(sk_wal *wal, size_t written)
{
    enum { BLOCKS = 32, AHEAD_MAX = 128 * 1024, WRITES_MIN = 8 };
    sk_wal_segment *segment = wal->current;
    uint64_t ahead = wal->config.block_size < AHEAD_MAX / BLOCKS ? BLOCKS * wal->config.block_size : AHEAD_MAX;
    if (segment->recycled || segment->header_copied || written > ahead / WRITES_MIN) return 0;
    if (segment->used < ahead || segment->used < segment->zeroed || segment->used + ahead > segment->size) return 0;
    segment->zeroed = segment->used + ahead;
    return (uint32_t)ahead;
}

static void write_at_end(sk_wal *wal, sk_disk_request *request, sk_slice bytes, bool sync)
{
    *request = (sk_disk_request){
        .op = SK_DISK_WRITE, .file = wal->current->file, .offset = wal->current->used, .bytes = bytes, .sync = sync};
    if (wal->writes_left == 0) wal->written_from = wal->current->used;
    if (wal->current->header_copied && wal->current->durable) erase_header_copy(wal);
    wal->current->used += bytes.size;
    SK_ASSERT(wal->current->used <= wal->current->size);
    if (sync) request->zeros_after = zeros_ahead(wal, bytes.size);
    request->uncached = sync;
    wal->stats.bytes_written += bytes.size;
    wal->stats.batch_bytes += bytes.size;
    wal->stats.syncs += sync;
    wal->writes_left++;
    sk_wal_submit(wal, request, write_done, wal);
}

static void begin_bytes(sk_buffer *bytes)
{
    sk_buffer_clear(bytes);
    sk_buffer_reserve(bytes, SK_WAL_BATCH_HEADER_SIZE);
    bytes->size = SK_WAL_BATCH_HEADER_SIZE;
}

static uint32_t carry_build(sk_wal *wal)
{
    begin_bytes(&wal->carry);
    return sk_wal_carry(wal, &wal->carry);
}

// Makes room for a batch of `size` bytes: in the current segment, or by a roll, which writes the carry.
// False: not yet.
static bool make_room(sk_wal *wal, uint64_t size, bool empty)
{
    uint64_t left = wal->current->condemned ? 0 : wal->current->size - wal->current->used;
    bool says_next = wal->preparing == SK_WAL_PREPARED && !wal->next_announced;
    // An empty batch leaves room for the one that announces the next segment.
    uint64_t block = wal->config.block_size, empty_size = sk_wal_filled_size(block, 0, SK_WAL_BATCH_HEADER_SIZE);
    uint64_t kept = !empty ? sk_wal_tail(wal) : says_next ? 0 : empty_size;
    if (sk_wal_size_in(wal, wal->current, size) + kept <= left) return true;
    uint32_t records = carry_build(wal);
    uint64_t carry_size = sk_wal_filled_size(block, SK_WAL_HEADER_SIZE, wal->carry.size);
    uint64_t need = SK_WAL_HEADER_SIZE + carry_size + sk_wal_filled_size(block, 0, size) + sk_wal_tail(wal);
    if (!sk_wal_prepare(wal, need)) return false;
    if (!wal->next_announced) {
        if (left >= sk_wal_size_in(wal, wal->current, SK_WAL_BATCH_HEADER_SIZE)) wal->batch_wanted = true;
        else sk_wal_name_next(wal);
        return false;
    }
    sk_wal_roll(wal);
    // Older segments are needed until the carry is durable, so this write must not release them (I6).
    seal(wal, &wal->carry, records, wal->oldest_sealed);
    write_at_end(wal, &wal->carry_request, sk_buffer_slice(&wal->carry), false);
    return true;
}

static void write_batch(sk_wal *wal, sk_wal_batch *batch, bool rolled)
{
    uint64_t oldest = wal->oldest_sealed;
    if (!rolled) {
        uint64_t needed = sk_wal_oldest_needed(wal);
        if (needed > oldest) oldest = needed;
    }
    sk_list_remove(&batch->link);
    wal->written = batch;
    wal->written_sequence = batch->sequence;
    wal->written_bytes = batch->bytes.size - SK_WAL_BATCH_HEADER_SIZE;
    wal->written_at = wal->current->used;
    seal(wal, &batch->bytes, batch->records, oldest);
    wal->oldest_sealed = wal->written_oldest = oldest;
    wal->batch_wanted = sk_wal_oldest_needed(wal) > oldest;
    write_at_end(wal, &wal->batch_request, sk_buffer_slice(&batch->bytes), true);
}

static void write_empty(sk_wal *wal, bool rolled)
{
    uint64_t oldest = rolled ? wal->oldest_sealed : sk_wal_oldest_needed(wal);
    if (oldest < wal->oldest_sealed) oldest = wal->oldest_sealed;
    wal->written = NULL;
    wal->written_sequence = wal->durable;
    begin_bytes(&wal->empty);
    seal(wal, &wal->empty, 0, oldest);
    wal->oldest_sealed = wal->written_oldest = oldest;
    wal->batch_wanted = rolled && sk_wal_oldest_needed(wal) > oldest;
    write_at_end(wal, &wal->batch_request, sk_buffer_slice(&wal->empty), true);
}

void sk_wal_write_next(sk_wal *wal)
{
    if (wal->writing || wal->held) return;
    bool records = !sk_list_empty(&wal->pending) && (wal->flush_wanted > wal->durable || wal->batch_wanted);
    const sk_wal_segment *before = wal->current;
    wal->writes_left = 0;
    wal->write_error = 0;
    if (records) {
        sk_wal_batch *batch = SK_CONTAINER(wal->pending.next, sk_wal_batch, link);
        pack(wal, batch);
        if (make_room(wal, batch->bytes.size, false)) {
            wal->writing = true;
            write_batch(wal, batch, wal->current != before);
            return;
        }
    }
    // While a batch waits for room an empty one still goes out: it may free the segment that gives the room.
    if (!wal->batch_wanted) return;
    if (records &&
        sk_wal_size_in(wal, wal->current, SK_WAL_BATCH_HEADER_SIZE) > wal->current->size - wal->current->used)
        return;
    if (!make_room(wal, SK_WAL_BATCH_HEADER_SIZE, true)) return;
    wal->writing = true;
    write_empty(wal, wal->current != before);
}

// ---- Open, close ----

int sk_wal_open(sk_wal **out, sk_disk *disk, const sk_identity *identity, const sk_wal_config *config,
                sk_wal_owner *owner, sk_log_sink *sink, sk_wal_replay *replay, void *context, sk_wal_found *found)
{
    SK_ASSERT(config->segment_size >= 4096);
    sk_wal *wal = sk_alloc_zeroed(sizeof *wal);
    wal->disk = disk;
    wal->identity = *identity;
    wal->config = *config;
    while (wal->config.block_size > config->segment_size / 16) wal->config.block_size /= 2;
    wal->owner = owner;
    wal->sink = sink;
    sk_list_init(&wal->pending);
    sk_list_init(&wal->pool);
    sk_list_init(&wal->segments);
    sk_list_init(&wal->going);
    sk_list_init(&wal->spares);
    sk_list_init(&wal->reads);
    memset(found, 0, sizeof *found);
    int error = sk_wal_recover(wal, replay, context, found);
    if (error) {
        sk_wal_close(wal);
        return error;
    }
    wal->synced_chain = wal->chain;
    sk_wal_reserve_at_start(wal);
    sk_wal_spares_at_start(wal);
    wal->stats.records = 0;
    wal->batch_wanted |= identity->boot > found->boot_max; // the first flush notes it, whatever else it writes
    sk_wal_check(wal);
    *out = wal;
    return 0;
}

void sk_wal_boot(sk_wal *wal, uint64_t boot)
{
    SK_ASSERT(boot >= wal->identity.boot);
    wal->identity.boot = boot;
    wal->batch_wanted = true;
}

static void segment_close(sk_wal *wal, sk_wal_segment *segment)
{
    if (wal->under_way == 0 && segment->file) {
        sk_disk_request request = {.op = SK_DISK_CLOSE, .file = segment->file};
        (void)sk_disk_run(wal->disk, &request);
    }
    sk_free(segment);
}

static void segments_close(sk_wal *wal, sk_list *list)
{
    while (!sk_list_empty(list)) {
        sk_wal_segment *segment = SK_CONTAINER(list->next, sk_wal_segment, link);
        sk_list_remove(&segment->link);
        segment_close(wal, segment);
    }
}

void sk_wal_close(sk_wal *wal)
{
    if (!wal) return;
    sk_wal_reads_free(wal);
    segments_close(wal, &wal->segments);
    segments_close(wal, &wal->going);
    segments_close(wal, &wal->spares);
    if (wal->next) segment_close(wal, wal->next);
    batches_drop(wal, &wal->pending);
    batches_drop(wal, &wal->pool);
    if (wal->written) batch_free(wal->written);
    sk_buffer_deinit(&wal->carry);
    sk_buffer_deinit(&wal->empty);
    sk_wal_spaces_free(wal);
    sk_free(wal);
}

bool sk_wal_busy(const sk_wal *wal)
{
    return wal->under_way > 0;
}

sk_wal_stats sk_wal_stats_of(const sk_wal *wal)
{
    sk_wal_stats stats = wal->stats;
    stats.full = wal->full || wal->failed == SK_ENOSPC;
    stats.no_descriptors = wal->failed == SK_EMFILE;
    return stats;
}

static void unmark_done(sk_disk_request *request)
{
    sk_wal *wal = request->owner;
    unsigned marker = wal->unmarking;
    sk_wal_request_done(wal);
    wal->unmarking = 0;
    if (request->result < 0 && request->result != SK_ENOENT) return; // the owner retries
    wal->unmarked |= marker;                                         // durable with the next folder sync
    wal->folder_dirty = true;
    sk_wal_sync_folder(wal);
}

bool sk_wal_unmark(sk_wal *wal, enum sk_wal_marker marker)
{
    if (!(wal->marked & 1u << marker)) return false;
    if (wal->unmarking || wal->unmark_synced) return true;
    wal->unmarking = 1u << marker;
    wal->unmark_request = marker == SK_WAL_LOSS ? (sk_disk_request){.op = SK_DISK_UNLINK, .name = "wal/loss"}
                                                : (sk_disk_request){.op = SK_DISK_UNLINK, .name = "wal/damaged"};
    sk_wal_submit(wal, &wal->unmark_request, unmark_done, wal);
    return true;
}

bool sk_wal_is_marked(const sk_wal *wal)
{
    return wal->marked & 1u << SK_WAL_DAMAGE;
}

// ---- Invariants ----

static void check_space(const sk_wal *wal, const sk_wal_space *space)
{
    const sk_wal_point *before = NULL;
    for (size_t i = 0; i < space->points.count; i++) {
        const sk_wal_point *point = sk_ring_at(&space->points, i);
        SK_ASSERT(point->first <= point->last && point->last > space->released);
        SK_ASSERT(point->begin >= SK_WAL_HEADER_SIZE && point->begin < point->end);
        const sk_wal_segment *segment = sk_wal_segment_find(wal, point->segment);
        SK_ASSERT(segment != NULL && point->end <= segment->used);
        if (before) {
            SK_ASSERT(before->last < point->first);
            SK_ASSERT(before->segment < point->segment ||
                      (before->segment == point->segment && before->begin <= point->begin));
        }
        before = point;
    }
}

void sk_wal_check(const sk_wal *wal)
{
    SK_ASSERT(wal->durable <= wal->appended); // I1
    SK_ASSERT(wal->synced <= wal->number);
    SK_ASSERT(wal->writing || (wal->synced == wal->number && wal->synced_chain == wal->chain));
    SK_ASSERT(wal->oldest_durable <= wal->oldest_sealed);
    SK_ASSERT(wal->oldest_sealed <= wal->current->number);
    SK_ASSERT(wal->current == SK_CONTAINER(wal->segments.previous, sk_wal_segment, link));
    uint64_t count = 0, size = 0, number = 0;
    for (const sk_list *node = wal->segments.next; node != &wal->segments; node = node->next) {
        const sk_wal_segment *segment = SK_CONTAINER(node, sk_wal_segment, link);
        SK_ASSERT(number == 0 || segment->number == number + 1);
        SK_ASSERT(segment->used <= segment->size);
        number = segment->number;
        count++;
        size += segment->size;
    }
    SK_ASSERT(count == wal->stats.segments && size == wal->stats.size);
    uint64_t spares = 0;
    for (const sk_list *node = wal->spares.next; node != &wal->spares; node = node->next) {
        const sk_wal_segment *spare = SK_CONTAINER(node, sk_wal_segment, link);
        SK_ASSERT(spare->readers == 0 && spare->size == wal->config.segment_size);
        spares++;
    }
    SK_ASSERT(spares == wal->stats.spares);
    for (size_t i = 0; i < wal->space_count; i++) {
        SK_ASSERT(i == 0 || wal->spaces[i - 1]->id < wal->spaces[i]->id);
        check_space(wal, wal->spaces[i]);
    }
}
