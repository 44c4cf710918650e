// Runs that this node lacks come from its peers: those of a snapshot that it receives, and those of its own state that
// are missing or bad. SK_FRAME_HISTORY has a kind, a run's id, and:
//
//     ASK    first time, count, key      A peer that has cut its runs otherwise builds it from that key's chunks
//     RUN    its record                  Used only if its hash is the id
//     NONE
//     LOST                               As NONE, and every other holder has answered NONE to this peer's own repair.
//                                        From level 6. A snapshot is then installed without the run, since waiting for
//                                        it would leave a damaged disk as the only copy of all the rest
//
// A peer keeps nothing for the asker. Any frame may be lost; a run is then asked of the next peer.
#ifndef SK_NODE_HISTORY_EXCHANGE_H
#define SK_NODE_HISTORY_EXCHANGE_H

#include "base/ring.h"
#include "node/history/cache.h"
#include "node/history/walk.h"

enum sk_history_frame {
    SK_HISTORY_ASK = 1,
    SK_HISTORY_RUN = 2,
    SK_HISTORY_NONE = 3,
    SK_HISTORY_SNAPSHOT = 4,
    SK_HISTORY_LOST = 5,
    SK_HISTORY_RESULT = 6 // this and SNAPSHOT are of node/engine/mend.h
};

typedef struct sk_exchange {
    sk_history_files *files;
    sk_history_cache *cache;
    sk_keyspace *keyspace;
    sk_ring asked;   // of our questions
    sk_ring serving; // of our peers'
    sk_ns answer_by; // else the questions are repeated
    sk_history_batch batch;
    sk_ns retry_at; // after a batch has failed

    // For a snapshot.
    sk_buffer needed; // ids
    size_t needed_at;
    sk_buffer waived;  // those that the sender has called lost, or lacks as we do
    sk_node_id sender; // 0: it is not being fetched
    bool gave_up;
    uint64_t received; // runs, since the start

    // Repair.
    bool walking;
    sk_history_walk walk;
    uint64_t lacking;         // runs that this walk has not obtained
    sk_extent found;          // the times of one of them
    uint64_t missing;         // the same two, as of the last walk that ended
    sk_extent missing_extent; //
    uint32_t walks;           // in a row that left some
    sk_buffer lost;       // ids that no holder had in a repeated walk. They stay, since an older snapshot may name them
    sk_buffer unsupplied; // ids that our own state lacks, and that no holder in reach has supplied
    sk_ns walk_at;
    bool mended;     // a walk has ended with nothing missing; the caller clears it
    bool lacks_room; // that is why it gave up
} sk_exchange;

void sk_exchange_init(sk_exchange *exchange, sk_history_cache *cache, sk_keyspace *keyspace);
void sk_exchange_deinit(sk_exchange *exchange);
void sk_exchange_receive(sk_exchange *exchange, sk_node_id from, sk_slice payload);
bool sk_exchange_work(sk_exchange *exchange); // true: there is more to do at once
sk_ns sk_exchange_deadline(const sk_exchange *exchange);

// For a snapshot: note each run that no file has, fetch them, ask for the result until there is one, and end.
void sk_exchange_need(sk_exchange *exchange, const sk_run_id *id);
void sk_exchange_fetch(sk_exchange *exchange, sk_node_id sender);
int sk_exchange_result(const sk_exchange *exchange); // 0: all are durable; SK_EAGAIN; or why they will not be
void sk_exchange_end(sk_exchange *exchange);         // at any time
// After SK_ENOSPC: sets `is_named` for the runs that have come, and asks for the others again in a moment.
void sk_exchange_resume(sk_exchange *exchange);

bool sk_exchange_is_lost(const sk_exchange *exchange, const sk_run_id *id); // every holder has said that it lacks it

// Whether this member has a copy of the space.
bool sk_history_is_holder(const sk_space *space, sk_node_id member);

#endif
