// One space's history on this node: the chunks of its series that are in files (docs/internals/history.md).
//
//     key space --- flash.h ---> cache.h --> files.h <-- pager.h     chunks that leave memory
//                                                    <-- compact.h   runs of files that are half dead
//                                                    <-- exchange.h  runs from peers
//                                                    --> check.h     the scrub
//
// Invariants, beside those of files.h and redis/keyspace/stub.h:
//   H1  A stub enters the state only when its run is durable here. So the snapshot, the files and the log are a whole
//       copy of the space at every moment. Only shedding gives that up, for a state that is outdated;
//       and a snapshot is installed without the runs that all holders have lost (exchange.h).
//   H2  Every run of the state, and of the snapshot on disk, has a mark of at least flash.floor.
#ifndef SK_NODE_HISTORY_HISTORY_H
#define SK_NODE_HISTORY_HISTORY_H

#include "node/history/check.h"
#include "node/history/compact.h"
#include "node/history/exchange.h"
#include "node/history/outlook.h"
#include "node/history/pager.h"
#include "node/history/weighing.h"

typedef struct sk_history {
    sk_history_files files;
    sk_keyspace *keyspace;
    sk_history_cache cache;
    sk_pager pager;
    sk_compactor compactor;
    sk_exchange exchange;
    sk_history_check check;
    sk_history_outlook outlook;
    sk_weighing weighing;
    bool noting_needs;       // marks come from a snapshot that is being received
    uint32_t surveyed_floor; // the lowest floor at the last survey
    sk_ns tidy_from;         // no file is deleted before: one that seems unused after a start may save a transfer
    uint64_t slack_low;      // the least that the files have had beyond the state's runs, since the last snapshot
    sk_ns snapshot_at;       // for the sake of little garbage
    sk_ns bound_from;        // a leader orders no other bound before (node/cluster/disks.h)
    bool cannot_fit;         // the leader has more history than this disk could take, so none is fetched
    bool fits;               // the leader's history is within this disk's room
    bool is_whole_on_leader; // another node leads, and reports no damage to its history
    uint64_t awaited;        // bytes that the log leaves to all history files while only a peer's snapshot helps
    sk_ns weighed_for;       // when the failed snapshot began for which shedding was last considered
    bool gives_way;          // to a transfer under way: nothing else takes the room of the runs that were shed
    uint64_t shed_for;       // the position of the snapshot for which runs were last shed; 0: none were
    uint32_t shed_in;        // their generation, while the snapshot on disk may still name them; 0: it names none
    uint64_t resident_saved, resident_saving; // bytes of chunks in the snapshot on disk, and in the next one
} sk_history;

// NULL: spaces of this protocol have no history. Close it after the space's machine.
sk_history *sk_history_open(sk_space *space);
void sk_history_close(sk_history *history); // takes NULL; the disk must be gone, or `requests` 0
// At the start, before the snapshot is restored; and after that, if there was one.
int sk_history_load(sk_history *history);
void sk_history_restored(sk_history *history);
void sk_history_drop(sk_history *history); // the space is dropped: deletes its files

void sk_history_set_room(sk_history *history, uint64_t room, uint64_t reserved); // see sk_history_files
void sk_history_tidy_now(sk_history *history); // the disk lacks room: files that the start has found unused may go
// The disk has no room for a peer's snapshot or its runs beside ours. This *sheds* those that the snapshot does not
// name, and goes on fetching. Until the snapshot is installed, the state lacks them as if they were damaged.
// False: that makes no room.
bool sk_history_make_way(sk_history *history, uint64_t position);
// The disk has `room`, and a snapshot of our own needs more. This sheds the runs that the present state does not name,
// if that frees enough. The state stays whole, but the snapshot on disk does not. Nothing may hold a floor.
bool sk_history_shed_outdated(sk_history *history, uint64_t room, uint64_t needed);
// The disk has had no room for a peer's snapshot: frees the runs that were fetched for it, and for earlier ones.
void sk_history_forget_fetched(sk_history *history);

bool sk_history_work(sk_history *history); // a slice; true: there is more to do at once
sk_ns sk_history_deadline(const sk_history *history);

// Only a snapshot shows which runs are unused. `snapshot_size`: what one costs.
bool sk_history_wants_snapshot(sk_history *history, uint64_t snapshot_size);
// Before a snapshot's image is written; returns its generation. And when it is the newest on disk.
uint32_t sk_history_snapshot_begun(sk_history *history);
void sk_history_snapshot_taken(sk_history *history, uint32_t generation);

// Whether it has runs that cannot be read, or has not finished looking; and whether chunks cannot be written.
bool sk_history_is_damaged(const sk_history *history);
bool sk_history_is_failing(const sk_history *history);

#endif
