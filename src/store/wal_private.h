// What the parts of the log share:
//   wal.c          open and close, append, writing batches
//   wal_segment.c  the next segment prepared ahead, the roll, freeing, the reserve
//   wal_index.c    spaces: where entries are, what is released, last states
//   wal_recover.c  the scan at start      wal_cut.c  what it does about damage
//   wal_read.c     entries read back      wal_rename.c  from N.log to N.wal
//
// One batch write is under way at a time, so everything submitted before it is durable when it is sealed. A
// roll writes two batches in one go, the carry and the batch itself, and counts as one write with one sync.
#ifndef SK_STORE_WAL_PRIVATE_H
#define SK_STORE_WAL_PRIVATE_H

#include "base/ring.h"
#include "store/wal.h"
#include "store/wal_format.h"

enum {
    SK_WAL_BATCH_TARGET = 4 << 20, // a pending batch beyond this is closed and another begun
    SK_WAL_POINT_BYTES = 32 << 10, // neighbouring runs of a space are one point of the index up to this size
    SK_WAL_BUFFER_KEEP = 1 << 20,  // capacity that a batch keeps for the next use
    SK_WAL_POOL = 3,               // batches kept for the next use
};

typedef struct sk_wal_segment {
    sk_list link; // wal->segments, in order of number; wal->going; or alone
    sk_wal *wal;
    uint64_t number;
    uint64_t size;    // of the file
    uint64_t used;    // bytes of it written, or submitted
    uint64_t durable; // the end of its last synced batch; 0: it has none
    uint64_t zeroed;  // the disk has been asked to write zeros up to here
    uint64_t saved;   // bytes, by packing its batches
    int file;
    uint32_t seed;
    uint32_t readers;
    bool condemned;          // see sk_wal_condemn
    bool recycled;           // an older segment's bytes follow its last batch
    bool header_copied;      // the copy at its end is still there (wal_format.h)
    bool unlinked;           // closed and freed when the last reader has gone
    sk_disk_request request; // unlink, then close; or rename to a spare
} sk_wal_segment;

// Where a run of positions of a space is: bytes [begin, end) of a segment, whole batches.
typedef struct sk_wal_point {
    uint64_t first, last;
    uint64_t segment;
    uint64_t begin, end;
} sk_wal_point;

typedef struct sk_wal_space {
    uint32_t id;
    uint64_t released;
    uint64_t snapshot; // the logged position of its snapshot
    sk_ring points;    // sk_wal_point, rising in position and in place, not overlapping
    bool has_state;
    sk_record state; // the last one submitted; its payload is state_bytes
    sk_buffer state_bytes;
    uint64_t run_serial; // of the batch in which `run` is this space's last run
    size_t run;
} sk_wal_space;

// Positions of one space in a pending batch. last < first: a truncation at `first`.
typedef struct sk_wal_run {
    uint32_t space;
    bool void_run; // the space was forgotten
    uint64_t first, last;
} sk_wal_run;

typedef struct sk_wal_batch {
    sk_list link;    // wal->pending or wal->pool
    sk_buffer bytes; // room for the header, then records
    uint32_t records;
    uint64_t serial;
    uint64_t sequence; // of its last append
    sk_wal_run *runs;
    size_t run_count, run_capacity;
    size_t *states; // where STATE records begin in `bytes`
    size_t state_count, state_capacity;
    bool optional; // it holds nothing but a large copy (sk_wal_append_copy)
    bool may_pack;
    uint64_t saved; // bytes, by packing; 0: it has no packed record
} sk_wal_batch;

enum sk_wal_preparing {
    SK_WAL_UNPREPARED,
    SK_WAL_PREPARING,
    SK_WAL_PREPARED,
};

struct sk_wal {
    sk_disk *disk;
    sk_identity identity;
    sk_wal_config config;
    sk_wal_owner *owner;
    sk_log_sink *sink;
    sk_wal_stats stats;
    int failed;   // the error of the last write or segment preparation; 0: none
    bool resting; // no new segment is prepared before sk_wal_try_again
    bool held;    // see sk_wal_hold

    // Appends and their batches.
    uint64_t appended; // sequence numbers
    uint64_t durable;
    uint64_t flush_wanted; // everything up to here is to be written
    bool batch_wanted;     // an empty batch is worth writing (it says what is free, or which boot this is)
    uint64_t serial;
    sk_list pending;
    sk_list pool;
    size_t pool_count;

    // The write under way.
    bool writing;
    unsigned writes_left;
    int write_error;
    sk_wal_batch *written; // NULL: an empty batch
    uint64_t written_oldest;
    uint64_t waiting;       // bytes of records that are not on disk
    uint64_t written_bytes; // of these, in the batch under way
    uint64_t written_sequence;
    uint64_t written_from, written_at; // offsets in the current segment of this write, and of its batch of records
    sk_buffer carry;
    sk_buffer empty;
    sk_disk_request carry_request, batch_request;

    // Batches on disk.
    uint64_t number; // of the last batch sealed
    bool told;       // that batch is empty, so no record depends on it
    uint32_t chain;
    uint64_t synced; // number of the last batch known synced, and its chain
    uint32_t synced_chain;
    bool passed_over;       // the number after `synced` belongs to a failed write
    uint64_t oldest_sealed; // the greatest `oldest` in a sealed batch
    uint64_t oldest_durable;

    // Segments.
    sk_list segments;
    sk_list going;           // being unlinked or renamed, or waiting for their last reader
    sk_list spares;          // by the number that each had last
    uint64_t spares_coming;  // being renamed
    bool scarce;             // the disk was full: keep no spares
    sk_wal_segment *current; // the last of them
    uint64_t condemned;      // how many of them are
    enum sk_wal_preparing preparing;
    sk_wal_segment *next;
    uint64_t next_was;   // the spare name under which it is prepared; 0: its final name
    bool full;           // the last try to prepare met a full disk
    bool next_announced; // the last durable batch announces the next segment
    bool writing_next;   // so does the batch under way
    uint64_t named;      // the segment announced by a .next file; 0: none
    bool naming;
    sk_disk_request name_request;
    uint8_t next_header[SK_WAL_HEADER_SIZE];
    sk_disk_request next_request;
    bool reserve_there, reserve_busy;
    sk_disk_request reserve_request;
    bool folder_dirty, folder_busy;
    sk_disk_request folder_request;
    // Sets of markers, with a bit for each.
    unsigned marked, unmarking;       // may still be on disk; its removal is under way
    unsigned unmarked, unmark_synced; // removed, but not durably; the running folder sync began after the removal
    sk_disk_request unmark_request;

    // Names.
    uint64_t old_names_from; // segments from this number on are N.log; UINT64_MAX: none is, or will be
    bool renaming;           // meanwhile no segment is prepared or freed
    uint64_t rename_after;   // `synced` must have come so far, which paces the attempts on a failing disk
    sk_disk_request rename_request;

    sk_wal_space **spaces; // by id
    size_t space_count, space_capacity;

    sk_list reads;    // sk_wal_read_state
    size_t under_way; // disk requests in flight
};

// What a batch of `size` bytes takes in the segment, if it comes next.
static inline uint64_t sk_wal_size_in(const sk_wal *wal, const sk_wal_segment *segment, uint64_t size)
{
    return sk_wal_filled_size(wal->config.block_size, segment->used, size);
}

// Bytes kept free at a segment's end so that an empty batch (which frees older segments) always fits.
static inline uint64_t sk_wal_tail(const sk_wal *wal)
{
    return wal->config.block_size ? 4 * wal->config.block_size : 8 * (uint64_t)SK_WAL_BATCH_HEADER_SIZE;
}

// ---- wal.c ----

// Submits and counts a request. `done` must call sk_wal_request_done first.
void sk_wal_submit(sk_wal *wal, sk_disk_request *request, void (*done)(sk_disk_request *), void *owner);
void sk_wal_request_done(sk_wal *wal);
// Notes a failed write or sync, or a segment preparation that failed for a reason other than a full disk (I5).
void sk_wal_fail(sk_wal *wal, int error);
void sk_wal_clear_failure(sk_wal *wal);
// Empties the pending batches that are optional. False: there are none.
bool sk_wal_give_up_copies(sk_wal *wal);
// Writes the next batch if one is wanted and possible.
void sk_wal_write_next(sk_wal *wal);

// ---- wal_segment.c ----

sk_wal_segment *sk_wal_segment_new(sk_wal *wal, uint64_t number, uint64_t size);
sk_wal_segment *sk_wal_segment_find(const sk_wal *wal, uint64_t number);
void sk_wal_segment_unpin(sk_wal_segment *segment); // a reader has gone
// True if `next` can take `need` bytes. Otherwise prepares it and calls sk_wal_write_next when done.
bool sk_wal_prepare(sk_wal *wal, uint64_t need);
void sk_wal_prepare_early(sk_wal *wal);
// Announces `next` with a file, when the current segment cannot take a batch. Calls sk_wal_write_next when done.
void sk_wal_name_next(sk_wal *wal);
void sk_wal_roll(sk_wal *wal); // `next` becomes current
// A write into the current segment failed: nothing more goes into it.
void sk_wal_leave_segment(sk_wal *wal);
// The oldest segment still needed.
uint64_t sk_wal_oldest_needed(const sk_wal *wal);
void sk_wal_free_segments(sk_wal *wal);
void sk_wal_sync_folder(sk_wal *wal);
// At start: durably creates and announces the current segment, with its first batch. 0, SK_EIO, SK_ENOSPC.
int sk_wal_start_segment(sk_wal *wal, uint64_t number);
void sk_wal_reserve_at_start(sk_wal *wal);
// At start: keeps as many existing spares as fit.
void sk_wal_spares_at_start(sk_wal *wal);
void sk_wal_segment_name(const sk_wal *wal, char out[SK_DISK_NAME_MAX], const char *folder, uint64_t number);
sk_disk_request sk_wal_rename_of(uint64_t number); // from N.log to N.wal

// ---- wal_index.c ----

sk_wal_space *sk_wal_space_find(const sk_wal *wal, uint32_t id);
sk_wal_space *sk_wal_space_get(sk_wal *wal, uint32_t id);
void sk_wal_spaces_free(sk_wal *wal);
// Indexes the space's entries [first, last], replacing all entries from `first` on.
void sk_wal_index_run(sk_wal_space *space, const sk_wal_point *run);
void sk_wal_index_state(sk_wal_space *space, const sk_record *record);
// Indexes a batch written at [begin, end) of the current segment.
void sk_wal_index_batch(sk_wal *wal, const sk_wal_batch *batch, uint64_t begin, uint64_t end);
// The point that holds the position; NULL: none. `index` is its place.
const sk_wal_point *sk_wal_index_find(const sk_wal_space *space, uint64_t position, size_t *index);
void sk_wal_record_snapshot(sk_buffer *out, const sk_wal_space *space);
// Every space's last state and what is known of its snapshots, as records; returns how many.
uint32_t sk_wal_carry(const sk_wal *wal, sk_buffer *out);

// ---- wal_read.c ----

void sk_wal_reads_free(sk_wal *wal);

// ---- wal_recover.c, wal_cut.c ----

int sk_wal_recover(sk_wal *wal, sk_wal_replay *replay, void *context, sk_wal_found *found);

#endif
