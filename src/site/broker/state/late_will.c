#include "site/broker/state/late_will.h"

void sk_mqtt_will_source_write(sk_buffer *out, const sk_mqtt_will_source *source)
{
    sk_write_sized(out, source->id);
    sk_write_varint(out, source->node);
    sk_write_varint(out, source->heard);
    sk_write_varint(out, source->last_packet_ms);
}

bool sk_mqtt_will_source_read(sk_slice bytes, sk_mqtt_will_source *out)
{
    sk_reader reader = sk_reader_make(bytes);
    out->id = sk_read_sized(&reader);
    out->node = sk_read_varint(&reader);
    out->heard = sk_read_varint(&reader);
    out->last_packet_ms = sk_read_varint(&reader);
    return !reader.bad && out->id.size && out->id.size <= UINT16_MAX;
}

bool sk_mqtt_will_is_superseded(const sk_keyspace *keyspace, sk_slice source, sk_slice topic)
{
    sk_mqtt_will_source from;
    sk_mqtt_session session;
    sk_mqtt_message will;
    sk_value attachment;
    return sk_mqtt_will_source_read(source, &from) && sk_mqtt_session_get(keyspace, from.id, &session) &&
           session.generation > from.heard && sk_mqtt_message_read(session.will, &will) &&
           sk_slice_equal(will.topic, topic) &&
           sk_mqtt_get(keyspace, SK_MQTT_KEY1(ATTACHMENT, session.attachment), &attachment) &&
           sk_mqtt_value_number(&attachment) != from.node;
}
