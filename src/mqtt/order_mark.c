#include "mqtt/order_mark.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/words.h"
#include "mqtt/property.h"
#include "mqtt/topic.h"

static const char name[] = "skein-order", waited_name[] = "skein-waited";
static const char *const words[] = {
    [SK_MARK_AUTOMATIC] = "automatic", [SK_MARK_ANEW] = "anew", [SK_MARK_AGAIN] = "again"};

bool sk_order_is_topic(sk_slice topic)
{
    return sk_mqtt_matches(sk_slice_text("$skein/device/+/desire"), topic);
}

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

// 0: it is no number.
static uint64_t number_of(sk_slice text)
{
    enum { DIGITS_MAX = 19 };
    uint64_t number = 0;
    for (size_t i = 0; i < text.size; i++) {
        if (i == DIGITS_MAX || text.data[i] < '0' || text.data[i] > '9') return 0;
        number = 10 * number + (uint64_t)(text.data[i] - '0');
    }
    return number;
}

uint64_t sk_order_waited_ms(sk_slice properties)
{
    uint64_t longest = 0;
    for (sk_mqtt_property one; sk_mqtt_property_next(&properties, &one);) {
        if (one.id == SK_MQTT_USER_PROPERTY && sk_slice_equal_nocase(one.name, waited_name) &&
            number_of(one.bytes) > longest)
            longest = number_of(one.bytes);
    }
    return longest;
}

void sk_order_waited_put(sk_buffer *properties, uint64_t waited_ms)
{
    char digits[24];
    (void)snprintf(digits, sizeof digits, "%" PRIu64, waited_ms);
    sk_mqtt_property_put_user(properties, sk_slice_text(waited_name), sk_slice_text(digits));
}
