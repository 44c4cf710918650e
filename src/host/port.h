// A port for clients. Each connection becomes a client of the node, in the port's dialect.
//
// While the node accepts no more input from a client, its socket is not read, so TCP applies back-pressure. A
// half-closed connection stays until its requests are answered, for at most HALF_CLOSED_MAX.
#ifndef SK_HOST_PORT_H
#define SK_HOST_PORT_H

#include "host/listener.h"
#include "host/port_config.h"
#include "net/stream.h"
#include "server/node.h"

typedef struct sk_host sk_host;

typedef struct sk_client_port {
    sk_host *host;
    const sk_dialect *dialect;
    const sk_port_config *config;
    sk_tls *tls;  // of a port for MQTT; NULL: it has never had TLS
    sk_list link; // host->ports
    sk_listener listener;
    sk_list connections;
    uint32_t connection_count;
    uint32_t spare_count; // of those, how many have one of this machine's own spare places
} sk_client_port;

// Takes over the listening socket. The host starts, stops and closes all its ports together.
void sk_client_port_open(sk_client_port *port, sk_host *host, const sk_dialect *dialect, int listener);
void sk_client_port_reload(sk_client_port *port);                   // its certificates
void sk_client_port_review(sk_client_port *port);                   // tells the node which certificates are in use
void sk_client_port_start(sk_client_port *port);                    // begins to accept
void sk_client_port_stop(sk_client_port *port);                     // stops accepting; existing clients stay
void sk_client_port_cut_all(sk_client_port *port, const char *why); // its connections; `why` is static text
void sk_client_port_close(sk_client_port *port); // closes all; run the loop afterwards to release the handles

#endif
