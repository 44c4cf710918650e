#include "site/registry/node/life_signs.h"

#include "base/json_read.h"
#include "base/text.h"
#include "mqtt/order_mark.h"
#include "site/broker/node/connection.h"
#include "site/broker/state/session.h"
#include "site/registry/node/wills.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/zigbee2mqtt.h"

// A row of `sleepers` has the client id of the device's own connection, and its last stamp as the number.
static sk_value row_of(const sk_devices *devices, sk_slice id)
{
    sk_value row;
    return sk_tree_get(&devices->sleepers, id, &row) ? row : (sk_value){0};
}

// Its client id or its will names the device. ESPHome connects as NAME-MAC, and announces the MAC as the device's id.
static bool is_own(const sk_mqtt_connection *connection, sk_slice id)
{
    enum { MAC_DIGITS = 12 };
    sk_slice client = connection->id;
    if (id.size == MAC_DIGITS && client.size > id.size && client.data[client.size - id.size - 1] == '-')
        client = sk_text_after(client, client.size - id.size);
    return sk_slice_equal(client, id) || sk_will_speaks_for(connection, id);
}

// Later in a connection, the same retained value is a reading that has not changed.
static bool may_be_replay(const sk_mqtt_connection *connection, const sk_mqtt_message *message)
{
    const sk_broker *broker = connection->broker;
    sk_mqtt_retained old;
    if (!message->retain || broker->env->now >= connection->since + SK_ORDER_REPLAY_S * SK_S) return false;
    return message->may_be_replay || (sk_mqtt_retained_get(broker->keyspace, &broker->local, message->topic, &old) &&
                                      sk_slice_equal(old.message.payload, message->payload));
}

static bool is_fresh(sk_devices *devices, const sk_mqtt_connection *connection, const sk_mqtt_message *message,
                     sk_slice id)
{
    const sk_keyspace *keyspace = devices->broker->keyspace;
    sk_device device;
    sk_slice json;
    if (!message->payload.size || !sk_device_get(keyspace, id, &device) || !sk_device_every_s(&device) ||
        !device.fields[SK_DEVICE_ADOPTED].size)
        return false;
    // Once it has a presence by connections, other clients' messages on its topics are taken for commands.
    if (!device.fields[SK_DEVICE_TOLD].size && sk_device_owner_of(message->topic, true, &(sk_slice){0})) return false;
    if (is_own(connection, id)) {
        sk_tree_put(&devices->sleepers, id, (sk_value){.bytes = connection->id});
        return true;
    }
    uint64_t stamp_ms = sk_json_read(message->payload, &json) ? sk_zigbee_stamp(json) : 0;
    if (!stamp_ms) return !may_be_replay(connection, message) && !sk_zigbee_is_saved(message->payload);
    if (stamp_ms == row_of(devices, id).meta) return false;
    sk_tree_put(&devices->sleepers, id, (sk_value){.meta = stamp_ms});
    // The series know what other nodes have heard, and this one before its start.
    return stamp_ms != sk_zigbee_last_reading(keyspace, id).stamp_ms && !sk_zigbee_is_saved(message->payload);
}

bool sk_life_sign_next(sk_devices *devices, const sk_mqtt_connection *connection, const sk_mqtt_message *message,
                       sk_slice *feed, sk_slice *id)
{
    const sk_keyspace *keyspace = devices->broker->keyspace;
    for (sk_slice last = feed->size ? *id : (sk_slice){0};
         sk_device_row_after(keyspace, SK_DEVICE_IN(FEED, message->topic, *feed), feed, NULL); last = *id) {
        sk_slice path = *feed;
        sk_text_next(&path, '/', id);
        if (!sk_slice_equal(*id, last) && is_fresh(devices, connection, message, *id)) return true;
    }
    return false;
}

bool sk_life_sign_is_word(sk_devices *devices, const sk_mqtt_connection *connection, const sk_mqtt_message *message,
                          sk_slice *id)
{
    return sk_availability_find_speaker(devices->broker->keyspace, message->topic, id) &&
           is_fresh(devices, connection, message, *id);
}

// A connection may have been quiet since before its device got EVERY. Then `sleepers` does not know it.
bool sk_life_sign_is_connected(const sk_devices *devices, sk_slice id)
{
    sk_slice client = row_of(devices, id).bytes;
    const sk_mqtt_connection *connection = sk_mqtt_find(devices->broker, client.size ? client : id);
    return (connection && connection->phase == SK_MQTT_OPEN && is_own(connection, id)) ||
           sk_wills_speak_for(devices, id);
}

void sk_life_sign_forget(sk_devices *devices, sk_slice id)
{
    sk_tree_remove(&devices->sleepers, id);
}
