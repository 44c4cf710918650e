#include "site/registry/node/deadlines.h"

#include "base/hash.h"
#include "base/json_read.h"
#include "base/level.h"
#include "base/numbers.h"
#include "node/members/wall.h"
#include "site/broker/node/lanes.h"
#include "site/registry/node/gateways.h"
#include "site/registry/state/apply.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/zigbee2mqtt.h"

// A gateway's settings are slow to read, so its devices are not all checked at once.
enum { SPREAD_MS = 4000 };

// ---- Signs of life ----

typedef struct life_sign {
    uint64_t stamp_ms; // the stamp of the device's last message
    sk_ns at;          // 0: this node has had only repetitions
} life_sign;

static life_sign sign_of(const sk_devices *devices, sk_slice id)
{
    life_sign sign = {0};
    sk_value row;
    if (sk_tree_get(&devices->signs, id, &row)) memcpy(&sign, row.bytes.data, sizeof sign);
    return sign;
}

static void keep_sign(sk_devices *devices, sk_slice id, life_sign sign)
{
    sk_tree_put(&devices->signs, id, (sk_value){.bytes = sk_slice_make(&sign, sizeof sign)});
}

// The device with a reading on this topic, or whose own availability topic it is.
static bool find_device(const sk_keyspace *keyspace, sk_slice topic, sk_slice *id)
{
    sk_slice feed;
    sk_device device;
    if (sk_device_row_from(keyspace, SK_DEVICE_GROUP(FEED, topic), &feed, NULL)) return sk_text_next(&feed, '/', id);
    return sk_device_row_from(keyspace, SK_DEVICE_GROUP(WATCHER, topic), id, NULL) &&
           sk_device_get(keyspace, *id, &device) && sk_slice_equal(device.fields[SK_DEVICE_WATCHED], topic);
}

// A gateway that saves its states is known by its settings.
static void notice_saved_state(sk_devices *devices, sk_slice id)
{
    sk_broker *broker = devices->broker;
    if (broker->env->level < SK_LEVEL_6 || sk_mqtt_lane_is_full(broker, &broker->log) ||
        sk_availability_has_noted_old_file(broker->keyspace, id) ||
        !sk_zigbee_forgets(broker->keyspace, id, &(uint64_t){0}))
        return;
    devices->notices++;
    sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_SAVED, .name = id));
}

void sk_deadlines_hear(sk_devices *devices, const sk_mqtt_message *message)
{
    const sk_keyspace *keyspace = devices->broker->keyspace;
    sk_slice id, json;
    if (sk_zigbee_is_state_topic(keyspace, message->topic)) return;
    // At its very first start, a gateway says "online" before it is known as one.
    if (sk_zigbee_is_saved(message->payload) && find_device(keyspace, message->topic, &id))
        notice_saved_state(devices, id);
    if (!devices->gateways.count || !find_device(keyspace, message->topic, &id)) return;
    life_sign sign = sign_of(devices, id);
    uint64_t stamp_ms = sk_json_read(message->payload, &json) ? sk_zigbee_stamp(json) : 0;
    uint64_t known_ms = sign.stamp_ms || !stamp_ms ? sign.stamp_ms : sk_zigbee_last_reading(keyspace, id).stamp_ms;
    if (!stamp_ms || stamp_ms != known_ms) sign.at = devices->broker->env->now;
    if (stamp_ms) sign.stamp_ms = stamp_ms;
    keep_sign(devices, id, sign);
}

// The series know what other nodes have heard. A device of which nothing is known counts from now.
static uint64_t silence_ms_of(sk_devices *devices, sk_slice id)
{
    const sk_broker *broker = devices->broker;
    life_sign sign = sign_of(devices, id);
    uint64_t stored_ms = sk_zigbee_last_reading(broker->keyspace, id).arrival_ms;
    uint64_t wall_ms = sk_wall_look(broker->members).now_ms;
    if (stored_ms > wall_ms + SK_WALL_SLOW_MAX_MS) stored_ms = 0; // a wrong date says nothing of the arrival
    if (!sign.at && !stored_ms) {
        sign.at = broker->env->now;
        keep_sign(devices, id, sign);
    }
    uint64_t silence_ms = sk_minus(wall_ms, stored_ms);
    return sign.at ? sk_min(silence_ms, (broker->env->now - sign.at) / SK_MS) : silence_ms;
}

// ---- Deadlines ----

sk_ns sk_deadlines_look(sk_devices *devices, sk_slice id)
{
    sk_broker *broker = devices->broker;
    sk_presence presence = sk_presence_of(broker->keyspace, id);
    sk_connected_gateway gateway;
    sk_slice account;
    if (presence.state == SK_PRESENCE_UNKNOWN) sk_tree_remove(&devices->signs, id); // this covers removed devices
    if (!devices->gateways.count || broker->env->level < SK_LEVEL_6 || presence.state != SK_PRESENCE_ONLINE ||
        !sk_gateways_find(devices, sk_zigbee_state_topic(broker->keyspace, id), &gateway, &account))
        return SK_NEVER;
    sk_ns now = broker->env->now, first = gateway.since + sk_hash64(0, id.data, id.size) % SPREAD_MS * SK_MS;
    if (now < first) return first;
    uint64_t timeout_ms = sk_zigbee_timeout_ms(broker->keyspace, id);
    if (!timeout_ms) return SK_NEVER;
    uint64_t waited_ms = (now - first) / SK_MS, repeated_ms = sk_min(timeout_ms, SK_ZIGBEE_REPEATS_MS);
    if (waited_ms < repeated_ms) return first + repeated_ms * SK_MS;
    uint64_t silence_ms = silence_ms_of(devices, id);
    if (silence_ms < timeout_ms) return now + (timeout_ms - silence_ms) * SK_MS;
    devices->notices++;
    sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_GIVEN_UP, .name = id, .bytes = account));
    return now + SK_ZIGBEE_REPEATS_MS * SK_MS; // the notice may be void
}
