#include "site/broker/state/restore.h"

#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "mqtt/packet.h"
#include "mqtt/topic.h"
#include "site/broker/state/extension.h"

enum { PACKET_MAX = 8 * 1024 * 1024, SUBSCRIPTIONS_MAX = 16 * 1024 }; // they decide outcomes

// False at the end, and at anything but a valid SUBSCRIBE or PUBLISH.
static bool next_packet(sk_slice *rest, sk_mqtt_packet *packet)
{
    sk_mqtt_frame frame;
    if (sk_mqtt_frame_read(*rest, PACKET_MAX, &frame) || !frame.whole) return false;
    bool publishes = frame.type == SK_MQTT_PUBLISH;
    if (!publishes && frame.type != SK_MQTT_SUBSCRIBE) return false;
    if (sk_mqtt_decode(&frame, SK_MQTT_5, publishes ? SK_MQTT_FROM_SERVER : SK_MQTT_FROM_CLIENT, packet)) return false;
    if (publishes && (packet->publish.alias || sk_mqtt_matches(sk_slice_text("$SYS/#"), packet->publish.topic)))
        return false;
    *rest = sk_text_after(*rest, frame.size);
    return true;
}

const char *sk_mqtt_restore_refused(const sk_keyspace *keyspace, sk_slice packets, bool is_session)
{
    static const char wrong[] = "ERR these are not the packets of MQTT 5 that RESTORE takes, or one has over 8 MiB";
    sk_mqtt_totals totals = sk_mqtt_totals_of(keyspace);
    size_t messages = 0, filters = 0, size = packets.size;
    for (sk_mqtt_packet packet; next_packet(&packets, &packet);) {
        if (packet.type == SK_MQTT_SUBSCRIBE) filters += packet.filters.count;
        else if (is_session ? packet.publish.qos > 0 : packet.publish.payload.size > 0) messages++;
        else return wrong;
    }
    if (packets.size > 0 || (!is_session && (messages != 1 || filters > 0))) return wrong;
    if (filters > SUBSCRIPTIONS_MAX) return "ERR a session has at most 16384 subscriptions";
    uint64_t bytes =
        (is_session ? totals.queued_bytes : totals.retained_bytes) + size + messages * 3 * SK_MQTT_ROW_BYTES;
    bool full = bytes > sk_mqtt_bytes_max(keyspace) || (is_session && sk_mqtt_sessions_are_full(keyspace, &totals));
    return full ? "OOM messages and sessions may each take a quarter of the default space's memory-max" : NULL;
}

static void write_message(const sk_keyspace *keyspace, const sk_mqtt_publish *publish, sk_buffer *out)
{
    sk_buffer properties = {0};
    sk_mqtt_properties_copy(&properties, publish->properties, SK_MQTT_FORWARDED);
    uint64_t expires_ms = publish->expires ? keyspace->clock_ms + (uint64_t)publish->expiry_s * 1000 + 1 : 0;
    sk_buffer_clear(out);
    sk_mqtt_message_write(out, &(sk_mqtt_message){.topic = publish->topic,
                                                  .payload = publish->payload,
                                                  .properties = sk_buffer_slice(&properties),
                                                  .expires_ms = expires_ms,
                                                  .qos = publish->qos,
                                                  .retain = publish->retain});
    sk_buffer_deinit(&properties);
}

// Its publisher knew nothing of the cut-outs. False: there are none on its topic.
static bool find_stops(const sk_mqtt_change *change, const sk_mqtt_publish *publish, sk_buffer *stops)
{
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(change->keyspace);
    const sk_mqtt_message message = {.topic = publish->topic, .payload = publish->payload};
    sk_buffer_clear(stops);
    if (extension && change->totals.level >= SK_LEVEL_6)
        (void)extension->find_stops(change->keyspace, &message, 0, stops);
    return stops->size;
}

// The stops of cut-outs follow it, at the same QoS so that they cannot overtake it.
static void enqueue(sk_mqtt_change *change, uint64_t session, sk_mqtt_options options, sk_mqtt_publish publish)
{
    enum { OUTLIVE_S = 60 }; // a device that gets the message at its last moment must get the stop too
    sk_buffer bytes = {0}, stops = {0};
    write_message(change->keyspace, &publish, &bytes);
    sk_mqtt_enqueue_own(change, session, options, sk_buffer_slice(&bytes));
    (void)find_stops(change, &publish, &stops);
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&stops)); sk_reader_left(&rest);) {
        sk_mqtt_publish stop = {.topic = publish.topic,
                                .payload = sk_read_sized(&rest),
                                .qos = publish.qos,
                                .expires = publish.expires,
                                .expiry_s = (uint32_t)sk_min((uint64_t)publish.expiry_s + OUTLIVE_S, UINT32_MAX)};
        write_message(change->keyspace, &stop, &bytes);
        sk_mqtt_enqueue_own(change, session, options, sk_buffer_slice(&bytes));
    }
    sk_buffer_deinit(&bytes);
    sk_buffer_deinit(&stops);
}

bool sk_mqtt_restore_retained(sk_mqtt_change *change, sk_slice packets)
{
    sk_mqtt_packet packet;
    sk_buffer bytes = {0}, stops = {0};
    if (!next_packet(&packets, &packet) ||
        sk_mqtt_get(change->keyspace, SK_MQTT_NAME(RETAINED, packet.publish.topic), &(sk_value){0}))
        return false;
    packet.publish.retain = true;
    write_message(change->keyspace, &packet.publish, &bytes);
    if (find_stops(change, &packet.publish, &stops)) // it gets the oldest stamp
        sk_mqtt_retained_rewrite(change, (sk_mqtt_stamp){0}, sk_buffer_slice(&bytes));
    else sk_mqtt_retained_add(change, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&stops);
    sk_buffer_deinit(&bytes);
    return true;
}

bool sk_mqtt_restore_session(sk_mqtt_change *change, sk_slice packets, sk_slice id, uint32_t expiry_s)
{
    if (sk_mqtt_get(change->keyspace, SK_MQTT_NAME(SESSION, id), &(sk_value){0})) return false;
    sk_mqtt_loaded loaded = {.id = id, .session.expiry_s = expiry_s};
    sk_mqtt_session_add(change, &loaded);
    for (sk_mqtt_packet packet; next_packet(&packets, &packet);) {
        sk_mqtt_options identifier = sk_mqtt_property_number(packet.properties, SK_MQTT_SUBSCRIPTION_ID, 0);
        identifier <<= SK_MQTT_OPTION_ID_SHIFT;
        if (packet.type == SK_MQTT_PUBLISH) {
            enqueue(change, loaded.session.number, identifier | packet.publish.qos | SK_MQTT_OPTION_KEEP_RETAIN,
                    packet.publish);
            continue;
        }
        for (sk_mqtt_subscription one; sk_mqtt_subscription_next(&packet.filters.rest, packet.type, &one);) {
            unsigned flags = (one.no_local ? SK_MQTT_OPTION_NO_LOCAL : 0U) |
                             (one.retain_as_published ? SK_MQTT_OPTION_KEEP_RETAIN : 0U);
            sk_mqtt_session_subscribe(change, &loaded, one.text, identifier | one.qos | flags);
        }
    }
    return true;
}
