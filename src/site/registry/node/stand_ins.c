#include "site/registry/node/stand_ins.h"

#include "base/level.h"
#include "base/text.h"
#include "base/words.h"
#include "site/broker/node/connection.h"
#include "site/registry/state/entities.h"

// The rows lie among the notes, behind a byte with which no id begins.
enum row_kind {
    WILL_OF_CLIENT,   // client id -> its will's topic
    CLIENT_OF_DEVICE, // id -> client id; in `meta` when it was accepted
};

static sk_slice key_of(sk_buffer *out, enum row_kind kind, sk_slice name)
{
    sk_buffer_append_byte(out, (uint8_t)kind);
    sk_buffer_append_slice(out, name);
    return sk_buffer_slice(out);
}

static bool get_row(const sk_devices *devices, enum row_kind kind, sk_slice name, sk_value *out)
{
    sk_buffer key = {0};
    bool found = sk_tree_get(&devices->notes, key_of(&key, kind, name), out);
    sk_buffer_deinit(&key);
    return found;
}

// Empty bytes remove it.
static void put_row(sk_devices *devices, enum row_kind kind, sk_slice name, sk_value value)
{
    sk_buffer key = {0};
    if (value.bytes.size) sk_tree_put(&devices->notes, key_of(&key, kind, name), value);
    else sk_tree_remove(&devices->notes, key_of(&key, kind, name));
    sk_buffer_deinit(&key);
}

// Empty: it names none. Other words, such as "status", are also those of programs that only bring a device's readings.
static sk_slice id_in(sk_slice topic)
{
    sk_slice id = {0}, last = {0};
    for (sk_slice level; sk_text_next(&topic, '/', &level); last = level) id = last;
    return sk_text_is_among(last, "online LWT") && sk_device_is_word(id) ? id : (sk_slice){0};
}

void sk_stand_in_enter(sk_devices *devices, const sk_mqtt_connection *connection)
{
    sk_mqtt_session session;
    sk_mqtt_message will;
    if (connection->credential || !connection->generation ||
        !sk_mqtt_session_get(devices->broker->keyspace, connection->id, &session) ||
        !sk_mqtt_message_read(session.will, &will) || will.topic.size > SK_DEVICE_TOPIC_MAX)
        return;
    sk_slice id = id_in(will.topic);
    // Once a device has been seen, what others publish on its own topics counts as commands (sk_devices_report).
    if (!id.size || sk_slice_equal(id, connection->id) || sk_device_owner_of(will.topic, true, &(sk_slice){0})) return;
    put_row(devices, WILL_OF_CLIENT, connection->id, (sk_value){.bytes = will.topic});
    put_row(devices, CLIENT_OF_DEVICE, id, (sk_value){.bytes = connection->id});
}

bool sk_stand_in_names(const sk_devices *devices, const sk_mqtt_connection *connection, sk_buffer *id)
{
    sk_value will, client;
    if (!get_row(devices, WILL_OF_CLIENT, connection->id, &will)) return false;
    sk_buffer_set(id, id_in(will.bytes));
    return get_row(devices, CLIENT_OF_DEVICE, sk_buffer_slice(id), &client) &&
           sk_slice_equal(client.bytes, connection->id);
}

void sk_stand_in_leave(sk_devices *devices, const sk_mqtt_connection *connection)
{
    sk_buffer id = {0};
    if (sk_stand_in_names(devices, connection, &id))
        put_row(devices, CLIENT_OF_DEVICE, sk_buffer_slice(&id), (sk_value){0});
    if (id.size) put_row(devices, WILL_OF_CLIENT, connection->id, (sk_value){0});
    sk_buffer_deinit(&id);
}

sk_stand_in sk_stand_in_of(const sk_devices *devices, sk_slice id)
{
    sk_value client;
    if (!get_row(devices, CLIENT_OF_DEVICE, id, &client)) return (sk_stand_in){0};
    return (sk_stand_in){sk_mqtt_find(devices->broker, client.bytes), client.meta};
}

static bool reads_beside(const sk_keyspace *keyspace, sk_slice id, sk_slice will)
{
    sk_slice named = id_in(will), start = sk_slice_make(will.data, (size_t)(named.data - will.data) + named.size + 1);
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        for (sk_slice topic; sk_entity_next(&entity.items, SK_ENTITY_FEED, &topic, &(sk_slice){0});) {
            if (sk_text_begins(topic, start)) return true;
        }
    }
    return false;
}

// Below level 6 the device could move on to a node that does not know it there, and would stay lost.
bool sk_stand_in_accept(sk_devices *devices, sk_slice id)
{
    const sk_broker *broker = devices->broker;
    sk_stand_in one = sk_stand_in_of(devices, id);
    sk_device device;
    sk_value will;
    if (!one.connection || one.accepted || broker->env->level < SK_LEVEL_6 ||
        !sk_device_get(broker->keyspace, id, &device) || device.fields[SK_DEVICE_TOLD].size ||
        !get_row(devices, WILL_OF_CLIENT, one.connection->id, &will) || !reads_beside(broker->keyspace, id, will.bytes))
        return false;
    put_row(devices, CLIENT_OF_DEVICE, id, (sk_value){.bytes = one.connection->id, .meta = broker->env->now});
    return true;
}
