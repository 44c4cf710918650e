// A space's snapshots on this node: taking one in slices, and getting the state back from one at start.
//
// The first chunk is the head: what the space itself keeps (position, epoch, clock, sessions, rules, the protocol's
// seats); the others are the machine's.
#ifndef SK_NODE_SNAPSHOT_JOB_H
#define SK_NODE_SNAPSHOT_JOB_H

#include "node/engine/engine.h"

enum { SK_SNAPSHOTS_AT_A_TIME = 4 }; // of all spaces of a node

// What comes out of a snapshot besides the machine's state.
typedef struct sk_snapshot_head {
    uint64_t position, epoch, clock_ms;
    sk_wall_offset offset;
    sk_dedup dedup;
    sk_controls controls;
    sk_buffer seats; // of the protocol, if it has them (protocol.h)
} sk_snapshot_head;

void sk_snapshot_head_init(sk_snapshot_head *head);
void sk_snapshot_head_deinit(sk_snapshot_head *head);
int sk_snapshot_head_read(sk_snapshot_head *head, sk_slice chunk, const sk_snapshot_info *info); // 0 or SK_ECORRUPT
// Makes it the space's own state (sessions are taken).
void sk_snapshot_head_take(sk_snapshot_head *head, sk_engine *engine);

// How long to wait after a snapshot that failed behind `failures` others, took so long and wrote so many bytes in vain.
sk_ns sk_snapshot_pause(uint32_t failures, sk_ns took, uint64_t wasted);
// Starts or goes on with one when the space wants it. True: there is more to do at once.
bool sk_snapshot_job_work(sk_engine *engine);
sk_ns sk_snapshot_job_deadline(const sk_engine *engine);
// At start: the newest whole snapshot into the space. 0 (also when there is none) or the store's error.
int sk_snapshot_job_restore(sk_engine *engine);

#endif
