// The client port: who connects becomes a client of the node, which does everything else.
//
// A client that the node has enough of is not read, so that TCP holds it back. One that has ended its side
// (half-closed) is kept until what it asked is answered, at most HALF_CLOSED_MAX.
#ifndef SK_HOST_CLIENT_PORT_H
#define SK_HOST_CLIENT_PORT_H

#include "host/listener.h"
#include "host/stream.h"
#include "node/node.h"

typedef struct sk_host sk_host;

typedef struct sk_client_port {
    sk_host *host;
    sk_listener listener;
    sk_list connections;
    uint32_t count;
    uint32_t count_max;
} sk_client_port;

void sk_client_port_open(sk_client_port *port, sk_host *host, int listener, uint32_t count_max);
void sk_client_port_start(sk_client_port *port); // begins to accept
void sk_client_port_stop(sk_client_port *port);  // no more; those who are here stay
void sk_client_port_close(sk_client_port *port); // everybody out; the loop must run until it has let go

// The node's calls (node.h).
void sk_client_port_output(void *handle, sk_buffer *out);
void sk_client_port_close_client(void *handle, sk_buffer *out);
void sk_client_port_resume_client(void *handle);

#endif
