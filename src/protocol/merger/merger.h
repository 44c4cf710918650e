// Code shared by the protocols that replicate a mergeable machine (machine.h): crdt and causal.
//
//    sk_crdt_replica       sk_causal_replica      what is logged, the delivery order, when to catch up and from whom
//           \                     /
//            first member: sk_merger              lives, records, a turn's submits and replies, catch-up, reports
//
// The merger never calls a protocol; the protocol calls it from step. An actor is one life of a node (clock/vector.h),
// `seen` (V) is the machine's vector, and `base` (B) is what every member is known to have seen. An *ask* is a catch-up
// request. Its answer comes in parts, and a *grant* acknowledges each.
//
// Each protocol decides for itself how a new life is logged, when a peer's changes are applied, whom to ask and what
// the answer holds, when to repeat reports, when to settle, and how earlier lives are closed.
//
// The protocol owns the sk_merger and its peers, and deinits them before the machine is closed.
// Messages and records are copied to the step's arena. Functions with effects may be called only within start or step,
// while `out` is set. Nothing here fails: invalid input is counted and ignored.
//
// Back-pressure. Unsynced records wait in memory and delay other spaces' votes. So while the disk is behind, submits
// are refused and peers' broadcasts are dropped. Reports reveal what was dropped, and we ask for it once the previous
// answer is durable. Each part of an answer is acknowledged only when durable, so catch-up runs at the disk's pace.
//
// Long commands. FLUSHDB makes an operation for each key, so it runs as a *job*: a slice a tick, logged and sent like
// any turn's changes, and answered after the last. It must not remove what was written after it began. So meanwhile
// submits are refused, and peers' changes are dropped, asked for or not, and fetched afterwards. Reads see it advance.
//
// Invariants (sk_merger_check): B <= V; catch-up involves linked peers only; parts in flight are bounded.
#ifndef SK_PROTOCOL_MERGER_MERGER_H
#define SK_PROTOCOL_MERGER_MERGER_H

#include "protocol/merger/lives.h"
#include "protocol/merger/message.h"
#include "protocol/protocol.h"

enum {
    SK_MERGER_PART_SIZE = 64 * 1024, // target size of a part; a single larger item is sent whole
    SK_MERGER_PARTS_MAX = 4,         // unacknowledged parts of one answer
    SK_MERGER_SLICE = 1024,          // units of a job's work in one step
    // A difference that outlasts this many repairs on both sides is damage. One is not enough: a third node's state, or
    // settling, may come between one side's repair and the other's.
    SK_MERGER_REPAIRS = 2,
};

// The delay between a change and its report. Peers' changes are durable at their source, and nobody relies on our copy
// until we report it, so their sync may wait as long.
#define SK_MERGER_REPORT_PAUSE (200 * SK_MS)

typedef struct sk_merger_peer {
    sk_node_id id;
    bool linked;
    sk_ns round_trip, heard;
    bool reported;     // `told` and `life` are valid
    sk_vector told;    // its V, durable there
    uint64_t life;     // its current life
    uint64_t times;    // how many directories held its seat before
    bool needs_repair; // its digest differs: ask it for everything
    sk_ns repaired_at; // when it was last asked for everything
    uint8_t repairs;   // completed since its digest was last seen to equal ours, up to SK_MERGER_REPAIRS
    uint64_t version;  // of the membership, by its last report
    uint64_t digest;   // of that report
    bool exact;        // the digest belongs to `told`, and the version is on its disk
    // Our catch-up requests to it.
    sk_ns part_wait;  // the longest for a part of its last answer
    sk_ns part_at;    // when it last sent one, of any answer
    uint64_t late;    // the first session that has timed out since it last sent a part; 0: none
    sk_ns late_since; // when that wait began
    // Its catch-up request to us.
    bool asking;
    sk_machine_walk *walk; // NULL unless we are sending it state
    uint64_t session;      // the last request answered on this link (0: none); repeated and older ones are ignored
    uint64_t sent, acknowledged; // parts
    sk_ns since;                 // we have waited for a grant since then
    sk_ns grant_wait;            // how long the last grant took that came too late
    bool timed_out;              // we stopped answering, because a walk pins an old snapshot
} sk_merger_peer;

// Our catch-up request.
typedef struct sk_merger_ask {
    sk_merger_peer *peer; // NULL: none under way
    uint64_t session;
    bool repair;    // it asks for everything
    uint64_t parts; // received
    uint64_t held;  // the record that our last grant waits for, which stalls the sender; 0: none
    sk_ns since;    // we have waited for the next part since then
    sk_ns longest;  // of the waits for a part of this answer and of the peer's last one
} sk_merger_ask;

typedef struct sk_merger_answer {
    uint64_t request;
    size_t from, size; // in replies
} sk_merger_answer;

typedef struct sk_merger_counts {
    uint64_t asks, given_up, walks, full_walks;
    uint64_t reports_sent, reports_received, mismatches, closed, lives_restarted;
    struct { // ignored messages or parts of messages, by reason
        uint64_t malformed, not_a_member, not_linked, other_session, held_full, disk_behind;
    } ignored;
} sk_merger_counts;

typedef struct sk_merger {
    sk_node_id self;
    uint64_t life;  // our current life
    uint64_t lived; // our greatest known life, even if its changes were lost
    uint64_t boot;
    sk_mark mark;   // our directory's
    uint64_t times; // how many directories held our seat before
    bool unseated;  // another directory has our seat: we merge, but serve neither writes nor reads
    uint64_t born_ms;
    sk_machine *machine;
    const sk_mergeable_ops *ops;
    const sk_merger_form *form;
    sk_limits limits;
    sk_merger_peer *peers[SK_MEMBERS_MAX]; // owned by the protocol
    size_t peer_count;
    bool linked[SK_NODE_ID_MAX + 1];           // by number: a node may link before it is listed
    uint64_t version;                          // of the membership
    bool unsaved;                              // as in the membership. Our reports are not exact meanwhile
    uint8_t removed[(SK_NODE_ID_MAX + 1) / 8]; // likewise
    enum sk_member_role role;                  // ours; leaving if we are not listed
    sk_vector parting;                         // V when we began to leave
    bool witness;                              // has no peers and serves nothing
    sk_ns filling_until;                       // a joiner waits for its first data until then; 0: it serves
    bool started;
    bool loading; // a peer's state is partly merged and must not be read (causal only)
    const char *why;

    sk_ns now, started_at;
    uint64_t wall_ms, sure_ms; // as in the event
    bool disk_behind;          // as in the event
    sk_effects *out;

    uint64_t number;    // last record
    uint64_t recovered; // last record recovered
    uint64_t first;     // first record still needed
    uint64_t bytes;     // in records since the last snapshot
    uint64_t durable;
    bool snapshot_asked;
    uint64_t send_after; // no message leaves before this record is durable; 0: the protocol decides per message

    sk_buffer operations; // ours, of this turn
    sk_buffer replies;    // of this turn's submits, one after another
    sk_merger_answer *answers;
    size_t answer_count, answer_capacity;
    sk_machine_job *job; // of the last submit; NULL: that has run to its end
    uint64_t job_request;
    sk_buffer job_reply;
    uint64_t slices; // run by all jobs

    sk_vector reported; // V as last reported
    sk_ns report_at;
    sk_merger_ask ask;
    uint64_t session; // of the last ask
    uint64_t brought; // the last record of an answer, or of a join
    bool owed;        // ask a peer once `brought` is durable
    sk_merger_counts counts;
    sk_buffer scratch;
    sk_buffer head; // of a message
} sk_merger;

static inline const sk_vector *sk_merger_seen(const sk_merger *merger)
{
    return merger->ops->seen(merger->machine);
}

static inline sk_actor sk_merger_self(const sk_merger *merger)
{
    return sk_actor_make(merger->self, merger->life);
}

// ---- merger.c: life cycle, records, messages ----

// `merger` must be zeroed. The protocol then calls sk_merger_first_peers.
void sk_merger_init(sk_merger *merger, const sk_setup *setup, const sk_merger_form *form);
void sk_merger_deinit(sk_merger *merger); // also frees the peers' common fields

// Notes a recovered record. False if it is not one of ours; otherwise its payload holds at least the kind.
bool sk_merger_recover(sk_merger *merger, const sk_record *record);
// Chooses a life above `beyond` and all known ones, and tells the machine. Writes nothing.
void sk_merger_begin_life(sk_merger *merger, uint64_t beyond);
// Recovery is over: begins a life, and gives one position to all that was recovered.
void sk_merger_start(sk_merger *merger, sk_ns now, uint64_t beyond, sk_effects *out);
// Handles a seat assignment. If our directory just got the seat, returns the life that our next one must exceed;
// otherwise 0.
uint64_t sk_merger_on_seat(sk_merger *merger, const sk_event *event);
// A step begins.
void sk_merger_step(sk_merger *merger, const sk_event *event, sk_effects *out);

void sk_merger_persist(sk_merger *merger, uint8_t kind, sk_slice bytes, sk_ns within); // within: as in the effect
void sk_merger_on_snapshot(sk_merger *merger, const sk_event *event);

// Decodes a message and returns its sender, or NULL to ignore it. The caller deinits `*out` either way.
sk_merger_peer *sk_merger_on_receive(sk_merger *merger, const sk_event *event, sk_merger_message *out);
// Whether a peer's broadcast must be dropped now. It is counted, and fetched later.
bool sk_merger_declines(sk_merger *merger);
sk_merger_peer *sk_merger_find_peer(const sk_merger *merger, sk_node_id id); // NULL: no peer of that number
void sk_merger_send(sk_merger *merger, sk_node_id to, const sk_merger_message *message, uint64_t after);
// Returns the number of recipients.
size_t sk_merger_send_to_linked(sk_merger *merger, const sk_merger_message *message, uint64_t after);

// The times up to which deadlines have certainly passed, according to a majority of clocks. A node that has heard no
// majority within a minute of starting uses its own clock for its own deadlines, or expired keys would pile up.
#define SK_MERGER_ALONE (60 * SK_S)
sk_due sk_merger_due(const sk_merger *merger);
// When the machine or this turn wants a tick, or at `at`, whichever is earlier.
sk_ns sk_merger_deadline(const sk_merger *merger, sk_ns at);
uint64_t sk_merger_mix_vector(uint64_t hash, const sk_vector *vector);
uint64_t sk_merger_fingerprint(const sk_merger *merger); // of the machine, the records and the vectors
sk_status sk_merger_status(const sk_merger *merger);
sk_replica_detail sk_merger_detail(const sk_merger *merger);
sk_peer_status sk_merger_peer_status(const sk_merger *merger, sk_node_id id);
void sk_merger_check(const sk_merger *merger);

// ---- members.c ----

// These return the protocol's new array of peers, each of `peer_size` bytes and starting with an sk_merger_peer.
// Before regrouping, the protocol ends its exchanges with the peers that are not kept. `old` is freed.
void *sk_merger_first_peers(sk_merger *merger, const sk_setup *setup, size_t peer_size);
void *sk_merger_regroup(sk_merger *merger, const sk_membership *members, void *old, size_t peer_size);
bool sk_merger_keeps(const sk_merger *merger, const sk_membership *members, sk_node_id id);
bool sk_merger_members_agree(const sk_merger *merger);   // every peer has reported our version
void sk_merger_members_step(sk_merger *merger);          // at the end of every step
const char *sk_merger_why_idle(const sk_merger *merger); // why it serves no clients; NULL: it does

// Whether the event brings a newer list. If it says that ours is saved now, a report is scheduled.
bool sk_merger_on_members(sk_merger *merger, const sk_membership *members);
bool sk_merger_is_removed(const sk_merger *merger, sk_node_id id);
// True if lives of removed nodes can be retired now; the protocol then logs and joins `marks`, and deinits it.
// Call it only while our own report would be exact.
bool sk_merger_removed_lives(const sk_merger *merger, sk_vector *marks);

// ---- live.c: submits and answers ----

bool sk_merger_admit(sk_merger *merger, const sk_event *event); // false: the submit is refused
void sk_merger_run(sk_merger *merger, const sk_event *event);   // on the machine; its answer waits for the turn's end
void sk_merger_on_read(sk_merger *merger, const sk_event *event);
void sk_merger_clear_due(sk_merger *merger);
void sk_merger_resume(sk_merger *merger); // a slice of the job, if there is one
// Ends a turn whose operations are logged: clears them and emits the replies, held for the last record.
void sk_merger_answer_all(sk_merger *merger);

// ---- sync.c: catch-up ----

// True if no request or job is under way and, when the disk is behind, the previous answer is durable.
bool sk_merger_may_ask(sk_merger *merger);
bool sk_merger_may_repair(const sk_merger *merger, const sk_merger_peer *peer); // ask it for everything now
bool sk_merger_is_ahead(const sk_merger *merger, const sk_merger_peer *peer); // it has seen something that we have not
void sk_merger_ask_peer(sk_merger *merger, sk_merger_peer *peer, uint8_t kind, bool everything); // kind: of the message
void sk_merger_abandon_ask(sk_merger *merger); // an unfinished repair may be tried again without the pause
void sk_merger_got_state(sk_merger *merger);   // all of the answer's chunks have come: a repair is finished
// Whether this is the next part of the answer that we wait for. Anything else is ignored.
bool sk_merger_is_asked(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message);
// Returns true if a postponed catch-up request should be sent now.
bool sk_merger_on_durable(sk_merger *merger, const sk_event *event);
void sk_merger_grant(sk_merger *merger, const sk_merger_peer *peer, uint8_t kind, const sk_merger_message *message);
// Whether the vector claims changes of our current life that we never made.
bool sk_merger_claims_ours(const sk_merger *merger, const sk_vector *vector);
// Whether the life number is too large for a correct node (C11), and neither reported by that node nor in V. Accepting
// it would leave the node no greater number to start with.
bool sk_merger_is_implausible(const sk_merger *merger, sk_actor actor);

// False if this request was answered before. Otherwise cancels the peer's previous request; the protocol may then open
// a walk.
bool sk_merger_begin_answer(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message);
// Opens the walk that the request asks for.
void sk_merger_open_walk(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message);
// False if the grant belongs to a finished answer.
bool sk_merger_on_grant(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *message);
size_t sk_merger_part_size(const sk_merger *merger); // approximate bytes in one part of an answer
bool sk_merger_has_room(const sk_merger_peer *peer); // for another part
void sk_merger_send_part(sk_merger *merger, sk_merger_peer *peer, uint8_t kind, uint64_t after); // sends `scratch`
// Ends an answer. After a walk the message carries its vectors.
void sk_merger_send_end(sk_merger *merger, sk_merger_peer *peer, uint8_t kind, uint64_t after);
void sk_merger_stop_answering(sk_merger *merger, sk_merger_peer *peer);

// Cancels stalled answers. Returns true if our own request has timed out; the protocol must then abandon it.
bool sk_merger_sync_tick(sk_merger *merger);
sk_ns sk_merger_sync_deadline(const sk_merger *merger);

// ---- report.c: who has seen what ----

void sk_merger_changed(sk_merger *merger);     // V has grown: schedules a report
void sk_merger_report_soon(sk_merger *merger); // even if V is as reported
bool sk_merger_report_due(sk_merger *merger);  // if true, V counts as reported
// Completes and sends a report; the protocol sets the kind and its own fields. It leaves once all of V is durable,
// because peers discard what every member has reported.
void sk_merger_report(sk_merger *merger, sk_node_id to, sk_merger_message *message);
void sk_merger_on_report(sk_merger *merger, sk_merger_peer *peer, const sk_merger_message *report, bool exact);
// If the peer knows more of our current life than we do (we run from a backup), returns the life that our next one must
// exceed; otherwise 0.
uint64_t sk_merger_outlived(sk_merger *merger, const sk_merger_peer *peer);
// Counts equal vectors with different digests and schedules a repair. exact: neither side has a change under way.
void sk_merger_compare(sk_merger *merger, sk_merger_peer *peer, bool exact);
// Whether the peer's last report had our V, but other data.
bool sk_merger_differs(const sk_merger *merger, const sk_merger_peer *peer);
bool sk_merger_is_repairing(const sk_merger *merger, const sk_merger_peer *peer); // it differs, and repairs are left
// Raises the base to what all members have seen. The protocol decides when that is safe.
void sk_merger_settle(sk_merger *merger);

#endif
