// A message on a device's topic `desire` is a person's order, unless its user property skein-order says otherwise.
#ifndef SK_MQTT_ORDER_MARK_H
#define SK_MQTT_ORDER_MARK_H

#include "base/bytes.h"

enum sk_order_mark {
    SK_MARK_NONE,
    SK_MARK_AUTOMATIC, // as that word of DEVICE DESIRE
    SK_MARK_ANEW,      // likewise
    SK_MARK_AGAIN,     // a subscription has brought it. It is no order if it is retained here already, and else as ANEW
};

enum sk_order_mark sk_order_mark_of(sk_slice properties); // of several, the last in this list; it decides outcomes
void sk_order_mark_put(sk_buffer *properties, enum sk_order_mark mark);

#endif
