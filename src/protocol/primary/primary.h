// Primary and backup, after PacificA and Kafka (docs/internals/primary.md). The system space stores the view (view.h): the epoch,
// its primary, and the in-sync set. Replicas change it by compare-and-set.
//
//     backup --claim accepted--> candidate --enough reports, none with a better log--> primary
//        ^---------------------------+----------------a later epoch-----------------------+
//
//   primary.c    the protocol's row; events          storage.c    records, recovery, applying, snapshots
//   failover.c   claims, elections, hand-overs       in_sync.c    the commit rule and the in-sync set
//   ship.c       the primary sends its log           backup.c     a backup receives it
//   read.c       linearizable reads                  announce.c   one round trip through a backup
//
// Invariants
//   V1  One process leads an epoch: the one that the view names. But see V6.
//   V2  The primary commits by the rule of the stored view, and of any view that it has proposed. It proposes only
//       views whose rule already holds.
//   V3  A candidate is in the in-sync set. It leads once slack + 1 members have stored its epoch and none of them has a
//       better log. So it lacks at most `lag` committed entries, and the old primary can commit no more than those.
//   V4  A copy that may have lost records takes a new id, and so is no longer the one in the set.
//   V5  What is applied is never truncated. A backup that has applied lost entries is replaced by a snapshot.
//   V6  A node's own space (one copy, manual failover) has epochs that any process with that copy may lead, so it works
//       after a restart without the system space. Nothing is sent in such an epoch. Otherwise: (1) entry 7 reaches a
//       new backup but not our disk; (2) we restart with the old options, and write another entry 7 in the same
//       epoch; (3) the backup takes its entry for ours.
//   V7  What the primary has announced may be committed at a backup. Reads and new views cover it as if it were.
//   V8  A copy joins the set only when it has stored the version of the options that the new view replaces. Otherwise:
//       (1) a node is taken out of `nodes` and put back, and hears of neither; (2) it joins, and acknowledges entries;
//       (3) its catalogue reaches the removal, and it abandons a copy that the set counts on.
#ifndef SK_PROTOCOL_PRIMARY_PRIMARY_H
#define SK_PROTOCOL_PRIMARY_PRIMARY_H

#include "base/prng.h"
#include "protocol/primary/message.h"
#include "protocol/primary/view.h"

// What a candidate or primary knows of a backup, in this epoch and on this link.
typedef struct sk_primary_progress {
    uint64_t since;            // reports of earlier rounds are outdated
    uint64_t rewound;          // likewise rejections
    sk_primary_message report; // the last one; its id is 0 before the first
    uint64_t round, matched;   // the greatest that it has confirmed
    uint64_t next;
    uint64_t needs;  // a snapshot at this position or later; 0: none
    uint64_t pinned; // it was sent a snapshot, and needs the log from here; 0: no
    uint64_t told_commit, told_round, told_durable;
    uint64_t awaited; // the last entry that its clients wait for; 0: none
    size_t inflight_bytes;
    bool streaming; // its log is known to match at next - 1; else we probe
    bool probed;
    bool advanced; // `matched` has, since the last heartbeat
    sk_ns heartbeat_at, ship_at;
    // The position and round that we had reached at `owed_since`, and it has not confirmed. SK_NEVER: it owes nothing.
    uint64_t owed_position, owed_round;
    sk_ns owed_since;
    bool prompt; // it confirmed the last ones in time
} sk_primary_progress;

typedef struct sk_primary_peer {
    sk_node_id id;
    bool linked;
    bool down; // its link has broken, as opposed to not having come up since our start
    sk_mark seat;
    uint32_t times;
    sk_ns heard;
    sk_ns snapshot_at; // not before this
    sk_ring inflight;  // of sk_primary_batch
    sk_primary_progress progress;
} sk_primary_peer;

typedef struct sk_primary_batch {
    uint64_t last;
    size_t bytes;
} sk_primary_batch;

typedef struct sk_primary_read {
    sk_node_id from;
    uint64_t life, request;
    uint64_t round;    // primary: that must be confirmed
    uint64_t position; // 0: a backup has not been told yet
    sk_ns expires;
} sk_primary_read;

typedef struct sk_primary_replica {
    sk_node_id self;
    sk_mark mark, seat;
    uint32_t times;
    uint64_t life;
    bool witness, reluctant;
    sk_limits limits;
    sk_timing timing;
    sk_prng prng;
    sk_primary_peer *peers;
    size_t peer_count;

    // Of the current step.
    sk_ns now;
    sk_effects *out;
    uint64_t snapshot_ahead; // see sk_event
    sk_buffer scratch;
    sk_ns tick_at;
    sk_status shown; // by the last status effect

    // From the catalogue. There are no settings while the node's catalogue is older than `version`.
    sk_primary_settings settings;
    sk_primary_view view;
    sk_ns lost_at; // see sk_status

    // In the state record.
    uint64_t epoch, copy, version;

    sk_raft_log log;
    uint64_t commit, applied;
    uint64_t told;      // the commit position that a primary last told us; 0: none has in this life
    uint64_t announced; // in this epoch: by us as the primary, or to us as a backup
    uint64_t record_last, record_durable;
    uint64_t barrier; // we report and release nothing until this record is durable
    // Unless all that waits for the barrier is new versions of the options: then we report this older one. Else 0.
    uint64_t stored_version;
    uint64_t state_record, lost_record;
    uint64_t released, snapshot_asked;
    sk_raft_position replayed; // during recovery: where the records have got to
    sk_ns disk_moved_at;
    sk_node_id fetching; // for whom entries are being read from disk; 0: nobody
    sk_ns fetch_at;

    enum sk_role role; // FOLLOWER, CANDIDATE or LEADER
    uint64_t round;    // the primary's counter; on a backup, the greatest that it has heard
    sk_ring reads;
    bool proven;  // since its start it has led, or caught up with a primary
    bool filling; // it had no copy, and has not caught up yet

    // Backup.
    sk_node_id primary; // the sender of this epoch's messages; 0: none heard
    uint64_t verified;
    uint64_t dropped_round; // of an APPEND that found no room in the window, until we report that; 0: none
    bool report_due, invited;
    sk_ns suspect_at, resume_at;

    // Candidate and primary.
    uint64_t start; // the epoch's first entry
    uint64_t submits;
    uint64_t read_round;
    sk_primary_view wanted; // count 0: no change is under way
    bool proposed;
    sk_ns propose_at, elect_at;
    sk_node_id successor, resyncing;
    sk_ns handover_until, handover_at;
} sk_primary_replica;

extern const sk_protocol sk_primary;

static inline uint64_t sk_primary_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

static inline uint64_t sk_primary_max(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

// On a primary: no client of any node has been answered for an entry beyond this (V7).
static inline uint64_t sk_primary_answered(const sk_primary_replica *replica)
{
    return sk_primary_max(sk_primary_max(replica->commit, replica->announced), replica->start);
}

// ---- primary.c ----

sk_primary_peer *sk_primary_peer_of(const sk_primary_replica *replica, uint64_t id); // NULL: never heard of
bool sk_primary_holds(const sk_primary_replica *replica, uint64_t node); // it is listed, or still in the set
sk_ns sk_primary_timeout(const sk_primary_replica *replica);
bool sk_primary_due(sk_primary_replica *replica, sk_ns at); // if not, asks for a tick then
void sk_primary_send(sk_primary_replica *replica, sk_node_id to, sk_primary_message message); // sets the epoch
void sk_primary_refuse(sk_primary_replica *replica, uint64_t request, int why);

// ---- storage.c ----

sk_raft_position sk_primary_position(const sk_primary_replica *replica, uint64_t index);
bool sk_primary_has(const sk_primary_replica *replica, sk_raft_position position);
void sk_primary_save_state(sk_primary_replica *replica);
void sk_primary_save_version(sk_primary_replica *replica, uint64_t before); // nothing else in the state has changed
void sk_primary_append(sk_primary_replica *replica, uint64_t epoch, uint64_t request, sk_slice payload);
void sk_primary_truncate(sk_primary_replica *replica, uint64_t from);
void sk_primary_abandon_copy(sk_primary_replica *replica); // drops what is not applied, and takes a new id
void sk_primary_recover(sk_primary_replica *replica, const sk_record *record);
void sk_primary_recovered(sk_primary_replica *replica, bool damaged);
void sk_primary_durable(sk_primary_replica *replica, uint64_t record);
void sk_primary_fetch(sk_primary_replica *replica, sk_node_id owner, uint64_t from);
void sk_primary_fetched(sk_primary_replica *replica, const sk_event *event);
void sk_primary_apply(sk_primary_replica *replica);
void sk_primary_snapshot_installed(sk_primary_replica *replica, sk_raft_position position);

// ---- failover.c ----

void sk_primary_take_options(sk_primary_replica *replica, sk_space_options options);
void sk_primary_propose(sk_primary_replica *replica, const sk_primary_view *view, bool forced);
void sk_primary_follow(sk_primary_replica *replica, uint64_t epoch);
void sk_primary_wait_for_primary(sk_primary_replica *replica);
bool sk_primary_may_hand_over(const sk_primary_replica *replica);
void sk_primary_hand_over(sk_primary_replica *replica, sk_node_id to, sk_ns within);
void sk_primary_failover_tick(sk_primary_replica *replica);

// ---- in_sync.c ----

bool sk_primary_is_counted(const sk_primary_view *view, const sk_primary_peer *peer);
bool sk_primary_is_failing(const sk_primary_replica *replica, const sk_primary_peer *peer);
bool sk_primary_round_confirmed(const sk_primary_replica *replica, uint64_t round);
void sk_primary_commit(sk_primary_replica *replica);
void sk_primary_in_sync_tick(sk_primary_replica *replica);

// ---- ship.c ----

void sk_primary_progress_reset(sk_primary_replica *replica, sk_primary_peer *peer);
void sk_primary_on_report(sk_primary_replica *replica, sk_primary_peer *peer, const sk_primary_message *report);
void sk_primary_ship_fetched(sk_primary_replica *replica, sk_primary_peer *peer, const sk_record *list, size_t count);
void sk_primary_snapshot_sent(sk_primary_replica *replica, sk_primary_peer *peer, bool ok);
void sk_primary_ship_tick(sk_primary_replica *replica);

// ---- backup.c ----

void sk_primary_on_primary(sk_primary_replica *replica, sk_node_id from, const sk_primary_message *message);
void sk_primary_backup_tick(sk_primary_replica *replica);

// ---- announce.c ----

void sk_primary_announce(sk_primary_replica *replica);
void sk_primary_on_durable(sk_primary_replica *replica, const sk_primary_message *message);
void sk_primary_commit_announced(sk_primary_replica *replica);

// ---- read.c ----

void sk_primary_read_begin(sk_primary_replica *replica, sk_node_id from, uint64_t life, uint64_t request);
void sk_primary_on_read_at(sk_primary_replica *replica, const sk_primary_message *message);
void sk_primary_reads_settle(sk_primary_replica *replica);
void sk_primary_reads_refuse(sk_primary_replica *replica);

#endif
