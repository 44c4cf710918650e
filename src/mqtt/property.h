// Properties of MQTT 5 (section 2.2.2). They stay in their wire form, without the length in front: a slice that the
// decoder has checked or the functions below have written. Before version 5 it is empty.
#ifndef SK_MQTT_PROPERTY_H
#define SK_MQTT_PROPERTY_H

#include "base/bytes.h"
#include "mqtt/reason.h"

typedef enum sk_mqtt_property_id {
    SK_MQTT_PAYLOAD_FORMAT = 0x01,
    SK_MQTT_MESSAGE_EXPIRY = 0x02,
    SK_MQTT_CONTENT_TYPE = 0x03,
    SK_MQTT_RESPONSE_TOPIC = 0x08,
    SK_MQTT_CORRELATION_DATA = 0x09,
    SK_MQTT_SUBSCRIPTION_ID = 0x0B,
    SK_MQTT_SESSION_EXPIRY = 0x11,
    SK_MQTT_ASSIGNED_CLIENT_ID = 0x12,
    SK_MQTT_SERVER_KEEP_ALIVE = 0x13,
    SK_MQTT_AUTHENTICATION_METHOD = 0x15,
    SK_MQTT_AUTHENTICATION_DATA = 0x16,
    SK_MQTT_REQUEST_PROBLEM_INFORMATION = 0x17,
    SK_MQTT_WILL_DELAY = 0x18,
    SK_MQTT_REQUEST_RESPONSE_INFORMATION = 0x19,
    SK_MQTT_RESPONSE_INFORMATION = 0x1A,
    SK_MQTT_SERVER_REFERENCE = 0x1C,
    SK_MQTT_REASON_STRING = 0x1F,
    SK_MQTT_RECEIVE_MAXIMUM = 0x21,
    SK_MQTT_TOPIC_ALIAS_MAXIMUM = 0x22,
    SK_MQTT_TOPIC_ALIAS = 0x23,
    SK_MQTT_MAXIMUM_QOS = 0x24,
    SK_MQTT_RETAIN_AVAILABLE = 0x25,
    SK_MQTT_USER_PROPERTY = 0x26,
    SK_MQTT_MAXIMUM_PACKET_SIZE = 0x27,
    SK_MQTT_WILDCARDS_AVAILABLE = 0x28,
    SK_MQTT_SUBSCRIPTION_IDS_AVAILABLE = 0x29,
    SK_MQTT_SHARED_AVAILABLE = 0x2A,
} sk_mqtt_property_id;

// Sets of properties.
#define SK_MQTT_BIT(id) (UINT64_C(1) << (id))
// Those of a PUBLISH or will that subscribers get unaltered.
#define SK_MQTT_FORWARDED                                                                                            \
    (SK_MQTT_BIT(SK_MQTT_PAYLOAD_FORMAT) | SK_MQTT_BIT(SK_MQTT_CONTENT_TYPE) | SK_MQTT_BIT(SK_MQTT_RESPONSE_TOPIC) | \
     SK_MQTT_BIT(SK_MQTT_CORRELATION_DATA) | SK_MQTT_BIT(SK_MQTT_USER_PROPERTY))

typedef struct sk_mqtt_property {
    sk_mqtt_property_id id;
    uint32_t number;
    sk_slice name;  // of a user property
    sk_slice bytes; // a string, binary data, or a user property's value
} sk_mqtt_property;

// Takes the first property off `rest`. False at the end, and at bytes that are no property.
bool sk_mqtt_property_next(sk_slice *rest, sk_mqtt_property *property);
// The first with this id.
bool sk_mqtt_property_find(sk_slice properties, sk_mqtt_property_id id, sk_mqtt_property *property);
uint32_t sk_mqtt_property_number(sk_slice properties, sk_mqtt_property_id id, uint32_t absent);

// Checks form, values and repeats. Only the set `allowed` may occur; user properties and the set `repeatable` more
// than once. `present` gets the set that was found, `problem` a constant text on failure.
sk_mqtt_reason sk_mqtt_properties_check(sk_slice properties, uint64_t allowed, uint64_t repeatable, uint64_t *present,
                                        const char **problem);

// Each appends one property. The value must fit its type.
void sk_mqtt_property_put_number(sk_buffer *out, sk_mqtt_property_id id, uint32_t number);
void sk_mqtt_property_put_bytes(sk_buffer *out, sk_mqtt_property_id id, sk_slice bytes);
void sk_mqtt_property_put_user(sk_buffer *out, sk_slice name, sk_slice value);
// Appends those that are in the set `wanted`, in their order.
void sk_mqtt_properties_copy(sk_buffer *out, sk_slice properties, uint64_t wanted);

#endif
