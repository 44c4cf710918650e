// MQTT's packets, in every version and direction. A packet that is accepted holds only valid topics, and what is encoded
// from it is accepted too and encodes to the same bytes again.
#include "base/assert.h"
#include "base/words.h"
#include "mqtt/packet.h"
#include "mqtt/topic.h"
#include "test/support/fuzz.h"

static void encode_filters(sk_buffer *out, sk_mqtt_version version, const sk_mqtt_packet *packet)
{
    sk_mqtt_subscription list[4], one;
    size_t count = 0;
    for (sk_slice rest = packet->filters.rest; sk_mqtt_subscription_next(&rest, packet->type, &one); count++) {
        SK_ASSERT(!one.valid || sk_mqtt_filter_valid(one.filter));
        if (count < 4) list[count] = one;
    }
    SK_ASSERT(count > 0 && count == packet->filters.count);
    sk_mqtt_put_subscribe(out, version, packet->type, packet->id, packet->properties, list, count < 4 ? count : 4);
}

static void encode_publish(sk_buffer *out, sk_mqtt_version version, sk_mqtt_publish publish)
{
    sk_buffer forwarded = {0};
    SK_ASSERT(publish.topic.size > 0 ? sk_mqtt_topic_valid(publish.topic) : publish.alias != 0);
    SK_ASSERT(publish.topic.size == 0 || sk_mqtt_matches(publish.topic, publish.topic));
    sk_mqtt_properties_copy(&forwarded, publish.properties, SK_MQTT_FORWARDED);
    publish.properties = sk_buffer_slice(&forwarded);
    sk_mqtt_put_publish(out, version, &publish);
    SK_ASSERT(out->size == sk_mqtt_publish_size(version, &publish));
    sk_buffer_deinit(&forwarded);
}

// False: the packet is refused.
static bool encode_again(const sk_mqtt_frame *frame, sk_mqtt_version version, sk_mqtt_direction sender, sk_buffer *out)
{
    sk_mqtt_packet packet;
    sk_mqtt_reason reason = sk_mqtt_decode(frame, version, sender, &packet);
    SK_ASSERT(reason == SK_MQTT_SUCCESS || (sk_mqtt_failed(reason) && packet.problem));
    if (reason != SK_MQTT_SUCCESS) return false;
    switch (packet.type) {
    case SK_MQTT_CONNECT: sk_mqtt_put_connect(out, &packet.connect); break;
    case SK_MQTT_CONNACK:
        sk_mqtt_put_connack(out, version, packet.session_present, packet.reason, packet.properties);
        break;
    case SK_MQTT_PUBLISH: encode_publish(out, version, packet.publish); break;
    case SK_MQTT_SUBSCRIBE:
    case SK_MQTT_UNSUBSCRIBE: encode_filters(out, version, &packet); break;
    case SK_MQTT_SUBACK:
    case SK_MQTT_UNSUBACK: sk_mqtt_put_suback(out, version, packet.type, packet.id, packet.codes); break;
    case SK_MQTT_PINGREQ:
    case SK_MQTT_PINGRESP: sk_mqtt_put_ping(out, packet.type); break;
    case SK_MQTT_DISCONNECT: sk_mqtt_put_disconnect(out, version, packet.reason, packet.properties); break;
    case SK_MQTT_AUTH: sk_buffer_append(out, "\xf0", 2); break;
    default: sk_mqtt_put_ack(out, version, packet.type, packet.id, packet.reason);
    }
    return true;
}

static void check(const sk_mqtt_frame *frame, sk_mqtt_version version, sk_mqtt_direction sender)
{
    sk_buffer first = {0}, second = {0};
    if (encode_again(frame, version, sender, &first)) {
        sk_mqtt_frame again;
        SK_ASSERT(!sk_mqtt_frame_read(sk_buffer_slice(&first), SIZE_MAX, &again) && again.size == first.size);
        SK_ASSERT(encode_again(&again, version, sender, &second));
        SK_ASSERT(sk_slice_equal(sk_buffer_slice(&first), sk_buffer_slice(&second)));
    }
    sk_buffer_deinit(&first);
    sk_buffer_deinit(&second);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    sk_mqtt_frame frame;
    for (sk_slice rest = sk_slice_make(data, size); !sk_mqtt_frame_read(rest, size, &frame) && frame.whole;) {
        for (unsigned i = 0; i < 6; i++) check(&frame, (sk_mqtt_version)(3 + i / 2), (sk_mqtt_direction)(i % 2));
        rest = sk_text_after(rest, frame.size);
    }
    return 0;
}
