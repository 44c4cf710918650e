// A message on a device's topic `desire` is a person's order, unless its user property skein-order says otherwise.
#ifndef SK_MQTT_ORDER_MARK_H
#define SK_MQTT_ORDER_MARK_H

#include "base/bytes.h"

enum sk_order_mark {
    SK_MARK_NONE,
    SK_MARK_AUTOMATIC, // means the same as AUTOMATIC in DEVICE DESIRE
    SK_MARK_ANEW,      // means the same as ANEW in DEVICE DESIRE
};

// The user property skein-bridged, which each bridge on an order's way adds.
enum sk_order_way {
    SK_WAY_DIRECT,
    SK_WAY_LIVE,
    SK_WAY_LATE,     // it was in a queue, or a subscription may have brought it
    SK_WAY_REPLAYED, // a subscription has brought it, from a broker that marks no live message as retained
};

// MQTT does not say whether a retained message was just published or answers a subscription. So a bridge's message
// counts as such an answer for this long after it has subscribed.
enum { SK_ORDER_REPLAY_S = 60 };

bool sk_order_is_topic(sk_slice topic);
// If a message has several values, these return the one that is last in its enum. They decide outcomes.
enum sk_order_mark sk_order_mark_of(sk_slice properties);
enum sk_order_way sk_order_way_of(sk_slice properties);
void sk_order_way_put(sk_buffer *properties, enum sk_order_way way);

// The user property skein-waited: a late order is no older than this. 0: nobody knows, as when it was late twice.
uint64_t sk_order_waited_ms(sk_slice properties);
void sk_order_waited_put(sk_buffer *properties, uint64_t waited_ms); // call it after sk_order_way_put

#endif
