// Before a stop, clients that have asked for it (CLIENT MAINT_NOTIFICATIONS) get a push that names another node:
//
//     MOVING number seconds host:port
#ifndef SK_NODE_LEAD_MOVING_H
#define SK_NODE_LEAD_MOVING_H

#include "node/client/client.h"
#include "node/health/health.h"

// Tells those that have not been told yet. True: some client that is expected to move is still connected.
bool sk_moving_notify(sk_clients *clients, const sk_health *health);

#endif
