// Repairs the directory after the scan. A crash may interrupt any step, so all must be safe to repeat.
//
//   interior damage   durable marker -> copy and move into lost/ -> cut -> new segment with the last states
//   torn tail         overwrite with zeros and sync -> unlink later files
//   always            rewrite what is not known to be synced (D01), sync what is kept (R21), unlink leftovers
#include "store/wal_scan.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"

enum { COPY_PIECE = 1 << 20 };

static int run(sk_wal_scan *scan, sk_disk_request request)
{
    int64_t result = sk_disk_run(scan->wal->disk, &request);
    return result < 0 ? (int)result : 0;
}

static int sync_folder(sk_wal_scan *scan, const char *name)
{
    sk_disk_request request = {.op = SK_DISK_SYNC_FOLDER};
    (void)snprintf(request.name, sizeof request.name, "%s", name);
    return run(scan, request);
}

static void close_file(sk_wal_scan *scan, int file)
{
    (void)run(scan, (sk_disk_request){.op = SK_DISK_CLOSE, .file = file});
}

// ---- Setting aside ----

// Durably creates an empty marker file.
static int mark(sk_wal_scan *scan, const char *name, const char *folder)
{
    sk_disk_request request = {.op = SK_DISK_CREATE};
    (void)snprintf(request.name, sizeof request.name, "%s", name);
    int error = (int)sk_disk_run(scan->wal->disk, &request);
    if (error) return error;
    error = run(scan, (sk_disk_request){.op = SK_DISK_SYNC, .file = request.file});
    close_file(scan, request.file);
    return error ? error : sync_folder(scan, folder);
}

int sk_wal_mark_loss(sk_wal *wal)
{
    wal->marked |= 1u << SK_WAL_LOSS; // a failure may leave the file too
    return mark(&(sk_wal_scan){.wal = wal}, "wal/loss", "wal");
}

static int copy_pieces(sk_wal_scan *scan, const sk_wal_file *file, int to)
{
    uint64_t used = sk_wal_window_used(&scan->window, 0);
    for (uint64_t at = 0; at < used; at += COPY_PIECE) {
        size_t piece = used - at < COPY_PIECE ? (size_t)(used - at) : COPY_PIECE;
        const uint8_t *bytes = sk_wal_window_get(&scan->window, at, piece);
        SK_ASSERT(bytes != NULL);
        int error =
            run(scan,
                (sk_disk_request){.op = SK_DISK_WRITE, .file = to, .offset = at, .bytes = sk_slice_make(bytes, piece)});
        if (error) return error;
    }
    return run(scan, (sk_disk_request){.op = SK_DISK_SYNC, .file = to});
}

// Copies the damaged segment for the operator, if there is room.
static void copy_aside(sk_wal_scan *scan, const sk_wal_file *file)
{
    sk_disk_request request = {.op = SK_DISK_CREATE};
    sk_wal_segment_name(scan->wal, request.name, "lost", file->number);
    int error = (int)sk_disk_run(scan->wal->disk, &request);
    if (!error) {
        sk_wal_window_open(&scan->window, file->file, file->size);
        error = copy_pieces(scan, file, request.file);
        close_file(scan, request.file);
    }
    if (error)
        sk_log(scan->wal->sink, SK_LOG_WARN,
               "msg=\"cannot copy the damaged segment to lost/\" segment=%" PRIx64 " error=%s", file->number,
               sk_error_name(error));
}

static int move_aside(sk_wal_scan *scan, const sk_wal_file *file)
{
    sk_disk_request request = {.op = SK_DISK_RENAME};
    sk_wal_segment_name(scan->wal, request.name, "wal", file->number);
    sk_wal_segment_name(scan->wal, request.name_new, "lost", file->number);
    return run(scan, request);
}

static int set_aside(sk_wal_scan *scan)
{
    int error = mark(scan, "wal/damaged", "wal");
    if (error) return error;
    scan->marked = true;
    error = run(scan, (sk_disk_request){.op = SK_DISK_MAKE_FOLDER, .name = "lost"});
    if (!error) error = sync_folder(scan, "");
    if (error) return error;
    sk_wal_evidence evidence = {0};
    if (scan->end > scan->begin) {
        sk_wal_file *last = &scan->files[scan->end - 1];
        copy_aside(scan, last);
        sk_wal_scan_evidence(scan, last, last->used, true, &evidence);
    }
    for (size_t i = scan->end; i < scan->count; i++)
        sk_wal_scan_evidence(scan, &scan->files[i], SK_WAL_HEADER_SIZE, true, &evidence);
    // Last to first, so that after a crash the rest is still recognised as damage.
    for (size_t i = scan->count; i-- > scan->end;) {
        error = move_aside(scan, &scan->files[i]);
        if (error) return error;
    }
    error = sync_folder(scan, "lost");
    return error ? error : sync_folder(scan, "wal");
}

// Replays the last states found after the damage: terms only rise, and forgetting a vote is unsafe.
static void replay_rescued(sk_wal_scan *scan)
{
    sk_wal *wal = scan->wal;
    for (size_t i = 0; i < wal->space_count; i++) {
        const sk_wal_space *space = wal->spaces[i];
        if (space->has_state && scan->replay) scan->replay(scan->context, space->id, &space->state);
    }
}

// ---- Cutting ----

static int write_zeros(sk_wal_scan *scan, const sk_wal_file *file, uint64_t from, uint64_t to)
{
    uint8_t *zeros = sk_alloc_zeroed(to - from < COPY_PIECE ? (size_t)(to - from) : COPY_PIECE);
    int error = 0;
    for (uint64_t at = from; !error && at < to; at += COPY_PIECE) {
        size_t piece = to - at < COPY_PIECE ? (size_t)(to - at) : COPY_PIECE;
        scan->wal->stats.bytes_written += piece;
        error =
            run(scan, (sk_disk_request){
                          .op = SK_DISK_WRITE, .file = file->file, .offset = at, .bytes = sk_slice_make(zeros, piece)});
    }
    sk_free(zeros);
    return error ? error : run(scan, (sk_disk_request){.op = SK_DISK_SYNC, .file = file->file});
}

// The end of the data written after `from`. A recycled file is full of old bytes, so there only batches with a valid
// header count.
static uint64_t used_behind(sk_wal_scan *scan, sk_wal_file *file, uint64_t from)
{
    if (from > file->size) return from;
    sk_wal_window_open(&scan->window, file->file, file->size - (file->header_copied ? SK_WAL_HEADER_SIZE : 0));
    if (!file->recycled) return sk_wal_window_used(&scan->window, from);
    uint64_t end = from;
    sk_wal_batch_header header;
    const uint8_t *bytes = sk_wal_window_get(&scan->window, from, SK_WAL_BATCH_HEADER_SIZE);
    if (bytes && sk_wal_batch_header_get(bytes, sk_wal_seed(&scan->wal->identity, file->number), &header)) {
        end += sk_wal_aligned(header.size);
        if (end > file->size) end = file->size;
    }
    sk_wal_evidence evidence = {0};
    sk_wal_scan_evidence(scan, file, from, false, &evidence);
    return evidence.end > end ? evidence.end : end;
}

// Restores the size of a truncated file. Failure is harmless: the next start finds it truncated again.
static void lengthen(sk_wal_scan *scan, sk_wal_file *file)
{
    if (file->size >= file->size_declared || file->size_declared > scan->wal->config.size_max) return;
    int error = run(scan, (sk_disk_request){.op = SK_DISK_TRUNCATE, .file = file->file, .size = file->size_declared});
    if (!error) file->size = file->size_declared;
}

static int cut_last(sk_wal_scan *scan)
{
    if (scan->end == scan->begin) return 0;
    sk_wal_file *last = &scan->files[scan->end - 1];
    lengthen(scan, last);
    uint64_t used = used_behind(scan, last, last->used);
    if (used == last->used) return 0;
    if (!scan->interior) scan->found->torn_bytes += used - last->used;
    return write_zeros(scan, last, last->used, used);
}

static int unlink_file(sk_wal_scan *scan, const sk_wal_file *file)
{
    sk_disk_request request = {.op = SK_DISK_UNLINK};
    sk_wal_segment_name(scan->wal, request.name, "wal", file->number);
    return run(scan, request);
}

// Rewrites bytes in place. After a failed sync the page cache may mark pages clean that never reached the disk, and
// another sync would succeed without writing them (D01).
static int write_over(sk_wal_scan *scan, const sk_wal_file *file, uint64_t from, uint64_t to)
{
    sk_wal_window_open(&scan->window, file->file, file->size);
    for (uint64_t at = from; at < to; at += COPY_PIECE) {
        size_t piece = to - at < COPY_PIECE ? (size_t)(to - at) : COPY_PIECE;
        const uint8_t *bytes = sk_wal_window_get(&scan->window, at, piece);
        SK_ASSERT(bytes != NULL);
        scan->wal->stats.bytes_written += piece;
        int error =
            run(scan, (sk_disk_request){
                          .op = SK_DISK_WRITE, .file = file->file, .offset = at, .bytes = sk_slice_make(bytes, piece)});
        if (error) return error;
    }
    return 0;
}

static int write_again(sk_wal_scan *scan, const sk_wal_file *file, uint64_t from, uint64_t to)
{
    int error = write_over(scan, file, from, to);
    return error ? error : run(scan, (sk_disk_request){.op = SK_DISK_SYNC, .file = file->file});
}

// The offset of the first batch not known to be synced; `used` if there is none.
static uint64_t unsynced_from(sk_wal_scan *scan, const sk_wal_file *file)
{
    if (file->number_last <= scan->synced_max) return file->used;
    uint32_t seed = sk_wal_seed(&scan->wal->identity, file->number);
    uint64_t at = SK_WAL_HEADER_SIZE;
    sk_wal_window_open(&scan->window, file->file, file->size);
    while (at < file->used) {
        sk_wal_batch_header header;
        if (!sk_wal_scan_batch(&scan->window, seed, at, &header) || header.number > scan->synced_max) break;
        at += sk_wal_aligned(header.size);
    }
    return at == SK_WAL_HEADER_SIZE ? 0 : at; // the segment's header may be unsynced too
}

// The first write into the segment, or erasing it, may have spoilt the header.
static int restore_header(sk_wal_scan *scan, const sk_wal_file *file)
{
    sk_wal_window_open(&scan->window, file->file, file->size);
    const uint8_t *copy = sk_wal_window_get(&scan->window, file->size - SK_WAL_HEADER_SIZE, SK_WAL_HEADER_SIZE);
    if (scan->window.unreadable) return SK_EIO;
    return run(scan, (sk_disk_request){.op = SK_DISK_WRITE,
                                       .file = file->file,
                                       .bytes = sk_slice_make(copy, SK_WAL_HEADER_SIZE),
                                       .sync = true});
}

// A power cut during the preparation may have kept the header but not its copy, which the first write relies on.
static int copy_header(sk_wal_scan *scan, sk_wal_file *file)
{
    sk_wal_window_open(&scan->window, file->file, file->size);
    const uint8_t *header = sk_wal_window_get(&scan->window, 0, SK_WAL_HEADER_SIZE);
    if (scan->window.unreadable) return SK_EIO;
    file->header_copied = true;
    return run(scan, (sk_disk_request){.op = SK_DISK_WRITE,
                                       .file = file->file,
                                       .offset = file->size - SK_WAL_HEADER_SIZE,
                                       .bytes = sk_slice_make(header, SK_WAL_HEADER_SIZE),
                                       .sync = true});
}

static int keep_next(sk_wal_scan *scan, sk_wal_file *file, uint64_t used)
{
    sk_wal *wal = scan->wal;
    bool lacks_copy = wal->config.block_size && !file->header_copied && file->size >= 2 * (uint64_t)SK_WAL_HEADER_SIZE;
    int error = lacks_copy ? copy_header(scan, file) : 0;
    if (file->header_copied && used > file->size - SK_WAL_HEADER_SIZE) used = file->size - SK_WAL_HEADER_SIZE;
    if (!error && used > SK_WAL_HEADER_SIZE) error = write_zeros(scan, file, SK_WAL_HEADER_SIZE, used);
    // The file's length may exist only in the page cache.
    if (!error) error = write_over(scan, file, file->size - (file->header_copied ? SK_WAL_HEADER_SIZE : 1), file->size);
    if (!error)
        error = file->header_copied ? restore_header(scan, file) : write_again(scan, file, 0, SK_WAL_HEADER_SIZE);
    if (error) return error;
    wal->next = sk_wal_segment_new(wal, file->number, file->size);
    wal->next->recycled = file->recycled;
    wal->next->header_copied = file->header_copied;
    wal->next->file = file->file;
    wal->preparing = SK_WAL_PREPARED;
    wal->next_announced = scan->next_announced || scan->named == file->number;
    file->file = 0;
    return 0;
}

// Keeps a prepared segment as the next one, erasing any torn write in it. Other files after the end are unfinished
// preparations.
static int keep_or_unlink_next(sk_wal_scan *scan)
{
    for (size_t i = scan->end; i < scan->count; i++) {
        sk_wal_file *file = &scan->files[i];
        uint64_t used = used_behind(scan, file, SK_WAL_HEADER_SIZE);
        if (used > SK_WAL_HEADER_SIZE) scan->found->torn_bytes += used - SK_WAL_HEADER_SIZE;
        bool prepared = i == scan->end && sk_wal_scan_next_is_there(scan) && file->version == SK_WAL_VERSION;
        int error = prepared ? keep_next(scan, file, used) : unlink_file(scan, file);
        if (error) return error;
    }
    return 0;
}

// ---- Keeping ----

static int keep(sk_wal_scan *scan, sk_wal_file *file)
{
    sk_wal *wal = scan->wal;
    uint64_t unsynced = unsynced_from(scan, file);
    int error = write_again(scan, file, unsynced < file->used ? unsynced : file->used, file->used);
    if (error) return error;
    sk_wal_segment *segment = sk_wal_segment_new(wal, file->number, file->size);
    segment->used = segment->durable = file->used;
    segment->recycled = file->recycled;
    segment->header_copied = file->header_copied;
    // A file cut at an odd place takes no more batches.
    if (segment->used != sk_wal_aligned(segment->used)) segment->used = segment->size;
    segment->saved = file->saved;
    segment->file = file->file;
    file->file = 0;
    sk_list_push_back(&wal->segments, &segment->link);
    wal->current = segment;
    wal->stats.segments++;
    wal->stats.size += segment->size;
    return 0;
}

static int begin_anew(sk_wal_scan *scan)
{
    sk_wal *wal = scan->wal;
    uint64_t number = wal->current ? wal->current->number + 1 : 1;
    if (!wal->current) {
        // Beyond every number ever seen, so that nothing old can be taken for a part of the new log.
        if (scan->count > 0) number = scan->files[scan->count - 1].number + 1;
        if (wal->oldest_sealed >= number) number = wal->oldest_sealed + 1;
        if (!scan->interior) number = 1;
        wal->oldest_sealed = wal->oldest_durable = number;
    }
    int error = sk_wal_start_segment(wal, number);
    // After damage a full disk is no reason not to start: the log goes on behind the cut.
    return error == SK_ENOSPC && wal->current ? 0 : error;
}

// Removes the announcement of a segment that may have gone with the damage.
static int drop_name(sk_wal_scan *scan)
{
    sk_disk_request request = {.op = SK_DISK_UNLINK};
    sk_wal_next_name(request.name, scan->named);
    scan->named = 0;
    return run(scan, request);
}

int sk_wal_cut(sk_wal_scan *scan)
{
    int error = 0;
    if (scan->interior) {
        error = set_aside(scan);
        if (!error && scan->named) error = drop_name(scan);
        if (!error) replay_rescued(scan);
    }
    scan->wal->named = scan->named;
    if (!error) error = cut_last(scan);
    if (!error && !scan->interior) error = keep_or_unlink_next(scan);
    for (size_t i = scan->begin; !error && i < scan->end; i++) error = keep(scan, &scan->files[i]);
    for (size_t i = 0; !error && i < scan->begin; i++) error = unlink_file(scan, &scan->files[i]);
    if (!error) error = sync_folder(scan, "wal");
    // Never append to a segment of an older format version.
    bool older = scan->end > scan->begin && scan->files[scan->end - 1].version < SK_WAL_VERSION && !scan->wal->next;
    if (!error && (scan->interior || !scan->wal->current || older)) error = begin_anew(scan);
    if (!error && !scan->began) error = mark(scan, "began", "");
    if (scan->marked) scan->wal->marked |= 1u << SK_WAL_DAMAGE;
    return error;
}
