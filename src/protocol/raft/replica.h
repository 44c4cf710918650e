// The state of a replica. raft.h has the definitions and invariants.
#ifndef SK_PROTOCOL_RAFT_REPLICA_H
#define SK_PROTOCOL_RAFT_REPLICA_H

#include "base/prng.h"
#include "protocol/protocol.h"
#include "protocol/raft/log.h"
#include "protocol/raft/message.h"
#include "protocol/raft/seats.h"

enum sk_raft_role {
    SK_RAFT_FOLLOWER,
    SK_RAFT_PRECANDIDATE,
    SK_RAFT_CANDIDATE,
    SK_RAFT_LEADER,
    SK_RAFT_HALTED,
    SK_RAFT_ROLE_COUNT,
};

// Reasons for ignoring a message or event. Each has a counter.
#define SK_RAFT_REASONS(X)                                                            \
    X(malformed)             /* not a message, or a field that cannot be */           \
    X(not_member)            /* from a node that we do not know, or from ourselves */ \
    X(old_term)              /* an answer to an earlier term */                       \
    X(wrong_role)            /* an answer to a role we no longer have */              \
    X(leader_alive)          /* a candidate while the leader is alive */              \
    X(second_leader)         /* two leaders in one term */                            \
    X(conflict_below_commit) /* an append that would change what is committed */      \
    X(impossible_index)      /* an answer about entries that we never sent */         \
    X(stale)                 /* repeated or overtaken */                              \
    X(old_life)              /* an answer from before the peer's last start */        \
    X(read_full)             /* more read requests than we keep */                    \
    X(snapshot_old)          /* a snapshot not newer than what is applied */          \
    X(halted)

enum sk_raft_reason {
#define X(name) SK_RAFT_IGNORE_##name,
    SK_RAFT_REASONS(X)
#undef X
        SK_RAFT_REASON_COUNT
};

enum sk_raft_progress {
    SK_RAFT_PROBE,     // one append at a time until one fits
    SK_RAFT_REPLICATE, // appends flow without waiting, up to the bounds in flight
    SK_RAFT_SNAPSHOT,  // waits for the node to stream one
};

typedef struct sk_raft_inflight {
    uint64_t previous; // index before the first entry sent with it
    uint64_t last;     // index of the last one
    size_t bytes;
    sk_ns sent;
} sk_raft_inflight;

typedef struct sk_raft_peer {
    sk_node_id id;
    sk_raft_seat seat; // in our latest configuration; zeros if it is no member
    sk_member wanted;  // in the wanted membership; likewise
    bool witness;      // its answers say so
    bool picked;       // scratch, for sk_raft_picked_suffice
    bool seated;       // the linked directory holds the seat, according to our log
    bool granted;      // it gave us its vote or pre-vote in this attempt,
    bool whole;        // and had lost no records then
    bool unsure;       // as it said with that vote or, if we lead, in its last answer to a heartbeat
    sk_ns linked_at;
    sk_mark mark;      // the directory last linked under this id; the fields below describe it
    sk_mark successor; // the directory that should get its seat; 0: none
    bool linked;       // per the last link event
    bool down;         // the link was reported down: nothing is sent
    sk_ns heard;
    sk_ns unsaved_at; // of its last UNSAVED answer, which shows only that it lives and hears us
    sk_ns round_trip; // smoothed

    // The remaining fields are used only by a leader.
    enum sk_raft_progress progress;
    uint64_t matched;
    uint64_t next;
    uint64_t received; // the index it last reported as verified, in memory
    uint64_t held;     // the same, of the reports that count for commits from memory
    uint64_t sure_at;  // our last index when we first heard of its life
    sk_ring inflight;  // sk_raft_inflight
    size_t inflight_bytes;
    sk_ns sent;        // last append
    sk_ns busy;        // when our appends were last known to be still in transit
    sk_ns arrived;     // what we sent before this time has left the link's queue; 0: unknown
    sk_ns progressed;  // when matched or received last rose
    bool probing;      // PROBE: an append is in flight
    sk_ns pace;        // recent time from an append to its acknowledgement, network and disk together; 0: unknown
    uint32_t retries;  // since progress was last made
    uint64_t fetching; // first index of a fetch under way for it; 0: none
    // While it receives a snapshot and catches up, the log from here on is kept for it. 0: none.
    uint64_t needs;
    sk_ns blocked_until; // after a failed snapshot
    uint32_t snapshot_failures;
    uint64_t round;        // the last one answered
    sk_ns answered;        // when it last answered in this term (election counts)
    sk_ns lease_from;      // send time of the newest heartbeat that it answered in this term; 0: none
    uint64_t boot;         // its life; 0: not known yet
    uint64_t acknowledged; // the greatest `matched` of its earlier lives in this term; having less now means data loss
    bool recovering;       // not counted
    bool lost;             // has to be told that it lost what it had acknowledged
    uint64_t heal_index;   // an entry appended after it said that it is recovering; 0: none yet
    bool eager;            // its last answer had SK_RAFT_EAGER
    uint64_t commit_told;  // as of the last heartbeat sent for that reason
    uint64_t awaited;      // the last entry that its clients wait for, until our disk has it; 0: none
    uint64_t goal;         // our last index at `goal_at`, which it has yet to reach; 0: none
    sk_ns goal_at;
    sk_ns took;          // to reach the previous goal; SK_NEVER: it has reached none
    sk_ns asked;         // our first heartbeat since it last answered; 0: none
    sk_ns heartbeat_due; // when it needs a heartbeat even if it rests
    sk_ns awake_until;   // it does not rest before then
    sk_ns absent_until;  // it does not return before then
    bool outvoted;       // absent under the tie-break
    uint64_t told;       // a witness: the configuration last named to it; `matched` is the one that it has stored
} sk_raft_peer;

// A read waiting here, or a peer's request for a read index.
typedef struct sk_raft_read {
    uint64_t request; // ours (node's number), or the peer's
    sk_node_id peer;  // 0: ours
    uint64_t boot;    // the peer's life
    uint64_t round;   // leader: the round that confirms it; follower: the READ request that carries it; 0: not begun
    uint64_t index;   // to be applied before it is served
    bool answered;    // `index` is confirmed; the read only waits for apply
    sk_ns since;
} sk_raft_read;

typedef struct sk_raft_transfer {
    sk_ns until;       // 0: no transfer is under way
    sk_node_id to;     // 0: any voter
    uint64_t round;    // the target must answer this one
    bool draining;     // submits are refused
    sk_ns pause_until; // after a failure, we start none by ourselves before then
} sk_raft_transfer;

// Readings that share a sync.
typedef struct sk_raft_span {
    uint64_t last;
    uint32_t weight;
    sk_ns since;
} sk_raft_span;

typedef struct sk_raft_memory {
    sk_syncing syncing; // as in the last event
    sk_ns within;       // how long the entries that are being appended may wait for our disk
    bool holds_back;    // some records were allowed to wait, and we have not asked for them since

    // unsure.c
    bool counted, unsure; // the first is part of the state record
    uint64_t counted_record;
    sk_ns counted_at;
    bool owes_gap; // we were elected without a sure voter, and our log does not say so yet

    // Leader
    uint64_t barrier;  // the last entry that must wait for disks
    uint64_t deferred; // so many entries at the end of the log, no disk has been asked for
    sk_ring spans;     // sk_raft_span: the readings above `stable`
    uint32_t weight;   // their sum
    uint64_t watched;  // must be in every memory by `late_at`
    sk_ns late_at, sync_at;
} sk_raft_memory;

typedef struct sk_raft_replica {
    sk_node_id self;
    sk_mark mark; // 0: this directory has none
    uint64_t boot;
    sk_limits limits;
    sk_timing timing;
    sk_lease lease;
    sk_policy policy;
    bool witness, standby, tie_break; // as in the setup
    sk_prng prng;
    sk_ns now;
    sk_effects *out; // within a step

    // State, and the numbering of records.
    uint64_t term;
    sk_node_id vote;
    sk_mark vote_mark;  // the directory we voted for; 0: the vote predates marks
    bool founded_by_us; // in this life we gave this term's vote to a founding candidate
    bool by_number;     // this replica took part before marks existed
    bool recovering;
    sk_raft_position stored;   // a witness: the newest configuration entry that it was told of
    uint64_t lease_granted_ms; // the longest lease ever granted; a restart honours one of this length
    uint64_t state_record;     // the record that holds them
    uint64_t record_last;
    uint64_t record_durable;
    bool state_dirty;    // not written yet
    bool refilled;       // healed in this life, so any further REFILL is stale: only a restart loses records
    bool healing;        // no longer recovering once state_record is durable
    uint64_t after_last; // greatest `after` of a message held back

    enum sk_raft_role role;
    sk_node_id leader;
    const char *why;
    bool witness_refuses; // see sk_status
    bool unreadable;      // we stepped down because we could not read our log, and nobody has led since
    bool started;
    bool eager;                   // as in the last event
    uint64_t crowded;             // likewise
    bool first_choice;            // campaigns early, once
    bool flush;                   // something waits for the tick at the end of the turn
    sk_status shown;              // as of the last status effect
    uint64_t configuration_shown; // likewise

    sk_raft_log log;
    uint64_t commit;
    uint64_t stable;
    sk_raft_memory memory;
    bool contradicted; // see sk_status
    uint64_t applied;
    uint64_t verified;
    uint64_t told;        // the commit index that a leader last told us; 0: none has in this life
    uint64_t announced;   // leader: to any follower; follower: to us
    uint64_t recovered;   // last index this life began with
    uint64_t base_shown;  // status.first - 1: entries up to here may leave the disk
    uint64_t base_record; // log.base may be shown once this record is durable
    sk_ns trim_at;        // when the window is next trimmed (snapshot.c); SK_NEVER: it is small
    uint64_t trim_upto;   // applied when that time was set
    uint64_t cache_max;   // as in the last event
    bool apply_fetching;
    uint64_t wanted_at; // applied when a snapshot was last wanted; 0: not since the last one
    uint32_t submits_pending;
    uint32_t reads_pending; // of this node

    sk_raft_peer *peers; // ourselves included; moves when it grows (peers.c)
    size_t peer_count;
    size_t self_slot;
    sk_raft_seats seats;
    bool joint, witnessed; // the latest configuration is joint; it has a witness
    uint64_t wanted_version;

    // Measurements (timeouts.c). They rise at once and decay slowly.
    sk_ns lateness;       // of the leader's promised messages
    sk_ns disk;           // from a record to its being durable
    uint64_t disk_record; // the record that is being measured; 0: none
    sk_ns disk_since;
    uint64_t late_vote_term; // the last in which a vote came after we had given up; 0: none

    // Follower, candidate
    sk_ns election_at;
    sk_ns sticky_until;
    sk_ns lease_granted_until;
    sk_node_id lease_holder; // 0: unknown, granted before the restart
    uint64_t lease_fresh_ms; // a lease granted in this turn; it restarts at the turn's end
    sk_ns leader_heard_at;
    sk_ns message_due; // when the leader's next message is due; 0: none promised yet
    sk_ns asked_at;    // our first request to it since it was last heard; valid while suspect_at is set
    sk_ns suspect_at;  // when to check that it has responded; SK_NEVER: no request
    bool suspected;    // SUSPECT was sent, and the leader has been silent since
    uint64_t attempt;
    uint32_t passes; // election timeouts that we left to others since a leader was last heard
    // Pre-votes that may still fail for a linked voter's refusal; 0 once this life has had a leader.
    uint32_t wary_attempts;
    sk_ns ask_retry_at;
    uint64_t ask; // the last READ request number of this life

    // Leader
    uint64_t term_start; // index of the empty entry that begins the term
    sk_ns heartbeat_at;
    sk_ns active_until;
    sk_ns quorum_until; // steps down then, unless a majority answers before
    uint64_t round;
    uint64_t seating_round; // a seat is vacated once a majority has answered this round; 0: none waits
    sk_raft_transfer transfer;
    sk_node_id resting; // the follower that is fed lazily now; 0: none
    uint64_t batch_end; // it may be sent entries up to here
    sk_ns batch_at;     // when it gets the rest

    sk_ring reads; // sk_raft_read, those answered first
    size_t reads_answered;
    bool void_tail; // recovery: entries above the snapshot do not follow from it (N01)
    bool hole;      // while recovering from disk: entries are missing that a snapshot must have held
    uint64_t ignored[SK_RAFT_REASON_COUNT];
} sk_raft_replica;

static inline sk_raft_peer *sk_raft_peer_find(sk_raft_replica *raft, sk_node_id id)
{
    for (size_t i = 0; i < raft->peer_count; i++) {
        if (raft->peers[i].id == id) return &raft->peers[i];
    }
    return NULL;
}

static inline bool sk_raft_is_self(const sk_raft_replica *raft, const sk_raft_peer *peer)
{
    return peer == &raft->peers[raft->self_slot];
}

static inline const sk_raft_peer *sk_raft_own(const sk_raft_replica *raft)
{
    return &raft->peers[raft->self_slot];
}

// Whether a leader replicates to it. That includes a leaving node, so that it learns of its removal.
static inline bool sk_raft_is_fed(const sk_raft_peer *peer)
{
    return peer->seat.id || peer->wanted.id;
}

static inline sk_ns sk_raft_earlier(sk_ns a, sk_ns b)
{
    return a < b ? a : b;
}

static inline sk_ns sk_raft_later(sk_ns a, sk_ns b)
{
    return a > b ? a : b;
}

static inline bool sk_raft_members_changing(const sk_raft_replica *raft)
{
    const sk_raft_configuration *now = sk_raft_seats_now(&raft->seats);
    return now->changing || now->version < raft->wanted_version;
}

#endif
