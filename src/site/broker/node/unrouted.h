// Messages of QoS 1 on a mergeable space's topics (merged.h) that no subscription or link wants, as far as this node
// knows. Somebody may have been granted one that it has not heard of, and their PUBACK cannot wait to find out.
//
// An attached node keeps them in memory until a read has shown that it knows all routes. They go to the spool if one
// turns out to want them, or if the node is detached first. A detached node spools them at once, but gives them
// only an eighth of the space, so that they do not keep wanted messages out.
#ifndef SK_SITE_BROKER_NODE_UNROUTED_H
#define SK_SITE_BROKER_NODE_UNROUTED_H

#include "site/broker/node/writes.h"

void sk_mqtt_unrouted_add(sk_broker *broker, sk_mqtt_write_spec spec, sk_slice message); // as for sk_mqtt_spool_add
// Spools those that are wanted, or all once the node was detached, and drops those up to the number `confirmed`.
// It must come before anything newer is spooled, to keep the order.
void sk_mqtt_unrouted_sort_out(sk_broker *broker, uint64_t confirmed);
void sk_mqtt_unrouted_turn(sk_broker *broker);
sk_ns sk_mqtt_unrouted_deadline(const sk_broker *broker);

#endif
