// The language of a connection. This room keeps what all connections share: output, memory limits, quotas and the user.
// A dialect (its table is in client.h) reads the requests and words what the node has to say on its own. RESP's is in
// server/command/dispatch.c.
//
// A dialect's state lies behind the client, in the same allocation; a slotless one points to its own. Replies of spaces
// are RESP in every dialect.
#ifndef SK_NODE_CLIENT_DIALECT_H
#define SK_NODE_CLIENT_DIALECT_H

#include "node/client/client.h"

// For a dialect with a room of its own, when the node opens.
void sk_clients_speak(sk_clients *clients, const sk_dialect *dialect, void *room);

static inline void *sk_client_state(const sk_client *client)
{
    return (void *)client->state;
}

#endif
