// The log's bytes: segment header, batch header, record. Little-endian; version 2. In version 1, which is still read,
// the bit `next` and the protocol of a record are 0.
//
//   segment header, SK_WAL_HEADER_SIZE bytes
//     magic 8, version u32, node u32, cluster 16, boot u64, segment number u64, file size u64,
//     recycled u32 (1: an older segment's bytes follow the last batch; 0: zeros do), CRC u32 of the above
//   batch header, SK_WAL_BATCH_HEADER_SIZE bytes, 8-byte aligned in the file
//     magic u32     SK_WAL_BATCH_MAGIC
//     size u32      header and records, without padding
//     number u64    1, 2, 3, ... over the whole log. After a failed write, the first batch of the next segment skips
//                   that number and chains to the batch before, which invalidates the failed one
//     synced u64    all batches up to this number were known to be synced when this one was written
//     oldest u64    segments below this number are no longer part of the log, even if their files exist
//     boot u64      of the node that wrote it
//     records u32   their count; the top bit, `next`, says that the next segment's file was already durable
//     chain u32     header CRC of the previous batch, in any segment
//     body u32      seeded CRC of the records
//     header u32    seeded CRC of the fields above
//   record          space, kind, number, position, epoch, payload size, payload. All varints except kind, a u8 with
//                   the protocol in its upper half
//
// A power cut may spoil all of a block that is being written. So a batch ends with a *filler*, a snapshot record of no
// space, that takes it to the end of its block. Only the segment header shares a block with a later write. Until that
// one is durable, the file's last bytes hold a copy of the header. Readers that know neither see nothing wrong.
//
// From level 5 on, a batch may begin with a *packed* record. Its payload is records in LZ77 (wire/lz77.h), and its number
// is their size, at most SK_WAL_UNPACKED_MAX. It holds no state and no other packed record.
//
// The seed is the CRC of cluster, node and segment number. So bytes of another log, of a recycled segment or of a
// client's value never parse as a batch (D07). The header has its own CRC, so a size is checked before use and
// searching for batches after damage takes one pass (D08).
//
// A batch header proves that all batches up to `synced` were durable. A segment header proves that the previous segment
// has a durable batch, because segments are not prepared earlier. A segment is used only after it has been durably
// announced, by a `next` bit or, after a failed write, by a .next file. So an announced segment that is missing, empty
// or of the wrong size is damage, not the result of a power cut.
#ifndef SK_STORE_WAL_FORMAT_H
#define SK_STORE_WAL_FORMAT_H

#include "store/disk.h"
#include "store/identity.h"
#include "wire/record.h"

enum {
    SK_WAL_VERSION = 2,
    SK_WAL_HEADER_SIZE = 64,
    SK_WAL_BATCH_HEADER_SIZE = 56,
    SK_WAL_BATCH_MAGIC = 0x42574B53, // "SKWB"
    SK_WAL_BATCH_SIZE_MAX = 0x7fffff00,
    // An internal record kind: the space has a durable snapshot at `position`. Carried into new segments like STATE.
    SK_WAL_RECORD_SNAPSHOT = 4,
    SK_WAL_RECORD_PACKED = 5, // another, which holds records
    SK_WAL_UNPACKED_MAX = 512 * 1024,
};

#define SK_WAL_FILLER_SPACE UINT32_MAX

typedef struct sk_wal_segment_header {
    uint64_t boot;
    uint64_t segment;
    uint64_t file_size;
    bool recycled;
    uint32_t version, node; // out only
} sk_wal_segment_header;

typedef struct sk_wal_batch_header {
    uint32_t size;
    uint64_t number;
    uint64_t synced;
    uint64_t oldest;
    uint64_t boot;
    uint32_t records;
    bool next;
    uint32_t chain;
    uint32_t body;
    uint32_t header; // this header's CRC: the next one's chain
} sk_wal_batch_header;

uint32_t sk_wal_seed(const sk_identity *identity, uint64_t segment);

void sk_wal_segment_header_put(uint8_t out[SK_WAL_HEADER_SIZE], const sk_identity *identity,
                               const sk_wal_segment_header *header);
// 0; SK_ECORRUPT (not a header); SK_EVERSION and SK_EFOREIGN (another cluster's) only for whole headers.
int sk_wal_segment_header_get(const uint8_t bytes[SK_WAL_HEADER_SIZE], const sk_identity *identity,
                              sk_wal_segment_header *out);

// Fills body, header and the bytes at the front of `batch`, which holds header->size bytes with the records
// in place.
void sk_wal_batch_seal(uint8_t *batch, uint32_t seed, sk_wal_batch_header *header);
// False unless this is a batch header of this segment. The body must still be checked.
bool sk_wal_batch_header_get(const uint8_t bytes[SK_WAL_BATCH_HEADER_SIZE], uint32_t seed, sk_wal_batch_header *out);
// Checks the body's CRC, and that it holds exactly header->records records.
bool sk_wal_batch_body_valid(const sk_wal_batch_header *header, uint32_t seed, sk_slice records);

// Where the next batch begins.
static inline uint64_t sk_wal_aligned(uint64_t size)
{
    return (size + 7) & ~(uint64_t)7;
}

// The bytes that a batch of `size` takes at offset `at`, so that it ends with a block. `block` 0: it need not.
uint64_t sk_wal_filled_size(uint64_t block, uint64_t at, uint64_t size);
// Appends the filler that this takes, and returns how many records that were: 0 or 1.
uint32_t sk_wal_fill(sk_buffer *batch, uint64_t block, uint64_t at);

void sk_wal_record_put(sk_buffer *out, uint32_t space, const sk_record *record);
// Takes one record off the front; the payload is borrowed. False if malformed.
bool sk_wal_record_take(sk_slice *from, uint32_t *space, sk_record *out);

// Walks the records of a valid batch. In place of a packed one it gives those that it holds.
typedef struct sk_wal_records {
    sk_slice rest;  // at first the batch's records; all else begins as zeros
    uint64_t saved; // bytes, by packing
    sk_slice inner; // what is left of `unpacked`
    sk_buffer unpacked;
} sk_wal_records;

// The payload is borrowed until the next call. Must be called until it returns false, which frees the walk's memory.
bool sk_wal_records_next(sk_wal_records *records, uint32_t *space, sk_record *out);

#define SK_WAL_ENDING        ".wal"
#define SK_WAL_ENDING_LEVEL5 ".log"
void sk_wal_file_name(char out[SK_DISK_NAME_MAX], const char *folder, uint64_t number, const char *ending);
// The number in "0123456789abcdef.wal", with either ending; 0 if it is no segment's name.
uint64_t sk_wal_segment_number(const char *name);
// The same for "wal/0123456789abcdef.spare", a former segment kept for reuse.
void sk_wal_spare_name(char out[SK_DISK_NAME_MAX], uint64_t number);
uint64_t sk_wal_spare_number(const char *name);
// The same for "wal/0123456789abcdef.next", which announces that segment.
void sk_wal_next_name(char out[SK_DISK_NAME_MAX], uint64_t number);
uint64_t sk_wal_next_number(const char *name);

#endif
