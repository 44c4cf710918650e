#include "mqtt/order_mark.h"

#include "base/words.h"
#include "mqtt/property.h"
#include "mqtt/topic.h"

static const char mark_name[] = "skein-order", way_name[] = "skein-bridged";

bool sk_order_is_topic(sk_slice topic)
{
    return sk_mqtt_matches(sk_slice_text("$skein/device/+/desire"), topic);
}

static bool says(sk_slice properties, const char *name, const char *word)
{
    for (sk_mqtt_property one; sk_mqtt_property_next(&properties, &one);) {
        if (one.id == SK_MQTT_USER_PROPERTY && sk_slice_equal_nocase(one.name, name) &&
            sk_slice_equal_nocase(one.bytes, word))
            return true;
    }
    return false;
}

enum sk_order_mark sk_order_mark_of(sk_slice properties)
{
    if (says(properties, mark_name, "anew")) return SK_MARK_ANEW;
    return says(properties, mark_name, "automatic") ? SK_MARK_AUTOMATIC : SK_MARK_NONE;
}

enum sk_order_way sk_order_way_of(sk_slice properties)
{
    if (says(properties, way_name, "late")) return SK_WAY_LATE;
    return says(properties, way_name, "live") ? SK_WAY_LIVE : SK_WAY_DIRECT;
}

void sk_order_way_put(sk_buffer *properties, bool is_late)
{
    if (sk_order_way_of(sk_buffer_slice(properties)) >= (is_late ? SK_WAY_LATE : SK_WAY_LIVE)) return;
    sk_mqtt_property_put_user(properties, sk_slice_text(way_name), sk_slice_text(is_late ? "late" : "live"));
}
