#include "mqtt/order_mark.h"

#include "base/words.h"
#include "mqtt/property.h"

static const char name[] = "skein-order";
static const char *const words[] = {
    [SK_MARK_AUTOMATIC] = "automatic", [SK_MARK_ANEW] = "anew", [SK_MARK_AGAIN] = "again"};

enum sk_order_mark sk_order_mark_of(sk_slice properties)
{
    enum sk_order_mark found = SK_MARK_NONE;
    for (sk_mqtt_property one; sk_mqtt_property_next(&properties, &one);) {
        if (one.id != SK_MQTT_USER_PROPERTY || !sk_slice_equal_nocase(one.name, name)) continue;
        for (enum sk_order_mark mark = found + 1; mark <= SK_MARK_AGAIN; mark++) {
            if (sk_slice_equal_nocase(one.bytes, words[mark])) found = mark;
        }
    }
    return found;
}

void sk_order_mark_put(sk_buffer *properties, enum sk_order_mark mark)
{
    if (mark) sk_mqtt_property_put_user(properties, sk_slice_text(name), sk_slice_text(words[mark]));
}
