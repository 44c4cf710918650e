// What the connections to one port may use before they have logged in. This is the bookkeeping; stream.c enforces it.
//
//     accepted --> queued --(it has spoken, and a place is free)--> placed: handshake, login --> trusted
//
// A *place* stands for the memory of a handshake and a login. A queued connection costs little more than its socket. On
// a port without a queue every connection has a place from the start, and takes another's if none is free.
//
// Connections are grouped by source address. Sources take turns at handshakes, no source gets all places of a port with
// a queue, and when one connection must go it is of the source with the most. So a flood from a few machines displaces
// only its own connections.
//
// Work that has begun is finished first, and given up last. So a crowd of any size gets in at the rate of handshakes.
#ifndef SK_NET_BUDGET_H
#define SK_NET_BUDGET_H

#include "base/list.h"
#include "base/time.h"
#include "net/address.h"

// Why connections were closed: the counter's name, and the text for the log.
#define SK_CLOSE_REASONS(X)                                      \
    X(crowded, "too many connections have not logged in")        \
    X(first_byte_timeout, "it sent nothing in time")             \
    X(handshake_timeout, "its TLS handshake took too long")      \
    X(login_timeout, "it did not log in in time")                \
    X(output, "it caused too much output before logging in")     \
    X(handshake_failed, "its TLS handshake failed")              \
    X(no_tls, "it does not use TLS")                             \
    X(no_users, "it is not local, and the cluster has no users") \
    X(proxy_header, "it does not begin with a header of the PROXY protocol")

enum sk_close_reason {
#define X(name, text) SK_CLOSE_##name,
    SK_CLOSE_REASONS(X)
#undef X
        SK_CLOSE_REASON_COUNT
};

enum {
    SK_BUDGET_SOURCES = 64,
    SK_BUDGET_INPUT_MAX = 32 * 1024, // a handshake and one full TLS record; the rest is read after the login
    SK_BUDGET_OUTPUT_MAX = 16 * 1024,
};

typedef struct sk_budget_limits {
    uint32_t connections;               // with a place
    uint32_t queue;                     // that may wait for one
    uint32_t handshake_percent;         // of the loop's time
    sk_ns first_byte, handshake, login; // each counts from the end of the one before
} sk_budget_limits;

typedef struct sk_budget_source {
    sk_list entries;           // the oldest first
    sk_list waiting, going_on; // for the first step of their handshake; for a further one
    uint32_t count, placed;
} sk_budget_source;

typedef struct sk_budget {
    sk_budget_limits limits;
    uint64_t seed;
    uint32_t count, placed, waiting_count;
    uint32_t next_source;
    sk_ns resume_at; // until then handshakes have had their share
    sk_ns served_at; // for stream.c: when it last ran some
    sk_budget_source sources[SK_BUDGET_SOURCES];
    uint64_t closed[SK_CLOSE_REASON_COUNT];
    sk_list link; // for sk_streams
} sk_budget;

// One connection.
typedef struct sk_budget_entry {
    sk_budget *budget;
    sk_budget_source *source;
    sk_list link, waiting;
    sk_ns since, until;           // of its present stage
    sk_ns patience;               // for each stage; 0: as the limits say
    enum sk_close_reason timeout; // what `until` is the deadline for
    bool placed;
    bool served; // it has sent its login, and waits for this node
    size_t received, sent;
} sk_budget_entry;

// `seed` must be unpredictable: it decides which addresses share a group.
void sk_budget_init(sk_budget *budget, const sk_budget_limits *limits, uint64_t seed);
// Counts a closed connection and returns the reason's text.
const char *sk_budget_count(sk_budget *budget, enum sk_close_reason reason);

sk_budget_entry *sk_budget_victim(sk_budget *budget, sk_ns now); // which must go before another is added; NULL: none
sk_budget_entry *sk_budget_spare(sk_budget *budget);             // the queued one that would go first; NULL: none
void sk_budget_add(sk_budget *budget, sk_budget_entry *entry, const sk_socket_address *from, sk_ns now);
void sk_budget_remove(sk_budget_entry *entry);
// Both before its first byte is looked at.
void sk_budget_set_patience(sk_budget_entry *entry, sk_ns patience);
void sk_budget_move(sk_budget_entry *entry, const sk_socket_address *from); // a proxy has said where it comes from
// Starts the time for the handshake or the login, unless it has started.
void sk_budget_advance(sk_budget_entry *entry, enum sk_close_reason timeout, sk_ns now);
// Gives it a place, unless it has one. False: it has to wait.
bool sk_budget_place(sk_budget_entry *entry, sk_ns now);

// While connections wait for a place, those that hold one and have long been silent must go.
bool sk_budget_is_crowded(const sk_budget *budget);
bool sk_budget_is_in_the_way(const sk_budget_entry *entry, sk_ns now);

void sk_budget_wait(sk_budget_entry *entry);                     // it has input, and needs a handshake step or a place
sk_budget_entry *sk_budget_next(sk_budget *budget, sk_ns now);   // whose turn it is, now with a place; NULL: nobody's
bool sk_budget_is_due(const sk_budget *budget, sk_ns now);       // whether it is anybody's
void sk_budget_charge(sk_budget *budget, sk_ns cost, sk_ns now); // processor time of a step that began at `now`

// The group that an address is in.
sk_budget_source *sk_budget_source_of(sk_budget *budget, const sk_socket_address *from);

#endif
