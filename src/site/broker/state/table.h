// The broker's replicated state: rows in one table of the default space (redis/keyspace/metadata.h), so that snapshots,
// digests, forks and backups have it. This folder changes it when entries are applied; site/broker/node reads it.
//
//   record.h    entries, events and the values of rows, as bytes
//   table.h     the rows, and a change in progress
//   route.h     who wants a topic
//   readers.h   which sessions may read it
//   queue.h     stored messages: queues, groups, trimming, the bound
//   flood.h     whose messages go first at that bound
//   publish.h   what a logged message does; retained messages
//   waiting.h   the links that it follows; with link_write.h and link_entry.h
//   session.h   connections, wills, subscriptions, progress
//   addition.h  subscriptions that a cut-off node has granted
//   revoke.h    what a change of the users does here
//   apply.h     an entry's steps, and what falls due
//
// One counter, the *sequence*, numbers messages, sessions, generations, queues and attachments. An *attachment* is the
// time for which a node serves MQTT without a gap. A message is stored once and is listed in one *queue* for each
// distinct filter that wants it, however many sessions *hold* that queue. Each session also has a queue of its own, for
// its share of shared subscriptions.
//
// Invariants (sk_mqtt_check): a message is listed as often as its references say, and at least once; the totals are the
// sums of the rows; a session has an OWNED row exactly while it has an attachment.
#ifndef SK_SITE_BROKER_STATE_TABLE_H
#define SK_SITE_BROKER_STATE_TABLE_H

#include "data/tree_near.h"
#include "redis/keyspace/data.h"
#include "site/broker/state/record.h"

// A key is the row's letter, none to two numbers (most significant byte first), and perhaps a name.
// clang-format off
enum sk_mqtt_row {
    //                                 key                  number                bytes
    SK_MQTT_ROW_TOTALS = 'C',       //                                            sk_mqtt_totals
    SK_MQTT_ROW_ATTACHMENT = 'N',   // attachment           its last entry        node, boot
    SK_MQTT_ROW_SESSION = 'S',      // id                                         sk_mqtt_session
    SK_MQTT_ROW_OWNED = 'O',        // attachment, id
    SK_MQTT_ROW_PROGRESS = 'P',     // session              floor                 sk_mqtt_progress
    SK_MQTT_ROW_UNRELEASED = 'U',   // session, packet id   the message's hash    the generation; both from level 4 on
    SK_MQTT_ROW_SUBSCRIPTION = 'B', // session, filter      queue, or 0           options
    SK_MQTT_ROW_WITHDRAWN = 'D',    // session, what        wall time             the generation; addition.h; level 6
    SK_MQTT_ROW_ROUTE = 'F',        // see route.h          queue or link
    SK_MQTT_ROW_HOLDER = 'H',       // queue, session       sequence at its start id, from level 4 on
    SK_MQTT_ROW_MEMBER = 'G',       // queue, session       options               id: connected members of a group
    SK_MQTT_ROW_TURN = 'W',         // queue                messages dealt out
    SK_MQTT_ROW_LISTED = 'I',       // queue, sequence      in a session's own queue: the group's queue or 0; options
    SK_MQTT_ROW_MESSAGE = 'M',      // sequence                                   message
    SK_MQTT_ROW_REFERENCES = 'K',   // sequence             how many, if above 1
    SK_MQTT_ROW_RETAINED = 'R',     // topic                stamp's sequence      its tick in 8 bytes, message
    SK_MQTT_ROW_RETAINER = 'Z',     // account              the weight of its retained messages; from level 5 on
    SK_MQTT_ROW_LINK_HEALTH = 'Y',  // sk_link_id           whether it fails      link_health.h
    SK_MQTT_ROW_LINK = 'L',         // link                 MAXLEN, RETENTION     its route's name; readings.h
    SK_MQTT_ROW_WAITING = 'Q',      // queue, sequence      the link's MAXLEN     waiting.h
    SK_MQTT_ROW_STUCK = 'J',        // queue                its last stuck row    waiting.h; level 6
    SK_MQTT_ROW_LAST_TIME = 'T',    // queue                its last time         distinct_time.h
    SK_MQTT_ROW_RIGHTS = 'X',       // see readers.h
    SK_MQTT_ROW_MOVED = 'V',        // node                                       ranges of numbers: moved.h
    SK_MQTT_ROW_AHEAD = 'E',        // run, last number     the first number      ahead.h; level 6
    SK_MQTT_ROW_BYPASSED = 's',     // series               since when            bypassed.h; level 6
    SK_MQTT_ROW_FORMER = 'w',       // a former way         when it was edited    likewise
    SK_MQTT_ROW_AGENDA = 'A',       // time, task, name. No letter may sort before this one
};
// clang-format on

// What is done when its time has come. The name is a client's id, or else a number.
enum sk_mqtt_task {
    SK_MQTT_TASK_DETACHED,
    SK_MQTT_TASK_DEAL,
    SK_MQTT_TASK_TRIM,
    SK_MQTT_TASK_WILL,
    SK_MQTT_TASK_SESSION,
    SK_MQTT_TASK_RETAINED,
    SK_MQTT_TASK_ABSENCE,      // extension.h
    SK_MQTT_TASK_ADOPT,        // extension.h
    SK_MQTT_TASK_RIGHTS,       // revoke.h
    SK_MQTT_TASK_ROLLOUT,      // extension.h; level 4
    SK_MQTT_TASK_ORDER,        // extension.h; level 5
    SK_MQTT_TASK_RETIRE,       // likewise
    SK_MQTT_TASK_OUTPUT,       // extension.h; level 6
    SK_MQTT_TASK_AVAILABILITY, // likewise
    SK_MQTT_TASK_UNFED,        // unfed.h; level 6
    SK_MQTT_TASK_UNHEARD,      // extension.h; level 6
    SK_MQTT_TASK_BYPASSED,     // bypassed.h; level 6
};

typedef struct sk_mqtt_totals {
    uint64_t sequence;
    uint64_t routes_version; // rises when a route is added
    uint64_t routes;
    uint64_t qos0_routes; // those that want QoS 0 too: groups and links
    uint64_t queued_bytes, retained_bytes;
    uint64_t dropped;       // from queues, for want of room, and below level 4 by links
    uint64_t unread;        // messages that gave a link to series no sample
    int64_t wall_offset_ms; // of the last entry, for what falls due without one
    // From level 4 on.
    uint64_t level;         // likewise; 0 until an entry of level 4 has come
    uint64_t waiting_bytes; // of linked writes that wait (waiting.h)
} sk_mqtt_totals;

enum { SK_MQTT_ROW_BYTES = 32 }; // what the totals count for a row besides its message

// ---- Reading. Results are borrowed until the table changes ----

static inline const sk_tree *sk_mqtt_table(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_MQTT];
}

typedef struct sk_mqtt_key {
    enum sk_mqtt_row row;
    uint8_t count; // of numbers
    uint64_t numbers[2];
    sk_slice name;
} sk_mqtt_key;

#define SK_MQTT_KEY(row_)         (&(sk_mqtt_key){.row = SK_MQTT_ROW_##row_})
#define SK_MQTT_KEY1(row_, a)     (&(sk_mqtt_key){.row = SK_MQTT_ROW_##row_, .count = 1, .numbers = {(a)}})
#define SK_MQTT_KEY2(row_, a, b)  (&(sk_mqtt_key){.row = SK_MQTT_ROW_##row_, .count = 2, .numbers = {(a), (b)}})
#define SK_MQTT_NAME(row_, n)     (&(sk_mqtt_key){.row = SK_MQTT_ROW_##row_, .name = (n)})
#define SK_MQTT_NAME1(row_, a, n) (&(sk_mqtt_key){.row = SK_MQTT_ROW_##row_, .count = 1, .numbers = {(a)}, .name = (n)})

bool sk_mqtt_get(const sk_keyspace *keyspace, const sk_mqtt_key *key, sk_value *out);
// Of the rows that begin with `prefix`, which has no name: how many there are, and the one at an index.
uint64_t sk_mqtt_count(const sk_keyspace *keyspace, const sk_mqtt_key *prefix);
bool sk_mqtt_at(const sk_keyspace *keyspace, const sk_mqtt_key *prefix, uint64_t index, sk_value *out);
uint64_t sk_mqtt_rank(const sk_keyspace *keyspace, const sk_mqtt_key *key); // rows before it

typedef struct sk_mqtt_scan {
    sk_tree_cursor cursor;
    uint8_t prefix[1 + 2 * 8];
    size_t prefix_size;
    sk_slice name;   // the row's key behind the prefix,
    uint64_t number; // and the number that this begins with, if it is long enough
    sk_value value;
} sk_mqtt_scan;

// Goes through the rows from `from` on that share its letter and its first `fixed` numbers.
void sk_mqtt_scan_begin(sk_mqtt_scan *scan, const sk_keyspace *keyspace, const sk_mqtt_key *from, unsigned fixed);
bool sk_mqtt_scan_next(sk_mqtt_scan *scan);
bool sk_mqtt_first(sk_mqtt_scan *scan, const sk_keyspace *keyspace, const sk_mqtt_key *from, unsigned fixed); // both
uint64_t sk_mqtt_key_number(const uint8_t *at);

static inline sk_mqtt_scan sk_mqtt_rows(const sk_keyspace *keyspace, const sk_mqtt_key *from, unsigned fixed)
{
    sk_mqtt_scan scan;
    sk_mqtt_scan_begin(&scan, keyspace, from, fixed);
    return scan;
}

static inline sk_mqtt_scan sk_mqtt_filters_of(const sk_keyspace *keyspace, uint64_t session)
{
    return sk_mqtt_rows(keyspace, SK_MQTT_KEY1(SUBSCRIPTION, session), 1);
}

static inline uint64_t sk_mqtt_value_number(const sk_value *value) // the varint that its bytes begin with
{
    sk_reader reader = sk_reader_make(value->bytes);
    return sk_read_varint(&reader);
}

sk_mqtt_totals sk_mqtt_totals_of(const sk_keyspace *keyspace);
bool sk_mqtt_session_get(const sk_keyspace *keyspace, sk_slice id, sk_mqtt_session *out);
// Queued messages, retained messages, and all the rest may each take this much.
uint64_t sk_mqtt_bytes_max(const sk_keyspace *keyspace);
uint64_t sk_mqtt_session_bytes(const sk_keyspace *keyspace, const sk_mqtt_totals *totals); // that rest
bool sk_mqtt_sessions_are_full(const sk_keyspace *keyspace, const sk_mqtt_totals *totals);

// ---- Changing ----

// The routes of the topic that was last looked up (route.h). Empty `topic` when they may have changed.
typedef struct sk_mqtt_last_routes {
    sk_buffer topic, found;
    sk_tree_guess guess;
} sk_mqtt_last_routes;

typedef struct sk_mqtt_change {
    sk_keyspace *keyspace;
    sk_mqtt_totals totals;
    sk_mqtt_last_routes routes;
    uint64_t group_bytes;                      // of messages that it has copied for groups
    bool all_may_read;                         // it has seen that there are no rights (readers.h)
    sk_tree_guess message, listed, unreleased; // where the last row of each of these kinds was
    sk_buffer value, key;                      // scratch
    sk_buffer link, command, reply;            // waiting.c's scratch
    sk_buffer for_extension;                   // topics and payloads that the registry has yet to see
} sk_mqtt_change;

void sk_mqtt_change_begin(sk_mqtt_change *change, sk_keyspace *keyspace);
// The same within an entry, whose clock and level it takes.
void sk_mqtt_change_begin_in(sk_mqtt_change *change, sk_keyspace *keyspace, const sk_command_context *context);
void sk_mqtt_change_end(sk_mqtt_change *change);
// Neither the key's name nor `bytes` may be borrowed from the table.
void sk_mqtt_put(sk_mqtt_change *change, const sk_mqtt_key *key, sk_slice bytes, uint64_t number);
void sk_mqtt_put_number(sk_mqtt_change *change, const sk_mqtt_key *key, uint64_t in_bytes, uint64_t number);
bool sk_mqtt_has(sk_mqtt_change *change, const sk_mqtt_key *key); // a put of that row then finds its place sooner
// Returns the size of the row's bytes; 0 if there was none.
size_t sk_mqtt_remove(sk_mqtt_change *change, const sk_mqtt_key *key);
// Removes the rows that have one of these ascending numbers behind `prefix`, which has at most one number and no name.
enum { SK_MQTT_SWEEP_MAX = 256 };
sk_metadata_removed sk_mqtt_sweep_rows(sk_mqtt_change *change, const sk_mqtt_key *prefix, const uint64_t *numbers,
                                       size_t count);
void sk_mqtt_tell(sk_mqtt_change *change, const sk_mqtt_record *event);
// Moves a task from one time to another; 0: none.
void sk_mqtt_plan(sk_mqtt_change *change, enum sk_mqtt_task task, sk_slice name, uint64_t from_ms, uint64_t to_ms);
void sk_mqtt_plan_now(sk_mqtt_change *change, enum sk_mqtt_task task, uint64_t number);

#endif
