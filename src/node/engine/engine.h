// An engine runs one space: it feeds events to the replica and carries out the effects. step.c is that loop, and the
// only place where a replica is stepped.
//
//     submit.c --> order.c ----+                     +--> persist --> the shared log (durability.h, log.c)
//     peers.c -----------------+                     +--> send    --> a peer, at once or when its records are durable
//     turn.c: ticks, reads ----+--> step.c: replica -+--> apply   --> (backlog.h) --> space --> pending --> client
//     log.c: durable ----------+                     +--> query   --> pending reads
//     snapshot_job.h ----------+                     +--> answer  --> answers.h (mergeable spaces)
//     transfer.h --------------+                     +--> snapshot offered --> offer.h
//
// Invariants: no step begins inside another, of whichever space; held messages leave in order; marks ascend in both
// number and sequence.
#ifndef SK_NODE_ENGINE_ENGINE_H
#define SK_NODE_ENGINE_ENGINE_H

#include "node/engine/backlog.h"
#include "node/engine/gather.h"
#include "node/engine/meter.h"
#include "node/engine/rider.h"
#include "node/observe/wear.h"
#include "node/pending/pending.h"
#include "node/space/batch.h"
#include "node/space/calls.h"
#include "store/snapshot.h"

// What the only voter found damaged at its start. Nobody can refill it, so it serves what is left.
enum sk_start_loss { SK_LOST_NOTHING, SK_LOST_END_OF_LOG, SK_LOST_OF_ANY_AGE };

// What all engines of a node share.
typedef struct sk_engines {
    sk_env *env;
    sk_members *members;
    sk_spaces *spaces;
    sk_parking *parking;

    sk_space *active[SK_SPACES_MAX]; // take part in this turn
    size_t active_count;
    uint64_t ordered_work; // units spent on applying entries in this turn
    sk_effects effects;    // of the current step
    sk_ns eager_until;     // see sk_event.eager
    bool stepping;
    bool contradicted;    // a replica is: see sk_status
    bool votes_wait;      // the replicas have been told that a member's vote waits
    uint32_t roles_saved; // the roles_version of the member table on disk
    sk_list spare_read_groups;
    sk_tracer *tracer;           // NULL: tracing is off
    sk_durations commits, syncs; // for metrics
    sk_wear wear;

    // The write-ahead log.
    sk_wal *wal;
    sk_wal_owner wal_owner;
    enum sk_start_loss loss;
    sk_wal_found found; // by recovery
    sk_ns sync_at;      // when the records appended since the last flush must go to the disk; SK_NEVER: there are none
    size_t unsynced;    // their bytes
    sk_rider rider;
    uint64_t logged;    // about how many bytes the replicas have appended since the start
    sk_list marked;     // engines with records that are not durable yet
    sk_ns sync_latency; // smoothed
    sk_gather gather;
    sk_ns log_again_at, log_pause;   // backoff after a failed write
    bool healing;                    // the log was damaged and some space is still being refilled
    sk_ns unmark_at[SK_WAL_MARKERS]; // when to remove each of the log's markers
    uint64_t growth_max;             // of one request (cluster/headroom.h); 0: there is plenty of memory
    bool is_any_disk_low;            // of any member (cluster/disks.h)
    bool is_memory_short;            // of the site (cluster/headroom.h)
    bool damage_suspected;           // a file for a peer could not be read, or arrived damaged: the scrub shall look
} sk_engines;

typedef struct sk_snapshot_job {
    sk_snapshot_writer *writer; // NULL: none under way
    sk_machine_image *image;    // NULL: all handed over
    sk_ns began;
    uint64_t position;   // a peer's snapshot may overtake it
    uint32_t generation; // of its marks in the history
    uint64_t after;      // the record that must be durable first
    bool at_risk;        // the image waits until disks have committed its position (risk.h)
    uint64_t wasted;     // bytes written for snapshots that failed
    uint32_t failures;   // in a row
    sk_ns retry_at;      // after a failure
    bool lacked_room;    // for the next one, when the disk was last measured
} sk_snapshot_job;

typedef struct sk_mend {
    sk_ns since, at;        // when it diverged, and when to ask a peer again
    sk_ns order_from;       // a leader orders no other result before
    size_t asked;           // peers, so far
    uint64_t logged;        // all->logged when the backlog was last empty
    sk_entry_result result; // ours; position 0: the state has been given up
    sk_node_id origin;      // of the entry at which it diverged; 0: none
    uint64_t origin_life;
    uint64_t searched; // the backlog does not choose it up to this position
    bool stands;       // it is everybody's, as soon as a snapshot has it
    struct sk_mend_report {
        sk_entry_result result;
        sk_ns until;
    } reports[SK_NODES_MAX]; // of peers that have diverged, by slot
} sk_mend;

typedef struct sk_relog {
    sk_wal_read read;
    uint64_t base, number; // the snapshot's position and the replica's last record, when reading began
    sk_record *list;       // the TRUNCATE record, then the entries read so far
    size_t count, bytes;
    sk_arena payloads;
} sk_relog;

typedef struct sk_transfers {
    sk_list outgoing;   // one for each peer that is being sent a snapshot
    sk_list incoming;   // the one that we are receiving, if any
    sk_list abandoned;  // incoming ones whose files are still open
    uint64_t arriving;  // the position of the last one that we began to receive
    uint32_t failures;  // received snapshots in a row that could not be written or restored
    sk_ns refuse_until; // backoff after those
    uint64_t stood_at;  // log_room.h: the applied position when the full log was last looked at
    sk_ns look_at;      // and when that is due again; 0: the log was not stuck
} sk_transfers;

typedef struct sk_byzantine {
    sk_trust trust;
    sk_calls calls;
    sk_batch_cursor batch;
    sk_buffer state;   // the protocol's, as of the applied position
    uint64_t proof;    // the record that proves that position
    sk_digest written; // of the snapshot that is being written
    sk_digest digest;  // of engine->snapshot
    uint64_t told;     // the snapshot's position, once the replica has its digest
    sk_ns advance_again, round_trips_at;
} sk_byzantine;

typedef struct sk_engine {
    sk_env *env;
    sk_members *members;
    sk_engines *all;
    sk_space space;
    sk_pending pending;

    sk_ring held;    // messages that wait for the disk
    sk_ring own;     // messages to ourselves
    sk_ring answers; // answers.h
    sk_list fetches; // reads of the log in progress
    sk_backlog backlog;
    sk_buffer envelope; // scratch
    uint64_t refused;   // the last submit that the replica refused
    sk_ns hold_until;   // hold.h
    uint64_t goal;      // behind.h
    uint64_t ordered;   // bytes submitted, and those that they may make, since all entries were last found applied

    // confirm.h
    sk_future confirmation;
    sk_list confirmed; // holds it once it is resolved
    bool confirming;

    // The version of the users that this node, as leader, has last put into the log (space/rights.h).
    uint32_t users_version;
    uint64_t users_epoch;

    // durability.h
    enum sk_durability durability;
    uint32_t durability_ms;
    sk_ns commit_delay;        // SK_NEVER: the node's
    sk_ns window, sync_within; // 0: sync at once
    sk_ring marks;             // records that are not durable yet
    sk_list marked;            // in all->marked while there are any
    uint64_t durable_number;
    uint64_t persisted_epoch, durable_epoch; // of the last record appended, and synced, since the start
    uint64_t released;                       // the log may drop entries up to here

    // risk.h
    uint32_t sync_every_ms; // the space's option; 0: off
    bool stable_wanted;
    uint64_t exported_risk; // the position of `exported`, if that was at risk; else 0

    // relog.h
    sk_relog *relog;        // NULL: no copy is being read
    uint64_t relogged;      // records copied since the start
    uint64_t relog_after;   // no copy until all->logged reaches this
    uint64_t relog_segment; // or, in a full log, while this is the current segment

    sk_snapshot_info snapshot; // the newest on disk; position 0: none
    sk_buffer seats;           // the protocol's part of the last snapshot restored or installed
    bool snapshot_wanted;
    bool logged_large;          // a record of SK_UNCACHED_MIN, since the last snapshot began
    bool snapshot_damaged;      // found by the scrub: write another, even at the same position
    bool snapshot_unused;       // it was received but not installed, so the replica still needs the log before it
    sk_machine_image *exported; // being read by a backup; NULL: none
    sk_snapshot_job job;
    sk_transfers transfers;
    struct sk_history *history; // node/history/history.h; NULL: its protocol has none
    sk_mend mend;               // mend.h
    sk_byzantine *byzantine;    // byzantine.h; NULL for other protocols
    bool at_checkpoint;         // apply nothing until a snapshot has had its chance to start

    uint64_t snapshots_taken, snapshots_installed, fetched; // for INFO
    sk_meter meter;
} sk_engine;

// Every space is embedded in its engine.
static inline sk_engine *sk_engine_of(const sk_space *space)
{
    return SK_CONTAINER(space, sk_engine, space);
}

static inline sk_write_id sk_write_id_of(const sk_engine *engine, const sk_envelope *envelope)
{
    return (sk_write_id){engine->space.id, envelope->origin, envelope->boot, envelope->number};
}

// May this turn apply more? Entries get four times the budget of reads, because every node has to run them.
static inline bool sk_engines_have_time(const sk_engines *engines)
{
    return engines->ordered_work < 4 * engines->env->config.turn_work_max;
}

// ---- Opening and closing (open.c) ----

void sk_engines_init(sk_engines *engines, sk_members *members, sk_spaces *spaces, sk_parking *parking);
void sk_engines_close_all(sk_engines *engines); // the log and every space
void sk_engines_deinit(sk_engines *engines);

// Adds a space to the table. Then, in this order: sk_snapshot_job_restore, open_replica, recover for each record,
// start.
sk_space *sk_engine_open(sk_engines *engines, uint32_t id, const char *name, const sk_protocol *protocol,
                         sk_slice options);
void sk_engine_open_replica(sk_engine *engine, bool first_choice); // see sk_setup
void sk_engine_recover(sk_engine *engine, const sk_record *record);
void sk_engine_tell_members(sk_engine *engine);  // after the wanted roles have changed
void sk_engine_members_saved(sk_engine *engine); // after a restart can no longer forget them
void sk_engine_tell_options(sk_engine *engine);  // after the catalogue has changed
// A second voter is needed for every write. So no space gives it a vote until it has caught up in all of them: if it
// died before that, the small spaces would have no majority with which to remove it.
bool sk_engine_vote_waits(sk_members *members, const sk_member_record *member);
sk_membership sk_wanted_members(const sk_members *members, sk_member list[SK_NODES_MAX]);
// The space has been dropped: ends its requests, snapshots and transfers. Close it once it is quiet.
void sk_engine_abort(sk_engine *engine);
bool sk_engine_is_quiet(const sk_engine *engine); // it has no request at the disk
void sk_engine_close(sk_engine *engine);          // removes the space from the table
void sk_engine_check(const sk_engine *engine);

// ---- Stepping (step.c) ----

void sk_engine_start(sk_engine *engine, bool damaged);
void sk_engine_step(sk_engine *engine, sk_event event); // fills in the time, and carries out all effects

// ---- Requests of this node (submit.c). The reply arrives in the slot within request-timeout; `client` may be NULL ----

// A routed data command. For a read only a place is ordered.
void sk_engine_submit_request(sk_engine *engine, sk_client *client, uint64_t slot, const sk_request *request);
// `read`: only a place is ordered, and the command runs on this node.
void sk_engine_submit(sk_engine *engine, sk_client *client, uint64_t slot, uint8_t resp, bool read, size_t argc,
                      const sk_slice *argv);
void sk_engine_submit_encoded(sk_engine *engine, sk_client *client, uint64_t slot, uint8_t resp, sk_slice command);
void sk_engine_submit_future(sk_engine *engine, sk_future *future, uint8_t resp, sk_slice command);
void sk_engine_submit_control(sk_engine *engine, sk_slice order); // space/controls.h
void sk_engine_deliver(sk_engine *engine);                        // gives queued proposals to the leader

// Puts a request in the log, as leader (order.c). A refusal goes to the request's origin.
void sk_engine_order(sk_engine *engine, sk_envelope *envelope);
void sk_engine_order_control_first(sk_engine *engine, sk_slice order); // ahead of all that waits; it may be lost
void sk_engine_order_first(sk_engine *engine, sk_slice entry);         // likewise, for the key space
void sk_engine_order_waiting(sk_engine *engine);                       // scripts, and the requests behind them
bool sk_engine_is_settled(const sk_engine *engine);                    // it leads, and has applied its whole log

// ---- Peers (peers.c) ----

void sk_engine_link_up(sk_engine *engine, sk_peer *peer);
void sk_engine_link_down(sk_engine *engine, sk_node_id peer);
void sk_engine_receive(sk_engine *engine, sk_peer *peer, const sk_frame *frame);
void sk_engine_tell_seats(sk_engine *engine); // passes the catalogue's seats to the replica

// ---- A turn (turn.c), in this order ----

void sk_engines_turn(sk_engines *engines);  // picks the active spaces, and runs what is due in them
bool sk_engines_work(sk_engines *engines);  // a slice of snapshots, transfers and garbage; true: there is more
void sk_engines_flush(sk_engines *engines); // to the disk and the peers
// When the next turn is wanted. `again`: the active spaces take part in it whatever their deadlines.
sk_ns sk_engines_end_turn(sk_engines *engines, bool again);
bool sk_engines_are_idle(const sk_engines *engines); // no request, record or snapshot is unfinished

#endif
