// The language of a connection. This room keeps what all connections share: output, memory limits, quotas and the user.
// A dialect reads the requests and words what the node has to say on its own. RESP's is in command/dispatch.c.
//
// A dialect's state lies behind the client, in the same allocation. Replies of spaces are RESP in every dialect.
#ifndef SK_NODE_CLIENT_DIALECT_H
#define SK_NODE_CLIENT_DIALECT_H

#include "base/bytes.h"

typedef struct sk_client sk_client;
typedef struct sk_dialect sk_dialect;

enum sk_turned_away { SK_TURNED_AWAY_FULL, SK_TURNED_AWAY_DENIED };

struct sk_dialect {
    size_t state_size;
    // Sets up the zeroed state. `room` is what sk_clients_speak was given for this dialect, or NULL.
    void (*open)(sk_client *client, void *room);
    // Takes what it can of `input`, and returns how much that was. If it leaves whole requests it sets
    // client->stalled, and later client->resume. It keeps client->input_left and the memory count current.
    size_t (*receive)(sk_client *client, sk_slice input);
    size_t (*memory)(const sk_client *client); // bytes that the state has allocated
    // Appends to client->out that the connection is closed for holding too much memory.
    void (*farewell)(sk_client *client, const char *why);
    // Appends the last words to a connection that does not become a client.
    void (*turn_away)(sk_buffer *out, enum sk_turned_away reason, const char *why);
    // Frees the state. The connection has ended and its slots are complete, or the node closes.
    void (*close)(sk_client *client);
};

#endif
