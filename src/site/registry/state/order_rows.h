// The rows of orders (site/registry/format/order.h), with their index of alarms and their tasks.
//
// Invariant (sk_orders_check): an order has an ALARMING row exactly while sk_order_alarm_of says so.
#ifndef SK_SITE_REGISTRY_STATE_ORDER_ROWS_H
#define SK_SITE_REGISTRY_STATE_ORDER_ROWS_H

#include "site/broker/state/table.h"
#include "site/registry/format/order.h"
#include "site/registry/state/table.h"

enum { SK_ORDER_POINT_MAX = 256, SK_ORDER_POINTS_MAX = 10000 }; // bytes of a name, and set-points of a device

// These letters are stored.
enum sk_order_alarm { SK_ORDER_CALM, SK_ORDER_ALARM_CONFLICT = 'c', SK_ORDER_ALARM_FAILED = 'f' };

enum sk_order_alarm sk_order_alarm_of(const sk_device_order *order);
uint64_t sk_orders_alarming(const sk_keyspace *keyspace, enum sk_order_alarm alarm);
// Moves `name`, which begins empty, on to the next such order's ID/POINT. It is borrowed from the table.
bool sk_orders_next_alarming(const sk_keyspace *keyspace, enum sk_order_alarm alarm, sk_slice *name);
bool sk_orders_apply_to(const sk_device *device); // a connector of the site writes its set-points

enum {
    SK_ORDERS_OF_SWITCHES = 1
}; // the number of a DECLARED row, if the registry itself sends the orders (switches.h)
bool sk_orders_are_of_switches(const sk_keyspace *keyspace, sk_slice id);
uint64_t sk_switch_mark(double value);           // a positive integer, as an order stores them, that tells values apart
uint64_t sk_switch_series_hash(sk_slice series); // never 0
bool sk_restored_is_held(const sk_keyspace *keyspace); // the site gives no orders yet (restored.h)

bool sk_order_get(const sk_keyspace *keyspace, sk_slice id, sk_slice point,
                  sk_device_order *out); // zeroed if there is none
// Moves `point`, which begins empty, on to the device's next set-point. False: there is none, and `point` is freed.
bool sk_order_next(const sk_keyspace *keyspace, sk_slice id, sk_buffer *point, sk_device_order *out);
// Neither name is borrowed from the table. NULL removes it. Its task is named ID/POINT.
void sk_order_put(sk_mqtt_change *change, sk_slice id, sk_slice point, const sk_device_order *order);
// The device has lost its connector. Its orders wait for the next, which must not revive those that have ended.
void sk_orders_suspend(sk_mqtt_change *change, sk_slice id);
void sk_orders_forget(sk_mqtt_change *change, sk_slice id); // all its set-points

void sk_orders_check(const sk_keyspace *keyspace); // aborts

#endif
