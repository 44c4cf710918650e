// The scrub finds damage before a restart would depend on the damaged bytes. A pass does one thing at a time:
//
//     every log segment  ->  every space's snapshot  ->  its history  ->  its digest, against each peer's (compare.h)
//
// The state in memory does not depend on the files, so a damaged file is replaced from memory: a snapshot is written
// again, and a segment is made unnecessary by snapshots. That needs no peer and costs no vote. Only damaged history
// comes from a peer (history/exchange.h).
// A pass also begins when the engines suspect damage. Files that were deleted need no pass (roll_call.h).
//
// If a majority of the members agree on a digest that differs from ours, our memory is wrong. The node then asks its
// host to stop it, and is refilled at its next start.
#ifndef SK_NODE_SCRUB_SCRUB_H
#define SK_NODE_SCRUB_SCRUB_H

#include "node/scrub/compare.h"
#include "node/scrub/roll_call.h"
#include "store/verify.h"

typedef struct sk_scrub_counts {
    uint64_t passes, bytes;
    uint64_t damaged, unreadable;            // files
    uint64_t equal, different, not_compared; // replicas: one for each space and peer
    uint64_t repairing;                      // mergeable replicas that differed while their protocol had repairs left
} sk_scrub_counts;

enum sk_scrub_phase {
    SK_SCRUB_IDLE,
    SK_SCRUB_LOG,
    SK_SCRUB_SNAPSHOTS,
    SK_SCRUB_HISTORY,
    SK_SCRUB_DIGESTS,
    SK_SCRUB_OUTVOTED
};

typedef struct sk_scrub {
    sk_env *env;
    sk_engines *engines;
    enum sk_scrub_phase phase;
    sk_ns at;      // of the next step or pass
    uint64_t item; // the segment's number or the space's id that it has come to

    sk_verify *verify;     // NULL: no file is being read
    uint64_t segment_last; // segments begun after the pass wait for the next one
    uint64_t position;     // of the snapshot being read
    bool comparing;
    sk_comparison comparison;
    sk_roll_call roll_call;

    bool on_suspicion;     // the pass began because of engines->damage_suspected
    sk_ns suspicion_after; // when the next such pass may begin
    uint32_t bad_passes;   // how many passes in a row have found a bad file

    sk_scrub_counts counts; // since the start
    sk_scrub_counts before; // `counts` when the latest pass began
    bool replicas_differ;   // until a pass finds all equal
    sk_ns stop_by;          // when it has been outvoted, in the space `item`
} sk_scrub;

void sk_scrub_init(sk_scrub *scrub, sk_engines *engines);
void sk_scrub_deinit(sk_scrub *scrub); // the disk must be gone or idle
void sk_scrub_start(sk_scrub *scrub);  // begins a pass, unless one is under way
void sk_scrub_turn(sk_scrub *scrub);   // before the engines' turn
sk_ns sk_scrub_deadline(const sk_scrub *scrub);
bool sk_scrub_is_idle(const sk_scrub *scrub);           // it has no request at the disk
bool sk_scrub_is_repairing(const sk_scrub *scrub);      // a damaged file has not been replaced yet
sk_scrub_counts sk_scrub_latest(const sk_scrub *scrub); // of the latest pass, so far
void sk_scrub_receive(sk_scrub *scrub, sk_space *space, sk_node_id from, sk_slice payload);

#endif
