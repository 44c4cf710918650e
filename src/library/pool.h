// A handle: its settings, the nodes that it knows, and its slots. A slot is a connection with a ONCE client, and is lent
// to one call at a time. The slot after the last is that of the CAUSAL values.
//
// Invariants
//   1. `mutex` guards `failover`, `nodes`, `queue`, `lock_waits` and each slot's `lent`, and is never held during I/O.
//      The rest of a slot is its borrower's, and the rest of the handle does not change.
//   2. No slot is free while a call in `queue` could use it, so calls get theirs in the order in which they came.
#ifndef SK_LIBRARY_POOL_H
#define SK_LIBRARY_POOL_H

#include <pthread.h>
#include "library/channel.h"
#include "library/commands.h"
#include "library/retry.h"

enum { SK_PLAIN_SPACES = 4, SK_PLAIN_PREFIX_MAX = 64 };

// A connection's READMODE. Above these: bounded, by `mode - SK_MODE_BOUNDED` milliseconds.
enum { SK_MODE_DEFAULT, SK_MODE_LINEARIZABLE, SK_MODE_LOCAL, SK_MODE_BOUNDED };

typedef struct sk_known_node {
    sk_node_address address;
    uint64_t id; // from 1, and never used again: its index changes
} sk_known_node;

// What holds for a slot's connection, and is zeroed with a new one.
typedef struct sk_channel_state {
    uint64_t node, mode;
    sk_ns used_at;
    bool in_session;
    // Where ONCE has been refused lately, so that not every write pays for the question.
    sk_ns plain_until;
    struct {
        char prefix[SK_PLAIN_PREFIX_MAX];
        size_t size;
        sk_ns until;
    } plain[SK_PLAIN_SPACES];
} sk_channel_state;

typedef struct sk_pool_slot {
    bool lent;
    sk_channel channel;
    sk_channel_state state;
    char name[SK_UNIQUE_SIZE];
    sk_sender sender;
    skein_reply *token; // of the causal session, or NULL
} sk_pool_slot;

struct skein {
    skein_options options; // with texts of its own
    bool tls, pinned;
    sk_traits traits;
    pthread_mutex_t mutex;
    pthread_cond_t returned;
    struct slot_waiter *queue; // oldest first
    unsigned lock_waits;
    sk_failover failover;
    sk_known_node nodes[SK_FAILOVER_NODES_MAX]; // first the given ones
    size_t given;
    uint64_t last_id;
    sk_pool_slot *slots[]; // made at their first use
};

// NULL, with the problem set: none became free in time, or out of memory.
sk_pool_slot *sk_pool_take(skein *db, bool session, sk_ns deadline);
void sk_pool_give(skein *db, sk_pool_slot *slot);
// Whether a call may wait for a lock at the server. Half of the slots stay for others: the holder may be among them.
bool sk_pool_begin_lock_wait(skein *db);
void sk_pool_end_lock_wait(skein *db); // after true
// As sk_failover_choose. Closes the slot's connection if it is to another node, and then fills `out`.
sk_ns sk_pool_choose(skein *db, sk_pool_slot *slot, sk_ns now, sk_known_node *out);
void sk_pool_report(skein *db, uint64_t node, enum sk_service_given given, sk_ns now);
void sk_pool_avoid(skein *db, uint64_t node, sk_ns until);
// Connects, logs in and learns the nodes. If the connection stays closed, it returns the server's refusal or NULL.
skein_reply *sk_pool_connect(skein *db, sk_pool_slot *slot, const sk_known_node *node);

#endif
