// Memory that clients hold on this node, all together: what has come of requests that are not whole yet or wait for
// room, and replies that they have not read.
//
// Beyond clients_memory_max the one that holds most is closed, with an error if it can still hear one, then the next,
// until it fits again.
// Peers, the log and the data have bounds of their own, so they always have theirs.
#ifndef SK_NODE_CLIENT_MEMORY_H
#define SK_NODE_CLIENT_MEMORY_H

#include "node/node.h"

void sk_client_memory_count(sk_client *client);  // something of it has grown or gone
void sk_client_memory_forget(sk_client *client); // its connection has gone
void sk_client_memory_shed(sk_node *node);       // once a turn, before new replies are made

#endif
