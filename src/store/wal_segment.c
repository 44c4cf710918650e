// Segments: the next one prepared ahead, the roll, freeing old ones, and the reserve.
//
// A segment is prepared by allocating the file, syncing its header and syncing the folder. It is used only after it is
// durably announced. Preparation starts when the current segment is half full and has a durable batch, so a header is
// evidence of the segment before it (wal_format.h).
//
// A freed segment is renamed to a spare and reused: sync a new header, rename, sync the folder. Its old bytes have
// another seed and do not parse (D07). Spares and segments together exceed size_max by at most one.
//
// If the disk is full, the reserve (a file of one segment's size) is deleted so that snapshots can be written and free
// old segments. Batches wait only when the current segment is full too.
#include "store/wal_private.h"

#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"

static const char reserve_name[] = "wal/reserve";

sk_wal_segment *sk_wal_segment_new(sk_wal *wal, uint64_t number, uint64_t size)
{
    sk_wal_segment *segment = sk_alloc_zeroed(sizeof *segment);
    sk_list_init(&segment->link);
    segment->wal = wal;
    segment->number = number;
    segment->size = size;
    segment->used = SK_WAL_HEADER_SIZE;
    segment->seed = sk_wal_seed(&wal->identity, number);
    return segment;
}

sk_wal_segment *sk_wal_segment_find(const sk_wal *wal, uint64_t number)
{
    for (sk_list *node = wal->segments.previous; node != &wal->segments; node = node->previous) {
        sk_wal_segment *segment = SK_CONTAINER(node, sk_wal_segment, link);
        if (segment->number == number) return segment;
    }
    return NULL;
}

// ---- Names ----

static const char *ending_of(const sk_wal *wal, uint64_t number)
{
    return number < wal->old_names_from || wal->old_names_from == UINT64_MAX ? SK_WAL_ENDING : SK_WAL_ENDING_LEVEL5;
}

void sk_wal_segment_name(const sk_wal *wal, char out[SK_DISK_NAME_MAX], const char *folder, uint64_t number)
{
    sk_wal_file_name(out, folder, number, ending_of(wal, number));
}

sk_disk_request sk_wal_rename_of(uint64_t number)
{
    sk_disk_request request = {.op = SK_DISK_RENAME};
    sk_wal_file_name(request.name, "wal", number, SK_WAL_ENDING_LEVEL5);
    sk_wal_file_name(request.name_new, "wal", number, SK_WAL_ENDING);
    return request;
}

// ---- Preparing ----

static void header_put(sk_wal *wal, const sk_wal_segment *segment)
{
    sk_wal_segment_header header = {.boot = wal->identity.boot,
                                    .segment = segment->number,
                                    .file_size = segment->size,
                                    .recycled = segment->recycled};
    sk_wal_segment_header_put(wal->next_header, &wal->identity, &header);
}

static void reserve_done(sk_disk_request *request)
{
    sk_wal *wal = request->owner;
    sk_wal_request_done(wal);
    wal->reserve_busy = false;
    switch (request->op) {
    case SK_DISK_UNLINK:
        wal->folder_dirty = true;
        sk_wal_sync_folder(wal);
        break;
    case SK_DISK_CREATE:
        if (request->result < 0) break; // tried again when the next segment is prepared
        wal->reserve_there = true;
        wal->reserve_busy = true;
        request->op = SK_DISK_CLOSE;
        sk_wal_submit(wal, request, reserve_done, wal);
        break;
    default: break;
    }
}

static void reserve_do(sk_wal *wal, enum sk_disk_op op)
{
    if (wal->reserve_busy) return;
    wal->reserve_busy = true;
    wal->reserve_request = (sk_disk_request){.op = op, .size = wal->config.segment_size};
    memcpy(wal->reserve_request.name, reserve_name, sizeof reserve_name);
    sk_wal_submit(wal, &wal->reserve_request, reserve_done, wal);
}

static void drop(sk_wal *wal, sk_wal_segment *segment, bool spare);

static void spares_drop(sk_wal *wal)
{
    while (!sk_list_empty(&wal->spares)) {
        sk_wal_segment *spare = SK_CONTAINER(wal->spares.next, sk_wal_segment, link);
        sk_list_remove(&spare->link);
        wal->stats.spares--;
        drop(wal, spare, true);
    }
}

// Discards a failed preparation. The next attempt uses the same name.
static void next_drop(sk_wal *wal)
{
    sk_wal_segment *next = wal->next;
    wal->next = NULL;
    wal->preparing = SK_WAL_UNPREPARED;
    bool spare = wal->next_was && (wal->next_request.op == SK_DISK_WRITE || wal->next_request.op == SK_DISK_RENAME);
    if (!next->file) {
        sk_free(next);
    } else if (spare) { // not renamed yet
        next->number = wal->next_was;
        drop(wal, next, true);
    } else {
        next->unlinked = true;
        sk_list_push_back(&wal->going, &next->link);
        sk_wal_segment_unpin(next);
    }
}

static void on_full_disk(sk_wal *wal)
{
    if (sk_wal_give_up_copies(wal) && wal->next->size > wal->config.segment_size) { // an ordinary one may still fit
        next_drop(wal);
        sk_wal_write_next(wal);
        return;
    }
    if (!wal->full)
        sk_log(wal->sink, SK_LOG_WARN, "msg=\"disk full: no room for the next log segment\" segment=%llu bytes=%llu",
               (unsigned long long)wal->next->number, (unsigned long long)wal->next->size);
    next_drop(wal);
    wal->full = true;
    wal->resting = true;
    wal->scarce = true;
    if (!sk_list_empty(&wal->spares)) { // deleting them frees space
        spares_drop(wal);
    } else if (wal->reserve_there) {
        wal->reserve_there = false;
        reserve_do(wal, SK_DISK_UNLINK);
    }
}

static void on_prepared(sk_wal *wal)
{
    wal->preparing = SK_WAL_PREPARED;
    if (wal->full) sk_log(wal->sink, SK_LOG_INFO, "msg=\"disk has room again for the log\"");
    wal->full = wal->resting = false;
    if (!wal->next->recycled) wal->scarce = false;
    if (!wal->reserve_there) reserve_do(wal, SK_DISK_CREATE);
    sk_wal_write_next(wal);
    if (!wal->writing) sk_wal_clear_failure(wal);
}

static void prepare_done(sk_disk_request *request);

// Its copy comes first, where there is one.
static void write_header(sk_wal *wal)
{
    bool copy = wal->config.block_size && !wal->next->header_copied;
    wal->next->header_copied |= copy;
    header_put(wal, wal->next);
    wal->stats.bytes_written += SK_WAL_HEADER_SIZE;
    wal->stats.syncs += !copy;
    wal->next_request = (sk_disk_request){.op = SK_DISK_WRITE,
                                          .file = wal->next->file,
                                          .offset = copy ? wal->next->size - SK_WAL_HEADER_SIZE : 0,
                                          .bytes = sk_slice_make(wal->next_header, SK_WAL_HEADER_SIZE),
                                          .sync = !copy};
    sk_wal_submit(wal, &wal->next_request, prepare_done, wal);
}

static void rename_spare(sk_wal *wal)
{
    wal->next_request = (sk_disk_request){.op = SK_DISK_RENAME};
    sk_wal_spare_name(wal->next_request.name, wal->next_was);
    sk_wal_segment_name(wal, wal->next_request.name_new, "wal", wal->next->number);
    sk_wal_submit(wal, &wal->next_request, prepare_done, wal);
}

static void sync_name(sk_wal *wal)
{
    wal->stats.syncs++;
    wal->next_request = (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "wal"};
    sk_wal_submit(wal, &wal->next_request, prepare_done, wal);
}

static void prepare_done(sk_disk_request *request)
{
    sk_wal *wal = request->owner;
    sk_wal_request_done(wal);
    SK_ASSERT(wal->preparing == SK_WAL_PREPARING && wal->next != NULL);
    if (request->op == SK_DISK_CREATE && request->result == SK_ENOSPC) {
        on_full_disk(wal);
        return;
    }
    if (request->result < 0) {
        int error = (int)request->result;
        next_drop(wal);
        sk_wal_fail(wal, error);
        return;
    }
    switch (request->op) {
    case SK_DISK_CREATE:
        wal->next->file = request->file;
        write_header(wal);
        break;
    case SK_DISK_WRITE:
        if (!request->sync) write_header(wal);
        else if (wal->next_was) rename_spare(wal);
        else sync_name(wal);
        break;
    case SK_DISK_RENAME: sync_name(wal); break;
    case SK_DISK_SYNC_FOLDER: on_prepared(wal); break;
    default: SK_UNREACHABLE();
    }
}

// `must`: the owner is not asked.
static void prepare_start(sk_wal *wal, uint64_t size, bool must)
{
    SK_ASSERT(wal->preparing == SK_WAL_UNPREPARED && !wal->next);
    uint64_t number = wal->current->number + 1;
    wal->preparing = SK_WAL_PREPARING;
    bool has_spare = size == wal->config.segment_size && !sk_list_empty(&wal->spares);
    // The last spares of a pass give way to the snapshot that ends it.
    bool asks = !must && wal->owner->may_grow && (!has_spare || wal->stats.size + size >= wal->config.size_max);
    bool may_grow = !asks || wal->owner->may_grow(wal->owner);
    if (has_spare && may_grow) {
        wal->next = SK_CONTAINER(wal->spares.next, sk_wal_segment, link);
        sk_list_remove(&wal->next->link);
        wal->stats.spares--;
        wal->stats.recycled++;
        wal->next_was = wal->next->number;
        wal->next->number = number;
        wal->next->seed = sk_wal_seed(&wal->identity, number);
        wal->next->used = SK_WAL_HEADER_SIZE;
        wal->next->recycled = true;
        wal->next->header_copied = false;
        wal->next->durable = 0;
        wal->next->saved = 0;
        write_header(wal);
        return;
    }
    wal->next = sk_wal_segment_new(wal, number, size);
    if (!may_grow) {
        on_full_disk(wal);
        return;
    }
    wal->next_request = (sk_disk_request){.op = SK_DISK_CREATE, .size = size};
    // An announced segment must be replaced atomically.
    wal->next_was = wal->next_announced || wal->naming || wal->named == number ? number : 0;
    if (wal->next_was) sk_wal_spare_name(wal->next_request.name, number);
    else sk_wal_segment_name(wal, wal->next_request.name, "wal", number);
    sk_wal_submit(wal, &wal->next_request, prepare_done, wal);
}

void sk_wal_prepare_early(sk_wal *wal)
{
    if (wal->preparing != SK_WAL_UNPREPARED || wal->resting || wal->writing || wal->renaming) return;
    if (wal->full && !wal->failed) return; // a failing log gets no appends, so nothing else would end the failure
    if (wal->current->used >= wal->current->size / 2) prepare_start(wal, wal->config.segment_size, wal->failed != 0);
}

// The prepared segment will be made anew, under the same name.
static void unprepare(sk_wal *wal)
{
    sk_wal_segment *next = wal->next;
    wal->next = NULL;
    wal->preparing = SK_WAL_UNPREPARED;
    next->unlinked = true;
    sk_list_push_back(&wal->going, &next->link);
    sk_wal_segment_unpin(next);
}

bool sk_wal_prepare(sk_wal *wal, uint64_t need)
{
    if (wal->preparing == SK_WAL_PREPARING) return false;
    if (wal->preparing == SK_WAL_PREPARED) {
        if (wal->next->size >= need) return true;
        unprepare(wal); // it is too small for this batch
    }
    if (wal->resting || wal->renaming) return false;
    uint64_t unit = wal->config.block_size > 4096 ? wal->config.block_size : 4096,
             size = (need + unit - 1) / unit * unit;
    // No snapshot can help a log of one segment, or one that has no room to note that older segments are free.
    bool must = size > wal->config.segment_size || sk_wal_oldest_needed(wal) >= wal->current->number ||
                sk_wal_oldest_needed(wal) > wal->oldest_sealed || wal->failed;
    prepare_start(wal, size > wal->config.segment_size ? size : wal->config.segment_size, must);
    return false;
}

static void name_done(sk_disk_request *request);

static void name_do(sk_wal *wal, enum sk_disk_op op)
{
    wal->name_request = (sk_disk_request){.op = op, .file = wal->name_request.file};
    if (op == SK_DISK_SYNC_FOLDER) {
        memcpy(wal->name_request.name, "wal", sizeof "wal");
    } else if (op == SK_DISK_RENAME) {
        sk_wal_next_name(wal->name_request.name, wal->named);
        sk_wal_next_name(wal->name_request.name_new, wal->current->number + 1);
    } else if (op == SK_DISK_CREATE) {
        sk_wal_next_name(wal->name_request.name, wal->current->number + 1);
    }
    sk_wal_submit(wal, &wal->name_request, name_done, wal);
}

static void name_done(sk_disk_request *request)
{
    sk_wal *wal = request->owner;
    sk_wal_request_done(wal);
    if (request->op == SK_DISK_RENAME && request->result == SK_ENOENT) {
        name_do(wal, SK_DISK_CREATE);
        return;
    }
    if (request->result < 0 && request->op != SK_DISK_CLOSE) {
        wal->naming = false;
        sk_wal_fail(wal, (int)request->result);
        return;
    }
    switch (request->op) {
    case SK_DISK_CREATE: name_do(wal, SK_DISK_CLOSE); break;
    case SK_DISK_CLOSE:
    case SK_DISK_RENAME:
        wal->named = wal->current->number + 1;
        name_do(wal, SK_DISK_SYNC_FOLDER);
        break;
    default:
        wal->naming = false;
        wal->next_announced = true;
        sk_wal_write_next(wal);
        break;
    }
}

void sk_wal_name_next(sk_wal *wal)
{
    if (wal->naming || wal->resting) return;
    wal->naming = true;
    bool is_named = wal->named == wal->current->number + 1; // but perhaps not durably
    name_do(wal, is_named ? SK_DISK_SYNC_FOLDER : wal->named ? SK_DISK_RENAME : SK_DISK_CREATE);
}

void sk_wal_roll(sk_wal *wal)
{
    SK_ASSERT(wal->preparing == SK_WAL_PREPARED && wal->next->number == wal->current->number + 1);
    wal->current = wal->next;
    wal->next = NULL;
    wal->preparing = SK_WAL_UNPREPARED;
    wal->next_announced = false;
    sk_list_push_back(&wal->segments, &wal->current->link);
    wal->stats.segments++;
    wal->stats.size += wal->current->size;
}

void sk_wal_leave_segment(sk_wal *wal)
{
    sk_wal_segment *left = wal->current;
    left->used = left->size;
    if (wal->written_from > SK_WAL_HEADER_SIZE) return;
    // It has no durable batch, which the next segment's header would imply (wal_format.h). So recreate it instead.
    SK_ASSERT(wal->preparing == SK_WAL_UNPREPARED && left->readers == 0);
    sk_list_remove(&left->link);
    wal->stats.segments--;
    wal->stats.size -= left->size;
    wal->current = SK_CONTAINER(wal->segments.previous, sk_wal_segment, link);
    wal->current->used = wal->current->size;
    wal->next_announced = true; // of the one that is made anew
    left->unlinked = true;
    sk_list_push_back(&wal->going, &left->link);
    sk_wal_segment_unpin(left);
}

// ---- Freeing ----

static void closed(sk_disk_request *request)
{
    sk_wal_segment *segment = request->owner;
    sk_wal_request_done(segment->wal);
    sk_list_remove(&segment->link);
    sk_free(segment);
}

static void close_if_idle(sk_wal_segment *segment)
{
    if (!segment->unlinked || segment->readers > 0) return;
    segment->request = (sk_disk_request){.op = SK_DISK_CLOSE, .file = segment->file};
    sk_wal_submit(segment->wal, &segment->request, closed, segment);
}

void sk_wal_segment_unpin(sk_wal_segment *segment)
{
    if (segment->readers > 0) segment->readers--;
    close_if_idle(segment);
}

static void folder_done(sk_disk_request *request)
{
    sk_wal *wal = request->owner;
    sk_wal_request_done(wal);
    wal->folder_busy = false;
    if (request->result >= 0) wal->marked &= ~wal->unmark_synced;
    wal->unmarked &= wal->marked;
    wal->unmark_synced = 0;
    // A failure is harmless: at worst obsolete files or a marker reappear, and are removed again.
    sk_wal_sync_folder(wal);
}

void sk_wal_sync_folder(sk_wal *wal)
{
    if (!wal->folder_dirty || wal->folder_busy) return;
    wal->folder_dirty = false;
    wal->folder_busy = true;
    wal->unmark_synced = wal->unmarked;
    wal->stats.syncs++;
    wal->folder_request = (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "wal"};
    sk_wal_submit(wal, &wal->folder_request, folder_done, wal);
}

void sk_wal_room_made(sk_wal *wal)
{
    if (wal->full) wal->full = wal->resting = false;
    sk_wal_prepare_early(wal);
    sk_wal_write_next(wal);
}

static void unlinked(sk_disk_request *request)
{
    sk_wal_segment *segment = request->owner;
    sk_wal *wal = segment->wal;
    sk_wal_request_done(wal);
    segment->unlinked = true;
    close_if_idle(segment);
    wal->folder_dirty = true;
    sk_wal_sync_folder(wal);
    sk_wal_room_made(wal);
}

static void drop(sk_wal *wal, sk_wal_segment *segment, bool spare)
{
    sk_list_push_back(&wal->going, &segment->link);
    segment->request = (sk_disk_request){.op = segment->condemned ? SK_DISK_RENAME : SK_DISK_UNLINK};
    if (segment->condemned) sk_wal_segment_name(wal, segment->request.name_new, "lost", segment->number);
    if (spare) sk_wal_spare_name(segment->request.name, segment->number);
    else sk_wal_segment_name(wal, segment->request.name, "wal", segment->number);
    sk_wal_submit(wal, &segment->request, unlinked, segment);
}

// Room for one more spare? Snapshots come once the log is a segment over size_max, so each pass needs that many files.
static bool spare_wanted(const sk_wal *wal, uint64_t size)
{
    uint64_t files = wal->stats.segments + (wal->next != NULL) + wal->stats.spares + wal->spares_coming;
    return !wal->scarce && size == wal->config.segment_size && files * size <= wal->config.size_max;
}

static void spared(sk_disk_request *request)
{
    sk_wal_segment *segment = request->owner;
    sk_wal *wal = segment->wal;
    sk_wal_request_done(wal);
    wal->spares_coming--;
    if (request->result < 0) { // it stays under its old name, no part of the log, and goes at the next start
        segment->unlinked = true;
        close_if_idle(segment);
        return;
    }
    sk_list_remove(&segment->link);
    sk_list_push_back(&wal->spares, &segment->link);
    wal->stats.spares++;
    if (wal->scarce) spares_drop(wal);
    sk_wal_prepare_early(wal);
    sk_wal_write_next(wal);
}

// Only for a segment without readers.
static void keep_spare(sk_wal *wal, sk_wal_segment *segment)
{
    SK_ASSERT(segment->readers == 0);
    wal->spares_coming++;
    sk_list_push_back(&wal->going, &segment->link);
    segment->request = (sk_disk_request){.op = SK_DISK_RENAME};
    sk_wal_segment_name(wal, segment->request.name, "wal", segment->number);
    sk_wal_spare_name(segment->request.name_new, segment->number);
    sk_wal_submit(wal, &segment->request, spared, segment);
}

void sk_wal_room_wanted(sk_wal *wal)
{
    wal->scarce = true;
    spares_drop(wal);
}

uint64_t sk_wal_disk_bytes(const sk_wal *wal)
{
    uint64_t others = wal->stats.spares + wal->spares_coming + wal->reserve_there + (wal->next && wal->next->file);
    return wal->stats.size + others * wal->config.segment_size;
}

uint64_t sk_wal_bytes_left(const sk_wal *wal)
{
    uint64_t left = wal->current->size - wal->current->used;
    return left > wal->waiting ? left - wal->waiting : 0;
}

void sk_wal_free_segments(sk_wal *wal)
{
    if (wal->renaming) return;
    while (!sk_list_empty(&wal->segments)) {
        sk_wal_segment *segment = SK_CONTAINER(wal->segments.next, sk_wal_segment, link);
        if (segment->number >= wal->oldest_durable) break;
        // A start may have read entries that were released before, and whose snapshot has been damaged since.
        if (segment->number >= sk_wal_oldest_needed(wal)) break;
        SK_ASSERT(segment != wal->current);
        sk_list_remove(&segment->link);
        wal->stats.segments--;
        wal->stats.size -= segment->size;
        wal->condemned -= segment->condemned;
        if (!segment->condemned && segment->readers == 0 && spare_wanted(wal, segment->size)) keep_spare(wal, segment);
        else drop(wal, segment, false);
    }
}

// ---- For the scrub ----

sk_wal_extent sk_wal_extent_from(const sk_wal *wal, uint64_t number)
{
    for (const sk_list *node = wal->segments.next; node != &wal->segments; node = node->next) {
        const sk_wal_segment *segment = SK_CONTAINER(node, sk_wal_segment, link);
        if (segment->number >= number && segment->durable > SK_WAL_HEADER_SIZE)
            return (sk_wal_extent){segment->number, segment->size, segment->durable, ending_of(wal, segment->number)};
    }
    return (sk_wal_extent){0};
}

uint64_t sk_wal_current_segment(const sk_wal *wal)
{
    return wal->current->number;
}

bool sk_wal_condemn(sk_wal *wal, uint64_t number)
{
    sk_wal_segment *segment = sk_wal_segment_find(wal, number);
    if (!segment || segment->condemned) return false;
    SK_ASSERT(segment->durable);
    segment->condemned = true;
    wal->condemned++;
    wal->batch_wanted = true;
    return true;
}

bool sk_wal_has_condemned(const sk_wal *wal)
{
    return wal->condemned != 0;
}

void sk_wal_replace_gone(sk_wal *wal, bool (*is_gone)(void *context, const char *name, uint64_t size), void *context)
{
    SK_ASSERT(!wal->renaming);
    char name[SK_DISK_NAME_MAX];
    for (sk_list *node = wal->segments.next; node != &wal->segments; node = node->next) {
        const sk_wal_segment *segment = SK_CONTAINER(node, sk_wal_segment, link);
        sk_wal_segment_name(wal, name, "wal", segment->number);
        if (segment->durable && !segment->condemned && is_gone(context, name, segment->size))
            sk_wal_condemn(wal, segment->number);
    }
    bool lacks_spare = false;
    for (sk_list *node = wal->spares.next; node != &wal->spares; node = node->next) {
        sk_wal_spare_name(name, SK_CONTAINER(node, sk_wal_segment, link)->number);
        lacks_spare |= is_gone(context, name, wal->config.segment_size);
    }
    if (lacks_spare) spares_drop(wal);
    if (wal->reserve_there && is_gone(context, reserve_name, 0)) wal->reserve_there = false;
    sk_wal_segment_name(wal, name, "wal", wal->current->number + 1);
    if (wal->preparing == SK_WAL_PREPARED && is_gone(context, name, wal->next->size)) {
        unprepare(wal);
        wal->batch_wanted = true; // which takes its announcement back
    }
}

// ---- At start ----

static int run_write(sk_wal *wal, int file, uint64_t offset, const uint8_t *bytes, size_t size)
{
    sk_disk_request request = {
        .op = SK_DISK_WRITE, .file = file, .offset = offset, .bytes = sk_slice_make(bytes, size), .sync = true};
    wal->stats.bytes_written += size;
    wal->stats.syncs++;
    return (int)sk_disk_run(wal->disk, &request);
}

// A batch written at start: its header's place and the records are in `batch`.
static int write_batch_now(sk_wal *wal, sk_wal_segment *segment, sk_buffer *batch, uint32_t records, bool next)
{
    records += sk_wal_fill(batch, wal->config.block_size, segment->used);
    sk_wal_batch_header header = {.size = (uint32_t)batch->size,
                                  .number = wal->number + 1,
                                  .synced = wal->synced,
                                  .oldest = wal->oldest_sealed,
                                  .boot = wal->identity.boot,
                                  .records = records,
                                  .next = next,
                                  .chain = wal->chain};
    sk_wal_batch_seal(batch->data, segment->seed, &header);
    memset(sk_buffer_reserve(batch, 8), 0, 8);
    size_t size = (size_t)sk_wal_aligned(batch->size);
    int error = run_write(wal, segment->file, segment->used, batch->data, size);
    if (error) return error;
    wal->number = wal->synced = header.number;
    wal->chain = header.header;
    segment->used += size;
    segment->durable = segment->used;
    wal->stats.batches++;
    return 0;
}

static void batch_begin(sk_buffer *batch)
{
    memset(sk_buffer_reserve(batch, SK_WAL_BATCH_HEADER_SIZE), 0, SK_WAL_BATCH_HEADER_SIZE);
    batch->size = SK_WAL_BATCH_HEADER_SIZE;
}

static int name_now(sk_wal *wal)
{
    sk_disk_request request = {.op = SK_DISK_CREATE};
    sk_wal_next_name(request.name, wal->current->number + 1);
    int error = (int)sk_disk_run(wal->disk, &request);
    if (error) return error;
    request.op = SK_DISK_CLOSE;
    (void)sk_disk_run(wal->disk, &request);
    wal->named = wal->current->number + 1;
    request = (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "wal"};
    return (int)sk_disk_run(wal->disk, &request);
}

// Announces the new segment in the previous one or, if that has no room, with a file.
static int announce_next(sk_wal *wal)
{
    if (!wal->current) return 0;
    if (wal->current->size - wal->current->used < sk_wal_size_in(wal, wal->current, SK_WAL_BATCH_HEADER_SIZE))
        return name_now(wal);
    sk_buffer empty = {0};
    batch_begin(&empty);
    int error = write_batch_now(wal, wal->current, &empty, 0, true);
    sk_buffer_deinit(&empty);
    return error == SK_ENOSPC ? 0 : error;
}

int sk_wal_start_segment(sk_wal *wal, uint64_t number)
{
    sk_buffer batch = {0};
    batch_begin(&batch);
    uint32_t records = sk_wal_carry(wal, &batch);
    uint64_t size = wal->config.segment_size;
    uint64_t need = SK_WAL_HEADER_SIZE + sk_wal_filled_size(wal->config.block_size, SK_WAL_HEADER_SIZE, batch.size) +
                    sk_wal_tail(wal);
    if (need > size) size = need;
    sk_wal_segment *segment = sk_wal_segment_new(wal, number, size);
    if (wal->oldest_sealed == 0) wal->oldest_sealed = wal->oldest_durable = number;

    sk_disk_request request = {.op = SK_DISK_CREATE, .size = size};
    sk_wal_segment_name(wal, request.name, "wal", number);
    int error = (int)sk_disk_run(wal->disk, &request);
    if (error) goto err_after_segment;
    segment->file = request.file;
    header_put(wal, segment);
    segment->header_copied = wal->config.block_size && wal->current; // only one that is announced can be missed
    if (segment->header_copied)
        error = run_write(wal, segment->file, size - SK_WAL_HEADER_SIZE, wal->next_header, SK_WAL_HEADER_SIZE);
    if (!error) error = run_write(wal, segment->file, 0, wal->next_header, SK_WAL_HEADER_SIZE);
    if (error) goto err_after_file;
    request = (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "wal"};
    error = (int)sk_disk_run(wal->disk, &request);
    if (error) goto err_after_file;
    error = announce_next(wal);
    if (!error) error = write_batch_now(wal, segment, &batch, records, false);
    if (error) goto err_after_file;
    sk_list_push_back(&wal->segments, &segment->link);
    wal->current = segment;
    wal->stats.segments++;
    wal->stats.size += size;
    sk_buffer_deinit(&batch);
    return 0;

err_after_file:
    request = (sk_disk_request){.op = SK_DISK_CLOSE, .file = segment->file};
    (void)sk_disk_run(wal->disk, &request);
err_after_segment:
    sk_free(segment);
    sk_buffer_deinit(&batch);
    return error;
}

bool sk_wal_delete_reserve(sk_disk *disk)
{
    sk_disk_request request = {.op = SK_DISK_UNLINK};
    memcpy(request.name, reserve_name, sizeof reserve_name);
    return sk_disk_run(disk, &request) == 0;
}

void sk_wal_reserve_at_start(sk_wal *wal)
{
    if (wal->reserve_there) return;
    sk_disk_request request = {.op = SK_DISK_CREATE, .size = wal->config.segment_size};
    memcpy(request.name, reserve_name, sizeof reserve_name);
    if (sk_disk_run(wal->disk, &request) < 0) return; // tried again when the next segment is prepared
    wal->reserve_there = true;
    request.op = SK_DISK_CLOSE;
    (void)sk_disk_run(wal->disk, &request);
}

static void spare_open(sk_wal *wal, uint64_t number)
{
    sk_disk_request request = {.op = SK_DISK_OPEN};
    sk_wal_spare_name(request.name, number);
    bool opened = sk_disk_run(wal->disk, &request) == 0;
    // A spare with a future number is an unfinished replacement of the next segment.
    if (opened && number < wal->current->number && spare_wanted(wal, request.size)) {
        sk_wal_segment *spare = sk_wal_segment_new(wal, number, request.size);
        spare->file = request.file;
        sk_list_push_back(&wal->spares, &spare->link);
        wal->stats.spares++;
        return;
    }
    if (opened) {
        request.op = SK_DISK_CLOSE;
        (void)sk_disk_run(wal->disk, &request);
    }
    request = (sk_disk_request){.op = SK_DISK_UNLINK};
    sk_wal_spare_name(request.name, number);
    (void)sk_disk_run(wal->disk, &request);
}

void sk_wal_spares_at_start(sk_wal *wal)
{
    sk_buffer listing = {0};
    sk_disk_request request = {.op = SK_DISK_LIST, .name = "wal", .listing = &listing};
    if (sk_disk_run(wal->disk, &request) < 0) listing.size = 0; // they can wait
    for (size_t at = 0; at < listing.size;) {
        const char *name = (const char *)listing.data + at;
        at += strlen(name) + 1;
        uint64_t number = sk_wal_spare_number(name);
        if (number) spare_open(wal, number);
    }
    sk_buffer_deinit(&listing);
}
