#include "mqtt/property.h"

#include "mqtt/field.h"
#include "mqtt/topic.h"

// The numbers' values are their sizes.
enum form { UNKNOWN = 0, BYTE = 1, TWO_BYTES = 2, FOUR_BYTES = 4, VARINT, STRING, BINARY, PAIR };

static const uint8_t forms[SK_MQTT_SHARED_AVAILABLE + 1] = {
    [SK_MQTT_PAYLOAD_FORMAT] = BYTE,
    [SK_MQTT_MESSAGE_EXPIRY] = FOUR_BYTES,
    [SK_MQTT_CONTENT_TYPE] = STRING,
    [SK_MQTT_RESPONSE_TOPIC] = STRING,
    [SK_MQTT_CORRELATION_DATA] = BINARY,
    [SK_MQTT_SUBSCRIPTION_ID] = VARINT,
    [SK_MQTT_SESSION_EXPIRY] = FOUR_BYTES,
    [SK_MQTT_ASSIGNED_CLIENT_ID] = STRING,
    [SK_MQTT_SERVER_KEEP_ALIVE] = TWO_BYTES,
    [SK_MQTT_AUTHENTICATION_METHOD] = STRING,
    [SK_MQTT_AUTHENTICATION_DATA] = BINARY,
    [SK_MQTT_REQUEST_PROBLEM_INFORMATION] = BYTE,
    [SK_MQTT_WILL_DELAY] = FOUR_BYTES,
    [SK_MQTT_REQUEST_RESPONSE_INFORMATION] = BYTE,
    [SK_MQTT_RESPONSE_INFORMATION] = STRING,
    [SK_MQTT_SERVER_REFERENCE] = STRING,
    [SK_MQTT_REASON_STRING] = STRING,
    [SK_MQTT_RECEIVE_MAXIMUM] = TWO_BYTES,
    [SK_MQTT_TOPIC_ALIAS_MAXIMUM] = TWO_BYTES,
    [SK_MQTT_TOPIC_ALIAS] = TWO_BYTES,
    [SK_MQTT_MAXIMUM_QOS] = BYTE,
    [SK_MQTT_RETAIN_AVAILABLE] = BYTE,
    [SK_MQTT_USER_PROPERTY] = PAIR,
    [SK_MQTT_MAXIMUM_PACKET_SIZE] = FOUR_BYTES,
    [SK_MQTT_WILDCARDS_AVAILABLE] = BYTE,
    [SK_MQTT_SUBSCRIPTION_IDS_AVAILABLE] = BYTE,
    [SK_MQTT_SHARED_AVAILABLE] = BYTE,
};

static enum form form_of(uint32_t id)
{
    return id < sizeof forms ? (enum form)forms[id] : UNKNOWN;
}

bool sk_mqtt_property_next(sk_slice *rest, sk_mqtt_property *property)
{
    sk_mqtt_reader reader = {.rest = *rest};
    uint32_t id = sk_mqtt_take_number(&reader, 1);
    enum form form = form_of(id);
    if (form == UNKNOWN) return false;
    *property = (sk_mqtt_property){.id = (sk_mqtt_property_id)id};
    if (form == PAIR) property->name = sk_mqtt_take_sized(&reader);
    if (form >= STRING) property->bytes = sk_mqtt_take_sized(&reader);
    else property->number = form == VARINT ? sk_mqtt_take_varint(&reader) : sk_mqtt_take_number(&reader, form);
    if (!reader.failed) *rest = reader.rest;
    return !reader.failed;
}

bool sk_mqtt_property_find(sk_slice properties, sk_mqtt_property_id id, sk_mqtt_property *property)
{
    while (sk_mqtt_property_next(&properties, property))
        if (property->id == id) return true;
    return false;
}

uint32_t sk_mqtt_property_number(sk_slice properties, sk_mqtt_property_id id, uint32_t absent)
{
    sk_mqtt_property property;
    return sk_mqtt_property_find(properties, id, &property) ? property.number : absent;
}

static sk_mqtt_reason check_value(const sk_mqtt_property *property, const char **problem)
{
    const uint64_t not_zero = SK_MQTT_BIT(SK_MQTT_SUBSCRIPTION_ID) | SK_MQTT_BIT(SK_MQTT_RECEIVE_MAXIMUM) |
                              SK_MQTT_BIT(SK_MQTT_MAXIMUM_PACKET_SIZE) | SK_MQTT_BIT(SK_MQTT_TOPIC_ALIAS);
    enum form form = form_of(property->id);
    if ((form == STRING || form == PAIR) &&
        !(sk_mqtt_string_valid(property->name) && sk_mqtt_string_valid(property->bytes))) {
        *problem = "a property is not UTF-8, or has control characters";
        return SK_MQTT_MALFORMED_PACKET;
    }
    if (property->id == SK_MQTT_RESPONSE_TOPIC && !sk_mqtt_topic_valid(property->bytes)) {
        *problem = "the response topic is no topic";
        return SK_MQTT_PROTOCOL_ERROR;
    }
    if ((form == BYTE && property->number > 1) || ((not_zero & SK_MQTT_BIT(property->id)) && property->number == 0)) {
        *problem = "a property's value is out of range";
        return property->id == SK_MQTT_TOPIC_ALIAS ? SK_MQTT_TOPIC_ALIAS_INVALID : SK_MQTT_PROTOCOL_ERROR;
    }
    return SK_MQTT_SUCCESS;
}

sk_mqtt_reason sk_mqtt_properties_check(sk_slice properties, uint64_t allowed, uint64_t repeatable, uint64_t *present,
                                        const char **problem)
{
    sk_mqtt_property property;
    *present = 0;
    while (sk_mqtt_property_next(&properties, &property)) {
        uint64_t bit = SK_MQTT_BIT(property.id);
        if (!(allowed & bit)) {
            *problem = "a property that this packet cannot have";
            return SK_MQTT_MALFORMED_PACKET;
        }
        if (*present & bit & ~(repeatable | SK_MQTT_BIT(SK_MQTT_USER_PROPERTY))) {
            *problem = "a property is repeated";
            return SK_MQTT_PROTOCOL_ERROR;
        }
        *present |= bit;
        sk_mqtt_reason reason = check_value(&property, problem);
        if (reason != SK_MQTT_SUCCESS) return reason;
    }
    if (properties.size == 0) return SK_MQTT_SUCCESS;
    *problem = "a property is unknown or cut short";
    return SK_MQTT_MALFORMED_PACKET;
}

static uint8_t *begin(sk_buffer *out, sk_mqtt_property_id id, size_t size)
{
    return sk_mqtt_write_number(sk_buffer_reserve(out, 1 + size), id, 1);
}

void sk_mqtt_property_put_number(sk_buffer *out, sk_mqtt_property_id id, uint32_t number)
{
    enum form form = form_of(id);
    SK_ASSERT(form != UNKNOWN && form <= VARINT);
    SK_ASSERT(form >= FOUR_BYTES || number >> (8 * form) == 0);
    uint8_t *to = begin(out, id, 4);
    sk_mqtt_written(out, form == VARINT ? sk_mqtt_write_varint(to, number) : sk_mqtt_write_number(to, number, form));
}

void sk_mqtt_property_put_bytes(sk_buffer *out, sk_mqtt_property_id id, sk_slice bytes)
{
    SK_ASSERT(form_of(id) == STRING || form_of(id) == BINARY);
    sk_mqtt_written(out, sk_mqtt_write_sized(begin(out, id, 2 + bytes.size), bytes));
}

void sk_mqtt_property_put_user(sk_buffer *out, sk_slice name, sk_slice value)
{
    uint8_t *to = begin(out, SK_MQTT_USER_PROPERTY, 4 + name.size + value.size);
    sk_mqtt_written(out, sk_mqtt_write_sized(sk_mqtt_write_sized(to, name), value));
}

void sk_mqtt_properties_copy(sk_buffer *out, sk_slice properties, uint64_t wanted)
{
    sk_mqtt_property property;
    for (sk_slice before = properties; sk_mqtt_property_next(&properties, &property); before = properties)
        if (wanted & SK_MQTT_BIT(property.id)) sk_buffer_append(out, before.data, before.size - properties.size);
}
