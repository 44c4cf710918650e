#include "mqtt/order_mark.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/words.h"
#include "mqtt/property.h"
#include "mqtt/topic.h"

static const char mark_name[] = "skein-order", way_name[] = "skein-bridged", waited_name[] = "skein-waited";
static const char *const ways[] = {[SK_WAY_LIVE] = "live", [SK_WAY_LATE] = "late", [SK_WAY_REPLAYED] = "replayed"};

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
    enum sk_order_way way = SK_WAY_REPLAYED;
    while (way != SK_WAY_DIRECT && !says(properties, way_name, ways[way])) way--;
    return way;
}

void sk_order_way_put(sk_buffer *properties, enum sk_order_way way)
{
    sk_slice old = sk_buffer_slice(properties);
    bool ends_bound = way != SK_WAY_LIVE && sk_order_waited_ms(old);
    if (way > sk_order_way_of(old) || ends_bound)
        sk_mqtt_property_put_user(properties, sk_slice_text(way_name), sk_slice_text(ways[way]));
}

// Returns 0 if the text is not a number.
static uint64_t number_of(sk_slice text)
{
    enum { DIGITS_MAX = 18 };
    uint64_t number = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (i == DIGITS_MAX || text.data[i] < '0' || text.data[i] > '9') return 0;
        number = 10 * number + (uint64_t)(text.data[i] - '0');
    }
    return number;
}

uint64_t sk_order_waited_ms(sk_slice properties)
{
    uint64_t waited_ms = 0;
    for (sk_mqtt_property one; sk_mqtt_property_next(&properties, &one);) {
        if (one.id != SK_MQTT_USER_PROPERTY) continue;
        if (sk_slice_equal_nocase(one.name, way_name)) waited_ms = 0;
        if (sk_slice_equal_nocase(one.name, waited_name)) waited_ms = number_of(one.bytes);
    }
    return waited_ms;
}

void sk_order_waited_put(sk_buffer *properties, uint64_t waited_ms)
{
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%" PRIu64, waited_ms);
    sk_mqtt_property_put_user(properties, sk_slice_text(waited_name), sk_slice_text(digits));
}
