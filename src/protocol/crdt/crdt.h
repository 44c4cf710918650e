// CRDT replication of a mergeable machine. Every node accepts writes at once and broadcasts them. A node that missed
// some catches up by fetching the difference.
//
// Terms. An actor is one life of a node (clock/vector.h). `seen` (V) says up to which counter the state contains each
// actor's changes. `base` (B) is what every member is known to have seen; the machine cannot compute differences below
// it.
//
// Rules:
//   1. A submit runs on the machine inside step. A turn's operations are logged as one record and sent to all linked
//      peers; replies leave once the record is durable. Operations may leave earlier, because a restart begins a new
//      life and so never reuses a dot (C02). For that, a life is durable before any peer hears of it, and is the
//      epoch of every later record and snapshot. (live.c: flush; crdt.c: begin_life)
//   2. An actor's operations are applied once each, in counter order. Those after a gap are held, up to a bound, while
//      the gap is fetched (C07). So are those on a key that is arriving in pieces (C06). (live.c: on_operations)
//   3. A peer may send only its own operations (C11). (live.c: on_operations)
//   4. When a report or a gap shows that a peer is ahead, we ask it for the changes since our V, one request at a time.
//      It walks a snapshot of its state and sends chunks under flow control, then the snapshot's V and B, which we
//      join. A stalled request is abandoned for another peer. (sync.c)
//   5. A report carries V, a digest and the wall time. It is sent when a link comes up and shortly after V changes, and
//      repeated with back-off to peers not known to have the same V and digest. An idle space sends nothing. Equal
//      vectors with different digests are counted and repaired by a full walk. (report.c: on_report)
//   6. If a peer knows more of our current life than we do, we begin another, and writes made until then are lost.
//      Lives are numbered by time, so this takes both a restored backup and a clock that went back. (report.c:
//      restart_life)
//   7. What all members have reported is settled into B. A node closes its earlier lives once no member can hold more
//      of them than it does, so restarts do not grow vectors (C12). Peers that have all of those lives adopt the
//      closing; others catch up first. (report.c: close_lives)
//   8. A walk sends only what is durable here, so the sender keeps it unless its disk is rolled back. Rule 7 relies on
//      this. (sync.c: send_chunks)
//   9. A walk that breaks off leaves *strays*: changes that V does not count. If their writer's disk is then rolled
//      back, no vector ever will. So reports tell a node that we hold strays of its earlier lives. It fetches them
//      before it closes those lives, and all peers must then catch up to get the mark. (report.c: holds_strays)
//  10. Any member retires the lives of removed nodes once all members hold the same data. The others do likewise, or get
//      the mark by catching up. (report.c: retire_removed)
//
// Code shared with the causal protocol is in merger/merger.h.
//
// Invariants (sk_crdt_check): those of the merger; held bytes are bounded and belong to linked peers.
#ifndef SK_PROTOCOL_CRDT_CRDT_H
#define SK_PROTOCOL_CRDT_CRDT_H

#include "protocol/crdt/message.h"
#include "protocol/merger/merger.h"

enum { SK_CRDT_HELD_MAX = 4 << 20 }; // bytes of one peer's operations held after a gap

typedef struct sk_crdt_peer {
    sk_merger_peer core;  // its requests are always answered by a walk
    bool told_here;       // it has reported on the current link
    uint64_t heard_life;  // our life, according to that report
    bool owed;            // it reports strays of ours, and we have not fetched them
    bool fetching;        // our last request to it was made for them
    bool fetched;         // and was answered in full
    sk_buffer held;       // its operations after a gap
    uint64_t walk_number; // our last record when its walk began
} sk_crdt_peer;

typedef struct sk_crdt_counts {
    uint64_t operations_sent, operations_received, operations_held;
    uint64_t chunks_sent, chunks_received;
    uint64_t gaps;        // records skipped in recovery because earlier ones are missing
    uint64_t not_its_own; // messages ignored
} sk_crdt_counts;

typedef struct sk_crdt_replica {
    sk_merger core; // send_after: the record of our life
    sk_crdt_peer *peers;

    bool gap; // records before those recovered are missing

    sk_vector closed; // what we had of our earlier lives when we closed them, strays included
    // The reported vectors of peers whose walk broke off. Until V covers this, the state holds more than V says.
    sk_vector torn;
    sk_ns repeat_at, repeat_pause; // when to repeat reports to peers with a different V
    sk_crdt_counts counts;
} sk_crdt_replica;

// live.c
void sk_crdt_on_operations(sk_crdt_replica *crdt, sk_crdt_peer *peer, sk_slice operations);
void sk_crdt_apply_held(sk_crdt_replica *crdt);
void sk_crdt_flush(sk_crdt_replica *crdt); // the end of a turn

// sync.c
void sk_crdt_on_ask(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message);
void sk_crdt_on_chunk(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message);
void sk_crdt_on_grant(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message);
void sk_crdt_on_done(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message);
void sk_crdt_catch_up(sk_crdt_replica *crdt); // asks a peer that is ahead, unless a request is under way
void sk_crdt_persist_joined(sk_crdt_replica *crdt, const sk_vector *seen, const sk_vector *base, bool full);
void sk_crdt_sync_tick(sk_crdt_replica *crdt);
void sk_crdt_sync_drop(sk_crdt_replica *crdt, sk_crdt_peer *peer); // its link is gone

// crdt.c
void sk_crdt_begin_life(sk_crdt_replica *crdt, uint64_t beyond); // its number is greater than `beyond`

// report.c
void sk_crdt_on_report(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message);
void sk_crdt_report_to(sk_crdt_replica *crdt, sk_crdt_peer *peer);
void sk_crdt_report_to_all(sk_crdt_replica *crdt);
void sk_crdt_report_tick(sk_crdt_replica *crdt);
sk_ns sk_crdt_report_deadline(const sk_crdt_replica *crdt);
void sk_crdt_settle(sk_crdt_replica *crdt);
void sk_crdt_close_lives(sk_crdt_replica *crdt); // our earlier ones, if they are over

static inline const sk_vector *sk_crdt_seen(const sk_crdt_replica *crdt)
{
    return sk_merger_seen(&crdt->core);
}

void sk_crdt_check(const sk_crdt_replica *crdt);
// The replica behind the contract's handle, for INFO and tests.
sk_crdt_replica *sk_crdt_of(sk_replica *replica);

extern const sk_protocol sk_crdt;

#endif
