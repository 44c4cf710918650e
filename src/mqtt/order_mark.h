// A message on a device's topic `desire` is a person's order, unless its user property skein-order says otherwise.
#ifndef SK_MQTT_ORDER_MARK_H
#define SK_MQTT_ORDER_MARK_H

#include "base/bytes.h"

enum sk_order_mark {
    SK_MARK_NONE,
    SK_MARK_AUTOMATIC, // as that word of DEVICE DESIRE
    SK_MARK_ANEW,      // likewise
};

// The user property skein-bridged, which each bridge on an order's way adds.
enum sk_order_way {
    SK_WAY_DIRECT,
    SK_WAY_LIVE,
    SK_WAY_LATE, // it may be of any age: it was in a queue, or a subscription has brought it
};

// MQTT does not say whether a retained message was just published or answers a subscription. So a bridge's message
// counts as such an answer for this long after it has subscribed.
enum { SK_ORDER_REPLAY_S = 60 };

bool sk_order_is_topic(sk_slice topic);
// Of several, these return the last in its list. They decide outcomes.
enum sk_order_mark sk_order_mark_of(sk_slice properties);
enum sk_order_way sk_order_way_of(sk_slice properties);
void sk_order_way_put(sk_buffer *properties, bool is_late);

#endif
