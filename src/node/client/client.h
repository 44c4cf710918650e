// Client connections. Every request gets a *slot*, and replies leave in slot order, whichever is ready first. This room
// knows nothing about spaces or commands: the rooms above open slots and fill them.
//
//   connection.c   opening and freeing a client, its gates, the memory it holds
//   dialect.h      the language that a connection speaks
//   slots.c        replies in order
//   output.c       the end of a turn: hands replies to the host, resumes input, closes connections
//   quota.c        how processor time is divided among clients
//   wait.h         commands that reply later, and pushed messages
//   interest.h     who wants to hear about which key or channel
//   credential.h   whether its login still counts
//   places.h       which login has how many connections
//   spare.h        who gets a place on a full node
//   rights.h       a connection's user; MONITOR
//   statistics.h, slow_log.h, latency_events.h   for INFO, LATENCY and SLOWLOG
//
// A client whose connection has gone lives on, without a handle, until its last slot is completed. So whoever holds an
// open slot holds a valid client, and must not use the client after completing the slot.
#ifndef SK_NODE_CLIENT_CLIENT_H
#define SK_NODE_CLIENT_CLIENT_H

#include "base/hash.h"
#include "base/list.h"
#include "base/ring.h"
#include "node/catalogue/kind.h"
#include "node/client/future.h"
#include "node/client/latency_events.h"
#include "node/client/places.h"
#include "node/client/slow_log.h"
#include "node/client/statistics.h"
#include "node/client/used_spaces.h"
#include "node/env/env.h"
#include "node/observe/tracer.h"
#include "node/users/users.h"
#include "redis/request.h"

typedef struct sk_client sk_client;
typedef struct sk_dialect sk_dialect;
typedef struct sk_gate sk_gate;
typedef struct sk_wait sk_wait;

// ---- Gates ----
//
//     request --> rights --> subscriber --> tracking --> transaction --> runs
//                    |           |                            |
//                 NOPERM     only PING ...                  QUEUED
//
// A gate is a state of the connection that intercepts requests. Embed sk_gate in a struct that holds that state. It
// lasts until it is replaced, the connection ends, or RESET.

enum sk_gate_kind { SK_GATE_SUBSCRIBER, SK_GATE_TRACKING, SK_GATE_TRANSACTION, SK_GATES };

typedef struct sk_gate_ops {
    // True: the gate has answered the request in `reply`. A request that it lets pass may be shown to it again, if it
    // had to wait. One without a command is invalid, and gets its error unless a gate answers it.
    bool (*keeps)(sk_gate *gate, sk_client *client, const sk_request *request, sk_reply *reply);
    // The transaction gate only: makes the client's reply from a space's answer. It may remove the gate.
    void (*answer)(sk_gate *gate, sk_client *client, sk_slice answer, sk_reply *reply);
    void (*close)(sk_gate *gate); // frees it
} sk_gate_ops;

struct sk_gate {
    const sk_gate_ops *ops;
    size_t memory; // bytes it holds, counted as its client's
};

// ---- Waits: see wait.h ----

enum sk_wait_result { SK_WAIT_ON, SK_WAIT_DONE, SK_WAIT_HANDED };

typedef struct sk_wait_ops {
    // Appends one whole reply, or nothing; only a wait that works in slices may leave its reply unfinished. `late`: the
    // deadline has come, so it must end now or set a later deadline.
    enum sk_wait_result (*poll)(sk_wait *wait, sk_reply *reply, bool late);
    void (*close)(sk_wait *wait); // frees it: once, however it ended
} sk_wait_ops;

// When a wait is polled, besides at its start and its deadline.
enum sk_wait_when {
    SK_WAIT_TOLD,  // when one of its topics changes, or after sk_wait_look
    SK_WAIT_TURNS, // in every turn; only for waits that few clients have at a time
    // as often as the client's quota allows, to make a long reply in pieces
    SK_WAIT_SLICES,
};

struct sk_wait {
    const sk_wait_ops *ops;
    sk_ns deadline; // SK_NEVER: none
    enum sk_wait_when when;
    size_t memory; // bytes it holds, counted as its client's
    // Private to this room.
    sk_client *client;
    uint64_t slot;
    bool replied;      // it has appended something
    sk_list interests; // of sk_interest
};

// The table of interest.h.
typedef struct sk_interests {
    sk_hash_key key;
    sk_list *buckets;
    size_t bucket_count; // a power of two, or 0
    size_t count;
} sk_interests;

// ---- A client ----

typedef struct sk_reply_slot {
    sk_buffer reply;           // only used if the reply is ready before those in front of it
    const sk_command *command; // for the statistics; NULL: none ran
    sk_ns since;
    sk_buffer key_prefix; // to put before the keys that the reply names; nearly always empty
    char *audited;        // client->audited, of its request; nearly always NULL
    bool done, silent;
    bool placed; // a read that is ordered behind writes
    bool is_script;
    bool locked;        // it waits for a lock (commit/locked.h)
    bool once;          // the command's own reply comes second in the answer (redis/keyspace/once.h)
    uint32_t receivers; // of a PUBLISH: its reply, in place of SK_REPLY_PUBLISHED
} sk_reply_slot;

// What a space answers to PUBLISH. Replicas do not know the subscribers, so the client's node counts them.
#define SK_REPLY_PUBLISHED ":0\r\n"

// A request for a space, from when it is routed until it has a reply.
typedef struct sk_task {
    sk_client *client; // NULL: nobody waits for the reply
    uint64_t slot;
    sk_ns deadline;
    uint64_t routing; // the catalogue version that it was routed by; 0: irrelevant
    sk_slice command; // as sk_command_encode writes it. A queue that keeps a task owns a copy
    sk_caller caller;
    uint8_t resp;
    bool tentative;    // a read that also sees blocks that are not final
    sk_future *future; // gets the reply in place of a client (client/future.h), or NULL
    uint32_t space;    // only set while it is in its client's queue, or waits for a lock
} sk_task;

typedef struct sk_quota {
    uint64_t round, taken; // units of work used in that round
} sk_quota;

enum { SK_DIALECTS_MAX = 4 };

// All clients of a node.
typedef struct sk_clients {
    sk_env *env;
    sk_users *users;
    struct {
        const sk_dialect *dialect;
        void *room;
    } spoken[SK_DIALECTS_MAX];
    sk_list list;
    uint32_t count;
    uint32_t extra_count; // of those, how many need no place
    sk_places places;
    uint64_t next_id;
    sk_list dirty;     // have output, or are to be closed or resumed
    sk_list later;     // likewise, but they are many, so a turn takes only some
    sk_list working;   // have a wait to poll in this turn, or queued reads
    sk_list idle;      // have a wait that sleeps until a change or its deadline
    sk_ns idle_until;  // no later than the earliest of those deadlines
    sk_list blocked;   // their next request waits for room in a space
    sk_list held;      // their next request waits for the catalogue, or for the end of a pause
    sk_ns held_until;  // when they are all resumed
    sk_ns pause_until; // CLIENT PAUSE; 0: none
    bool pause_all;    // not only writes
    sk_interests interests;
    uint64_t round, round_work; // quota.c
    uint64_t input_work[2]; // of that, for requests: [1] of clients that were called from the line, [0] of the others
    sk_list line;           // their input waits for a later round
    size_t memory;          // held by all clients together, with what several of them share
    sk_buffer silent;       // takes replies that nobody will read

    uint64_t connections, rejected, shed; // for INFO; shed: closed for holding too much memory
    sk_statistics statistics;
    sk_tracer *tracer; // NULL: tracing is off
    sk_slow_log slow_log;
    sk_latency_events latency;
    sk_list monitors;
    const sk_command *monitor_row; // the command that they need the right for
} sk_clients;

enum {
    SK_CLIENT_OUTPUT_SOFT_MAX = 1024 * 1024, // with more unread output than this, a client's input waits
    SK_CLIENT_OUTPUT_KEPT = 16 * 1024,       // capacity that an empty output buffer may keep
    SK_CLIENT_OUTPUT_SMALL = 64,
};

enum sk_client_reply_mode { SK_REPLY_ON, SK_REPLY_OFF, SK_REPLY_SKIP }; // SKIP: only the next reply

// Whether a client wants a MOVING push before this node stops, and with another node's address in it.
enum sk_maintenance { SK_MAINTENANCE_OFF, SK_MAINTENANCE_ADDRESS, SK_MAINTENANCE_NO_ADDRESS, SK_MAINTENANCE_TOLD };

typedef struct sk_client_names {
    char name[SK_CLIENT_NAME_MAX];
    char library[SK_CLIENT_NAME_MAX], library_version[SK_CLIENT_NAME_MAX];
} sk_client_names;

// What a connection has logged in with. See credential.h.
typedef struct sk_credential {
    uint64_t certificate; // that it has shown: when that was issued, in ms, or else its machine's tag; 0: none
    uint32_t version;     // of the users, when the login was last found to count
    uint8_t kind;         // enum sk_credential_kind
    bool is_machine;      // the certificate is a machine's saved login
    bool is_encrypted;    // the connection has TLS
} sk_credential;

// A client of a `slotless` dialect is allocated only up to the end of the text in `address`, and has none of the fields
// behind that. So code that goes through all clients asks sk_client_has_slots before it uses one of those.
struct sk_client {
    sk_env *env;
    sk_clients *all;
    const sk_dialect *dialect;
    sk_node_host *host; // takes its output: the node's, unless a room has opened it for itself
    void *handle;       // the host's; NULL: gone
    void *connection;   // a slotless dialect's own state
    uint64_t id;
    sk_ns opened, active;
    sk_caller caller;
    sk_credential credential;
    sk_quota quota;
    sk_buffer out;
    bool draining;       // the host has not written all of `out` yet
    bool closing;        // close once all is written
    bool stalled;        // input waits: until the slots are empty, half of them are, or `out` has gone
    bool paced;          // its dialect has more to send once `out` has gone
    bool flushed_later;  // `dirty` is in all->later
    bool resume;         // tell the host in this turn
    bool needs_no_place; // clients-max does not apply to it
    bool is_local_spare; // the host has given it one of the spare places that are this machine's own
    bool login_required; // with the next four: see admission.h
    bool foreign_authority;
    const char *anonymous, *admitted;
    char *certified;
    sk_list link;  // all->list
    sk_list dirty; // all->dirty
    sk_client_place place;
    size_t input_left; // bytes of input that wait at the host
    size_t memory;     // its part of all->memory
    char address[SK_ADDRESS_SIZE_MAX];

    // ---- Only if sk_client_has_slots ----

    uint8_t resp;
    uint32_t selected; // the number that SELECT chose
    uint32_t bound;    // that space's id, or SK_SPACE_UNMADE; 0: the routed view
    bool unsettled;    // that space was not open yet, or is the default one as 1 by a catalogue that may be old
    bool redirects;    // CLIENT CAPA redirect
    bool reads_here;   // READONLY
    sk_ns held_since;  // of its next request (router/databases.h); 0: it is not held
    enum sk_reads_mode read_mode;
    uint32_t staleness_ms; // READMODE bounded: a linearizable read may be so far behind (pending/reads.h); else 0
    enum sk_client_reply_mode reply_mode;
    sk_used_spaces used;      // the spaces that its session tokens cover
    sk_used_spaces written;   // other spaces that it has written to. WAIT covers both lists
    sk_ns unconfirmed;        // its first write that a failover could lose, and that WAIT has to answer for; 0: none
    bool answered_for;        // WAIT has done so, and the next write takes its place
    uint32_t tries;           // how often its open requests have been routed again
    sk_ns retried_at;         // when a request that had found a key locked was last sent again
    sk_gate *gates[SK_GATES]; // NULL: open
    const sk_command *last_command;

    sk_buffer *reply_in; // the buffer and offset of the reply being made
    size_t reply_from;
    size_t unhurried;    // while `out` has no more bytes than this, it waits for the open slot's reply
    sk_buffer pushes;    // wait while it is `writing`
    bool writing;        // the last reply in `out` is unfinished
    bool hung_up;        // the other side has closed its end
    bool left_write;     // and was answered for a write that had no place in the log yet (pending/proposals.h)
    size_t stalled_at;   // open slots when it stalled
    sk_ns blocked_since; // since when its next request has found the space full; 0: it has not
    uint32_t blocked_by; // that space
    sk_list working;     // all->working or all->idle
    sk_list blocked;     // all->blocked
    sk_list line;        // all->line
    bool called;         // from that line, and not served since

    // Slots: requests without a reply yet, oldest first.
    sk_ring slots;
    uint64_t slot_first; // number of the oldest
    size_t held;         // bytes of finished replies that wait for earlier ones
    bool flooded;        // too much unread output: drop the rest and close it
    uint32_t space;      // the space of all open slots
    uint32_t publishing; // if that is the system space: they are messages without a log entry, for this space
    bool ordered;        // the open slots go through the log; else they are plain reads
    bool exclusive;      // nothing else may start until the open slots are answered
    // Open reads that are ordered behind writes. They cannot wait for a quota, so the limit adapts to their cost.
    size_t placed, placed_max;
    uint8_t scripts, quick_scripts; // under way; and how many in a row were answered quickly (router/admit.c)
    size_t ahead;                   // bytes that the open writes may add to a value (router/admit.c)
    sk_wait *wait;                  // of the only slot; NULL: none
    sk_ring queued_reads;           // of sk_task: they wait for a later round (quota.c)

    // Last, so that the fields that every request uses share few cache lines.
    sk_list held_link;      // all->held
    uint64_t confirmation;  // that its held request needs; 0: none
    sk_list monitor;        // all->monitors
    sk_buffer audited;      // for the audit record of the next slot's request: user and command, each with a NUL
    sk_client_names *names; // NULL: it has given none. See sk_client_names_of
    enum sk_maintenance maintenance;
    bool wants_rdb;      // REPLCONF rdb-only
    max_align_t state[]; // the dialect's
};

enum sk_turned_away { SK_TURNED_AWAY_FULL, SK_TURNED_AWAY_DENIED };

// See dialect.h.
struct sk_dialect {
    size_t state_size;
    // Its clients open no slots, and have no waits, gates or `state`. It writes to `out`, and ends a stall, by itself.
    bool slotless;
    bool mostly_silent; // its clients are many and say little, so a small output buffer is not kept
    // Sets up the zeroed state. `room` is what sk_clients_speak was given for this dialect, or NULL.
    void (*open)(sk_client *client, void *room);
    // Takes what it can of `input`, and returns how much that was. If it leaves whole requests it sets
    // client->stalled, and later client->resume. It keeps client->input_left and the memory count current.
    size_t (*receive)(sk_client *client, sk_slice input);
    size_t (*memory)(const sk_client *client); // bytes that the state has allocated
    // Optional. Bytes that it holds together with others. The dialect counts them in all->memory itself, once.
    // Never 0 while it subscribes to something, which is how spare.c knows a listener.
    size_t (*shared)(const sk_client *client);
    // Appends to client->out that the connection is closed for holding too much memory.
    void (*farewell)(sk_client *client, const char *why);
    // Optional. Closes the connection for want of a place, and notes the refusal.
    void (*dismiss)(sk_client *client, const char *why);
    // Appends the last words to a connection that does not become a client.
    void (*turn_away)(sk_buffer *out, enum sk_turned_away reason, const char *why);
    // Frees the state. The connection has ended and its slots are complete, or the node closes.
    void (*close)(sk_client *client);
};

static inline bool sk_client_has_slots(const sk_client *client)
{
    return !client->dialect->slotless;
}

void sk_clients_init(sk_clients *clients, sk_env *env, sk_users *users);
void sk_clients_deinit(sk_clients *clients); // frees every client

// NULL: too many, or stopping.
sk_client *sk_client_open(sk_clients *clients, const sk_dialect *dialect, void *handle, const char *address);
// The same, however many there are. The caller has a bound of its own.
sk_client *sk_client_open_extra(sk_clients *clients, const sk_dialect *dialect, void *handle, const char *address);
// NULL: none that has slots, is connected and is not being closed.
sk_client *sk_clients_find(sk_clients *clients, uint64_t id);
void sk_client_free(sk_client *client);
void sk_client_touch(sk_client *client);                                           // flush it at the end of the turn
void sk_client_touch_later(sk_client *client);                                     // or of a turn soon after
void sk_client_close(sk_client *client);                                           // once its replies are written
void sk_client_set_gate(sk_client *client, enum sk_gate_kind kind, sk_gate *gate); // closes the old one; NULL: none
void sk_wait_end(sk_client *client);            // closes its wait, if any; the slot stays open
void sk_client_memory_count(sk_client *client); // call when its buffers have grown or shrunk
void sk_client_memory_forget(sk_client *client);
const sk_client_names *sk_client_names_of(const sk_client *client);
sk_client_names *sk_client_names_own(sk_client *client); // to change them

// ---- Slots ----

uint64_t sk_client_open_slot(sk_client *client, const sk_command *command);
sk_reply_slot *sk_client_slot(const sk_client *client, uint64_t slot);
// Append exactly one RESP value to this buffer, then complete the slot.
sk_buffer *sk_client_reply_at(sk_client *client, uint64_t slot);
void sk_client_audit(const sk_client *client, const char *audited, sk_slice reply); // writes that record
void sk_client_complete(sk_client *client, uint64_t slot);
void sk_client_answer(sk_client *client, uint64_t slot, sk_slice reply); // both at once
// Answers a request without running it; `command` (or NULL) counts as rejected. False: the request must come again
// later.
bool sk_client_refuse(sk_client *client, const sk_command *command, const sk_buffer *refusal);
// For a request that cannot start yet, because of `space`. The users and the level are the system space's.
// True: it must come again, after sk_client_unblock. False: it has waited for request-timeout.
bool sk_client_block(sk_client *client, uint32_t space);
void sk_client_unblock(sk_client *client);
// For a request that waits for something else. It comes again after sk_clients_release, at the latest at `until`.
void sk_client_hold(sk_client *client, sk_ns until);
void sk_client_waited(sk_client *client, uint64_t slot);      // the time so far does not count as latency
bool sk_client_hears(const sk_client *client, uint64_t slot); // will anybody read this reply?
bool sk_client_idle(const sk_client *client);                 // no slot is open
bool sk_client_is_behind(const sk_client *client);            // too much output is unread: make no more for now
void sk_client_reconsider(sk_client *client);                 // resumes stalled input if there is room again
void sk_client_reply_too_large(const sk_client *client, sk_buffer *out);

// ---- Quotas ----

void sk_quota_take(sk_client *client, uint64_t units);
bool sk_quota_is_left(const sk_client *client);
bool sk_quota_all_taken(const sk_clients *clients);
void sk_quota_begin_round(sk_clients *clients);
void sk_quota_join_line(sk_client *client);                   // stalls it until it is called
void sk_quota_call_line(sk_clients *clients);                 // resumes those whose turn it is
bool sk_quota_may_run(const sk_client *client);               // may a read of this client run now?
bool sk_quota_is_held_up(const sk_client *client);            // its queued reads wait until replies have left
void sk_quota_queue(const sk_task *read, uint32_t space);     // keeps a copy for a later round
bool sk_quota_next(sk_client *client, sk_task *out);          // takes the oldest queued read; free it with sk_task_free
void sk_client_learn_cost(sk_client *client, uint64_t units); // adapts placed_max to what a read has cost
// Returns the count to which the caller adds the work of this client's input. NULL: it waits in the line.
uint64_t *sk_quota_admit_input(sk_client *client);

// ---- Tasks ----

sk_task sk_task_copy(const sk_task *task); // with its own copy of the command
void sk_task_free(sk_task *task);          // frees such a copy and forgets the client

// ---- Output ----

bool sk_clients_crowd(const sk_clients *clients);                // they hold more than clients_memory_max together
void sk_clients_shed(sk_clients *clients);                       // closes the largest clients until the rest fit
void sk_clients_shed_programs(sk_clients *clients, size_t kept); // likewise, of programs' large connections alone
void sk_clients_release(sk_clients *clients);
void sk_clients_flush(sk_clients *clients);
sk_ns sk_clients_deadline(const sk_clients *clients);
void sk_client_may_lose_write(sk_client *client); // it begins one, in a space whose failovers may lose it
void sk_client_drained(sk_client *client);        // the host has written all of `out`
void sk_client_gone(sk_client *client);           // the connection has ended; may free the client

#define SK_ERR_OVERTAKING "TRYAGAIN an earlier write of this connection still waits: certainly not applied, try again"
// Before the node writes on the client's behalf. True: that could overtake a write of the client, so answer with this
// error. The client is being closed, since its next commands may rely on this one.
bool sk_client_close_if_overtaking(sk_client *client);

#endif
