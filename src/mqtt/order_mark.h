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

// MQTT does not say whether a retained message was just published or answers a subscription. So a bridge's message
// counts as such an answer for this long after it has subscribed.
enum { SK_ORDER_REPLAY_S = 60 };

bool sk_order_is_topic(sk_slice topic);
enum sk_order_mark sk_order_mark_of(sk_slice properties); // of several, the last in this list; it decides outcomes
void sk_order_mark_put(sk_buffer *properties, enum sk_order_mark mark);

// The user property skein-waited: how long a marked order may have been in a queue.
uint64_t sk_order_waited_ms(sk_slice properties); // of several, the longest; 0 without one; it decides outcomes
void sk_order_waited_put(sk_buffer *properties, uint64_t waited_ms);

#endif
