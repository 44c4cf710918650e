// Requests of this node's clients that need a place in one space's log.
//
//     waiting --(a leader is known; gets the next number)--> sent --(applied, or the leader answers)--> answered
//        |                                                     |
//        | request-timeout                                     | request-timeout
//        v                                                     v
//     CLUSTERDOWN: certainly not applied                    UNKNOWN: stays, without its command, until its number is resolved
//
// When the leader changes, all sent proposals are sent again, in order and with the same numbers. The space's dedup
// table (space/dedup.h) makes sure that each takes effect once. One that times out before any leader was given it
// is dropped, and the later ones move up.
//
// A read behind unanswered writes of its connection takes a number too, but its entry is empty. The read runs on this
// node when that entry is applied, so it costs the other nodes nothing.
//
// A large write stays in `waiting` while its bytes go ahead (ahead.h), and so does what its connection sends after it.
// The same holds for a costly write while the space lags (brake.h). Its request-timeout begins anew with its number.
// If its client has hung up, that is told UNKNOWN in time, and the write keeps its place unless the queue is crowded.
//
// In a leaderless space the "leader" is this node's own replica, which never gets a proposal twice.
// What it could not take in time is answered TRYAGAIN or LOADING. What is waiting for the disk when the replica begins
// a new life is answered UNKNOWN. While it advances a long command, nothing times out.
//
// Invariants: numbers in `sent` ascend by one; deadlines ascend in each ring, except for those that were passed in
// `sent`; `bytes` is the sum of the commands held.
#ifndef SK_NODE_PENDING_PROPOSALS_H
#define SK_NODE_PENDING_PROPOSALS_H

#include "node/pending/ahead.h"
#include "node/pending/brake.h"
#include "node/pending/parking.h"
#include "node/pending/slab.h"

typedef struct sk_proposal {
    sk_task task;          // no command: answered or timed out
    const sk_command *row; // NULL: not known
    uint64_t sender;       // the client's id, also once it has been answered; 0: this node
    bool control;          // for space/controls.h, not for the machine
    bool read;
    bool answered;
    bool large;  // it may go ahead
    bool passed; // others may have been numbered before it
    bool costly; // only known while the brake is on
    bool braked; // it has waited for a round
} sk_proposal;

typedef struct sk_proposals {
    sk_env *env;
    sk_space *space;
    sk_parking *parking;
    sk_ring waiting;       // of sk_proposal
    sk_ring sent;          // of sk_proposal; the first has number answered_to + 1
    uint64_t life;         // in which the numbers count (space.h)
    uint64_t answered_max; // the greatest number that has been answered
    uint64_t answered_to;  // all numbers up to here are resolved
    uint64_t given_max;    // the greatest number that any leader has been given
    size_t sent_count;     // how many of `sent` the current leader has been given
    size_t expired_count;  // how many of `sent` are past their deadline
    sk_slab slab;          // holds the commands
    size_t bytes;
    sk_ahead ahead;
    sk_brake brake;
    sk_ns passed_until; // not after the first deadline of those in `sent` that were passed
    // Nothing times out before then, because a long command had come as far as `advanced` a request-timeout earlier.
    sk_ns patient_until;
    uint64_t advanced;
    sk_node_id leader; // with `epoch`: who gets them; 0: nobody
    uint64_t epoch;
    sk_ns sent_at;    // when we last forwarded something
    sk_ns resend_at;  // SK_NEVER: no need
    bool paused;      // after a refusal: send nothing before resend_at
    bool turn_due;    // a future was added, perhaps after the space's part of this turn
    bool crowded;     // our own replica refused because it is full, so any answer ends the pause
    bool only_frees;  // the disks have only their last room left (last_room.h)
    uint64_t resends; // for INFO
} sk_proposals;

void sk_proposals_init(sk_proposals *proposals, sk_space *space, sk_parking *parking);
void sk_proposals_deinit(sk_proposals *proposals);
void sk_proposals_check(const sk_proposals *proposals);
bool sk_proposals_full(const sk_proposals *proposals);
bool sk_proposals_overdue(
    const sk_proposals *proposals); // one has had no result for request-timeout, and still has none
// Queues a proposal, and sets its deadline and routing version. Its command is encoded from `request` or, if that is
// NULL, copied from the task. Returns the command's size.
size_t sk_proposals_add(sk_proposals *proposals, const sk_proposal *proposal, const sk_request *request);
// This node leads, and only the newest proposal is undelivered.
bool sk_proposals_can_hurry(const sk_proposals *proposals);
// The space has been dropped: parks what was never sent, answers the rest UNKNOWN.
void sk_proposals_leave(sk_proposals *proposals);

// ---- Delivery, driven by the engine ----

// Once a turn: timeouts, new leaders, resends. True: `leader` can be given proposals now.
bool sk_proposals_turn(sk_proposals *proposals);
void sk_proposals_note_backlog(sk_proposals *proposals, uint64_t handed); // see sk_brake_note_backlog
sk_ns sk_proposals_deadline(const sk_proposals *proposals);
void sk_proposals_number(sk_proposals *proposals); // moves `waiting` to `sent`, but for what is held
// The numbered proposals that the leader does not have yet, from index 0; NULL past the last.
sk_proposal *sk_proposals_undelivered(const sk_proposals *proposals, size_t index);
// Takes the first of them for this node's replica. False: it was a read of a mergeable space and has been dealt with.
bool sk_proposals_next(sk_proposals *proposals, sk_envelope *out);
void sk_proposals_forward(sk_proposals *proposals);   // sends all of them to the leader
void sk_proposals_delivered(sk_proposals *proposals); // starts the resend timer

// ---- Results. A second result for the same number is ignored ----

void sk_proposals_answer(sk_proposals *proposals, uint64_t number, sk_slice reply);
void sk_proposals_applied(sk_proposals *proposals, uint64_t number, sk_slice reply); // just now, on this node
void sk_proposals_refused(sk_proposals *proposals, uint64_t number, int why);        // resend from there, soon
void sk_proposals_answer_frame(sk_proposals *proposals, sk_slice payload);           // an ANSWER frame (forward.h)
// A snapshot has replaced the state: answers the proposals that it shows as executed.
void sk_proposals_installed(sk_proposals *proposals);

#endif
