// What reaches a client later than its request was taken: replies that have to wait, and messages that it did not ask
// for now.
//
// WAITS. A command that has no reply yet (WAIT, SESSION USE, a long KEYS; likewise BLPOP, XREAD BLOCK, a lock) begins a
// wait, and returns:
//
//     typedef struct pop { sk_wait wait; ... } pop;             what it has to remember; freed by its `close`
//     sk_interests_add(&node->interests, &pop->wait, topic);    what must change before it is worth asking again
//     sk_wait_begin(&pop->wait, call->client, call->slot);
//
//                        +--------- ON: a topic of it has changed, or its deadline has come ---------+
//                        v                                                                           |
//     begin --(end of the turn)--> poll: is it there? --+--------------------------------------------+
//                                                       +--> DONE: the reply has been appended, and leaves
//                                                       +--> HANDED: somebody else answers the slot (a space it was submitted to)
//
// Its client runs nothing else meanwhile, however much it sends. When the connection ends, or CLIENT KILL ends it,
// `close` is all that is heard.
//
// PUSHES. sk_client_push gives a client a message of its own: what it subscribed to, a key that it had read and that
// has changed. It never lands inside a reply: it leaves at once when none is being written, else behind that one. Who
// does not read is closed, as with replies, once more than client-output-max waits for it.
//
// TOPICS. What changes has a name: a key of a space, a channel. Whoever is interested is found by it: a wait, to be
// asked again; or a client without a wait, which is to be sent something. Whoever makes the change says so once, and
// looks for them:
//
//     for (sk_interest *one = NULL; (one = sk_interests_next(interests, &topic, one));) sk_client_push(one->client, message);
//
// Keys that change in an ordered space are told by the node itself (sk_waits_told). Nothing is kept, and nothing done,
// for topics that interest nobody.
#ifndef SK_NODE_CLIENT_WAIT_H
#define SK_NODE_CLIENT_WAIT_H

#include "base/hash.h"
#include "base/list.h"
#include "base/time.h"
#include "redis/resp.h"

typedef struct sk_client sk_client;
typedef struct sk_node sk_node;
typedef struct sk_wait sk_wait;

// ---- Waits ----

enum sk_wait_result { SK_WAIT_ON, SK_WAIT_DONE, SK_WAIT_HANDED };

typedef struct sk_wait_ops {
    // Is it there? `late`: the deadline has come, and it must be DONE (with nil, an error, a count) or HANDED now.
    // Appends one whole reply, or nothing; only one that works in slices may leave its reply unfinished.
    enum sk_wait_result (*poll)(sk_wait *wait, sk_reply *reply, bool late);
    void (*close)(sk_wait *wait); // frees it: once, however it ended
} sk_wait_ops;

// When it is asked, besides at its beginning and its deadline.
enum sk_wait_when {
    SK_WAIT_TOLD,  // when a topic of it has changed, or sk_wait_look says so
    SK_WAIT_TURNS, // in every turn: what it waits for has no topic. Not for waits that many clients have at a time
    // as often as its client's share of time allows (share.h): it is not idle, but makes a long reply piece by piece
    SK_WAIT_SLICES,
};

struct sk_wait {
    const sk_wait_ops *ops;
    sk_ns deadline; // SK_NEVER: none
    enum sk_wait_when when;
    // From here on the room's own.
    sk_client *client;
    uint64_t slot;
    bool replied;      // it has appended something
    sk_list interests; // of sk_interest
};

// Zeroed before; ops, deadline and when set. Interests may be added before or later.
void sk_wait_init(sk_wait *wait, const sk_wait_ops *ops, enum sk_wait_when when, sk_ns deadline);
void sk_wait_begin(sk_wait *wait, sk_client *client, uint64_t slot);
void sk_wait_look(sk_wait *wait);     // it is asked at the end of this turn
void sk_wait_poll(sk_client *client); // asks the client's own
// The client has no wait any more. The slot stays as it is.
void sk_wait_end(sk_client *client);

// Of all clients: those whose deadline has come are asked in this turn. The next deadline, or earlier.
void sk_waits_due(sk_node *node);
sk_ns sk_waits_deadline(const sk_node *node);

// ---- Pushes ----

// One whole value (redis/resp.h, sk_reply_push), in the client's version of RESP.
void sk_client_push(sk_client *client, sk_slice message);

// ---- Topics ----

enum sk_topic_kind {
    SK_TOPIC_KEY,     // a key of a space, as that knows it
    SK_TOPIC_SPACE,   // a whole space (FLUSHDB); no name
    SK_TOPIC_CHANNEL, // of publish and subscribe; space 0
};

typedef struct sk_topic {
    enum sk_topic_kind kind;
    uint32_t space;
    sk_slice name;
} sk_topic;

typedef struct sk_interest {
    sk_client *client;
    sk_wait *wait; // NULL: none is to be asked
    sk_list link;  // of the table
    sk_list own;   // of whoever is interested
    enum sk_topic_kind kind;
    uint32_t space;
    uint64_t hash;
    size_t size;
    uint8_t name[];
} sk_interest;

typedef struct sk_interests {
    sk_hash_key key;
    sk_list *buckets;
    size_t bucket_count; // a power of two, or 0
    size_t count;
    size_t in_keys; // those that SK_TOPIC_KEY and SK_TOPIC_SPACE are told for
} sk_interests;

void sk_interests_init(sk_interests *interests, uint64_t seed);
void sk_interests_deinit(sk_interests *interests); // all have been dropped
// Of a wait, until it ends.
void sk_interests_add_wait(sk_interests *interests, sk_wait *wait, const sk_topic *topic);
// Of a client, until `own`, a list of its own, is dropped. False: it is interested already.
bool sk_interests_add(sk_interests *interests, sk_client *client, sk_list *own, const sk_topic *topic);
void sk_interests_drop_one(sk_interests *interests, sk_interest *one);
void sk_interests_drop(sk_interests *interests, sk_list *own);
// The next one behind `after` (NULL: the first); NULL: there are no more.
sk_interest *sk_interests_next(const sk_interests *interests, const sk_topic *topic, const sk_interest *after);
// A topic has changed: all waits for it are asked at the end of this turn.
void sk_waits_told(const sk_interests *interests, const sk_topic *topic);

#endif
