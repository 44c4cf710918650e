// Reads a log segment or a snapshot back from the device while the node runs, and checks every CRC in it. The file is
// opened by its name, so one that was deleted or replaced is noticed although the log still has it open.
//
// The owner sets the pace: each call of sk_verify_step submits at most one disk request.
#ifndef SK_STORE_VERIFY_H
#define SK_STORE_VERIFY_H

#include "store/snapshot.h"
#include "store/wal.h"

enum { SK_VERIFY_PIECE = 64 * 1024 };

typedef struct sk_verify sk_verify;

typedef struct sk_verify_result {
    int error;      // 0, SK_ECORRUPT (also if it is missing or foreign), SK_EIO, or why it could not be opened
    uint64_t bytes; // that were read
    uint32_t node;  // that wrote an intact snapshot
    char name[SK_DISK_NAME_MAX];
} sk_verify_result;

sk_verify *sk_verify_segment(sk_disk *disk, const sk_identity *identity, sk_wal_extent extent);
sk_verify *sk_verify_snapshot(sk_disk *disk, const sk_identity *identity, const sk_snapshot_info *info);
bool sk_verify_busy(const sk_verify *verify); // a request is at the disk
// Only while it is not busy. True: it has finished, and `out` is set.
bool sk_verify_step(sk_verify *verify, sk_verify_result *out);
// When it has finished, or the disk is gone. Takes NULL.
void sk_verify_close(sk_verify *verify);

#endif
