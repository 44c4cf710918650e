// Clients that wait for what others do.
//
//     a space's notices --+--> waiters.h       blocking commands
//                         +--> subscribers.h   messages and keyspace events
//                         +--> tracking.h      invalidations for clients with a cache
//                              adverts.h       what the clients of the other nodes wait for
#ifndef SK_NODE_NOTIFY_NOTIFY_H
#define SK_NODE_NOTIFY_NOTIFY_H

#include "node/notify/subscribers.h"
#include "node/notify/tracking.h"
#include "node/notify/waiters.h"

typedef struct sk_notifier {
    sk_router *router;
    sk_engines *engines;
    sk_adverts adverts;
    sk_subscribers subscribers;
    sk_waiters waiters;
    sk_trackers trackers;
} sk_notifier;

void sk_notifier_init(sk_notifier *notifier, sk_router *router, sk_engines *engines);
void sk_notifier_deinit(sk_notifier *notifier); // after the clients

// As sk_router_admit, which gets every request that neither blocks nor is published without the log.
bool sk_notifier_admit(sk_notifier *notifier, sk_client *client, const sk_request *request);
uint64_t sk_notifier_receivers(sk_notifier *notifier, const sk_request *publish);
void sk_notifier_receive(sk_notifier *notifier, const sk_peer *peer, sk_slice adverts);
void sk_notifier_turn(sk_notifier *notifier); // after the engines'
sk_ns sk_notifier_deadline(const sk_notifier *notifier);

#endif
