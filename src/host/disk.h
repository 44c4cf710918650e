// The disk of a real node: files in one directory, worked on by two threads.
//
//     submit (loop thread) -> a lane's queue -> the lane's thread, in order -> uv_async -> done (loop thread)
//
// Two lanes: one for snapshots (snap/), one for all else, so that a commit of the log does not wait behind megabytes of
// a snapshot. All requests on a file are on one lane, in order.
//
// A flock on the file `lock` keeps other processes out. It ends with the process, so it cannot go stale (D24). Files
// have mode 0600, folders 0700. Creating a file replaces an old one without affecting handles open on it.
//
// EINTR and short reads and writes are retried. ENOSPC and EDQUOT become SK_ENOSPC; errors without a code of their own
// become SK_EIO.
#ifndef SK_HOST_DISK_H
#define SK_HOST_DISK_H

#include <uv.h>
#include "store/disk.h"

typedef struct sk_host_disk sk_host_disk;

// Opens (and if missing makes) the directory and locks it. `loop` NULL: only `run` may be used, no thread is started.
// 0; SK_ELOCKED (another process has it), SK_EIO, ...: then `problem` (size bytes) says in plain words what is wrong.
int sk_host_disk_open(sk_host_disk **out, uv_loop_t *loop, const char *directory, char *problem, size_t problem_size);
// Finishes the submitted requests and stops the threads. Undelivered completions are dropped. The memory is freed in
// the loop's next iteration.
void sk_host_disk_close(sk_host_disk *disk);
sk_disk *sk_host_disk_interface(sk_host_disk *disk);
int sk_host_disk_lock_again(sk_host_disk *disk); // after `lock` has been deleted. Errors as for open

// Called on the loop's thread before completions are delivered, once for each run of them.
void sk_host_disk_before(sk_host_disk *disk, void (*before)(void *context), void *context);
// Requests submitted and not yet delivered.
size_t sk_host_disk_under_way(const sk_host_disk *disk);

#endif
