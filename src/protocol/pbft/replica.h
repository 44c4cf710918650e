// A pbft replica: the three phases of Castro and Liskov, and a view change with one lock and a timeout certificate, as
// in Jolteon. Of n members, f = (n - 1) / 3 may do anything. docs/internals/pbft.md explains the rules:
//
//    1  prepare one chain per view                                               order.c
//    2  after a restart, prepare nothing more in that view                       pbft.c
//    3  the lock and its batches are on disk before COMMIT                       commit.c
//    4  leaving a view is on disk before TIMEOUT; no vote in it follows          view.c
//    5  a view builds on a certificate that no TIMEOUT of its quorum outranks    order.c
//    6  that certificate replaces the lock, even a higher one                    commit.c
//    7  a batch is committed by a quorum of COMMITs for it or a descendant       commit.c
//    8  a new primary counts only TIMEOUTs that its own lock covers              view.c
//    9  after losing records, vote only once a new bundle of ours is committed   commit.c
//   10  take a snapshot only if f + 1 members have signed its digest             checkpoint.c
//   11  after another directory may have acted for us, pass up one turn to lead  view.c
//
// The files are listed below from the lowest up. Handlers of messages mostly store what they have checked; after each
// event pbft.c runs the rules that may apply now.
#ifndef SK_PROTOCOL_PBFT_REPLICA_H
#define SK_PROTOCOL_PBFT_REPLICA_H

#include "protocol/pbft/log.h"
#include "protocol/pbft/proof.h"

enum {
    SK_PBFT_PIPELINE = 4, // uncommitted batches of a primary
    SK_PBFT_WINDOW = 8,   // the same for a backup, and how many proposals and votes it keeps (B07, B09)
    SK_PBFT_DOUBLINGS_MAX = 6,
    SK_PBFT_SKEW_MS = 2000,    // between a batch's time and a voter's clock
    SK_PBFT_TENURE_MS = 10000, // no complaint ends a view sooner
    SK_PBFT_LARGE_SIZE = 512,  // a batch of this size shows that the space is busy
};

typedef struct sk_pbft_vote {
    sk_pbft_point point; // position 0: none
    sk_signature signature;
    bool verified; // only done once it completes a quorum
} sk_pbft_vote;

// A member's next bundle. It has one under way at a time.
typedef struct sk_pbft_slot {
    sk_buffer bytes; // empty: none
    uint64_t number;
    sk_ns since;         // when it became due in this view
    bool proposed, late; // in this view
    unsigned given;      // the members to whom we have sent it over their present links
} sk_pbft_slot;

typedef struct sk_pbft_checkpoint {
    sk_pbft_point point; // a snapshot's position and digest; position 0: none
    uint64_t size;
} sk_pbft_checkpoint;

// We are among these, and get our own votes as messages, so they count only once they may leave.
typedef struct sk_pbft_member {
    sk_pbft_vote votes[2][SK_PBFT_WINDOW]; // PREPAREs and COMMITs, by position
    uint64_t timed_out;                    // the view of its newest TIMEOUT,
    sk_pbft_claim claim;                   // and what that said
    sk_pbft_certificate shown;             // a lock of its that was above ours; verified
    sk_pbft_checkpoint checkpoint;
    sk_pbft_slot slot;

    // Unproven. These only decide what is sent, and when.
    bool linked, reported; // reported: it has sent a STATUS over this link
    uint64_t view, committed;
    uint64_t abstains; // a view in which it neither leads nor votes; shortens the wait for it
    sk_ns heard, round_trip, bulk_at, resend_at, help_at;
    sk_ns polled_at, poll_pause; // when we last asked for its STATUS, and how soon we may again
    sk_pbft_point asked;         // its newest ASK,
    uint64_t asked_above;
    sk_ns answer_at; // and when that may be answered
} sk_pbft_member;

// The protocol's replicated state as of the last committed batch.
typedef struct sk_pbft_ordered {
    sk_pbft_point point;
    uint64_t clock_ms, checkpoints;
    uint64_t numbers[SK_TRUST_MEMBERS_MAX], lives[SK_TRUST_MEMBERS_MAX]; // of each member's last bundle
} sk_pbft_ordered;

// This node's requests.
typedef struct sk_pbft_outbox {
    sk_buffer requests; // sized; not in a bundle yet
    size_t count;
    sk_ring reads;           // request numbers
    size_t reads_sealed;     // the first so many came before the current bundle
    uint64_t checkpoint;     // to ask for
    bool is_signed, sent;    // the current bundle
    size_t sealed, expected; // requests in it, and in the next if its clients write again
    sk_ns linger_until;
    sk_ns delay; // how much longer than they should our bundles have taken in this view
} sk_pbft_outbox;

typedef struct sk_pbft_fetch {
    bool active;
    sk_pbft_certificate target;
    sk_ring entries;    // from the target down
    sk_pbft_point next; // the parent of the last
    unsigned source, failures, doublings, turn;
    sk_ns at; // active: when to ask another member; else the end of a pause
} sk_pbft_fetch;

typedef struct sk_pbft_transfer {
    bool needed;               // nobody gave us the batches that we lack
    sk_pbft_checkpoint chosen; // f + 1 have signed it
    unsigned source, rounds, attempts;
    sk_ns at, until; // of the next round; of the source's turn
} sk_pbft_transfer;

typedef struct sk_pbft_replica {
    const sk_trust *trust;
    sk_node_id node;
    unsigned self; // our index among the members
    sk_mark mark;
    uint64_t life;
    uint64_t
        life_known; // of our number's last bundle: at the start if this directory made it, or when we passed a turn
    sk_limits limits;
    sk_timing timing;
    bool running;
    const char *halted; // for good, and why

    // On disk.
    sk_digest domain;
    uint64_t view; // from 1
    bool left, recovering;
    sk_pbft_timeouts timeouts;        // the newest that we know
    sk_pbft_certificate lock, commit; // commit: proves what we have committed
    sk_pbft_log log;
    bool restarted;                                       // a STATE record was found
    uint64_t records, durable, view_record, state_record; // record numbers
    uint64_t rejoin_record;                               // the first that no longer says `recovering`

    // Of this view.
    bool mute;                             // rule 2
    bool has_base;                         // rule 5:
    sk_pbft_certificate base;              // what it builds on
    sk_pbft_entry early[SK_PBFT_WINDOW];   // checked proposals that are not in the log yet, by position
    uint64_t doubted;                      // the last position whose time was implausible
    uint64_t commit_sent;                  // a position
    uint64_t timeout_sent;                 // a view
    sk_pbft_certificate prepared, decided; // the highest whose batches were missing

    sk_pbft_ordered ordered;
    // the view of the last applied batch, and the clock at the first that we applied of it
    uint64_t tenure_view, tenure_ms;
    sk_pbft_point postponed; // it has a quorum of unverified COMMITs,
    sk_ns postponed_until;   // unless this is SK_NEVER
    unsigned asking;         // the members whose ASK waits
    sk_pbft_outbox outbox;
    sk_pbft_fetch fetch;
    sk_pbft_transfer transfer;
    uint64_t snapshot;                    // the position of ours
    uint64_t unsaved_count, unsaved_size; // of batches since a snapshot was last asked for
    sk_ns committed_at, checkpoint_again;
    uint64_t timed_record; // a COMMIT waits for it; 0: none is being timed
    sk_ns timed_since;
    sk_ns sync_time; // how long our COMMITs wait for our disk

    unsigned doublings;  // of the view timer
    sk_ns stalled_since; // the last progress, or the last moment without open work
    sk_ns status_at, status_pause;
    sk_status told;

    // Of this step.
    sk_ns now;
    uint64_t wall_ms;
    sk_effects *out;
    sk_buffer scratch;

    sk_pbft_member members[SK_TRUST_MEMBERS_MAX];
} sk_pbft_replica;

static inline unsigned sk_pbft_primary_of(const sk_pbft_replica *r, uint64_t view)
{
    return (unsigned)((view - 1) % r->trust->count);
}

static inline bool sk_pbft_is_primary(const sk_pbft_replica *r)
{
    return sk_pbft_primary_of(r, r->view) == r->self;
}

static inline bool sk_pbft_may_prepare(const sk_pbft_replica *r)
{
    return !r->mute && !r->left && !r->recovering;
}

// Log or lock has reached this view, so certificates of older views may change neither.
static inline bool sk_pbft_has_begun(const sk_pbft_replica *r)
{
    return sk_pbft_log_tip(&r->log)->view >= r->view || r->lock.point.view >= r->view;
}

static inline uint64_t sk_pbft_committed(const sk_pbft_replica *r)
{
    return r->ordered.point.position;
}

static inline bool sk_pbft_is_due(const sk_pbft_replica *r, unsigned member)
{
    const sk_pbft_slot *slot = &r->members[member].slot;
    return slot->bytes.size && slot->number == r->ordered.numbers[member] + 1;
}

static inline sk_ns sk_pbft_timeout(const sk_pbft_replica *r)
{
    return r->timing.election_min << r->doublings;
}

// How long a busy space may put work off to save signatures.
static inline sk_ns sk_pbft_slack(const sk_pbft_replica *r)
{
    return r->timing.election_min / 32;
}

// ---- output.c: messages and records. `to` is a set of members, one bit each ----

#define SK_PBFT_ALL       (~0u)
#define SK_PBFT_OTHERS(r) (~(1u << (r)->self))
void sk_pbft_send(sk_pbft_replica *r, unsigned to, const sk_pbft_message *message, uint64_t after);
sk_slice sk_pbft_take_scratch(sk_pbft_replica *r);             // moves it to the step's arena
uint64_t sk_pbft_save(sk_pbft_replica *r);                     // writes a STATE record, and returns its number
void sk_pbft_append(sk_pbft_replica *r, sk_pbft_entry *entry); // takes it; replaces what stood above its parent
void sk_pbft_recover(sk_pbft_replica *r, const sk_record *record);
void sk_pbft_ordered_write(sk_buffer *out, const sk_pbft_ordered *ordered);
bool sk_pbft_ordered_read(sk_slice bytes, sk_pbft_ordered *out);

// ---- bundles.c: how requests reach the primary ----

void sk_pbft_on_submit(sk_pbft_replica *r, uint64_t request, sk_slice command);
void sk_pbft_on_read(sk_pbft_replica *r, uint64_t request);
void sk_pbft_on_bundle(sk_pbft_replica *r, sk_slice bytes);
void sk_pbft_send_bundle(sk_pbft_replica *r, unsigned origin, unsigned to);
void sk_pbft_bundles_settle(sk_pbft_replica *r, unsigned origin);        // after its ordered number has changed
uint64_t sk_pbft_last_life(const sk_pbft_replica *r, uint64_t position); // of our number, in the log up to there
void sk_pbft_bundles_tick(sk_pbft_replica *r);
sk_ns sk_pbft_bundles_deadline(const sk_pbft_replica *r);

// ---- view.c: timers, and leaving and entering views ----

void sk_pbft_enter(sk_pbft_replica *r, uint64_t view); // the caller has a proof
void sk_pbft_on_timeouts(sk_pbft_replica *r, const sk_pbft_timeouts *timeouts);
void sk_pbft_on_timeout(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message);
void sk_pbft_on_link(sk_pbft_replica *r, unsigned member, bool up);
void sk_pbft_send_timeout(sk_pbft_replica *r, unsigned to); // if one is owed
void sk_pbft_view_advance(sk_pbft_replica *r);
bool sk_pbft_is_unfinished(const sk_pbft_replica *r); // a batch or the view's start is not committed
bool sk_pbft_reaches_quorum(const sk_pbft_replica *r);
sk_ns sk_pbft_view_deadline(const sk_pbft_replica *r);

// ---- commit.c: votes, certificates, the lock, applying ----

void sk_pbft_on_vote(sk_pbft_replica *r, unsigned from, bool commits, const sk_pbft_vote *vote);
void sk_pbft_on_certificate(sk_pbft_replica *r, unsigned from, const sk_pbft_certificate *certificate);
void sk_pbft_send_vote(sk_pbft_replica *r, bool commits, const sk_pbft_point *point, uint64_t after);
bool sk_pbft_may_lock(const sk_pbft_replica *r, const sk_pbft_point *point);
bool sk_pbft_may_build(const sk_pbft_replica *r); // on r->base
void sk_pbft_lock_base(sk_pbft_replica *r);
void sk_pbft_adopt(sk_pbft_replica *r, const sk_pbft_certificate *certificate); // valid; needs its batches in the log
void sk_pbft_on_durable(sk_pbft_replica *r, uint64_t record);
void sk_pbft_commit_tick(sk_pbft_replica *r);
void sk_pbft_commit_advance(sk_pbft_replica *r);

// ---- order.c: proposing and preparing ----

void sk_pbft_on_proposal(sk_pbft_replica *r, const sk_pbft_message *message);
void sk_pbft_order_advance(sk_pbft_replica *r);
sk_ns sk_pbft_propose_at(const sk_pbft_replica *r);
void sk_pbft_propose(sk_pbft_replica *r);
void sk_pbft_send_proposal(sk_pbft_replica *r, uint64_t position, unsigned to);

// ---- fetch.c: missing batches ----

void sk_pbft_on_ask(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message);
void sk_pbft_on_batches(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message);
void sk_pbft_fetch_end(sk_pbft_replica *r);
void sk_pbft_fetch_tick(sk_pbft_replica *r);
sk_ns sk_pbft_fetch_deadline(const sk_pbft_replica *r);

// ---- checkpoint.c: snapshots ----

void sk_pbft_on_snapshot_taken(sk_pbft_replica *r, const sk_event *event);
void sk_pbft_on_snapshot_received(sk_pbft_replica *r, sk_slice state);
void sk_pbft_on_need_state(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message);
void sk_pbft_on_checkpoint(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message);
void sk_pbft_on_send_state(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message);
void sk_pbft_transfer_tick(sk_pbft_replica *r);

// ---- status.c: repairs what the network has lost ----

void sk_pbft_on_status(sk_pbft_replica *r, unsigned from, const sk_pbft_message *message, sk_ns arrived);
void sk_pbft_status_advance(sk_pbft_replica *r);

#endif
