// The end of a circuit (node/relay/circuits.h) as a socket, so that a relayed link is an sk_link like any other.
//
//     link <--> socket pair <--> tunnel <--> node
#ifndef SK_HOST_TUNNEL_H
#define SK_HOST_TUNNEL_H

#include "net/stream.h"
#include "protocol/protocol.h"

typedef struct sk_host sk_host;

typedef struct sk_tunnel {
    sk_stream stream;
    sk_host *host;
    sk_node_id peer;
    struct sk_tunnel **owner; // is cleared when the tunnel ends; NULL: it has
} sk_tunnel;

// Sets *owner, and returns the link's descriptor. Negative: there are none left.
int sk_tunnel_open(sk_tunnel **owner, sk_host *host, sk_node_id peer);
bool sk_tunnel_input(sk_tunnel *tunnel, sk_slice bytes); // false: the link has not read the last ones yet
void sk_tunnel_close(sk_tunnel *tunnel);                 // the link reads to the end, and closes. Takes NULL

#endif
