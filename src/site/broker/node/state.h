// The state of the broker on one node, and of its connections. mqtt.h has the map of this room.
#ifndef SK_SITE_BROKER_NODE_STATE_H
#define SK_SITE_BROKER_NODE_STATE_H

#include "mqtt/packet.h"
#include "mqtt/trie.h"
#include "node/access/login.h"
#include "node/engine/engine.h"
#include "site/broker/node/port_limits.h"
#include "node/notify/subscribers.h"
#include "site/broker/state/publish.h"

typedef struct sk_broker sk_broker;

enum { SK_MQTT_TURNS = 61, SK_MQTT_ALIASES_SENT = 16 };

//     NEW --CONNECT--> ADMITTING --+--> CLAIMING (no session row) --+--> OPEN --> CLOSED
//                                  '--> CONNECTING <--> CONTENDING -'
enum sk_mqtt_phase {
    SK_MQTT_NEW,
    SK_MQTT_ADMITTING,  // waits for its login, or for this node to be attached
    SK_MQTT_CLAIMING,   // its id is on the direct lane
    SK_MQTT_CONNECTING, // its CONNECT is in the log
    SK_MQTT_CONTENDING, // waits for the session's owner to leave
    SK_MQTT_OPEN,
    SK_MQTT_CLOSED,
};

typedef struct sk_mqtt_sender {
    sk_ring queue;                 // what waits for the window, or for the client to read (items.h)
    sk_ring inflight;              // open deliveries, in the order of sending
    sk_ring *later;                // walks that wait for deferred messages; NULL: none
    struct sk_mqtt_cursor *cursor; // of the backlog at the head of `queue`; NULL: it has not begun
    size_t shared_bytes;           // of the copies in `queue`
    size_t own_bytes;              // of walks, and of the deliveries' topics
    uint64_t loaded, arrivals;     // the broker's sequence and arrivals when it took over its session
    uint64_t sent;                 // the last sequence taken from the session's queues
    uint64_t maybe_sent;           // see sk_mqtt_session
    uint32_t packet_size_max;      // 0: any
    uint32_t unlogged;             // stored messages finished since progress was last logged for trimming
    uint32_t removals;             // of subscriptions
    uint16_t window, used;         // the client's Receive Maximum, and how much of it deliveries take
    uint16_t unsequenced;          // deliveries whose id does not follow from a sequence
    uint16_t next_id, free_ids;    // for those: from next_id on, so many are known to be free
    uint16_t last_found;           // index in `inflight`
    bool searched;                 // an answer was not for the first delivery
    bool logged_unsequenced;       // the logged progress lists one of them
    bool needs_commit;             // `held` has a step of QoS 2 that no logged progress shows yet
    uint8_t alias_max;             // of the topic aliases that it is sent
    uint32_t dropped;              // its part of sk_mqtt_counts'
    uint32_t commits;              // progress entries that `held` waits for
    size_t promised;               // the bytes of it that they release
    sk_buffer held;                // packets that must not leave yet
    sk_buffer *aliased;            // their topics, each behind a byte with its size; NULL: none yet
} sk_mqtt_sender;

// A write outside the log lane, or something else that a connection's answers wait for (writes.h).
typedef struct sk_mqtt_write_state {
    sk_future future;
    sk_list link;
    struct sk_mqtt_connection *from;
    struct sk_mqtt_write_state *before, *after; // of that connection
    sk_buffer answers;                          // that wait for it, and for those before it
    size_t size;
    bool needs_ack, retains, removes, linked, unawaited;
} sk_mqtt_write_state;

// Where a message is among those that this node has spooled.
typedef struct sk_mqtt_place {
    uint64_t boot, number;
} sk_mqtt_place;

// pace.h
typedef struct sk_mqtt_pace {
    uint64_t room;  // bytes left in this round
    uint64_t began; // the sequence when it began
    sk_ns again_at;
    sk_buffer next; // the OWNED row at which the look at the sessions goes on
    bool waits;     // for one of those before it
    sk_tree floors; // id -> the floor of a session that was behind, and since when it has that
} sk_mqtt_pace;

// unrouted.h
typedef struct sk_mqtt_unrouted {
    sk_buffer held;              // of each: varints for its number and space, the sized message
    uint64_t last, asked;        // numbers: the newest; the newest that the read is for, or 0
    uint64_t attachment, routes; // in which they came; the version of the routes that does not want them
    uint64_t spooled_bytes;      // since the node was last sure
    sk_future read;
    sk_list answered; // holds it once it is resolved
} sk_mqtt_unrouted;

// What a connection's messages have under way to links (links.h).
typedef struct sk_mqtt_publisher_links {
    uint64_t written_ahead; // the link that the message which is to be offered again has been written to
    sk_ns published_at;     // its last message of QoS 1 or 2
    uint32_t own, foreign;  // writes to the default space, and to others
    uint32_t held;          // those of them that are gathered while their acknowledgement waits
    bool holds, was_held;   // the present message's writes may be; one of them is
    bool paused;            // its input waits
    bool by_log;            // its last message for another space went through the log
    bool failed;            // a write has, so its later ones must not be done
} sk_mqtt_publisher_links;

typedef struct sk_mqtt_links {
    sk_list targets, answered;         // link_queue.h; the futures of theirs that are resolved
    sk_list single_answered;           // likewise, of writes that went alone
    sk_buffer failing;                 // ids of links whose last write met an obstacle
    sk_list pauses;                    // links.h
    sk_ns resume_at;                   // of the first of them
    sk_ns *paces;                      // NULL until a reading has no time
    sk_list awaited, forwarders, sent; // waiting.h; the futures of the forwarders that are resolved
    uint64_t content;                  // the hash of the table when it last looked
    sk_ns look_at;
    bool led;
    sk_buffer command, needs; // scratch
} sk_mqtt_links;

// Topics of mergeable spaces (merged.h).
typedef struct sk_mqtt_merged {
    sk_buffer spaces;   // their ids
    uint64_t layout;    // of the catalogue, when it last looked
    uint64_t links_for; // the routes whose links have been copied

    // spool.h. A message's place is spelled as the key that has its number.
    sk_tree spool;       // place -> its space in `meta`, and its key if that is another
    sk_tree reused;      // such a key -> the number, in `meta`
    sk_tree passed;      // another node -> the last place that this one has moved for it
    uint64_t spooled;    // the number of this node's last message
    uint64_t run;        // names this start of the node (site/broker/state/moved.h)
    sk_buffer free_keys; // their numbers
    sk_buffer moving;    // keys that are in this batch of this attachment's log lane
    uint64_t moving_attachment, moving_batch;
    sk_ns remove_at;   // when to remove them. 0: the batch is not complete; SK_NEVER: no (more) need
    uint32_t removing; // writes that do so
    bool removed;      // those have begun
    bool backlog;      // it is moved at the subscribers' pace
    sk_mqtt_pace pace;
    sk_mqtt_unrouted unrouted;

    // restate.h
    sk_tree told, mismatches;
    sk_ns restate_at;
    uint64_t restate_next; // index in `doubts`
    uint64_t restated_attachment, restated_batch;

    // received.h, replay.h, added.h
    sk_tree sessions, received, added;
    uint64_t tags;
    sk_list behind;
} sk_mqtt_merged;

// stall.h
typedef struct sk_mqtt_stall {
    bool stalled;
    uint64_t stalls;  // since the start
    uint64_t applied; // when it last looked
    sk_ns since;      // something has waited and nothing was applied; 0: not so
    sk_ns asked_at;   // 0: no read is under way
    sk_future read;
    sk_list answered; // holds it once it is resolved
} sk_mqtt_stall;

// A cut-off connection of a stored session (received.h).
typedef struct sk_mqtt_spool_reader {
    struct sk_mqtt_connection *connection;
    uint64_t session, generation;
    sk_buffer open;        // its deliveries that are not acknowledged
    sk_list behind;        // in merged.behind while replay.h has messages for it
    sk_mqtt_place at, end; // in the spool, meanwhile
    sk_buffer later;       // what was published meanwhile
} sk_mqtt_spool_reader;

// It outlives its client until no lane refers to it.
typedef struct sk_mqtt_connection {
    sk_broker *broker;
    sk_client *client; // NULL: closed
    enum sk_mqtt_phase phase;
    sk_mqtt_version version;
    bool stored;           // its session outlives it
    bool bridge;           // Mosquitto's: no echo, and retain as published
    bool assigned;         // we chose its id
    bool clean_disconnect; // its will is not to be published
    bool won;              // its CONNECT has taken effect, so its will is in the table or published
    bool loaded;           // its sender has its session's progress
    bool changing;         // a SUBSCRIBE or UNSUBSCRIBE is under way, and input waits
    bool cut_off;          // see cut_off.h
    bool holding;          // input waits for a lane
    bool may_all;          // topics
    bool enrolled;         // it has asked to be registered as a device
    bool has_read;         // since its CONNECT came, this node has caught up with the log
    bool will_refused;
    bool device_refused; // its login as a device, and NODE REFUSALS has that
    uint16_t keep_alive_s;
    uint32_t expiry_s;
    uint64_t publisher;  // sk_mqtt_publisher of its id
    uint64_t mark;       // deliver.c: the last message that matched,
    uint32_t match;      // and its last match for that
    uint32_t rights_for; // 1 + the version of the users by which `may_all` was found
    sk_mqtt_sender sender;

    uint64_t logged, direct; // the last batch in each lane with a message of it
    uint32_t references;     // by waiters, and 1 until it is reaped
    uint32_t unreleased_count;
    uint32_t retaining; // of its writes to other spaces
    sk_mqtt_write_state *last_write;
    sk_mqtt_publisher_links links;
    uint8_t *unreleased; // a bit for each packet id of QoS 2 that it has not released; NULL: none
    sk_buffer *aliases;  // NULL until it sets one
    size_t alias_bytes;
    sk_buffer filters;       // of sk_mqtt_filter_ref
    size_t filter_bytes;     // as if it shared none of them
    uint64_t share_deferred; // the last outgoing message of a group for it that had to wait
    uint64_t deferred;       // the last such outgoing message that it has published
    uint64_t work_until;     // budget.c: the last batch of the log lane with a step of it,
    uint32_t logged_work;    // and the work of those steps
    uint32_t subscribing;    // what its SUBSCRIBE will add to `filter_bytes`

    sk_slice id;         // owned
    uint64_t token;      // its client's id
    uint64_t generation; // of its session's row; 0: it has none
    uint64_t credential; // with which it has logged in as a device; 0: it has not
    uint64_t contended;  // the generation that it waits to end
    sk_mqtt_stamp claim;
    sk_ns since;       // in this phase
    sk_ns resumed_at;  // when its input last went on after a stall
    sk_ns yield_by;    // another node has asked for its session; 0: none has
    sk_buffer request; // the CONNECT, SUBSCRIBE or UNSUBSCRIBE that is under way; behind the latter two, their answers
    sk_buffer will;    // only if it is cut off; as the next two
    uint64_t last_packet_ms;      // wall time of its CONNECT or its last message
    sk_mqtt_spool_reader *reader; // NULL: it resumes no session
    sk_login *login;
    sk_mqtt_limits limits;
    sk_list link;     // broker->connections
    sk_list waiting;  // broker->waiting or ->closed
    sk_list sending;  // broker->sending
    sk_list progress; // broker->progressed or ->urgent
} sk_mqtt_connection;

// Of steps in the log lane, by estimate (cost.h).
typedef struct sk_mqtt_cost {
    uint64_t work;               // units of applying and delivering them
    uint64_t connecting;         // the part of that for CONNECT
    uint64_t retained, sessions; // bytes that they add to those quotas
} sk_mqtt_cost;

typedef struct sk_mqtt_batch {
    sk_list link;
    uint64_t number;
    sk_buffer bytes;
    sk_future future; // of the entry, or of a direct batch's read
    bool sealed;      // it takes no more
    bool awaited;     // the engine has the future
    bool resolved;
    // In the log.
    uint64_t actor; // the generation in its last AS step; UINT64_MAX: it needs one
    sk_mqtt_cost cost;
    size_t piggybacked; // bytes of messages that need no entry, but follow one that does
    // On the direct lane.
    bool reliable; // somebody is told that it has arrived everywhere
    bool needs_read;
    bool decided;
    bool unconfirmed;        // it is not reliable, and did not wait for all nodes
    uint64_t routes_version; // by which its first message needed no entry
    uint64_t fallback;       // the entry by which it falls back; 0: none
    sk_ns sent_at;
} sk_mqtt_batch;

typedef struct sk_mqtt_lane {
    sk_list batches; // oldest first
    sk_ring waiters; // of sk_mqtt_waiter; their batches ascend
    uint64_t last, completed;
    size_t bytes;
    sk_mqtt_cost cost; // of its batches
} sk_mqtt_lane;

// Messages that wait for a later turn (deliver.h).
typedef struct sk_mqtt_deferred {
    sk_ring messages;
    size_t bytes;
    uint64_t steps;
    uint64_t done; // the number of the last that has been delivered
} sk_mqtt_deferred;

// budget.h
typedef struct sk_mqtt_budget {
    int64_t steps;             // of delivering, spent in this turn
    uint64_t incurred;         // steps that all messages have caused so far, by estimate
    uint64_t round, long_work; // units of long packets in that round of the clients' quota
    uint64_t last_deferred;    // outgoing message
    bool wide;                 // the message that is being delivered has many subscribers
} sk_mqtt_budget;

// Another attached node.
typedef struct sk_mqtt_peer {
    uint64_t attachment;
    sk_node_id node;
    uint64_t first;     // of our batches that it was sent
    uint64_t confirmed; // of ours
    uint64_t delivered; // of its batches
    bool late;          // our batches do not wait for it
    bool confirm_due;   // we owe it a confirmation
    bool blocked;       // one of its frames waits for a fallback, and later ones with it
    bool has_saved;     // it has saved its retained messages since we attached
} sk_mqtt_peer;

typedef struct sk_mqtt_counts {
    uint64_t sockets, connections, refused, taken_over; // since the start
    uint64_t open_most;
    uint64_t packets_received, bytes_received, bytes_sent;
    uint64_t received, sent; // PUBLISH packets
    uint64_t payload_received, payload_sent;
    uint64_t answers, answer_bytes; // other packets sent
    uint64_t logged, fell_back;
    uint64_t dropped;         // for subscribers that read too slowly, or took no packet so large
    uint64_t batches_dropped; // direct ones, for a node that is far behind
    uint64_t unread;          // as sk_mqtt_totals has it, for links to other spaces
    uint64_t denied, retained_refused;
    uint64_t detachments;
} sk_mqtt_counts;

enum { SK_MQTT_LOADS = 9, SK_MQTT_LOAD_SPANS = 3 };

// Moving averages of some counts, for $SYS.
typedef struct sk_mqtt_loads {
    uint64_t second; // of the node's uptime, at the last sample
    uint64_t counts[SK_MQTT_LOADS];
    double per_minute[SK_MQTT_LOADS][SK_MQTT_LOAD_SPANS];
} sk_mqtt_loads;

enum sk_mqtt_verdict { SK_MQTT_NOT_MINE, SK_MQTT_UNDECIDED, SK_MQTT_DECIDED };

// The device registry's part (site/registry/node/devices.h). Each may be NULL.
typedef struct sk_mqtt_hooks {
    void *owner;
    // Asked before the users, and again while it is undecided. Then `*user` has the rights of the client; 0: it is
    // refused.
    enum sk_mqtt_verdict (*log_in)(void *owner, sk_mqtt_connection *connection, const sk_mqtt_connect *connect,
                                   uint32_t *user);
    void (*presence)(void *owner, const sk_mqtt_connection *connection, bool connected);
    bool (*owns)(void *owner, const sk_mqtt_connection *device, bool writes, sk_slice topic);
    bool (*wants)(void *owner, const sk_mqtt_message *message); // in the log
    void (*record)(void *owner, const sk_mqtt_record *record);  // SK_MQTT_EVENT_DEVICE, SK_MQTT_DIRECT_HEARD
} sk_mqtt_hooks;

struct sk_broker {
    sk_env *env;
    const sk_mqtt_config *config;
    sk_members *members;
    sk_engines *engines;
    sk_access *access;
    sk_subscribers *channels;
    sk_space *home; // the default space; NULL on a witness
    sk_keyspace *keyspace;
    sk_mqtt_hooks hooks;

    bool on;                // it has a port, or has had a client
    bool stopping, leaving; // it is told to; it has begun to
    sk_ns leave_by;
    uint64_t attachment; // 0: not attached
    uint64_t given_up;   // an earlier attachment that is still listed
    uint64_t token;      // of the last ATTACH
    uint64_t snapshots;  // installed, when it last looked
    sk_ns attached_at, led_at, leading_since, watch_at;
    sk_future control; // of an entry that attaches or expels
    bool controlling;

    sk_buffer events;       // from the key space
    sk_mqtt_totals totals;  // as of the last event
    uint64_t links;         // as of then
    uint64_t content;       // the hash of the table then
    bool level_wanted;      // by a waiting connection whose login is right
    bool changed;           // since the waiting connections were looked at
    uint32_t users_version; // when it last looked at them
    uint64_t tick;          // the logical clock of stamps
    sk_mqtt_lane log, direct;
    uint64_t unconfirmed;      // a completed direct batch that a late node may still get; 0: the log has said so
    sk_list resolved, orphans; // futures; batches of an earlier attachment whose futures the engine still has
    sk_mqtt_peer *peers;
    size_t peer_count;
    sk_list frames; // that wait for their turn
    bool used;      // since this node started, some node has had an MQTT client
    size_t frame_bytes;

    sk_list connections;
    sk_list waiting;    // ADMITTING, CONTENDING, or about to yield
    sk_list closed;     // to be reaped
    sk_list sending;    // their queue can go on, or waits only for the client to read
    sk_list progressed; // have progress to log at `progress_at`
    sk_list urgent;     // likewise, at once
    sk_ns progress_at, sweep_at, save_at, status_at, waiting_at;
    sk_tree_garbage garbage;
    sk_mqtt_trie trie;
    size_t filter_bytes, trie_counted; // subscriptions.c
    uint64_t numbered;                 // numbers outgoing messages, subscriptions and walks
    sk_mqtt_deferred deferred;
    sk_mqtt_budget budget;
    sk_ns linger_until; // connection.c
    size_t linger_bytes;
    size_t open_count, subscription_count, status_filters;
    sk_mqtt_local local;
    sk_ns recent_until; // recent.h
    size_t recent_bytes;
    sk_mqtt_merged merged;
    sk_mqtt_stall stall;
    sk_list writes, written; // all; the futures of those that are resolved
    size_t write_bytes;
    uint64_t arrivals;       // of overlaid messages
    uint64_t overlay_growth; // bytes by which they exceed their rows
    sk_mqtt_links linking;
    uint64_t mark;
    uint32_t turns[SK_MQTT_TURNS]; // of groups at QoS 0, by their number

    sk_mqtt_counts counts;
    sk_mqtt_loads loads;
    sk_buffer link_reports; // link_reports.h
    sk_ns link_reports_at;
    sk_ns dropping_until; // the queues have lost a message lately
    sk_mqtt_last_routes last_routes;
    sk_buffer encoded, properties, routes, key, matched, matches, targets, options; // scratch
};

static inline uint64_t sk_broker_now_ms(const sk_broker *broker)
{
    return sk_space_clock_now(&broker->home->clock);
}

// With one member nothing can happen elsewhere, so there is nobody to tell or ask.
static inline bool sk_broker_is_alone(const sk_broker *broker)
{
    return broker->members->count == 1;
}

static inline sk_mqtt_stamp sk_broker_stamp(sk_broker *broker)
{
    enum { NODE_BITS = 8, COUNT_BITS = 12 };
    uint64_t by_clock = sk_broker_now_ms(broker) << COUNT_BITS, by_count = (broker->tick >> NODE_BITS) + 1;
    broker->tick = (by_clock > by_count ? by_clock : by_count) << NODE_BITS | (broker->env->identity.node & 0xff);
    return (sk_mqtt_stamp){broker->totals.sequence, broker->tick};
}

#endif
