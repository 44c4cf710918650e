// Writes a space's snapshot in slices, and restores it at start.
//
// The first chunk is the head: position, epoch, clock, dedup table, controls and the protocol's seats. The rest is the
// machine's image.
#ifndef SK_NODE_SNAPSHOT_JOB_H
#define SK_NODE_SNAPSHOT_JOB_H

#include "node/engine/engine.h"

enum { SK_SNAPSHOTS_AT_A_TIME = 4 }; // per node

// What comes out of a snapshot besides the machine's state.
typedef struct sk_snapshot_head {
    uint64_t position, epoch, clock_ms;
    sk_wall_offset offset;
    sk_dedup dedup;
    sk_controls controls;
    sk_buffer seats; // of the protocol, if it has them (protocol.h)
} sk_snapshot_head;

// A head for another cluster: without this one's seats and dedup table.
void sk_snapshot_head_write_portable(const sk_space *space, sk_buffer *out);
void sk_snapshot_head_init(sk_snapshot_head *head);
void sk_snapshot_head_deinit(sk_snapshot_head *head);
int sk_snapshot_head_read(sk_snapshot_head *head, sk_slice chunk, const sk_snapshot_info *info); // 0 or SK_ECORRUPT
// Moves the head's contents into the space.
void sk_snapshot_head_take(sk_snapshot_head *head, sk_engine *engine);

// The backoff after a failed snapshot. `failures`: how many failed before it; `wasted`: the bytes it wrote.
sk_ns sk_snapshot_pause(uint32_t failures, sk_ns took, uint64_t wasted);
// Starts or continues a snapshot if one is wanted. True: there is more to do at once.
bool sk_snapshot_job_work(sk_engine *engine, bool may_start);
sk_ns sk_snapshot_job_deadline(const sk_engine *engine);
// After each measurement of the disk. Room that the snapshot or the log lacked before ends the pause after a failure.
void sk_snapshot_job_note_room(sk_engine *engine, bool has_room, bool log_resumes);
bool sk_snapshot_job_is_failing(const sk_engine *engine); // the last one failed, and one is still needed
// Leaderless snapshots are never transferred: one by another `author` would lack writes that this node acknowledged.
bool sk_snapshot_is_foreign(const sk_space *space, sk_node_id author);
// Restores the newest intact snapshot, if any. 0 or the store's error.
int sk_snapshot_job_restore(sk_engine *engine);
// There is a snapshot, which is not known to be damaged, and no newer one is taking its place.
bool sk_snapshot_is_relied_on(const sk_engine *engine);
void sk_snapshot_condemn(sk_engine *engine); // has it written again

#endif
