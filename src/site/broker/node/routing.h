// What the router does for MQTT LINK, which the default space applies and cannot judge alone.
#ifndef SK_SITE_BROKER_NODE_ROUTING_H
#define SK_SITE_BROKER_NODE_ROUTING_H

#include "node/router/router.h"

// Returns the router's copy of `argv`, in which the filter names the link's maker (site/broker/state/link_maker.h). And since
// nodes may differ in their tzdata, a zone's name gets this node's rule for it: Europe/Berlin=CET-1CEST,... A name that
// is not known stays, and is refused when it is applied.
const sk_slice *sk_route_link_words(sk_router *router, const sk_client *client, size_t argc, const sk_slice *argv);
// Whether this node's replica of the space has something else than a stream at this key.
bool sk_route_link_is_taken(const sk_space *space, sk_slice key);

#endif
