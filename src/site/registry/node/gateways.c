#include "site/registry/node/gateways.h"

#include "base/level.h"
#include "base/text.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/subscribe.h"
#include "site/registry/state/apply.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/zigbee2mqtt.h"

// A row of `gateways` has a sk_connected_gateway, and then its account. Its number is the publisher.
bool sk_gateways_find(const sk_devices *devices, sk_slice topic, sk_connected_gateway *out, sk_slice *account)
{
    sk_value row;
    if (!sk_tree_get(&devices->gateways, topic, &row)) return false;
    memcpy(out, row.bytes.data, sizeof *out);
    *account = sk_text_after(row.bytes, sizeof *out);
    return true;
}

static void keep(sk_devices *devices, sk_slice topic, const sk_connected_gateway *gateway, sk_slice account)
{
    sk_buffer bytes = {0};
    sk_buffer_append_slice(&bytes, sk_slice_make(gateway, sizeof *gateway));
    sk_buffer_append_slice(&bytes, account);
    sk_tree_put(&devices->gateways, topic, (sk_value){.bytes = sk_buffer_slice(&bytes), .meta = gateway->publisher});
    sk_buffer_deinit(&bytes);
}

// Copies the state topic of the gateway at `index`, if that gateway is this publisher.
static bool copy_topic(const sk_devices *devices, uint64_t index, uint64_t publisher, sk_buffer *out)
{
    sk_slice topic;
    sk_value row;
    if (!sk_tree_at(&devices->gateways, index, &topic, &row) || row.meta != publisher) return false;
    sk_buffer_set(out, topic);
    return true;
}

void sk_gateways_client_leaves(sk_devices *devices, uint64_t publisher)
{
    sk_buffer topic = {0};
    for (uint64_t i = devices->gateways.count; i; i--) {
        if (copy_topic(devices, i - 1, publisher, &topic)) sk_tree_remove(&devices->gateways, sk_buffer_slice(&topic));
    }
    sk_buffer_deinit(&topic);
}

static void greet(sk_broker *broker, sk_slice state_topic, uint64_t publisher)
{
    sk_buffer topic = {0};
    sk_zigbee_greeting_topic_of(broker->keyspace, state_topic, &topic);
    if (topic.size && broker->env->level >= SK_LEVEL_6) sk_mqtt_greet(broker, publisher, sk_buffer_slice(&topic));
    sk_buffer_deinit(&topic);
}

static bool hear_state(sk_devices *devices, const sk_mqtt_message *message)
{
    sk_broker *broker = devices->broker;
    sk_value row;
    if (sk_tree_get(&devices->gateways, message->topic, &row) && row.meta == message->publisher) return false;
    keep(devices, message->topic, &(sk_connected_gateway){message->publisher, .since = broker->env->now},
         message->account);
    if (sk_zigbee_is_online(message->payload) && !sk_zigbee_is_gateway(broker->keyspace, message->publisher))
        greet(broker, message->topic, message->publisher);
    return true;
}

static void notice_unannounced(sk_devices *devices, sk_slice state_topic, sk_slice topic)
{
    sk_broker *broker = devices->broker;
    if (broker->env->level < SK_LEVEL_6 || sk_mqtt_lane_is_full(broker, &broker->log) ||
        topic.size > SK_DEVICE_TOPIC_MAX || sk_availability_unannounced(broker->keyspace, state_topic).size ||
        sk_zigbee_is_left_out(broker->keyspace, state_topic, topic))
        return;
    devices->notices++;
    sk_mqtt_log_add(
        broker, SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_UNANNOUNCED, .name = state_topic, .bytes = topic));
}

// The states that a greeting brings are followed by no announcement, so this cannot go round.
static void hear_other(sk_devices *devices, sk_slice state_topic, const sk_mqtt_message *message)
{
    const sk_keyspace *keyspace = devices->broker->keyspace;
    sk_connected_gateway gateway;
    sk_slice account;
    if (!sk_gateways_find(devices, state_topic, &gateway, &account)) return;
    if (sk_zigbee_is_unannounced(keyspace, state_topic, message)) {
        notice_unannounced(devices, state_topic, message->topic);
        gateway.has_unread_state = true;
        keep(devices, state_topic, &gateway, account);
    } else if (gateway.has_unread_state && message->payload.size &&
               sk_convention_of(keyspace, message->topic, &(sk_slice){0})) {
        gateway.has_unread_state = false;
        keep(devices, state_topic, &gateway, account);
        greet(devices->broker, state_topic, message->publisher);
    }
}

bool sk_gateways_hear(sk_devices *devices, const sk_mqtt_message *message)
{
    if (sk_zigbee_is_state_topic(devices->broker->keyspace, message->topic)) return hear_state(devices, message);
    sk_buffer topic = {0};
    for (uint64_t i = 0; i < devices->gateways.count; i++) {
        if (copy_topic(devices, i, message->publisher, &topic)) hear_other(devices, sk_buffer_slice(&topic), message);
    }
    sk_buffer_deinit(&topic);
    return false;
}
