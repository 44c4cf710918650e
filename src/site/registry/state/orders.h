// Keeps a device's orders in step with its desired state and with what its connector tells, and publishes each change.
// No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_ORDERS_H
#define SK_SITE_REGISTRY_STATE_ORDERS_H

#include "redis/keyspace/outage.h"
#include "site/registry/state/order_rows.h"

// `patch` is about to make the desired state `desired`. `is_new`: somebody has just asked for it.
void sk_orders_follow(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_slice desired, bool is_new);
// False: it is an ordinary report, and nothing has changed.
bool sk_orders_take_report(sk_mqtt_change *change, sk_slice id, sk_slice report);
// Whether the message is such a report. A site that forgot a permit in a power cut would give it again.
bool sk_orders_need_disks(sk_slice topic, sk_slice payload);
void sk_orders_run_task(sk_mqtt_change *change, sk_slice task);
// An order's time runs out in an outage too. If nobody knows how long that was, it has run out.
void sk_orders_follow_outage(sk_mqtt_change *change, const sk_outage *outage);

#endif
