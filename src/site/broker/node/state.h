// The state of the broker on one node, and of its connections. mqtt.h has the map of this folder.
//
// Each file has its own member of sk_broker, which the others only read. test/lint/50-broker-state.py checks that.
#ifndef SK_SITE_BROKER_NODE_STATE_H
#define SK_SITE_BROKER_NODE_STATE_H

#include "mqtt/packet.h"
#include "mqtt/trie.h"
#include "node/access/login.h"
#include "node/engine/engine.h"
#include "site/broker/node/port_limits.h"
#include "node/notify/subscribers.h"
#include "site/broker/state/link_write.h"
#include "site/broker/state/publish.h"
#include "site/series/format/account.h"

typedef struct sk_broker sk_broker;

enum { SK_MQTT_TURNS = 61, SK_MQTT_ALIASES_SENT = 16 };

// ---- A connection ----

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

// The broker as the sender of PUBLISH packets to one client (sender.h).
typedef struct sk_mqtt_sender {
    sk_ring queue;                 // items that wait for the window, or for the client to read (items.h)
    sk_ring inflight;              // unacknowledged deliveries, in the order of sending
    sk_ring *later;                // walks that wait for deferred messages; NULL: none
    struct sk_mqtt_cursor *cursor; // reads the backlog at the head of `queue`; NULL: it has not begun
    size_t shared_bytes;           // the size of the copies in `queue`
    size_t own_bytes;              // the size of walks, and of the topics in `inflight`
    uint64_t loaded, arrivals;     // the broker's sequence and the overlay's arrivals when the session was taken over
    uint64_t sent;                 // the last sequence taken from the session's queues
    uint64_t maybe_sent;           // the last sequence that an earlier connection may have sent
    uint32_t packet_size_max;      // the client's Maximum Packet Size; 0: any
    uint32_t unlogged;             // stored messages finished since progress was last logged for trimming
    uint32_t removals;             // how often the client has unsubscribed
    uint16_t window, used;         // the client's Receive Maximum, and how much of it deliveries take
    uint16_t unsequenced;          // deliveries whose packet id does not follow from a sequence
    uint16_t next_id, free_ids;    // packet ids for those: from next_id on, so many are known to be free
    uint16_t last_found;           // an index in `inflight`
    bool searched;                 // an acknowledgement was not for the oldest delivery
    bool logged_unsequenced;       // the logged progress lists such a delivery
    bool needs_commit;             // `held` has a packet that no logged progress shows yet
    bool window_filled;            // retained messages have waited for the window since `queue` was last empty
    uint8_t alias_max;             // the Topic Alias Maximum for messages to the client
    uint32_t dropped;              // messages that this client has lost
    uint32_t commits;              // progress entries that `held` waits for
    size_t promised;               // the bytes of `held` that those entries will release
    sk_buffer held;                // packets that must not leave yet
    sk_buffer *aliased;            // the topics that have an alias, each behind a byte with its size; NULL: none yet
} sk_mqtt_sender;

// A write outside the log lane, or something else that a connection's acknowledgements wait for (writes.h).
typedef struct sk_mqtt_write_state {
    sk_future future;
    sk_list link;
    struct sk_mqtt_connection *from;
    struct sk_mqtt_write_state *before, *after; // that connection's neighbouring writes
    sk_buffer answers;                          // acknowledgements that wait for this write and the earlier ones
    size_t size;
    bool needs_ack, retains, removes, linked, unawaited, subscribes; // the flags of its sk_mqtt_write_spec
} sk_mqtt_write_state;

// What a connection's messages have under way to links (links.h).
typedef struct sk_mqtt_publisher_links {
    uint64_t written_ahead; // the link that already has the message which is to be offered again
    sk_ns published_at;     // the time of the last message of QoS 1 or 2
    uint32_t own, foreign;  // writes to the default space, and to others
    uint32_t held;          // writes that are gathered while their acknowledgement waits
    bool holds, was_held;   // the present message's writes may be gathered; one of them is
    bool paused;            // the connection's input waits
    bool by_log;            // the last message for another space went through the log
    bool failed;            // a write has failed, so the later ones must not be done
} sk_mqtt_publisher_links;

// Where a message is among those that this node has spooled.
typedef struct sk_mqtt_place {
    uint64_t boot, number;
} sk_mqtt_place;

// A cut-off connection of a stored session (received.h).
typedef struct sk_mqtt_spool_reader {
    struct sk_mqtt_connection *connection;
    uint64_t session, generation;
    sk_buffer open;        // deliveries that are not acknowledged
    sk_list behind;        // a link in broker->replaying, while the spool has messages for it
    sk_mqtt_place at, end; // the part of the spool that is left to replay
    sk_buffer later;       // messages that were published during the replay
} sk_mqtt_spool_reader;

// The will of a connection that is cut off, and so has no row to keep it in.
typedef struct sk_mqtt_cut_off_will {
    sk_buffer message;
    uint64_t last_packet_ms; // the wall time of its CONNECT or its last message
} sk_mqtt_cut_off_will;

// It outlives its client until no lane refers to it. A site has thousands, so what few of them use is behind pointers.
typedef struct sk_mqtt_connection {
    sk_broker *broker;
    sk_client *client; // NULL: closed
    enum sk_mqtt_phase phase;
    sk_mqtt_version version;
    bool stored : 1;           // its session outlives it
    bool bridge : 1;           // the client is a Mosquitto bridge: No Local, and Retain As Published
    bool assigned : 1;         // we chose its client id
    bool clean_disconnect : 1; // its will is not to be published
    bool won : 1;              // its CONNECT has taken effect, so its will is in the table or published
    bool loaded : 1;           // its sender has its session's progress
    bool changing : 1;         // a SUBSCRIBE or UNSUBSCRIBE is under way, and input waits
    bool change_failed : 1;    // one of its writes has failed, and not for lack of room
    bool cut_off : 1;          // the node was detached when it accepted the connection (cut_off.h)
    bool holding : 1;          // input waits for a lane
    bool may_all : 1;          // its user may read and write all topics
    bool enrolled : 1;         // it has asked to be registered as a device
    bool has_read : 1;         // since its CONNECT came, this node has caught up with the log
    bool will_refused : 1;
    bool device_refused : 1; // its login as a device has failed, and NODE REFUSALS says so
    uint16_t keep_alive_s;
    uint32_t expiry_s;
    uint64_t publisher;   // sk_mqtt_publisher of its id
    uint64_t match_round; // deliver.c: the last round in which one of its filters matched
    uint32_t match;       // its last match in that round
    uint32_t rights_for;  // 1 + the version of the users by which `may_all` was found
    sk_mqtt_sender sender;

    uint64_t logged, direct; // the last batch in each lane with a message from this connection
    uint32_t references;     // one for each waiter and write, and one until it is reaped
    uint32_t unreleased_count;
    sk_mqtt_write_state *last_write;
    sk_mqtt_publisher_links links;
    uint8_t *unreleased; // a bit for each packet id of QoS 2 that it has not released; NULL: none
    sk_buffer *aliases;  // the topics of the client's aliases; NULL until it sets one
    size_t alias_bytes;
    sk_buffer filters;       // an array of sk_mqtt_filter_ref
    size_t filter_bytes;     // the memory of its filters, as if it shared none
    uint64_t share_deferred; // the number of the last deferred message that a group dealt to it
    uint64_t deferred;       // the number of the last deferred message that it published
    uint64_t work_until;     // budget.c: the last batch of the log lane with a step from this connection
    uint32_t logged_work;    // the work of those steps
    uint32_t subscribing;    // the bytes that its SUBSCRIBE will add to `filter_bytes`

    sk_slice id;         // the client id; owned
    uint64_t token;      // the number of its sk_client
    uint64_t generation; // the generation in its session's row; 0: it has no row
    uint64_t credential; // the device credential with which it has logged in; 0: none
    uint64_t contended;  // the generation that it waits to end
    sk_mqtt_stamp claim;
    sk_ns since;      // when this phase began
    sk_ns resumed_at; // when its input last went on after a stall
    sk_ns yield_by;   // when to give its session to another node that has asked; 0: none has
    // The CONNECT, SUBSCRIBE or UNSUBSCRIBE under way; behind the latter two, their answers. NULL: none.
    sk_buffer *request;
    sk_mqtt_cut_off_will *will;   // NULL: it has none, or is not cut off
    sk_buffer *last_word;         // an encoded message (last_word.h). NULL: none
    sk_mqtt_spool_reader *reader; // NULL: it resumes no session, or is not cut off
    sk_login *login;
    sk_mqtt_limits limits;
    uint32_t retaining; // its writes of retained messages to other spaces
    sk_list link;       // its link in broker->connections.all
    sk_list waiting;    // its link in broker->connections.waiting or .closed
    sk_list sending;    // its link in broker->sending
    sk_list progress;   // its link in broker->progress.unlogged or .urgent
} sk_mqtt_connection;

// ---- The lanes ----

// An estimate for steps in the log lane (cost.h).
typedef struct sk_mqtt_cost {
    uint64_t work;               // units of applying and delivering them
    uint64_t connecting;         // the part of that work which is for CONNECT
    uint64_t retained, sessions; // bytes that they add to those quotas
} sk_mqtt_cost;

typedef struct sk_mqtt_batch {
    sk_list link;
    uint64_t number;
    sk_buffer bytes;
    sk_future future; // the result of the entry, or of a direct batch's read
    bool sealed;      // it takes no more records
    bool awaited;     // the engine has the future
    bool resolved;
    sk_ns sent_at; // when it was sealed
    // In the log.
    uint64_t actor; // the generation in its last AS step; UINT64_MAX: it needs one
    sk_mqtt_cost cost;
    size_t piggybacked; // bytes of messages that need no entry, but follow one that does
    // On the direct lane.
    bool reliable; // somebody is told that it has arrived everywhere
    bool needs_read;
    bool decided;
    bool passes_queues;      // a message matches a queue, but seemed to have no keeper (keepers.h)
    bool unconfirmed;        // it is not reliable, and did not wait for all nodes
    uint64_t routes_version; // the routes by which its first message needed no entry
    uint64_t fallback;       // the entry that carries it through the log; 0: none
} sk_mqtt_batch;

typedef struct sk_mqtt_lane {
    sk_list batches;          // oldest first
    sk_ring waiters;          // sk_mqtt_waiter, in the order of their batches
    uint64_t last, completed; // numbers of batches
    size_t bytes;
    sk_mqtt_cost cost; // the sum of its batches' costs
    sk_ns send_at;     // of the log's open entry, while it has only readings that are gathered; 0: at once
} sk_mqtt_lane;

// Another attached node.
typedef struct sk_mqtt_peer {
    uint64_t attachment;
    sk_node_id node;
    uint64_t first, confirmed; // our batches: the first that it was sent, the last that it has confirmed
    uint64_t delivered;        // the last of its batches that we have delivered
    bool late;                 // our batches do not wait for it
    bool confirm_due;          // we owe it a confirmation
    bool blocked;              // one of its frames waits for a fallback, and later ones with it
    bool has_saved;            // it has logged its overlay since we attached
    uint32_t clients;          // as it has told us for rebalancing
    sk_ns told_at;             // 0: never
} sk_mqtt_peer;

typedef struct sk_mqtt_peers {
    sk_mqtt_peer *list;
    size_t count;
    sk_list frames; // their batches that wait for their turn
    size_t frame_bytes;
    uint64_t unconfirmed; // a completed batch of ours that a late node may still get; 0: the log has said so
} sk_mqtt_peers;

// ---- What each file keeps ----

typedef struct sk_mqtt_attachment {
    uint64_t id;                   // 0: this node is detached
    uint64_t given_up;             // an earlier attachment that is still listed
    uint64_t token;                // the token of the last ATTACH
    sk_ns since, led_at;           // when this node last attached; when it last had a leader
    sk_ns leading_since, watch_at; // for expelling: since when this node leads; when it looks next
    bool leaving;                  // it has begun to detach for good
    sk_ns leave_by;
    sk_future control;    // the result of an entry that attaches or expels
    bool controlling;     // the engine has that future
    sk_future withdrawal; // the result of an entry that ends this node's attachment and cannot wait for `control`
    bool withdrawing;     // the engine has that future
    sk_ns asked_at;       // when it last submitted an ATTACH
} sk_mqtt_attachment;

typedef struct sk_mqtt_stall {
    bool stalled;
    uint64_t stalls;  // how often it has stalled since the start
    uint64_t applied; // the applied position at the last look
    sk_ns since;      // since when something has waited and nothing was applied; 0: not so
    sk_ns moved_at;   // when the node last applied, or followed no leader
    sk_ns asked_at;   // 0: no read is under way
    sk_future read;
    sk_list answered; // holds `read` once it is resolved
} sk_mqtt_stall;

typedef struct sk_mqtt_rebalance {
    sk_ns look_at;
    sk_ns crowded_since, began; // when this node got too many clients; when it began to send them away. 0: not so
} sk_mqtt_rebalance;

typedef struct sk_mqtt_connections {
    sk_list all;
    sk_list waiting; // connections that are ADMITTING, CONTENDING, or about to yield
    sk_list closed;  // connections to be reaped
    size_t open_count;
    sk_ns sweep_at, waiting_at; // when to look at `all`, and at `waiting`
    sk_ns linger_until;         // the end of the period that `linger_bytes` counts
    size_t linger_bytes;        // output of closed connections that the host still writes
} sk_mqtt_connections;

typedef struct sk_mqtt_deferred {
    sk_ring messages; // outgoing messages that wait for a later turn
    size_t bytes;
    uint64_t steps;
    uint64_t done; // the number of the last message that has been delivered
} sk_mqtt_deferred;

typedef struct sk_mqtt_links {
    sk_list pauses;  // publishers whose input waits for a time
    sk_ns resume_at; // the end of the first pause
    sk_ns *paces;    // by a series' hash, the time that its readings have reached; NULL until one has no time
    sk_buffer needs; // scratch
    struct {         // the write that was last made of the present message
        uint64_t link, time_ms; // its link's number; 0: there is none
        sk_link_made made;
        sk_buffer command;
    } last;
    uint64_t doubtful_bytes; // taken while detached, though the old copy shows a key of the wrong type
} sk_mqtt_links;

typedef struct sk_mqtt_link_queues {
    sk_list targets;                   // a queue for each space
    sk_list answered, single_answered; // resolved futures: of entries, and of writes that went alone
    sk_buffer failing;                 // ids of links whose last write met an obstacle
} sk_mqtt_link_queues;

typedef struct sk_mqtt_waiting_writes {
    sk_list awaited;          // acknowledgements that wait for a queue
    sk_list forwarders, sent; // one for each queue to another space; their resolved futures
    uint64_t content;         // the hash of the table at the last look
    sk_ns look_at;
    bool led; // this node led the default space then
} sk_mqtt_waiting_writes;

// A message's place is spelled as the key that has its number.
typedef struct sk_mqtt_spool {
    sk_tree messages;    // place -> its space in `meta`, and its key if that is another
    sk_tree reused;      // such a key -> the number, in `meta`
    sk_tree passed;      // another node -> the last place that this one has moved for it
    uint64_t last;       // the number of this node's last message
    uint64_t run;        // names this start of the node (state/moved.h)
    sk_buffer free_keys; // the numbers of keys that may be used again
    sk_buffer moving;    // the keys that are in `moving_batch` of that attachment's log lane
    uint64_t moving_attachment, moving_batch;
    sk_ns remove_at;     // when to remove those keys. 0: the batch is not complete; SK_NEVER: no (more) need
    uint32_t removing;   // writes that remove them
    bool removed;        // those writes have begun
    sk_ns unmoved_since; // when the first message after this node's last move came; 0: none has
    bool backlog;        // the spool is moved at the subscribers' pace
    sk_buffer lone_runs; // see lone_times.h
    int64_t offset_ms;   // of its last stamp that was not lone, from the monotonic clock
    struct {
        sk_tree cursors;            // a node -> how far its messages have gone ahead in this attachment
        uint64_t attachment, batch; // of the last such steps
        bool has_more;
    } ahead;
} sk_mqtt_spool;

typedef struct sk_mqtt_pace {
    uint64_t room;  // bytes left in this round
    uint64_t began; // the sequence when the round began
    sk_ns since, asked_at, again_at;
    int64_t gain; // messages that this node has moved since then, less those that it has spooled
    // Queued messages between the slowest session and `began`: at this look, at most, and the greatest fall from that.
    uint64_t behind, most_behind, caught_up;
    bool has_given_up;
    sk_buffer next; // the OWNED row at which the look at the sessions goes on
    bool waits;     // a session before that row is behind
    sk_tree floors; // id -> the floor of a session that was behind, and since when it has that
} sk_mqtt_pace;

typedef struct sk_mqtt_unrouted {
    sk_buffer held;              // for each message: varints for its number and space, and its sized bytes
    uint64_t last, asked;        // numbers: the newest message; the newest that the read is for, or 0
    uint64_t attachment, routes; // the attachment in which they came; the version of the routes that do not want them
    uint64_t spooled_bytes;      // bytes spooled since the routes were last confirmed
    sk_future read;
    sk_list answered; // holds `read` once it is resolved
} sk_mqtt_unrouted;

typedef struct sk_mqtt_added {
    sk_tree all;                // its key in a mergeable space -> an addition
    sk_mqtt_trie filters;       // how many additions of QoS 1 or 2 have each
    sk_buffer handed;           // the keys of those that are in the log lane
    uint64_t attachment, batch; // of that attachment, up to this batch
} sk_mqtt_added;

typedef struct sk_mqtt_restate {
    sk_tree told;       // topic -> the retained message that was last moved into the log
    sk_tree mismatches; // topics that retain another one
    sk_ns due_at;
    uint64_t next;              // an index in `mismatches`
    uint64_t attachment, batch; // the entry with the last RESTATE
} sk_mqtt_restate;

enum { SK_MQTT_LOADS = 9, SK_MQTT_LOAD_SPANS = 3 };

typedef struct sk_mqtt_status {
    sk_ns due_at;                                         // when $SYS is next published
    uint64_t second;                                      // the node's uptime at the last sample
    uint64_t counts[SK_MQTT_LOADS];                       // the counters then
    double per_minute[SK_MQTT_LOADS][SK_MQTT_LOAD_SPANS]; // their moving averages
} sk_mqtt_status;

// ---- What all files share ----

typedef struct sk_mqtt_budget {
    int64_t steps;             // steps of delivering spent in this turn (budget.h)
    uint64_t incurred;         // steps that all messages have caused so far, by estimate
    uint64_t round, long_work; // a round of the clients' quota, and the units that long packets took in it
    uint64_t last_deferred;    // the number of the last deferred message
    bool wide;                 // the message that is being delivered has many subscribers
} sk_mqtt_budget;

// Since the start. status.c describes each.
typedef struct sk_mqtt_counts {
    uint64_t sockets, connections, refused, taken_over, open_most;
    uint64_t packets_received, bytes_received, bytes_sent;
    uint64_t received, sent; // PUBLISH packets
    uint64_t payload_received, payload_sent;
    uint64_t answers, answer_bytes;                                        // other packets sent
    uint64_t logged, fell_back, dropped, unread, denied, retained_refused; // messages
    uint64_t batches_dropped, detachments;
} sk_mqtt_counts;

enum sk_mqtt_verdict { SK_MQTT_NOT_MINE, SK_MQTT_UNDECIDED, SK_MQTT_DECIDED };

// The device registry's part (site/registry/node/devices.h). Each may be NULL.
typedef struct sk_mqtt_hooks {
    void *owner;
    // Asked before the users, and again while it is undecided. Then `*user` has the rights of the client; 0: it is
    // refused.
    enum sk_mqtt_verdict (*log_in)(void *owner, sk_mqtt_connection *connection, const sk_mqtt_connect *connect,
                                   uint32_t *user);
    // Asked after the users, who have given the client `*user` or 0. It may refuse the client its id in the same way.
    enum sk_mqtt_verdict (*check_id)(void *owner, sk_mqtt_connection *connection, uint32_t *user);
    void (*presence)(void *owner, const sk_mqtt_connection *connection, bool connected);
    // Before `presence`, if sk_mqtt_close ends an open connection.
    void (*closes)(void *owner, const sk_mqtt_connection *connection, sk_mqtt_reason reason, const char *why);
    bool (*owns)(void *owner, const sk_mqtt_connection *device, bool writes, sk_slice topic);
    bool (*wants)(void *owner, const sk_mqtt_message *message); // in the log
    // A client has published it, in whatever space. It is not retained yet.
    void (*hears)(void *owner, const sk_mqtt_connection *connection, const sk_mqtt_message *message);
    void (*record)(void *owner, const sk_mqtt_record *record); // SK_MQTT_EVENT_DEVICE, SK_MQTT_DIRECT_HEARD, _VISIT
} sk_mqtt_hooks;

struct sk_broker {
    // Set at the start.
    sk_env *env;
    const sk_mqtt_config *config;
    sk_members *members;
    sk_engines *engines;
    sk_access *access;
    sk_subscribers *channels;
    sk_space *home; // the default space; NULL on a witness
    sk_keyspace *keyspace;
    sk_mqtt_hooks hooks;

    // Any file may change these.
    bool on;                  // this node has an MQTT port, or has had a client
    bool used;                // since this node started, some node has had an MQTT client
    bool changed;             // something has happened since the waiting connections were looked at
    bool level_wanted;        // a waiting connection with a valid login needs a higher level
    uint64_t numbered;        // the last number given to an outgoing message, a subscription or a walk
    uint64_t tick;            // the logical clock of stamps
    sk_mqtt_lane log, direct; // through lanes.h
    sk_list resolved;         // the resolved futures of both lanes' batches, and those of `attachment`
    sk_mqtt_budget budget;
    sk_mqtt_counts counts;
    sk_mqtt_local local; // what the MQTT commands read
    sk_tree_garbage garbage;
    sk_mqtt_last_routes last_routes;
    sk_buffer encoded, properties, routes, key, options, command; // scratch

    // Only the files named may change these. broker.c makes and frees them all.
    bool stopping;                       // broker.c: the node has been told to stop
    sk_mqtt_totals totals;               // broker.c: the table's totals as of the last event
    uint64_t link_count;                 // broker.c: the links then
    bool has_rights;                     // broker.c: the table had a copy of the topic rules then
    bool has_former_ways;                // broker.c: and any of state/bypassed.h
    uint64_t checked_digest;             // broker.c: the digest of the tables that sk_broker_check last saw
    sk_mqtt_attachment attachment;       // attachment.c, and broker.c takes its future
    sk_mqtt_stall stall;                 // stall.c
    sk_mqtt_rebalance rebalance;         // rebalance.c
    sk_list orphans;                     // lanes.c: batches of an earlier attachment whose futures the engine has
    sk_mqtt_peers peers;                 // peers.c, and lanes.c logs what is unconfirmed
    sk_mqtt_connections connections;     // connect.c, connection.c
    uint32_t users_version;              // owner.c: the version of the users that it last looked at
    uint32_t round_robin[SK_MQTT_TURNS]; // publish.c: whose turn it is in each group at QoS 0
    sk_list sending;                     // sender.c: connections whose queue can go on once the client reads
    sk_mqtt_deferred deferred;           // deliver.c
    sk_buffer matched, matches, targets; // deliver.c: scratch
    uint64_t match_round;                // deliver.c: counts messages with several filters; recent.c draws on it
    sk_mqtt_links links;                 // links.c
    sk_mqtt_link_queues link_queues;     // link_queue.c
    sk_mqtt_waiting_writes waiting;      // waiting.c
    sk_mqtt_spool spool;                 // spool.c, and writes.c reports on removals
    sk_mqtt_pace pace;                   // pace.c
    sk_mqtt_unrouted unrouted;           // unrouted.c
    sk_mqtt_restate restate;             // restate_retained.c
    sk_mqtt_restate restate_ahead;       // restate_retained.c
    sk_mqtt_added added;                 // added_subscriptions.c
    sk_tree held_back;                   // held_back.c: command topics
    sk_list replaying;                   // replay.c: readers that are behind the spool
    sk_mqtt_status status;               // status.c
    struct {                             // broker.c, and attachment.c gives the key space its address
        sk_buffer records;               // the key space appends them
        uint64_t snapshots;              // how many the engine had installed at the last look
        uint64_t content;                // the hash of the table at the last event
        sk_ns dropping_until;            // until when to report that the queues have lost a message
    } events;
    struct {                      // progress.c
        sk_list unlogged, urgent; // connections whose progress is logged at `due_at`, and at once
        sk_ns due_at;
    } progress;
    struct { // subscriptions.c
        sk_mqtt_trie trie;
        size_t count, status_filters; // all subscriptions; distinct filters under $SYS
        size_t filter_bytes;          // the memory of the trie's values
        size_t counted;               // the bytes that have been added to the clients' memory
    } subscriptions;
    struct {               // deliver.c, and attachment.c cancels its save
        uint64_t arrivals; // counts the messages put into local.overlay
        uint64_t growth;   // bytes by which they exceed their rows
        sk_ns save_at;
    } overlay;
    struct {                   // writes.c, and link_queue.c resolves its own
        sk_list all, resolved; // sk_mqtt_write_state; the futures of those that are done
        size_t bytes;
    } writes;
    struct { // link_reports.c
        sk_buffer list;
        sk_ns due_at;
    } link_reports;
    struct {                // merged.c
        sk_buffer spaces;   // the ids of the mergeable spaces that have topics
        uint64_t layout;    // a hash of the catalogue at the last look
        uint64_t links_for; // a hash of the routes whose links have been copied
        uint64_t guess;     // what the expiries of retained messages were worked out by (expiry.h)
        int64_t offset_ms;
        bool shows_new_will; // since the last words were looked at (last_word.h)
    } merged;
    struct {                        // received.c
        sk_tree sessions, messages; // a note for each session; how often it has had each message
        uint64_t tags;              // the last tag that a note was given
    } received;
    struct {                          // accounts.c
        struct sk_mqtt_meter *meters; // NULL until a device or a login writes
        sk_ns report_at;              // no excess is reported before
        uint8_t room[SK_ACCOUNT_SIZE_MAX];
    } accounts;
    struct {         // recent.c
        sk_ns until; // SK_NEVER: no topics are noted
        size_t bytes;
    } recent;
};

static inline uint64_t sk_broker_now_ms(const sk_broker *broker)
{
    return sk_space_clock_now(&broker->home->clock);
}

// The bytes lie in the broker's scratch.
static inline sk_slice sk_broker_encode(sk_broker *broker, const sk_mqtt_message *message)
{
    sk_buffer_clear(&broker->encoded);
    sk_mqtt_message_write(&broker->encoded, message);
    return sk_buffer_slice(&broker->encoded);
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
