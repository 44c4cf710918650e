// Paxos with one register for each key: CASPaxos (Rystsov, arXiv:1802.07000). See docs/internals/paxos.md.
//
//     paxos.c      the row; events
//     members.c    agrees on the next configuration
//     sweep.c      finds expired values and tombstones
//     copy.c       copies registers from peers
//     proposer.c   takes a key's job through read, or prepare and accept
//     batch.c      runs a job's requests on a value
//     acceptor.c   promises, accepts, forgets
//     peers.c      sending
//     store.c      registers in the machine and in the log
//     patch.c      a value as its differences from an older one
//
// Each file uses only those below it.
//
// Invariants
//   I1  nothing that an acceptor says leaves before the records behind it are durable
//   I2  a ballot has one value: its proposer's own acceptor takes it first, and ballots contain the boot number
//   I3  a key without a register counts as having promised the floor
//   I4  requests and replies count only between acceptors that the same epoch lists
//   I5  of the attempts of a batch, at most one is in the history of any value
//   I6  a promise is in the log, or it created its register and is below the floor that a restart would find
#ifndef SK_PROTOCOL_PAXOS_REPLICA_H
#define SK_PROTOCOL_PAXOS_REPLICA_H

#include "base/prng.h"
#include "base/ring.h"
#include "protocol/paxos/jobs.h"
#include "protocol/paxos/message.h"
#include "protocol/paxos/patch.h"

// Our copying of one peer's registers. Passes are numbered by `generation` at their start.
typedef struct sk_paxos_pull {
    uint64_t wanted, running, done; // generations; running 0: no pass is under way
    uint64_t incarnation, number;   // we have what this incarnation held at this record
    uint64_t pass_number;           // its record when the pass began
    uint64_t nonce;
    sk_buffer from;
    sk_ns again_at, pause;
} sk_paxos_pull;

// A node that is or was linked. The replica is its own first peer, so its votes count when they are durable.
typedef struct sk_paxos_peer {
    sk_node_id id;
    bool linked;
    sk_ns heard, round_trip; // the round trip includes its disk
    sk_ns lag;               // what its last vote or promise took, or how long chores have waited for one in vain
    sk_ns awaited_since;     // when the first of those chores began; 0: it has answered since
    sk_buffer replies[2];    // to leave at once, and after the next sync
    uint64_t stamp;          // of its last requests
    uint64_t resent;         // our stamp when it was last sent a value in place of an outdated patch

    sk_paxos_state state; // as it has told us on this link
    bool filled;
    bool tell, ask; // send it our state; and ask for its own
    sk_paxos_pull pull;
} sk_paxos_peer;

typedef struct sk_paxos_replica {
    sk_node_id self;
    sk_mark mark;
    uint64_t boot;
    bool witness;
    sk_machine *machine;
    const sk_register_ops *ops;
    sk_limits limits;
    sk_timing timing;
    sk_prng prng;
    uint64_t nonce; // the last one; begins at random

    // Of the current step.
    sk_effects *out;
    sk_ns now;
    uint64_t wall_ms, sure_ms, agreed_ms;
    bool disk_behind;

    // On disk, beside the registers.
    sk_paxos_state state;
    sk_ballot floor;
    sk_ballot reserved; // the floor is at least this after a restart

    // store.c
    uint64_t first, number, durable; // records
    uint64_t shared_number;          // the last that changed `state`, `floor` or `reserved`
    uint64_t started_number;         // the last of an earlier process
    sk_ns started_at;
    size_t log_bytes;
    bool snapshot_asked;
    bool incomplete; // recovery has missed something
    uint64_t digest; // of all keys and their accepted ballots

    sk_paxos_peer **peers;
    size_t peer_count;
    sk_buffer requests; // for all peers
    size_t held_bytes;  // of the messages that have begun to wait for the disk since the last sync
    bool tick_wanted;

    sk_paxos_jobs jobs;
    uint64_t round; // the highest seen, on any key

    // members.c
    sk_paxos_set own; // our bit in the configuration; 0: not listed
    sk_paxos_config founders;
    sk_mark founder_mark; // of our seat when the space was created; 0: it had no holder yet
    sk_member wanted[SK_MEMBERS_MAX];
    size_t wanted_count;
    uint64_t wanted_version;
    sk_mark *seats; // by node number, up to the highest that has been reported
    size_t seat_count;
    bool filled; // we have all that was chosen before this epoch
    sk_ns members_at, ask_at, propose_at;
    sk_status reported;

    // copy.c
    uint64_t generation;
    sk_ring listings; // reads of the whole space

    // sweep.c
    sk_ns sweep_at, sweep_rest_until;
    bool sweeping;
    uint64_t swept;
    sk_buffer sweep_from;

    sk_buffer record, scratch, replies, patch, patched;
} sk_paxos_replica;

static inline bool sk_paxos_is_ours(const sk_paxos_replica *paxos, const sk_ballot *ballot)
{
    return ballot->epoch == paxos->state.config.epoch && ballot->node == paxos->self && ballot->boot == paxos->boot;
}

static inline sk_ns sk_paxos_earlier(sk_ns a, sk_ns b)
{
    return a < b ? a : b;
}

// ---- store.c ----

// The value is borrowed until the next change of any register.
sk_paxos_register sk_paxos_load(const sk_paxos_replica *paxos, sk_slice key);
// The first register from the key in `cursor` on; moves the cursor behind it. `key` borrows from the cursor.
bool sk_paxos_next(const sk_paxos_replica *paxos, sk_buffer *cursor, sk_slice *key, sk_paxos_register *out);
// These change `reg`, as loaded, and log the change. Its value is then valid until the next record.
void sk_paxos_save_promise(sk_paxos_replica *paxos, sk_slice key, sk_paxos_register *reg, const sk_ballot *ballot);
void sk_paxos_save_value(sk_paxos_replica *paxos, sk_paxos_register *reg, const sk_paxos_item *accept);
void sk_paxos_save_forget(sk_paxos_replica *paxos, sk_slice key, const sk_paxos_register *reg); // and the floor
// For a key without a register. This promise needs no record of its own (I6).
void sk_paxos_save_first_promise(sk_paxos_replica *paxos, sk_slice key, sk_paxos_register *reg,
                                 const sk_ballot *ballot);

enum sk_paxos_change {
    SK_PAXOS_CHANGED = 1,
    SK_PAXOS_RENEWED,  // what is missing before this record no longer matters
    SK_PAXOS_ADMITTED, // removes all registers
};
void sk_paxos_save_state(sk_paxos_replica *paxos, enum sk_paxos_change change);
void sk_paxos_write_head(const sk_paxos_replica *paxos, sk_buffer *out); // state and floor, for a snapshot
void sk_paxos_read_head(sk_paxos_replica *paxos, sk_slice bytes);
void sk_paxos_recover(sk_paxos_replica *paxos, const sk_record *record);
uint64_t sk_paxos_store_start(sk_paxos_replica *paxos); // returns the highest epoch of any register

// The age of a timer by the wall clocks alone, and by all that this acceptor knows.
uint64_t sk_paxos_wall_age_ms(const sk_paxos_replica *paxos, const sk_paxos_timer *timer);
uint64_t sk_paxos_age_ms(const sk_paxos_replica *paxos, const sk_paxos_register *reg);
sk_ns sk_paxos_chore_at(const sk_paxos_replica *paxos, const sk_paxos_register *reg); // when to expire or forget it

// ---- peers.c ----

sk_paxos_peer *sk_paxos_peer_find(const sk_paxos_replica *paxos, uint64_t id); // NULL: never linked
sk_paxos_peer *sk_paxos_peer_get(sk_paxos_replica *paxos, sk_node_id id);
void sk_paxos_peers_deinit(sk_paxos_replica *paxos);
// Its bit, if it has told us that it is in our epoch; else 0.
sk_paxos_set sk_paxos_peer_bit(const sk_paxos_replica *paxos, const sk_paxos_peer *peer);
sk_paxos_set sk_paxos_reachable(const sk_paxos_replica *paxos); // the bits of all peers
sk_ns sk_paxos_round_trip(const sk_paxos_replica *paxos);       // to the slowest linked peer
// A chore needs every acceptor, so it goes by their lags, which may be far longer than any timeout.
void sk_paxos_note_answer(sk_paxos_replica *paxos, sk_paxos_peer *peer, uint64_t sent_us);
void sk_paxos_note_silence(sk_paxos_replica *paxos, sk_paxos_set answered, sk_ns since); // a chore has failed
sk_ns sk_paxos_lag(const sk_paxos_replica *paxos, bool silent_too);                      // the longest
// Sends once all records so far are durable.
void sk_paxos_send(sk_paxos_replica *paxos, sk_node_id to, enum sk_paxos_kind kind, uint64_t stamp, sk_slice body);
void sk_paxos_send_request(sk_paxos_replica *paxos, sk_node_id to, const sk_paxos_item *item); // at once
// These queue an item until flush. A request goes to all other acceptors.
void sk_paxos_queue_request(sk_paxos_replica *paxos, const sk_paxos_item *item);
void sk_paxos_queue_reply(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_item *item, uint64_t after);
void sk_paxos_flush(sk_paxos_replica *paxos);

// ---- acceptor.c ----

void sk_paxos_serve(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_item *request);
void sk_paxos_on_lacks(sk_paxos_replica *paxos, sk_paxos_peer *peer, uint64_t stamp, const sk_paxos_item *reply);
void sk_paxos_adopt_floor(sk_paxos_replica *paxos, const sk_paxos_item *refusal);

// ---- batch.c ----

bool sk_paxos_batch_writes(const sk_paxos_job *job); // would the next batch?
void sk_paxos_batch_take(sk_paxos_job *job);
// The age of the job's timer that a quorum of the answers has reached.
uint64_t sk_paxos_batch_age_ms(const sk_paxos_replica *paxos, const sk_paxos_job *job);
// Makes an attempt: runs the batch on the job's value and replaces that.
void sk_paxos_batch_run(sk_paxos_replica *paxos, sk_paxos_job *job, uint64_t age_ms);
void sk_paxos_batch_answer(sk_paxos_replica *paxos, sk_paxos_job *job); // as the proposed attempt did
// Gives up requests whose deadline is not after `now`; those of a batch only together. True: it gave up some.
bool sk_paxos_batch_expire(sk_paxos_replica *paxos, sk_paxos_job *job, sk_ns now);
void sk_paxos_refuse(sk_paxos_replica *paxos, uint64_t request, int why);

// ---- proposer.c ----

void sk_paxos_submit(sk_paxos_replica *paxos, const sk_event *event);
void sk_paxos_on_reply(sk_paxos_replica *paxos, sk_paxos_set from, const sk_paxos_item *reply);
bool sk_paxos_proposer_can_go_on(const sk_paxos_replica *paxos); // a job waits only for the next tick
void sk_paxos_proposer_tick(sk_paxos_replica *paxos);
void sk_paxos_proposer_peers_changed(sk_paxos_replica *paxos, bool gained);
void sk_paxos_proposer_new_epoch(sk_paxos_replica *paxos);

// ---- copy.c ----

void sk_paxos_copy_init(sk_paxos_replica *paxos);
void sk_paxos_copy_restart(sk_paxos_replica *paxos, sk_paxos_peer *peer); // its link or epoch has changed, or ours
void sk_paxos_on_listing(sk_paxos_replica *paxos, uint64_t request);
void sk_paxos_on_pull(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_message *message);
void sk_paxos_on_page(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_message *message);
// Ourselves, and those from which a pass of this generation or later has ended in this epoch.
sk_paxos_set sk_paxos_copied(const sk_paxos_replica *paxos, uint64_t generation);
void sk_paxos_copy_tick(sk_paxos_replica *paxos);

// ---- sweep.c ----

sk_ns sk_paxos_sweep_deadline(const sk_paxos_replica *paxos);
void sk_paxos_sweep_tick(sk_paxos_replica *paxos);

// ---- members.c ----

void sk_paxos_members_init(sk_paxos_replica *paxos, const sk_setup *setup);
void sk_paxos_members_start(sk_paxos_replica *paxos, bool damaged, uint64_t epoch_seen);
void sk_paxos_on_members(sk_paxos_replica *paxos, const sk_membership *members);
void sk_paxos_on_seat(sk_paxos_replica *paxos, const sk_event *event);
void sk_paxos_on_link(sk_paxos_replica *paxos, const sk_event *event);
void sk_paxos_on_state(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_message *message);
void sk_paxos_members_tick(sk_paxos_replica *paxos);

#endif
