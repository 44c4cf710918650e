// The scan of the log at start: what wal_recover.c finds and wal_cut.c acts on.
//
// A segment is *whole* if its header is valid, or was spoilt with its first batch and has a copy.
// A batch is *accepted* if it is valid, follows the previous one by number
// and chain, and is not skipped by the next segment. The scan stops where it can accept nothing; call the batch number
// expected there k.
//
// The damage is interior if there is evidence that batch k was durable, or that accepted data is wrong:
//   E1  a valid batch after the stop has synced >= k
//   E2  a whole segment follows one with no accepted batch (see wal_format.h)
//   E3  a valid header is in the wrong file
//   E4  the bytes there cannot be read
//   E5  a segment number is missing
//   E6  nothing was accepted, but the file `began` exists
//   E7  a valid batch k exists, but does not chain to the accepted ones
//   E8  the file's size differs from the size in its header
//   E9  the next segment was announced, but is missing or not whole
// Otherwise it is a torn tail.
#ifndef SK_STORE_WAL_SCAN_H
#define SK_STORE_WAL_SCAN_H

#include "store/wal_private.h"

// A read buffer over a file. Unreadable bytes read as zeros and set `unreadable`.
typedef struct sk_wal_window {
    sk_disk *disk;
    int file;
    uint64_t size; // of the file
    uint64_t at;
    size_t ahead; // bytes to read at least
    sk_buffer bytes;
    bool unreadable;
} sk_wal_window;

typedef struct sk_wal_file {
    uint64_t number;
    uint64_t size;
    int file;
    bool whole;
    uint32_t version;
    uint64_t size_declared; // in its header
    bool misplaced;         // a whole header of another segment, or of another node's log
    bool unreadable;        // in part
    bool recycled;          // an older segment's bytes follow its last batch
    bool header_copied;     // its last bytes are a copy of its header
    uint64_t used;          // end of the last accepted batch
    uint64_t saved;         // bytes, by packing
    uint64_t accepted;
    uint64_t number_last; // of the last accepted batch
} sk_wal_file;

typedef struct sk_wal_evidence {
    bool any;
    uint64_t number_max;
    uint64_t synced_max;
    uint64_t oldest_max;
    uint64_t end; // of the last of them; 0: none
    bool next;    // a batch with the number that was expected
} sk_wal_evidence;

typedef struct sk_wal_scan {
    sk_wal *wal;
    sk_wal_replay *replay;
    void *context;
    sk_wal_found *found;
    sk_wal_file *files; // by number
    size_t count;
    size_t begin;                // the first that is part of the log; before it are leftovers
    size_t end;                  // the first with nothing accepted
    uint64_t stop, stop_segment; // the end of the last accepted batch; 0, 0: none
    bool next_announced;         // by the last accepted batch
    uint64_t named;              // the segment announced by a .next file; 0: none
    bool interior;
    bool marked;          // wal/damaged is there
    bool began;           // the file `began` is there: a first batch was durable once
    bool first_batch;     // nothing accepted yet
    uint64_t next_number; // of the next file's first batch, and its chain; 0: it has none
    uint32_t next_chain;
    uint64_t synced_max; // the accepted batches say that all up to this one were synced
    sk_wal_window window;
} sk_wal_scan;

void sk_wal_window_open(sk_wal_window *window, int file, uint64_t size);
// Bytes [offset, offset + size), or NULL beyond the end of the file. Valid until the next call.
const uint8_t *sk_wal_window_get(sk_wal_window *window, uint64_t offset, size_t size);
// The offset behind the last byte that is not zero, at least `from`.
uint64_t sk_wal_window_used(sk_wal_window *window, uint64_t from);

// The valid batch at offset, whatever its place in the order. NULL: none; else its records.
const uint8_t *sk_wal_scan_batch(sk_wal_window *window, uint32_t seed, uint64_t offset, sk_wal_batch_header *out);
// Looks for valid batches at every place from `offset` on; `rescue`: takes the spaces' last states from them.
void sk_wal_scan_evidence(sk_wal_scan *scan, sk_wal_file *file, uint64_t offset, bool rescue, sk_wal_evidence *out);

// Whether the segment after the last accepted batch exists, is whole and has the right size.
bool sk_wal_scan_next_is_there(const sk_wal_scan *scan);

// Makes the directory agree with what the scan accepted: sets damage aside, cuts, unlinks, syncs; opens the
// current segment.
int sk_wal_cut(sk_wal_scan *scan);

#endif
