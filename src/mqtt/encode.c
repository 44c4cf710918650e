// Encoding of packets (packet.h). Each works out its size, and then writes without further checks.
#include "mqtt/field.h"
#include "mqtt/packet.h"

// Writes the fixed header, with room for `remaining` bytes after it.
static uint8_t *begin(sk_buffer *out, sk_mqtt_type type, unsigned flags, size_t remaining)
{
    uint8_t *to = sk_buffer_reserve(out, 5 + remaining);
    *to++ = (uint8_t)(type << 4 | flags);
    return sk_mqtt_write_varint(to, remaining);
}

static size_t properties_size(sk_mqtt_version version, size_t size)
{
    return version == SK_MQTT_5 ? sk_mqtt_varint_size(size) + size : 0;
}

static uint8_t *write_properties(uint8_t *to, sk_mqtt_version version, sk_slice properties)
{
    return version == SK_MQTT_5 ? sk_slice_put(sk_mqtt_write_varint(to, properties.size), properties) : to;
}

static size_t message_properties_size(const sk_mqtt_publish *publish)
{
    size_t size = publish->properties.size + (publish->expires ? 5U : 0U) + (publish->alias ? 3U : 0U);
    for (size_t i = 0; i < publish->subscription_id_count; i++)
        size += 1 + sk_mqtt_varint_size(publish->subscription_ids[i]);
    return size;
}

static uint8_t *write_message_properties(uint8_t *to, const sk_mqtt_publish *publish)
{
    to = sk_mqtt_write_varint(to, message_properties_size(publish));
    if (publish->expires) {
        *to++ = SK_MQTT_MESSAGE_EXPIRY;
        to = sk_mqtt_write_number(to, publish->expiry_s, 4);
    }
    if (publish->alias) {
        *to++ = SK_MQTT_TOPIC_ALIAS;
        to = sk_mqtt_write_number(to, publish->alias, 2);
    }
    for (size_t i = 0; i < publish->subscription_id_count; i++) {
        *to++ = SK_MQTT_SUBSCRIPTION_ID;
        to = sk_mqtt_write_varint(to, publish->subscription_ids[i]);
    }
    return sk_slice_put(to, publish->properties);
}

static size_t publish_remaining(sk_mqtt_version version, const sk_mqtt_publish *publish)
{
    size_t properties = version == SK_MQTT_5 ? properties_size(version, message_properties_size(publish)) : 0;
    return 2 + publish->topic.size + (publish->qos > 0 ? 2U : 0U) + properties + publish->payload.size;
}

size_t sk_mqtt_publish_size(sk_mqtt_version version, const sk_mqtt_publish *publish)
{
    size_t remaining = publish_remaining(version, publish);
    return 1 + sk_mqtt_varint_size(remaining) + remaining;
}

void sk_mqtt_put_publish(sk_buffer *out, sk_mqtt_version version, const sk_mqtt_publish *publish)
{
    SK_ASSERT(publish->qos == 0 || (publish->qos <= 2 && publish->id != 0));
    unsigned flags = (publish->dup && publish->qos > 0 ? 8U : 0U) | (unsigned)publish->qos << 1 | publish->retain;
    uint8_t *to = begin(out, SK_MQTT_PUBLISH, flags, publish_remaining(version, publish));
    to = sk_mqtt_write_sized(to, publish->topic);
    if (publish->qos > 0) to = sk_mqtt_write_number(to, publish->id, 2);
    if (version == SK_MQTT_5) to = write_message_properties(to, publish);
    sk_mqtt_written(out, sk_slice_put(to, publish->payload));
}

void sk_mqtt_put_ack(sk_buffer *out, sk_mqtt_version version, sk_mqtt_type type, uint16_t id, sk_mqtt_reason reason)
{
    SK_ASSERT(type >= SK_MQTT_PUBACK && type <= SK_MQTT_PUBCOMP);
    bool with_reason = version == SK_MQTT_5 && reason != SK_MQTT_SUCCESS;
    uint8_t *to = sk_mqtt_write_number(begin(out, type, type == SK_MQTT_PUBREL ? 2 : 0, with_reason ? 3 : 2), id, 2);
    if (with_reason) *to++ = (uint8_t)reason;
    sk_mqtt_written(out, to);
}

void sk_mqtt_put_ping(sk_buffer *out, sk_mqtt_type type)
{
    SK_ASSERT(type == SK_MQTT_PINGREQ || type == SK_MQTT_PINGRESP);
    sk_mqtt_written(out, begin(out, type, 0, 0));
}

void sk_mqtt_put_disconnect(sk_buffer *out, sk_mqtt_version version, sk_mqtt_reason reason, sk_slice properties)
{
    if (version != SK_MQTT_5 && reason != SK_MQTT_SUCCESS) return;
    size_t more = properties.size > 0 ? properties_size(version, properties.size) : 0;
    bool with_reason = reason != SK_MQTT_SUCCESS || more > 0;
    uint8_t *to = begin(out, SK_MQTT_DISCONNECT, 0, with_reason + more);
    if (with_reason) *to++ = (uint8_t)reason;
    sk_mqtt_written(out, more > 0 ? write_properties(to, version, properties) : to);
}

// Of 3.1.1, table 3.1. -1: the connection is closed without one.
static int return_code(sk_mqtt_reason reason)
{
    switch (reason) {
    case SK_MQTT_SUCCESS: return 0;
    case SK_MQTT_UNSUPPORTED_VERSION: return 1;
    case SK_MQTT_CLIENT_ID_INVALID: return 2;
    case SK_MQTT_BAD_LOGIN: return 4;
    case SK_MQTT_NOT_AUTHORIZED:
    case SK_MQTT_BANNED: return 5;
    case SK_MQTT_MALFORMED_PACKET:
    case SK_MQTT_PROTOCOL_ERROR:
    case SK_MQTT_TOPIC_INVALID:
    case SK_MQTT_PACKET_TOO_LARGE: return -1;
    default: return 3;
    }
}

void sk_mqtt_put_connack(sk_buffer *out, sk_mqtt_version version, bool session_present, sk_mqtt_reason reason,
                         sk_slice properties)
{
    int code = version == SK_MQTT_5 ? (int)reason : return_code(reason);
    if (version < SK_MQTT_3_1 || code < 0) return;
    uint8_t *to = begin(out, SK_MQTT_CONNACK, 0, 2 + properties_size(version, properties.size));
    *to++ = session_present && code == 0 && version != SK_MQTT_3_1;
    *to++ = (uint8_t)code;
    sk_mqtt_written(out, write_properties(to, version, properties));
}

void sk_mqtt_put_suback(sk_buffer *out, sk_mqtt_version version, sk_mqtt_type type, uint16_t id, sk_slice codes)
{
    SK_ASSERT(type == SK_MQTT_SUBACK || type == SK_MQTT_UNSUBACK);
    size_t count = type == SK_MQTT_SUBACK || version == SK_MQTT_5 ? codes.size : 0;
    uint8_t *to = sk_mqtt_write_number(begin(out, type, 0, 2 + properties_size(version, 0) + count), id, 2);
    to = write_properties(to, version, sk_slice_make(NULL, 0));
    for (size_t i = 0; i < count; i++) *to++ = version != SK_MQTT_5 && codes.data[i] > 0x80 ? 0x80 : codes.data[i];
    sk_mqtt_written(out, to);
}

static void put_unless_0(sk_buffer *properties, sk_mqtt_property_id id, uint32_t number)
{
    if (number != 0) sk_mqtt_property_put_number(properties, id, number);
}

// Moves `properties` to the end of `body`.
static void put_properties(sk_buffer *body, sk_mqtt_version version, sk_buffer *properties)
{
    uint8_t *to = sk_buffer_reserve(body, 4 + properties->size);
    sk_mqtt_written(body, write_properties(to, version, sk_buffer_slice(properties)));
    sk_buffer_deinit(properties);
}

static void put_sized(sk_buffer *body, sk_slice bytes)
{
    sk_mqtt_written(body, sk_mqtt_write_sized(sk_buffer_reserve(body, 2 + bytes.size), bytes));
}

void sk_mqtt_put_connect(sk_buffer *out, const sk_mqtt_connect *connect)
{
    const sk_mqtt_publish *will = &connect->will;
    sk_buffer body = {0};
    sk_buffer properties = {0};
    put_sized(&body, sk_slice_text(connect->version == SK_MQTT_3_1 ? "MQIsdp" : "MQTT"));
    sk_buffer_append_byte(&body, (uint8_t)(connect->version | (connect->bridge ? 0x80 : 0)));
    int flags = connect->clean_start << 1 | connect->has_password << 6 | connect->has_user << 7;
    if (connect->has_will) flags |= 4 | will->qos << 3 | will->retain << 5;
    sk_buffer_append_byte(&body, (uint8_t)flags);
    sk_mqtt_written(&body, sk_mqtt_write_number(sk_buffer_reserve(&body, 2), connect->keep_alive_s, 2));
    put_unless_0(&properties, SK_MQTT_SESSION_EXPIRY, connect->session_expiry_s);
    if (connect->receive_max != UINT16_MAX) put_unless_0(&properties, SK_MQTT_RECEIVE_MAXIMUM, connect->receive_max);
    if (connect->packet_size_max != UINT32_MAX)
        put_unless_0(&properties, SK_MQTT_MAXIMUM_PACKET_SIZE, connect->packet_size_max);
    put_unless_0(&properties, SK_MQTT_TOPIC_ALIAS_MAXIMUM, connect->alias_max);
    put_properties(&body, connect->version, &properties);
    put_sized(&body, connect->client_id);
    if (connect->has_will) {
        put_unless_0(&properties, SK_MQTT_WILL_DELAY, connect->will_delay_s);
        if (will->expires) sk_mqtt_property_put_number(&properties, SK_MQTT_MESSAGE_EXPIRY, will->expiry_s);
        sk_mqtt_properties_copy(&properties, will->properties, SK_MQTT_FORWARDED);
        put_properties(&body, connect->version, &properties);
        put_sized(&body, will->topic);
        put_sized(&body, will->payload);
    }
    if (connect->has_user) put_sized(&body, connect->user);
    if (connect->has_password) put_sized(&body, connect->password);
    sk_mqtt_written(out, sk_slice_put(begin(out, SK_MQTT_CONNECT, 0, body.size), sk_buffer_slice(&body)));
    sk_buffer_deinit(&body);
}

void sk_mqtt_put_subscribe(sk_buffer *out, sk_mqtt_version version, sk_mqtt_type type, uint16_t id, sk_slice properties,
                           const sk_mqtt_subscription *subscriptions, size_t count)
{
    SK_ASSERT(type == SK_MQTT_SUBSCRIBE || type == SK_MQTT_UNSUBSCRIBE);
    bool with_options = type == SK_MQTT_SUBSCRIBE;
    size_t remaining = 2 + properties_size(version, properties.size);
    for (size_t i = 0; i < count; i++) remaining += 2 + subscriptions[i].text.size + with_options;
    uint8_t *to = write_properties(sk_mqtt_write_number(begin(out, type, 2, remaining), id, 2), version, properties);
    for (const sk_mqtt_subscription *one = subscriptions; one < subscriptions + count; one++) {
        int newer = one->no_local << 2 | one->retain_as_published << 3 | one->retain_handling << 4;
        to = sk_mqtt_write_sized(to, one->text);
        if (with_options) *to++ = (uint8_t)(one->qos | (version == SK_MQTT_5 ? newer : 0));
    }
    sk_mqtt_written(out, to);
}
