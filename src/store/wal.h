// The write-ahead log. All spaces of a node share it, so one fdatasync commits a batch for all of them.
//
//   wal/N.wal     preallocated segments, N in 16 hexadecimal digits; N.log below level 6. Each has:
//     header      magic, format version, cluster, node, boot, segment number, CRC
//     carry       a first batch that repeats every space's last STATE record, so older segments can be freed
//     batch*      magic, size, number, the previous batch's CRC, the last batch known to be synced, the oldest live
//                 segment, boot, a CRC seeded by the segment number
//       record*   space, kind, number, position, epoch, payload
//   began         exists once the log has had a batch, so that a missing log is damage and not a new node
//   wal/damaged   exists from when interior damage is found until all spaces are refilled
//   wal/loss      exists from when writes are lost for good until the owner has been told. It costs no replica its vote
//   wal/N.spare   a former segment kept for reuse; overwriting it needs no block allocation
//   wal/N.next    empty, at most one: announces segment N when the previous segment cannot take a batch to do so
//   wal/reserve   deleted when the disk is full, to make room for snapshots
// wal_format.h has the exact layout. We assume that a write harms no bytes outside the blocks that it touches.
//
// append copies a record into the pending batch. flush writes that batch at once or, if a write is under way, as soon
// as it completes: group commit without a timer. The next segment is prepared before the current one is full.
//
// Invariants
//   I1  durable <= written <= appended (sequence numbers of appends)
//   I2  no byte is used before its CRC and chain are checked
//   I3  damage after the last batch known to be synced is a torn tail; it is erased before anything new is written
//   I4  earlier damage is interior. wal/damaged is made durable, the segment is copied to lost/, and only then is the
//       log cut. sk_wal_found reports it at every start until sk_wal_unmark
//   I5  after a failed write or sync the file is never written again. The records go to a new segment, which skips the
//       failed batch's number and so invalidates its remains. They count as durable only after that
//   I6  a segment is freed only when a newer one is durable and every space has released its entries
//   I7  bytes recovered from the page cache are synced before they are acted on (R21)
//   I8  no write changes a block that holds a durable batch
//   I9  snapshots come by the unpacked size of the log, so packing does not make a restart replay more entries
#ifndef SK_STORE_WAL_H
#define SK_STORE_WAL_H

#include "base/log.h"
#include "base/time.h"
#include "wire/record.h"
#include "store/disk.h"
#include "store/identity.h"

typedef struct sk_wal sk_wal;

// The owner's callbacks. Called on the loop's thread, never from inside append.
typedef struct sk_wal_owner sk_wal_owner;
struct sk_wal_owner {
    // Every append up to and including `sequence` is on disk.
    void (*durable)(sk_wal_owner *owner, uint64_t sequence);
    // Before a segment is made. False: the disk counts as full. May be NULL.
    bool (*may_grow)(sk_wal_owner *owner);
};

typedef struct sk_wal_config {
    uint64_t segment_size; // bytes, header included; a batch larger than this gets a segment of its own size
    uint64_t size_max;     // of all segments; above it, spaces are asked to snapshot (sk_wal_pressed)
    uint64_t block_size; // a power of two; at most a sixteenth of a segment counts. 0: a write harms only its own bytes
} sk_wal_config;

typedef struct sk_wal_found {
    bool damaged;         // interior damage, now or before and not yet healed: every space starts without a vote
    bool was_marked;      // some of it was found before, so the log may have gone on behind it
    bool has_untold_loss; // wal/loss is there
    uint64_t torn_bytes;  // cut from the tail
    uint64_t records;
    uint64_t boot_max; // greatest boot number seen in the log
    uint64_t last_batch;
    char what[120]; // a message for the operator; empty if nothing was wrong
} sk_wal_found;

typedef struct sk_wal_stats {
    uint64_t bytes_written; // batches, headers and preparation, as given to the disk
    uint64_t batch_bytes;   // of those, the batches
    uint64_t syncs;
    uint64_t batches;
    uint64_t records;
    uint64_t segments;   // now
    uint64_t size;       // bytes of all segments now
    uint64_t spares;     // files kept for the next segments now
    uint64_t recycled;   // segments made from a spare
    sk_ns sync_last;     // duration of the last write with sync, by the disk's clock (0: none yet)
    bool full;           // no room for the next segment: spaces must snapshot, and batches may have to wait
    bool no_descriptors; // that is why it is failing
    uint64_t failures;   // writes, syncs and segment preparations that failed for other reasons
} sk_wal_stats;

// Called for every recovered record of every space in the order written, before open returns. The payload is
// borrowed.
typedef void sk_wal_replay(void *context, uint32_t space, const sk_record *record);

// Scans the directory (synchronously: there is no loop yet), cuts a torn tail, sets damaged files aside under
// lost/, syncs what it kept, replays. 0 or SK_EIO, SK_ENOSPC, SK_EFOREIGN (all of it is another cluster's log),
// SK_EVERSION.
int sk_wal_open(sk_wal **wal, sk_disk *disk, const sk_identity *identity, const sk_wal_config *config,
                sk_wal_owner *owner, sk_log_sink *sink, sk_wal_replay *replay, void *context, sk_wal_found *found);
// Sets this start's boot number, which is chosen after open from found.boot_max. The next flush logs it, so it is not
// reused even if the boot file is damaged. Until then the log uses identity->boot.
void sk_wal_boot(sk_wal *wal, uint64_t boot);
// Does not wait: all requests must have completed, or never will (a power cut). `disk` must still exist.
void sk_wal_close(sk_wal *wal);
// True while disk requests are in flight.
bool sk_wal_busy(const sk_wal *wal);

// Adds one record to the pending batch (copied) and returns its sequence number (1, 2, 3, ... since open).
uint64_t sk_wal_append(sk_wal *wal, uint32_t space, const sk_record *record);
// Adds a copy of records that are on disk already. It is a single batch, so recovery finds all of it or none. A large
// copy is given up if the disk has no room, since all later records would wait behind it.
void sk_wal_append_copy(sk_wal *wal, uint32_t space, const sk_record *list, size_t count);
// Whether a batch is pending that would still be one block with a record of this payload.
bool sk_wal_has_spare_room(const sk_wal *wal, size_t payload_size);
// The batch that has the last append will be packed, if that saves a block. Older programs cannot read it then.
void sk_wal_allow_packing(sk_wal *wal);
// The bytes of all segments from this one on, and what packing has saved in them.
uint64_t sk_wal_unpacked_size(const sk_wal *wal, uint64_t from_segment);
// Starts writing what is pending, if anything is and no write is under way.
void sk_wal_flush(sk_wal *wal);
// For a clean shutdown: writes an empty batch that vouches for the last one, so later damage to it is not mistaken for
// a torn write. Does nothing if the last batch is empty.
void sk_wal_conclude(sk_wal *wal);
uint64_t sk_wal_last_batch(const sk_wal *wal); // the number of the last batch on disk
uint64_t sk_wal_durable(const sk_wal *wal);    // the greatest sequence on disk
// True if more than a quarter of size_max is unsynced, or the disk accepts nothing. Callers should then avoid optional
// appends, which would delay votes.
bool sk_wal_is_behind(const sk_wal *wal);
// The last write, sync or new segment failed.
bool sk_wal_is_failing(const sk_wal *wal);
// The log has stopped after a failure or a full disk. The owner calls sk_wal_try_again, with back-off.
bool sk_wal_is_resting(const sk_wal *wal);
void sk_wal_try_again(sk_wal *wal);
// While it is held, the log writes nothing and counts as failing: for an owner that cannot store what entries bring.
void sk_wal_hold(sk_wal *wal, bool held);

// A snapshot now covers the space's entries up to `position`. Frees unneeded segments and logs the position, so that
// losing the snapshot is noticed.
void sk_wal_release(sk_wal *wal, uint32_t space, uint64_t position);
// Get and set the logged position of a space's snapshot (0: none). If no snapshot reaches it, one was lost; the caller
// then sets the position of the one that remains.
uint64_t sk_wal_snapshot_noted(const sk_wal *wal, uint32_t space);
void sk_wal_note_snapshot(sk_wal *wal, uint32_t space, uint64_t position);
// The position of the space's last durable entry; 0 if all are released.
uint64_t sk_wal_last_position(const sk_wal *wal, uint32_t space);
// Whether the space should snapshot, because it pins the oldest segment while the log is over size_max.
bool sk_wal_pressed(const sk_wal *wal, uint32_t space);
// The log is over size_max, or the disk is full: some space is pressed.
bool sk_wal_over(const sk_wal *wal);
// The log has twice size_max: keep nothing optional.
bool sk_wal_is_far_over(const sk_wal *wal);
// Another writer found the disk full: deletes the spares until there is room again.
void sk_wal_room_wanted(sk_wal *wal);
void sk_wal_room_made(sk_wal *wal);            // a log that has found the disk full tries again
uint64_t sk_wal_disk_bytes(const sk_wal *wal); // of all its files
uint64_t sk_wal_bytes_left(const sk_wal *wal); // in the current segment, after what waits to be written
// Before the log is opened: deletes its reserve. The log makes another when there is room. False: there was none.
bool sk_wal_delete_reserve(sk_disk *disk);
enum sk_wal_marker { SK_WAL_DAMAGE, SK_WAL_LOSS, SK_WAL_MARKERS }; // wal/damaged and wal/loss
// Removes a marker. Returns true, and must be called again, until the removal is durable.
bool sk_wal_unmark(sk_wal *wal, enum sk_wal_marker marker);
bool sk_wal_is_marked(const sk_wal *wal); // as damaged
int sk_wal_mark_loss(sk_wal *wal);        // durably, and only during the start. 0, SK_EIO, SK_ENOSPC
// A space was dropped: nothing of it is needed.
void sk_wal_forget(sk_wal *wal, uint32_t space);

// For the scrub (verify.h): a segment's file has `size` bytes, and whole batches up to `durable`.
typedef struct sk_wal_extent {
    uint64_t segment, size, durable;
    const char *ending; // of its name
} sk_wal_extent;
sk_wal_extent sk_wal_extent_from(const sk_wal *wal, uint64_t segment); // this one or the next; segment 0: none
uint64_t sk_wal_current_segment(const sk_wal *wal);
// A segment is damaged. It takes no more batches, and the log counts as far over its size until snapshots have freed
// it. Then it is moved to lost/. False: that was known, or it is no longer part of the log.
bool sk_wal_condemn(sk_wal *wal, uint64_t segment);
bool sk_wal_has_condemned(const sk_wal *wal);
// Asks about each file that the log relies on, with the size that it must have at least. A segment that is gone is
// condemned, and other files are made anew.
void sk_wal_replace_gone(sk_wal *wal, bool (*is_gone)(void *context, const char *name, uint64_t size), void *context);

// From level 6, and while nobody else uses a segment's name: begins to rename the next N.log to N.wal, if there is one.
void sk_wal_rename_next(sk_wal *wal);
bool sk_wal_is_renaming(const sk_wal *wal);

// Reads back entries. Owned by the caller, who sets the first fields and keeps it until `done`.
typedef struct sk_wal_read sk_wal_read;
struct sk_wal_read {
    uint32_t space;
    uint64_t from, to; // positions, inclusive
    size_t bytes_max;  // stop after about so much; at least one entry is delivered
    bool may_grow;     // a batch is read whole, so `bytes_max` may rise to a sixteenth of a large one
    void (*done)(sk_wal_read *read);
    void *owner;

    int error;       // 0, SK_ECOMPACTED (not in the log), SK_ECORRUPT (its bytes are damaged), SK_EIO
    sk_record *list; // valid until done returns; a run of positions from `from`
    size_t count;

    struct sk_wal_read_state *state; // private
};
void sk_wal_read_start(sk_wal *wal, sk_wal_read *read);

sk_wal_stats sk_wal_stats_of(const sk_wal *wal);
void sk_wal_check(const sk_wal *wal); // invariants; aborts

#endif
