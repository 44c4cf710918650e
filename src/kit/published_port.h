// Nodes in containers may advertise ports that are published on their host's loopback. Those lead nowhere from inside one
// of the containers. There, a member is at the host of its peer address, on the usual port.
#ifndef SK_KIT_PUBLISHED_PORT_H
#define SK_KIT_PUBLISHED_PORT_H

#include "client/remote.h"

// `member` is what a node advertises. It is changed only if the node at `entry` has such an address too, and was reached
// without it.
void sk_published_port_resolve(const sk_endpoint *entry, sk_endpoint *member);

#endif
