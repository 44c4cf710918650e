// The claims of connectors, bridges and floating addresses (kit/claim.h) are plain keys. A full space must not
// keep them on a dead machine: an uplink may be what empties the space, and a connector is who tells that it is full.
// The same goes for the locks of services.
#ifndef SK_SITE_UPLINKS_STATE_CLAIM_H
#define SK_SITE_UPLINKS_STATE_CLAIM_H

#include "redis/part.h"

// As sk_part.makes_room: the request passes a claim on, or makes one or takes such a lock while the space is not far above its bound.
bool sk_claim_may_be_set(const sk_keyspace *keyspace, const sk_command_context *context, const sk_request *request);

#endif
