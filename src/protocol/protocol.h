// The interface between a replication protocol and the node.
//
// A protocol is a deterministic state machine. Everything enters as an event, everything leaves as an effect; it has
// no socket, file, clock, random source, thread or log sink.
//
//              event (now, what happened)                      effect (what to do, and what must be on disk first)
//    node  ------------------------------>  step(replica)  ------------------------------>  node
//
// Records. A replica numbers its records 1, 2, 3, ... in the order of its persist effects, continuing after the last
// one recovered. The node writes them to the shared log in that order; `durable(n)` means that all up to n are on disk.
// A message or reply names the record that must be durable before it may leave (`after`; 0: at once).
//
// Positions. What a protocol orders has positions 1, 2, 3, ...; apply effects come in order of position, each
// exactly once since open (an installed snapshot skips forward). Position 0 is the empty state.
//
// Turns. The node feeds in all events of one loop iteration, then one tick to every replica whose deadline() has come.
// In that tick a protocol sends what it has batched, starts a read round, or campaigns.
//
// A submit ends in exactly one of:
//    apply carrying its request   committed; the node replies with the machine's result
//    refuse(SK_ENOTLEADER)        not ordered, and never will be
//    refuse(SK_EBUSY)             not ordered: a bounded queue is full
//    refuse(SK_EUNKNOWN)          the replica lost leadership meanwhile: it may still be ordered
//    answer                       a leaderless replica ran it inside step: the reply, and the record to wait for
// A read ends in query(request, position), emitted once `position` is applied, or in refuse(SK_ENOTLEADER or SK_EBUSY),
// after which it may be retried.
//
// Members. The node tells every replica, leader or not, which members are wanted: in the setup, and by an event when
// the list changes. An ordering protocol gets there by changes in its own log, and configuration() says how far it is.
// The configuration travels in snapshots as the bytes of seats(). Link events and messages must reach a replica from
// every linked node, in its configuration or not; and it may send to a node that is unknown or gone.
//
// Ownership: step borrows its event and copies what it keeps; effects and what they point to stay valid until the
// next step of the same replica.
#ifndef SK_PROTOCOL_PROTOCOL_H
#define SK_PROTOCOL_PROTOCOL_H

#include <stdbool.h>
#include "base/arena.h"
#include "base/bytes.h"
#include "base/error.h"
#include "base/time.h"
#include "protocol/machine.h"
#include "wire/record.h"

typedef uint32_t sk_node_id; // 1 ... SK_NODE_ID_MAX; 0 is nobody
enum { SK_NODE_ID_MAX = 255, SK_VOTERS_MAX = 9, SK_MEMBERS_MAX = 32 };

// Identifies a data directory: 64 random bits, drawn when it is created and again whenever it may be a copy. A node
// number is a *seat*, and only the directory that holds the seat may vote. 0: none.
typedef uint64_t sk_mark;

enum sk_member_role {
    SK_MEMBER_VOTER,   // a new one is a learner until it has caught up
    SK_MEMBER_LEARNER, // has the data, and no vote
    SK_MEMBER_WITNESS, // votes, and has no data. A directory is a witness for life (sk_setup.witness)
    SK_MEMBER_LEAVING, // to be removed. Keep it listed and linked until every space has settled without it
};

static inline bool sk_member_votes(enum sk_member_role role)
{
    return role == SK_MEMBER_VOTER || role == SK_MEMBER_WITNESS;
}

typedef struct sk_member {
    sk_node_id id;
    enum sk_member_role role;
    sk_mark mark; // the seat's first holder; 0: not decided yet. Later holders come by SK_EVENT_SEAT
    bool waits; // do not give it a vote yet. Only this node says so, and it tells the same version again when that ends
} sk_member;

// The wanted members: at most SK_MEMBERS_MAX, of which 1 to SK_VOTERS_MAX vote.
typedef struct sk_membership {
    uint64_t version; // rises with every change and means the same list on every node; 0: the founders
    const sk_member *list;
    size_t count;
    const uint8_t *removed; // a bit for each number up to SK_NODE_ID_MAX that is gone for good; NULL: none
    bool unsaved;           // a restart could forget this version. Mergeable replicas are told again once it cannot
} sk_membership;

// The members of one space, as committed and applied here. Empty on a witness, and on a joiner that has no log yet.
typedef struct sk_configuration {
    uint64_t version; // of the membership that it follows
    // It has reached that membership: all wanted voters vote, and leaving members are no longer needed.
    bool settled;
    bool joint; // between two sets of voters; the members of both are listed as voters
    sk_member list[SK_MEMBERS_MAX];
    size_t count;
} sk_configuration;

enum sk_campaign {
    SK_CAMPAIGN_FREELY,
    SK_CAMPAIGN_LAST,  // only after several election timeouts without a leader, or when leadership is transferred to it
    SK_CAMPAIGN_NEVER, // for a node that is stopping: if its log is the longest, the others may be unable to elect
};

// Local preferences. They never affect safety, and are not stored.
typedef struct sk_policy {
    enum sk_campaign campaign;
    // As leader, send this follower its entries only once per `lazy_interval`, as long as the others commit without it
    // and its own clients do not wait. 0: nobody.
    sk_node_id lazy;
    sk_ns lazy_interval;
} sk_policy;

#define SK_OPTION_SPREAD "spread" // the name of a label, over whose values the copies are spread

// What SPACE CREATE and SPACE ALTER gave as OPTION: names (in lower case) and values in turn. Borrowed.
typedef struct sk_space_options {
    const sk_slice *words;
    size_t count;
    uint64_t version; // of the space's record in the catalogue
} sk_space_options;

sk_slice sk_space_option(sk_space_options options, const char *name); // its value; data is NULL if it is absent

// ---- Commits from memory ----
//
// A protocol that `commits_from_memory` may commit a *reading* that no disk has yet. Such entries are *at risk* until
// disks have committed them too. If some may have been lost, the log goes on with a *gap entry*.

enum { SK_RISK_MAX = 4096 };  // bounds the sum of the weights of the readings at risk
enum { SK_GAP_ENTRY = 0xff }; // the one byte of that entry

static inline bool sk_is_gap_entry(sk_slice payload)
{
    return payload.size == 1 && payload.data[0] == SK_GAP_ENTRY;
}

typedef struct sk_syncing {
    uint32_t every_ms; // how long a leader lets readings wait for disks; 0: not at all
    bool troubled;     // our disk may not take what we hold back
    bool stopping;     // this process is about to end
    bool wanted;       // in a tick: somebody waits until nothing that is committed now is at risk
} sk_syncing;

// ---- Events ----

enum sk_event_kind {
    SK_EVENT_TICK,
    SK_EVENT_LINK,
    SK_EVENT_RECEIVE,
    SK_EVENT_SUBMIT,
    SK_EVENT_READ,
    // This node has just forwarded requests to the leader and waits for it.
    SK_EVENT_WAITING,
    SK_EVENT_DURABLE,
    SK_EVENT_RECORDS,
    SK_EVENT_SNAPSHOT_TAKEN,
    SK_EVENT_SNAPSHOT_RECEIVED,
    SK_EVENT_SNAPSHOT_SENT,
    SK_EVENT_SEAT,     // the cluster has assigned a seat; a leader records that in its log
    SK_EVENT_MEMBERS,  // the wanted members; a version older than one already told is ignored
    SK_EVENT_TRANSFER, // hand leadership over; ignored unless this replica leads an ordered space
    SK_EVENT_POLICY,
    SK_EVENT_OPTIONS, // the catalogue has changed; only for a protocol whose row has options
    // The end of SK_EFFECT_CONFIRM. If `confirmed`, this directory holds its seat, and the options last told are at
    // least as new as any that were committed before the effect.
    SK_EVENT_CONFIRMED,
};

typedef struct sk_event {
    enum sk_event_kind kind;
    sk_ns now;  // never less than in the event before
    bool eager; // clients of this node wait for what others write: a follower wants to hear of each commit at once
    // Tick and records only. Bit (id % 64): much waits in the link to that peer, which all spaces share.
    uint64_t crowded;
    // primary_backup only: the position of a peer's snapshot that is arriving, or on disk and not installed; 0: none.
    uint64_t snapshot_ahead;
    uint64_t cache_max; // raft only: bytes of applied entries that this space may keep in memory now; 0: no bound
    sk_syncing syncing;
    // Only leaderless replicas look at these.
    uint64_t wall_ms;   // the time of day, since 1970, as this node takes it to be
    uint32_t lead_ms;   // of a mergeable space: as in sk_command_context
    uint64_t later_ms;  // likewise
    uint64_t sure_ms;   // a lower bound on the time, by a majority of the members' clocks; 0: unknown
    uint64_t agreed_ms; // an upper bound, if a majority's clocks agree; else 0
    bool disk_behind;   // the disk has a backlog: avoid optional records
    union {
        struct { // the link to a peer came up or went down; a fresh round trip may come with `up` repeated
            sk_node_id peer;
            bool up;
            sk_mark mark;     // the directory at its other end, as long as it is up
            sk_ns round_trip; // 0: not measured
        } link;
        struct { // from: authenticated by the link; message: bytes from outside
            sk_node_id from;
            sk_slice message;
            // our messages to it from before this time are no longer in flight; 0: unknown
            sk_ns arrived;
        } receive;
        struct { // request: the node's own number for it, not 0, not reused while in flight
            uint64_t request;
            sk_slice command;
            uint64_t seed; // random seed, RESP version and level, for a leaderless replica's machine
            uint8_t resp, level;
            uint32_t weight;   // of a reading; 0: it is none
            sk_ns deadline;    // leaderless: nobody waits for the answer after this
            sk_node_id origin; // the node that answers the client once it has applied this; 0: none. Only a hint
        } submit;
        struct {
            uint64_t request;
        } read;
        struct { // all records up to `number` are on disk
            uint64_t number;
        } durable;
        struct {
            // The result of a fetch: one or more consecutive entries starting at `from`, or an error (SK_ECOMPACTED,
            // SK_ECORRUPT, SK_EIO).
            uint64_t from;
            const sk_record *list;
            size_t count;
            int error;
        } records;
        struct {
            // taken: a snapshot at `position` is durable, so entries up to it may be dropped.
            // received: a peer's snapshot is durable and the machine has been restored from it.
            // sent: the transfer to `peer` has ended; `ok` if the peer installed it.
            uint64_t position;
            uint64_t epoch;
            sk_node_id peer;
            bool ok;
            sk_slice seats;                 // received: the seats stored in the snapshot
            const struct sk_digest *digest; // taken, byzantine only: of the file, which has `size` bytes
            uint64_t size;
        } snapshot;
        struct {
            sk_node_id peer; // or ourselves
            sk_mark mark;
            uint32_t times; // how many directories held the seat before
        } seat;
        sk_membership members;
        // The leader serves on while `to` catches up, then steps down and has it campaign at once. If `to` has not
        // caught up in time, nothing changes. status.transferring is set meanwhile.
        struct {
            sk_node_id to; // 0: the first voter that is ready
            sk_ns within;  // 0: timing.election_max
        } transfer;
        sk_policy policy;
        sk_space_options options;
        bool confirmed;
    };
} sk_event;

// ---- Effects ----

enum sk_effect_kind {
    SK_EFFECT_SEND,
    SK_EFFECT_PERSIST,
    SK_EFFECT_FETCH,
    SK_EFFECT_APPLY,
    SK_EFFECT_QUERY,
    SK_EFFECT_REFUSE,
    SK_EFFECT_SNAPSHOT_WANTED,
    SK_EFFECT_SNAPSHOT_OFFERED,
    SK_EFFECT_ALTER,
    SK_EFFECT_STATUS,
    SK_EFFECT_ANSWER,
    SK_EFFECT_CONFIRM, // asks whether the space's options are the newest; one at a time
};

enum sk_send_class {
    SK_SEND_URGENT, // votes, heartbeats, read rounds: overtake bulk
    SK_SEND_BULK,
};

typedef struct sk_effect {
    enum sk_effect_kind kind;
    union {
        struct { // to == self is allowed: it comes back as receive once `after` is durable
            sk_node_id to;
            sk_slice message;
            uint64_t after; // the message is dropped if the link closes first
            enum sk_send_class class;
        } send;
        // within: how long the sync may be delayed (0: not at all). An effect whose `after` needs it ends the delay.
        struct {
            sk_record record;
            sk_ns within;
        } persist;
        struct { // entries [from, to], which are on disk; the first is no longer in memory
            uint64_t from;
            uint64_t to;
            size_t bytes; // it has use for so many at once, if that is more than a message holds
        } fetch;
        struct { // request 0: no local client waits; empty payload: only the position advances
            uint64_t position;
            uint64_t epoch;
            uint64_t request;
            sk_slice payload;
            uint64_t after;
        } apply;
        struct {
            uint64_t request;
            uint64_t position;
        } query;
        struct { // leader: where to retry; 0 if unknown
            uint64_t request;
            int why;
            sk_node_id leader;
        } refuse;
        struct {
            uint64_t request;
            sk_slice reply;
            uint64_t after;
        } answer;
        struct { // a peer needs more than the log holds: stream it the newest snapshot, which is at least `at_least`
            sk_node_id to;
            uint64_t at_least;
        } snapshot_offered;
        // Sets these options of the space, if its record still has their version. The request may be lost; success
        // shows in SK_EVENT_OPTIONS.
        sk_space_options alter;
        // snapshot_wanted has no fields: the log is long, take a snapshot when convenient.
        // status has none either: the leader, role, epoch, configuration or `transferring` has changed.
    };
} sk_effect;

// What a step produced. Owned by the caller, reused from step to step. Zero-initialised is valid.
typedef struct sk_effects {
    sk_effect *list;
    size_t count;
    size_t capacity;
    sk_arena arena; // messages and payloads built by the step
    bool sync;      // records that were allowed to wait (persist.within) must not wait any longer
} sk_effects;

sk_effect *sk_effects_add(sk_effects *out, enum sk_effect_kind kind); // the rest zeroed
void sk_effects_reset(sk_effects *out);
void sk_effects_deinit(sk_effects *out);

// ---- Setup, status ----

enum sk_role { SK_ROLE_FOLLOWER, SK_ROLE_CANDIDATE, SK_ROLE_LEADER, SK_ROLE_LEARNER, SK_ROLE_HALTED, SK_ROLE_WITNESS };

typedef struct sk_status {
    enum sk_role role;
    sk_node_id leader; // 0: none known
    uint64_t epoch;
    uint64_t first;       // first position still in the log
    uint64_t kept;        // keep entries from here on for a slow peer, if possible; 0: same as `first`
    uint64_t last;        // last position in the log
    uint64_t committed;   // last committed position
    uint64_t applied;     // emitted as apply
    uint64_t present;     // the others have committed this far, maybe beyond our log; UINT64_MAX: not known yet
    uint32_t at_risk;     // so many of the last committed entries are not known to be committed by disks
    bool counted;         // its memory may have counted for a commit, so after a crash it would be unsure
    bool unsure;          // it may have lost readings in a crash, and has not caught up with a leader since
    bool contradicted;    // it has applied readings that are lost, and has halted: the node must start again
    bool recovering;      // neither votes nor counts until a live leader has refilled it
    bool seated;          // this directory holds its seat, according to its own log
    bool witness_refuses; // it has no leader, and a witness denied it the vote when it last asked
    bool transferring;    // it leads, and is trying to hand over
    sk_ns disk_latency;   // recent time from a record to its being durable; 0: not measured
    // A random id drawn when the cluster was founded, the same on all replicas of the space; 0: not known yet.
    uint64_t founding;
    // Mergeable only: a peer's state is partly merged, so the machine must not be read or snapshotted.
    bool loading;
    bool unfinished; // mergeable only: the last submit that it took has not run to its end yet
    uint64_t slices; // of such submits, so far. Not every slice logs something
    // primary_backup only:
    bool remote;     // this node has no usable copy, so the leader runs its reads and sends all replies
    bool may_lose;   // a failover can lose acknowledged writes
    sk_ns lost_at;   // when this node last learnt of a failover that may have; SK_NEVER: it cannot tell yet
    uint32_t copies; // that are in sync
    const char *why; // why it is HALTED, recovering or unable to lead, static text; NULL otherwise
} sk_status;

typedef struct sk_peer_status {
    // Leader: the peer's log matches ours up to here. Mergeable: how many of our changes are durable on the peer (for
    // ourselves: how many we made).
    uint64_t matched;
    uint64_t held;    // leader: it has readings up to here in memory; may be less than `matched`
    sk_ns round_trip; // 0: not measured
    sk_ns heard;      // when it was last heard of; 0: never
    bool linked;
    uint64_t boot;      // its life, as last heard of (leader only); 0: not known
    bool recovering;    // leader: it has lost records and is not counted. Mergeable: a difference may be repaired yet
    sk_mark seat;       // the holder of its seat, by our log; 0: none, or the protocol has no seats
    uint32_t times;     // how many directories held the seat before
    bool vacant;        // our log has seats, and gives its seat to no directory
    uint8_t voter_sets; // a bit for each set of voters that it is in; a quorum is a majority of every set
    bool votes;         // by our log; also set for ourselves
    bool witness;       // likewise
    bool absent;        // writes commit without it, on the word of a witness or by the tie-break
    bool has_ours;      // mergeable: nothing that we hold would be lost to it if we left
    bool remote;        // it holds no copy of the space; also set for ourselves
    bool catching_up;   // leader: it has no vote, and is too far behind for one
} sk_peer_status;

typedef struct sk_limits {
    size_t window_bytes_max;     // log entries kept in memory
    size_t message_bytes_max;    // one message to a peer
    size_t inflight_bytes_max;   // sent to one peer and not yet acknowledged
    uint32_t inflight_count_max; // messages likewise
    uint32_t pending_max;        // submits and reads accepted and not yet ended
    uint64_t log_entries_max;    // more than these since the last snapshot: snapshot_wanted
    size_t log_bytes_max;        // likewise in bytes
} sk_limits;

typedef struct sk_timing {
    sk_ns heartbeat_active; // between a leader's messages while there is work
    sk_ns heartbeat_idle;   // the same when idle; each message says which applies
    sk_ns election_min;     // bounds of the election timeout, which runs from when the leader's next message was due
    sk_ns election_max;
} sk_timing;

// Leader leases. A majority promises not to elect anyone else for `length`. The leader serves linearizable reads
// locally for that long, less the possible clock drift.
typedef struct sk_lease {
    sk_ns length;       // 0: no leases, every read is confirmed by a round
    uint32_t drift_ppm; // the greatest rate error of any clock, in parts per million
} sk_lease;

// The snapshot found at start. The node replays the log's records through recover().
typedef struct sk_recovery {
    uint64_t snapshot_position; // 0: none
    uint64_t snapshot_epoch;
    sk_slice snapshot_seats; // what seats() had written into it
} sk_recovery;

typedef struct sk_setup {
    sk_node_id self;
    sk_mark mark;       // of the directory that holds this replica
    uint32_t times;     // mergeable: how many directories held our seat before
    const char *labels; // the node's (base/labels.h), which outlive the replica; NULL: none
    // The space's first configuration, the same on every replica that is given one; the log and the snapshot override
    // it. It need not include us. A replica that joins later may be given none, and then waits for a leader.
    const sk_member *members;
    size_t member_count;
    // The newest membership that the node knows; empty: the same as `members`. A joiner must be given one, so that it
    // does not take an old configuration in a partly received log for the whole cluster.
    sk_membership wanted;
    bool witness;   // keeps no entries, applies nothing and never leads
    bool standby;   // keeps the log, but leads only if nobody else can, and then hands over: a witness's system space
    bool tie_break; // of exactly two voters, the one with the lower number may go on alone
    uint64_t boot;
    uint64_t seed; // all randomness comes from here
    sk_limits limits;
    sk_timing timing;
    sk_lease lease;
    sk_recovery recovery;
    sk_space_options options; // empty if this node has lost its catalogue: then SK_EVENT_OPTIONS brings them
    // the preferred first leader of a new space: it campaigns early
    bool first_choice;
    sk_ns now;
    uint64_t wall_ms;             // as in events
    sk_machine *machine;          // a leaderless replica's, as restored from the snapshot; others have none
    const struct sk_trust *trust; // byzantine only. It outlives the replica, and its `problem` may end later
} sk_setup;

// Has another directory stood for this node since the space was created?
bool sk_setup_is_replacement(const sk_setup *setup);

// ---- The protocol ----

typedef struct sk_replica sk_replica;

enum sk_message_topic { SK_MESSAGE_DATA, SK_MESSAGE_ELECTION, SK_MESSAGE_HEARTBEAT, SK_MESSAGE_READ };

typedef struct sk_message_facts {
    enum sk_message_topic topic;
    bool votes; // its sender stands for election or grants a vote: forbidden to a replica that has lost its disk
} sk_message_facts;

// What traces and invariant checks need to know of a replica beyond its status.
typedef struct sk_replica_detail {
    uint64_t durable;     // the last position on its own disk
    bool precandidate;    // a candidate that has not raised its epoch yet
    uint64_t epoch_start; // a primary_backup leader's first entry
    // Leaderless protocols only:
    const sk_machine *machine;
    bool recorded;           // everything it has seen is in its records, up to status.last
    bool catching_up;        // it is part of the way through a peer's state
    uint64_t partial_merges; // pieces of peers' states that became readable before its version vector covered them
} sk_replica_detail;

// What a cache's replica would do with a key of its own accord.
typedef struct sk_key_rights {
    uint64_t epoch;
    bool reads, writes;
} sk_key_rights;

// One way to set up a space, for `skein space advise` and `script/bench spaces` to compare.
typedef struct sk_protocol_variant {
    const char *words; // for SPACE CREATE, after the protocol's name
    bool may_lose;     // answered writes can be lost with one node
    uint32_t nodes;    // if not 0, the words are followed by a list of so many nodes, such as 2,1
} sk_protocol_variant;

// A protocol's row: everything that code outside its folder knows about it.
// What holds the data of its spaces (node/catalogue/kind.h).
enum sk_machine_kind {
    SK_KIND_KEYS,      // commands are applied in one order
    SK_KIND_MERGEABLE, // sk_mergeable_ops
    SK_KIND_REGISTERS, // sk_register_ops
    SK_KIND_CACHE,     // sk_cache_ops
};

// Why a space of a protocol cannot do something, as parts of error replies. NULL: it can.
typedef struct sk_refusals {
    const char *group_durability, *no_durability; // "a NAME space ..."
    const char *local_reads;                      // "a node of a NAME space ..."
    const char *linearizable_reads;               // "a NAME space ..."
    const char *transactions;                     // "transactions need ..., which this space does not have"
    const char *vote;                             // in a transaction across spaces: "it cannot take part: ..."
    const char *leader;                           // a sentence; such a space has no terms either
    const char *chosen_leader;                    // "this node ..."
    const char *changed_limit;                    // "memory-max ..."
    const char *drop_without_force;               // a sentence
    const char *members_without_majority;         // "the space ...": a member is removed while most are away
    const char *removal_of_copy;                  // "move it first, with SPACE ALTER NAME ...": a member holds a copy
    bool messages; // it has no order that they could follow. No error: PUBLISH goes to the default space
} sk_refusals;

// Words that several protocols share.
#define SK_NOT_TAKEN \
    "-TRYAGAIN this node did not come to it within request-timeout: certainly not applied, try again\r\n"
#define SK_NO_LEADER "its protocol needs no leader"
#define SK_MUST_SYNC "must sync before it answers, or a power cut could lose committed writes. Use DURABILITY always"
#define SK_MUST_KEEP_VOTES \
    "without a disk would forget its votes in a power cut and could elect two leaders. Use DURABILITY always"
#define SK_REFUSALS_OF_MERGING                             \
    {.linearizable_reads = "has no total order of writes", \
     .transactions = "one order of all changes",           \
     .leader = SK_NO_LEADER,                               \
     .vote = "its nodes accept writes without asking each other, so it cannot lock a key"}

// What a connection's session token holds for a space that it has used (server/command/session.c).
enum sk_token_kind {
    SK_TOKEN_NONE,     // nothing: any node can wait for the connection's writes by itself
    SK_TOKEN_VECTOR,   // the machine's version vector
    SK_TOKEN_POSITION, // the epoch and position applied
};

typedef struct sk_protocol {
    const char *name;    // as in SPACE CREATE ... PROTOCOL name
    uint8_t number;      // in its records and snapshots on disk: 1 to 15, never reused
    uint8_t level;       // that a cluster needs for its spaces; 0: any
    const char *promise; // one line for SPACE INFO
    // Ends with NULL words. NULL: only the default options are compared.
    const sk_protocol_variant *variants;

    enum sk_machine_kind kind;
    enum sk_token_kind token;
    sk_refusals refuses;
    // The error reply for a request that timed out and was certainly not applied. NULL: it lacked a leader.
    const char *timed_out;
    const char *restore_note; // what a space needs after a restore; NULL: nothing
    const char *why_leader;   // how its leader comes about, if not by election

    // How it works, for the few files that drive a replica. Other code asks a field or a call above or below, or the
    // row of the space's kind.
    bool causal_order;   // of a mergeable protocol: nothing is shown before what it depends on
    bool primary_backup; // only some nodes hold a copy
    // Runs commands on its machine inside step, on every node, and merges what others ran (machine.h): submits end in
    // answers.
    bool mergeable;
    // It has no common log. Each node gives its requests to its own replica, once, and that one owns the machine.
    bool leaderless;
    // Leaderless, and each key has an order of its own. Reads of a key are submitted like writes; a read event
    // precedes a listing of keys. refuse(SK_EUNKNOWN) means that the submit's deadline has passed.
    bool per_key;
    // Not mergeable, and yet unable to carry the system and default spaces: its spaces come from SPACE CREATE.
    bool created_only;
    bool byzantine;                     // its members may lie, and the node believes none of them: see byzantine.h
    const struct sk_mining_ops *mining; // it orders by mining (mining.h); else NULL
    const char *writable;               // what a write needs, for SPACE INFO; NULL: a majority of the nodes

    // Its own options for SPACE CREATE and SPACE ALTER. All three are NULL if it has none.
    const char *const *options; // names in lower case, then NULL
    const char *options_help;   // continues "a NAME space " in an error reply
    // NULL if a space may have `all` these options, of which `given` are new. Else static text for an error reply.
    const char *(*options_refused)(sk_space_options all, sk_space_options given, bool created, sk_membership members);

    // A replica from the founding configuration and what recovery found. Never NULL.
    sk_replica *(*open)(const sk_setup *setup);
    void (*close)(sk_replica *replica);
    // One recovered record, in the order written, before start. Records already covered by the snapshot, or numbered
    // twice (written forward into a new segment), may come too.
    void (*recover)(sk_replica *replica, const sk_record *record);
    // Ends recovery; may produce effects like a step. `damaged`: the log has unhealed interior damage, so the replica
    // must not vote or be counted until it is refilled (docs/internals/raft.md, Damage).
    void (*start)(sk_replica *replica, sk_ns now, bool damaged, sk_effects *out);
    void (*step)(sk_replica *replica, const sk_event *event, sk_effects *out);
    // When it next wants a tick: a time, 0 for the end of this turn, SK_NEVER.
    sk_ns (*deadline)(const sk_replica *replica);
    // A hash of all state that matters.
    uint64_t (*fingerprint)(const sk_replica *replica);
    sk_status (*status)(const sk_replica *replica);
    // What is known of `peer`; zeros for a non-member. For ourselves only the seat is set.
    sk_peer_status (*peer_status)(const sk_replica *replica, sk_node_id peer);
    // A new leader may lack entries that others have applied, so one position can hold different entries in different
    // epochs. WAIT must heed sk_status.lost_at.
    bool failover_may_lose;
    bool commits_from_memory; // it heeds sk_syncing
    bool needs_no_majority;   // of disks, for a write
    bool has_chosen_holders;  // other members store nothing of the space
    // Why `peer` cannot be made the leader now, as "this node ..."; NULL: it can. May be NULL.
    const char *(*cannot_lead)(const sk_replica *replica, sk_node_id peer);
    // For WAIT on a node that does not lead: how many other nodes certainly hold a write that this one has answered.
    // NULL: the rest of a majority of the cluster's voters.
    uint32_t (*other_copies)(const sk_replica *replica);
    // Encodes the seats as of the applied position, for a snapshot. NULL if the protocol has no seats.
    void (*seats)(const sk_replica *replica, sk_buffer *out);
    void (*configuration)(const sk_replica *replica, sk_configuration *out); // NULL for a mergeable protocol
    // Byzantine only: the digest that this offered snapshot must have. NULL: refuse it.
    const struct sk_digest *(*vouched)(const sk_replica *replica, sk_node_id from, uint64_t position, uint64_t size);
    // Aborts if an invariant does not hold (verify builds run it after every step).
    void (*check)(const sk_replica *replica);
    sk_replica_detail (*detail)(const sk_replica *replica);
    sk_key_rights (*rights)(const sk_replica *replica, sk_ns now, sk_slice key); // SK_KIND_CACHE, for checks
    // Appends a short description of a message, or nothing if it is malformed. May be NULL.
    sk_message_facts (*describe)(sk_slice message, sk_buffer *text);
} sk_protocol;

// One leader checks and orders each request and keeps the space's clock, and the other nodes take its word. So the log
// holds one envelope an entry, and requests go to that leader, and again to its successor.
static inline bool sk_protocol_trusts_leader(const sk_protocol *protocol)
{
    return !protocol->leaderless && !protocol->byzantine;
}

// ---- The table of protocols (protocols.def) ----

// The protocol of the system space and the default space. Data directories depend on it.
#define SK_PROTOCOL_DEFAULT "raft"

size_t sk_protocol_count(void);
const sk_protocol *sk_protocol_at(size_t index);
// These return NULL if there is none. Names match in any case.
const sk_protocol *sk_protocol_named(sk_slice name);
const sk_protocol *sk_protocol_find(const char *name);
const sk_protocol *sk_protocol_numbered(unsigned number);
// False: it has no more. Every protocol has at least one.
bool sk_protocol_variant_at(const sk_protocol *protocol, size_t index, sk_protocol_variant *out);

#endif
