// The client port. Each connection becomes a client of the node.
//
// While the node accepts no more input from a client, its socket is not read, so TCP applies back-pressure. A
// half-closed connection stays until its requests are answered, for at most HALF_CLOSED_MAX.
#ifndef SK_HOST_CLIENT_PORT_H
#define SK_HOST_CLIENT_PORT_H

#include "host/listener.h"
#include "net/stream.h"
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
void sk_client_port_stop(sk_client_port *port);  // stops accepting; existing clients stay
void sk_client_port_close(sk_client_port *port); // closes all; run the loop afterwards to release the handles

// The node's calls (node.h).
void sk_client_port_output(void *handle, sk_buffer *out);
void sk_client_port_close_client(void *handle, sk_buffer *out);
void sk_client_port_resume_client(void *handle);

#endif
