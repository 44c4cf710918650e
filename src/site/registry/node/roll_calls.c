#include "site/registry/node/roll_calls.h"

#include <endian.h>
#include "base/level.h"
#include "base/text.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/lanes.h"
#include "site/broker/state/session.h"
#include "site/registry/state/apply.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/lapses.h"

enum { TOPICS_MAX = 1024, JUDGED_A_TURN = 16, MAC_SIZE = 12 };

static const sk_ns patience = 60 * SK_S, patience_at_goodbye = 5 * SK_S;

typedef struct roll_call {
    uint64_t began_ms; // by the space's clock
    sk_ns heard, due;  // 0: it has announced nothing
    uint64_t topics;
} roll_call;

// ---- Rows ----

typedef struct roll_row_key {
    uint8_t bytes[1 + 8 + SK_DEVICE_TOPIC_MAX];
} roll_row_key;

static sk_slice key_of(roll_row_key *out, enum sk_device_note kind, uint64_t number, sk_slice rest)
{
    number = htobe64(number);
    out->bytes[0] = (uint8_t)kind;
    memcpy(out->bytes + 1, &number, sizeof number);
    if (rest.size) memcpy(out->bytes + 1 + sizeof number, rest.data, rest.size);
    return sk_slice_make(out->bytes, 1 + sizeof number + rest.size);
}

// The connection whose roll call is open, or NULL.
static const sk_mqtt_connection *load(const sk_devices *devices, uint64_t publisher, roll_call *out)
{
    roll_row_key key;
    sk_value row;
    *out = (roll_call){0};
    if (!sk_tree_get(&devices->notes, key_of(&key, SK_DEVICE_NOTE_CALL, publisher, (sk_slice){0}), &row)) return NULL;
    memcpy(out, row.bytes.data, sizeof *out);
    return sk_mqtt_find(devices->broker, sk_text_after(row.bytes, sizeof *out));
}

static void set_due(sk_devices *devices, uint64_t publisher, roll_call *call, sk_ns due)
{
    roll_row_key key;
    sk_slice whose = sk_slice_make(&publisher, sizeof publisher);
    if (call->due) sk_tree_remove(&devices->notes, key_of(&key, SK_DEVICE_NOTE_CALL_DUE, call->due, whose));
    if (due) sk_tree_put(&devices->notes, key_of(&key, SK_DEVICE_NOTE_CALL_DUE, due, whose), (sk_value){.meta = due});
    call->due = due;
}

static void keep(sk_devices *devices, const sk_mqtt_connection *connection, const roll_call *call)
{
    roll_row_key key;
    sk_buffer bytes = {0};
    sk_buffer_append(&bytes, call, sizeof *call);
    sk_buffer_append_slice(&bytes, connection->id);
    sk_tree_put(&devices->notes, key_of(&key, SK_DEVICE_NOTE_CALL, connection->publisher, (sk_slice){0}),
                (sk_value){.bytes = sk_buffer_slice(&bytes)});
    sk_buffer_deinit(&bytes);
}

// `index` is less than the number of its topics. The result is borrowed until the notes change.
static sk_slice topic_at(const sk_devices *devices, uint64_t publisher, uint64_t index)
{
    roll_row_key key;
    sk_slice prefix = key_of(&key, SK_DEVICE_NOTE_CALL_TOPIC, publisher, (sk_slice){0}), found = prefix;
    (void)sk_tree_at(&devices->notes, sk_tree_rank(&devices->notes, prefix) + index, &found, &(sk_value){0});
    return sk_text_after(found, prefix.size);
}

static void forget(sk_devices *devices, uint64_t publisher)
{
    roll_row_key key;
    roll_call call;
    (void)load(devices, publisher, &call);
    set_due(devices, publisher, &call, 0);
    for (; call.topics; call.topics--)
        sk_tree_remove(&devices->notes,
                       key_of(&key, SK_DEVICE_NOTE_CALL_TOPIC, publisher, topic_at(devices, publisher, 0)));
    sk_tree_remove(&devices->notes, key_of(&key, SK_DEVICE_NOTE_CALL, publisher, (sk_slice){0}));
}

// ---- Judging ----

// ESPHome's unique ids begin with ESP and the component, or with the MAC address, a hyphen and the component.
static bool is_esphomes(const sk_entity *entity)
{
    sk_slice unique = entity->fields[SK_ENTITY_UNIQUE], component = entity->fields[SK_ENTITY_COMPONENT];
    if (sk_text_take(&unique, "ESP")) return sk_text_begins(unique, component);
    if (unique.size <= MAC_SIZE || unique.data[MAC_SIZE] != '-') return false;
    unique = sk_text_after(unique, MAC_SIZE + 1);
    return sk_text_begins(unique, component) && unique.size > component.size && unique.data[component.size] == '-';
}

// A bridge or a person may repeat single announcements. With a shared login the device's id is its MAC address, with
// which ESPHome's own client id ends.
static bool is_own(const sk_keyspace *keyspace, const sk_mqtt_connection *connection, sk_slice id)
{
    sk_slice client = connection->id;
    if (client.size > id.size && id.size == MAC_SIZE) client = sk_text_after(client, client.size - id.size);
    sk_mqtt_session session;
    sk_mqtt_message will;
    return sk_slice_equal(client, id) ||
           (sk_mqtt_session_get(keyspace, connection->id, &session) && sk_mqtt_message_read(session.will, &will) &&
            will.topic.size <= SK_DEVICE_TOPIC_MAX &&
            sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, will.topic, id), &(sk_value){0}));
}

static bool was_called(const sk_devices *devices, uint64_t publisher, sk_slice topic)
{
    roll_row_key key;
    return topic.size > SK_DEVICE_TOPIC_MAX ||
           sk_tree_get(&devices->notes, key_of(&key, SK_DEVICE_NOTE_CALL_TOPIC, publisher, topic), &(sk_value){0});
}

static void judge(sk_devices *devices, const sk_mqtt_connection *connection, const roll_call *call)
{
    sk_broker *broker = devices->broker;
    const sk_keyspace *keyspace = broker->keyspace;
    sk_value announcer;
    bool is_taken = false;
    for (uint64_t i = 0; !is_taken && i < call->topics; i++)
        is_taken = sk_device_row_get(keyspace, SK_DEVICE_KEY(ANNOUNCER, topic_at(devices, connection->publisher, i)),
                                     &announcer);
    if (!is_taken || !is_own(keyspace, connection, announcer.bytes)) return;
    sk_buffer series = {0};
    sk_entity entity;
    for (sk_slice id = announcer.bytes, key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        if (!is_esphomes(&entity) || was_called(devices, connection->publisher, entity.fields[SK_ENTITY_SOURCE]))
            continue;
        sk_entity_series(&series, id, key, &entity);
        if (!sk_lapse_is_due(keyspace, broker->totals.wall_offset_ms, sk_buffer_slice(&series), call->began_ms))
            continue;
        devices->notices++;
        sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_PRESENCE, .notice = SK_DEVICE_LACKS, .number = call->began_ms,
                                               .name = id, .bytes = sk_buffer_slice(&series)));
    }
    sk_buffer_deinit(&series);
}

// ---- What happens ----

void sk_roll_call_open(sk_devices *devices, const sk_mqtt_connection *connection)
{
    const sk_broker *broker = devices->broker;
    forget(devices, connection->publisher);
    if (broker->env->level >= SK_LEVEL_6 && !connection->bridge &&
        sk_device_row_from(broker->keyspace, SK_DEVICE_ROWS(ADOPTION), &(sk_slice){0}, NULL))
        keep(devices, connection, &(roll_call){.began_ms = broker->keyspace->clock_ms});
}

void sk_roll_call_hear(sk_devices *devices, const sk_mqtt_message *message)
{
    const sk_broker *broker = devices->broker;
    if (!message->payload.size || message->topic.size > SK_DEVICE_TOPIC_MAX ||
        sk_convention_of(broker->keyspace, message->topic, &(sk_slice){0}) != SK_CONVENTION_HOME_ASSISTANT)
        return;
    roll_call call;
    roll_row_key key;
    const sk_mqtt_connection *connection = load(devices, message->publisher, &call);
    if (!connection) return;
    sk_ns now = broker->env->now;
    if (call.topics == TOPICS_MAX || (!call.topics && now > connection->since + patience)) { // it is no roll call
        forget(devices, message->publisher);
        return;
    }
    call.topics += sk_tree_put(
        &devices->notes, key_of(&key, SK_DEVICE_NOTE_CALL_TOPIC, message->publisher, message->topic), (sk_value){0});
    call.heard = now;
    set_due(devices, message->publisher, &call, now + patience + 2 * SK_S * connection->keep_alive_s);
    keep(devices, connection, &call);
}

void sk_roll_call_close(sk_devices *devices, const sk_mqtt_connection *connection)
{
    sk_broker *broker = devices->broker;
    roll_call call;
    if (load(devices, connection->publisher, &call) == connection && connection->clean_disconnect &&
        broker->env->now >= call.heard + patience_at_goodbye && !sk_mqtt_lane_is_full(broker, &broker->log))
        judge(devices, connection, &call);
    forget(devices, connection->publisher);
}

// ---- A turn ----

static sk_ns first_due(const sk_devices *devices, uint64_t *publisher)
{
    const uint8_t kind = SK_DEVICE_NOTE_CALL_DUE;
    sk_slice key;
    sk_value row;
    if (!sk_tree_at(&devices->notes, sk_tree_rank(&devices->notes, sk_slice_make(&kind, 1)), &key, &row) ||
        key.data[0] != kind)
        return SK_NEVER;
    memcpy(publisher, key.data + key.size - sizeof *publisher, sizeof *publisher);
    return row.meta;
}

void sk_roll_calls_turn(sk_devices *devices)
{
    sk_ns now = devices->broker->env->now;
    for (size_t i = 0; i < JUDGED_A_TURN && sk_roll_calls_deadline(devices) <= now; i++) {
        uint64_t publisher = 0;
        roll_call call;
        (void)first_due(devices, &publisher);
        const sk_mqtt_connection *connection = load(devices, publisher, &call);
        // While its input waits, further announcements may lie unread.
        if (connection &&
            (connection->holding || connection->changing || connection->resumed_at + patience / 2 > now)) {
            set_due(devices, publisher, &call, now + patience);
            keep(devices, connection, &call);
            continue;
        }
        if (connection) judge(devices, connection, &call);
        forget(devices, publisher);
    }
}

sk_ns sk_roll_calls_deadline(const sk_devices *devices)
{
    const sk_broker *broker = devices->broker;
    if (!devices->notes.count || !devices->attachment || sk_mqtt_lane_is_full(broker, &broker->log)) return SK_NEVER;
    return first_due(devices, &(uint64_t){0});
}
