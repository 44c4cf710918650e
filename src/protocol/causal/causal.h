// Causal broadcast of a mergeable machine's changes. Every node accepts writes at once, and no node shows a change
// before the changes it depends on.
//
// Terms. An actor is one life of a node (clock/vector.h). A *batch* is a run of one actor's changes with a vector of
// its dependencies (`needs`). To *deliver* a batch is to apply it to the machine. `seen` (V) is the vector of delivered
// changes. `base` (B) is what every member is known to have seen; the machine cannot compute differences below it.
//
// Rules:
//   1. A submit runs on the machine inside step. A turn's changes form one batch (several if large), which depends on
//      everything delivered here before. It is logged and sent to all linked peers, and the replies leave once it is
//      durable. (live.c: flush)
//   2. A batch is delivered exactly once, when V covers its dependencies, whichever peer sent it. So readers always see
//      a causally complete state (V01). (live.c: deliver)
//   3. A batch that arrives early is held. If too many are held, further ones are dropped and requested again; a gap is
//      never skipped (V02). A gap that persists triggers a catch-up request. (live.c: hold)
//   4. Delivered batches stay in a log of bounded size, in delivery order. Any node can serve a lagging peer from its
//      log, whoever made the changes (V03). (log.c, sync.c)
//   5. A peer that is behind the start of the log (V08) is sent the state in chunks. It stages them and merges them,
//      with V, in one step; until then readers see the old state. A state too large for one step is merged in slices,
//      while the space is *loading* and answers nothing. (sync.c: on_done)
//   6. A report carries V, a digest and the wall time. It is sent when a link comes up, when a peer starts a new life,
//      and shortly after V changes, so even the loss of the last batch is noticed. It is repeated with back-off until
//      the peer reports the same V, and the same digest while repairs are left. An idle space sends nothing. (report.c)
//   7. Every start begins a new life, numbered by time, so new changes are never mistaken for old ones (V04). If a peer
//      knows more of our current life than we do, we have lost data and begin another. (report.c: restart_life)
//   8. What all members have reported is settled into B. Once no member can hold more of a node's earlier lives than
//      the node itself, it closes them with a batch. That merges their entries into one, so restarts do not grow
//      vectors. (report.c: life_over)
//   9. Our batches are sent at once, except that a life's first batch must be durable. Otherwise a power cut could
//      erase a life that peers know, and a later life with a lower number would be closed with it (C02). Other nodes'
//      batches are relayed only once durable here, which rule 8 relies on. (sync.c: send_parts)
//  10. Any member retires the lives of removed nodes once all members hold the same data. The others do likewise, or get
//      the mark by a state transfer. Later batches depend on it. (sync.c: retire_removed)
//
// V, including retired lives, depends only on what was logged, so equal vectors mean equal states, also after
// recovery. The exception is a backup with more of a life than its closing saw: the digests show that, and full
// transfers repair it. Vectors have entries only for present and former members (V05). Members are trusted to relay
// each other's changes. Code shared with crdt is in merger/merger.h.
//
// Invariants (sk_causal_check): those of the merger; the log starts right after `floor` <= V; held, logged and staged
// bytes are bounded; no held batch is deliverable.
#ifndef SK_PROTOCOL_CAUSAL_CAUSAL_H
#define SK_PROTOCOL_CAUSAL_CAUSAL_H

#include "base/ring.h"
#include "protocol/causal/message.h"
#include "protocol/merger/merger.h"

enum {
    SK_CAUSAL_HELD_BYTES = 4 << 20,
    SK_CAUSAL_HELD_COUNT = 1024,
    SK_CAUSAL_STEP_BYTES = 256 * 1024, // of a peer's state, merged in one step
};

// A logged or held batch. Owns its bytes.
typedef struct sk_causal_entry {
    sk_actor actor;
    uint64_t first, last; // for a chunk during recovery, `first` is its record number
    uint64_t closes;
    uint8_t *bytes;
    size_t size;
} sk_causal_entry;

typedef struct sk_causal_peer {
    sk_merger_peer core;
    uint64_t heard_life; // our life, as the peer last heard it from us
    bool held_of;        // it sent a batch that we hold, so it has the dependencies
    uint64_t cursor;     // the next log entry to consider sending to it
    sk_vector has;       // its V when it asked to catch up
} sk_causal_peer;

typedef struct sk_causal_counts {
    uint64_t batches_sent, batches_received, delivered, repeated, held;
    uint64_t log_syncs, state_syncs, loads;
    uint64_t needs_entries;                              // entries of `needs` in our batches
    uint64_t forged, while_loading, stale, asked_before; // messages or batches ignored
} sk_causal_counts;

typedef struct sk_causal_replica {
    sk_merger core; // send_after: 0, batches wait for life_record
    sk_causal_peer *peers;

    uint64_t flushed;     // our changes up to this counter are in batches
    uint64_t life_record; // our life's first record; 0: no change yet
    sk_vector announced;  // dependencies already named by batches of our life

    sk_ring held; // sk_causal_entry
    size_t held_bytes;
    sk_ns gap_at; // when to ask for what is missing

    sk_ring log; // sk_causal_entry, the first one's number is log_first
    uint64_t log_first;
    size_t log_bytes;
    sk_vector floor; // per actor, the last change that is no longer in the log

    sk_ring staged; // sk_causal_entry: chunks of a peer's state, bounded by the space's memory limit
    size_t staged_bytes;
    size_t join_chunks; // how many were staged when merging began
    // While core.loading, all chunks have arrived and some are already logged and merged.
    bool join_full;                             // the chunks are a full state, not a difference
    sk_vector join_since, join_seen, join_base; // since: V when we asked

    sk_ns again_at, again_pause; // when to ask peers with a different V for a report
    uint64_t delivered_before;   // counts.delivered when we asked
    sk_causal_counts counts;
    sk_vector needs; // scratch
} sk_causal_replica;

// causal.c
void sk_causal_begin_life(sk_causal_replica *causal, uint64_t beyond);

// live.c
void sk_causal_on_submit(sk_causal_replica *causal, const sk_event *event);
void sk_causal_on_batches(sk_causal_replica *causal, sk_causal_peer *peer, sk_slice batches);
void sk_causal_deliver_held(sk_causal_replica *causal);
void sk_causal_drop_held(sk_causal_replica *causal);
void sk_causal_flush(sk_causal_replica *causal);                         // the end of a turn
bool sk_causal_recover_batch(sk_causal_replica *causal, sk_slice bytes); // false: its dependencies are missing

// log.c
void sk_causal_log_add(sk_causal_replica *causal, const sk_causal_batch *batch);
void sk_causal_log_trim(sk_causal_replica *causal);                                 // drops what all members have
bool sk_causal_log_reaches(const sk_causal_replica *causal, const sk_vector *seen); // it has everything after `seen`
void sk_causal_log_restart(sk_causal_replica *causal); // after a state transfer: the log starts at V
void sk_causal_entries_clear(sk_ring *ring);
sk_causal_entry *sk_causal_entry_push(sk_ring *ring, sk_slice bytes);

// sync.c
void sk_causal_on_ask(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message);
void sk_causal_on_logged(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message);
void sk_causal_on_logged_all(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message);
void sk_causal_on_chunk(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message);
void sk_causal_on_grant(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message);
void sk_causal_on_done(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message);
void sk_causal_catch_up(sk_causal_replica *causal); // asks a peer that is ahead, unless a request is under way
void sk_causal_sync_tick(sk_causal_replica *causal);
sk_ns sk_causal_sync_deadline(const sk_causal_replica *causal);
void sk_causal_sync_drop(sk_causal_replica *causal, sk_causal_peer *peer); // its link is gone
void sk_causal_retire_removed(sk_causal_replica *causal);                  // if their lives are over
void sk_causal_load_tick(sk_causal_replica *causal);
void sk_causal_recover_chunk(sk_causal_replica *causal, uint64_t number, sk_slice bytes); // number: of the record
void sk_causal_recover_joined(sk_causal_replica *causal, uint64_t number, sk_slice bytes);

// report.c
void sk_causal_on_report(sk_causal_replica *causal, sk_causal_peer *peer, const sk_merger_message *message);
void sk_causal_report_to(sk_causal_replica *causal, sk_causal_peer *peer, bool wanted); // wanted: ask for its report
void sk_causal_watch(sk_causal_replica *causal); // V or a link changed: expect reports from the peers
void sk_causal_report_tick(sk_causal_replica *causal);
void sk_causal_changed(sk_causal_replica *causal); // V has grown
void sk_causal_settle(sk_causal_replica *causal);
uint64_t sk_causal_life_over(const sk_causal_replica *causal); // our last life that can be closed; 0: none

static inline const sk_vector *sk_causal_seen(const sk_causal_replica *causal)
{
    return sk_merger_seen(&causal->core);
}

static inline sk_actor sk_causal_self(const sk_causal_replica *causal)
{
    return sk_merger_self(&causal->core);
}

void sk_causal_check(const sk_causal_replica *causal);
// The replica behind the contract's handle, for INFO and tests.
sk_causal_replica *sk_causal_of(sk_replica *replica);

extern const sk_protocol sk_causal;

#endif
