#include "site/registry/node/wills.h"

#include "base/level.h"
#include "base/text.h"
#include "base/words.h"
#include "site/broker/node/connection.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/entities.h"

// Empty: it names none. Other words, such as "status", are also those of programs that only bring a device's readings.
static sk_slice id_in(sk_slice topic)
{
    sk_slice id = {0}, last = {0};
    for (sk_slice level; sk_text_next(&topic, '/', &level); last = level) id = last;
    return sk_text_is_among(last, "online LWT") && sk_device_is_word(id) ? id : (sk_slice){0};
}

static sk_slice key_of(sk_buffer *out, enum sk_device_note kind, sk_slice name)
{
    sk_buffer_clear(out);
    sk_buffer_append_byte(out, (uint8_t)kind);
    sk_buffer_append_slice(out, name);
    sk_buffer_append_byte(out, 0);
    return sk_buffer_slice(out);
}

static sk_slice device_key_of(sk_buffer *out, sk_slice topic, sk_slice client)
{
    key_of(out, SK_DEVICE_NOTE_WILL_BY_DEVICE, id_in(topic));
    sk_buffer_append_slice(out, topic);
    sk_buffer_append_byte(out, 0);
    sk_buffer_append_slice(out, client);
    return sk_buffer_slice(out);
}

static sk_slice topic_key_of(sk_buffer *out, sk_slice topic, sk_slice client)
{
    key_of(out, SK_DEVICE_NOTE_WILL_BY_TOPIC, topic);
    sk_buffer_append_slice(out, client);
    return sk_buffer_slice(out);
}

// Empty: it has no will. A session has none to whose topic its client lacks the right.
static sk_slice will_topic_of(const sk_mqtt_connection *connection)
{
    sk_mqtt_session session;
    sk_mqtt_message will;
    bool has_one = sk_mqtt_session_get(connection->broker->keyspace, connection->id, &session) &&
                   sk_mqtt_message_read(session.will, &will);
    return has_one ? will.topic : (sk_slice){0};
}

void sk_wills_add(sk_devices *devices, const sk_mqtt_connection *connection)
{
    if (connection->credential || !connection->generation) return;
    sk_slice topic = will_topic_of(connection);
    if (!topic.size || topic.size > SK_DEVICE_TOPIC_MAX) return;
    sk_slice id = id_in(topic);
    bool names = id.size && !sk_slice_equal(id, connection->id) && !sk_device_owner_of(topic, true, &(sk_slice){0});
    sk_buffer key = {0};
    sk_tree_put(&devices->notes, key_of(&key, SK_DEVICE_NOTE_WILL_BY_CLIENT, connection->id),
                (sk_value){.bytes = topic, .meta = names});
    sk_tree_put(&devices->notes, topic_key_of(&key, topic, connection->id), (sk_value){0});
    if (names) sk_tree_put(&devices->notes, device_key_of(&key, topic, connection->id), (sk_value){.bytes = topic});
    sk_buffer_deinit(&key);
}

void sk_wills_remove(sk_devices *devices, const sk_mqtt_connection *connection)
{
    sk_buffer key = {0}, topic = {0};
    sk_value will;
    if (sk_tree_get(&devices->notes, key_of(&key, SK_DEVICE_NOTE_WILL_BY_CLIENT, connection->id), &will)) {
        sk_buffer_set(&topic, will.bytes);
        sk_tree_remove(&devices->notes, sk_buffer_slice(&key));
        sk_tree_remove(&devices->notes, device_key_of(&key, sk_buffer_slice(&topic), connection->id));
        sk_tree_remove(&devices->notes, topic_key_of(&key, sk_buffer_slice(&topic), connection->id));
    }
    sk_buffer_deinit(&key);
    sk_buffer_deinit(&topic);
}

// ---- Devices that a will names ----

static bool reads_beside(const sk_keyspace *keyspace, sk_slice will)
{
    sk_slice id = id_in(will), start = sk_slice_make(will.data, (size_t)(id.data - will.data) + id.size + 1);
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        for (sk_slice topic; sk_entity_next(&entity.items, SK_ENTITY_FEED, &topic, &(sk_slice){0});) {
            if (sk_text_begins(topic, start)) return true;
        }
    }
    return false;
}

// Below level 6 the device could move on to a node that does not know it there, and would stay lost.
static bool counts(const sk_broker *broker, sk_slice will)
{
    sk_slice id = id_in(will);
    sk_device device;
    return broker->env->level >= SK_LEVEL_6 && sk_device_get(broker->keyspace, id, &device) &&
           !device.fields[SK_DEVICE_TOLD].size && !device.fields[SK_DEVICE_DISABLED].size &&
           sk_presence_follows_will(&device, sk_presence_of(broker->keyspace, id)) &&
           reads_beside(broker->keyspace, will);
}

bool sk_will_counts(const sk_devices *devices, const sk_mqtt_connection *connection, sk_buffer *id)
{
    sk_buffer key = {0};
    sk_value will;
    bool has_one =
        sk_tree_get(&devices->notes, key_of(&key, SK_DEVICE_NOTE_WILL_BY_CLIENT, connection->id), &will) && will.meta;
    sk_buffer_deinit(&key);
    if (has_one) sk_buffer_set(id, id_in(will.bytes));
    return has_one && counts(devices->broker, will.bytes);
}

const sk_mqtt_connection *sk_wills_find(const sk_devices *devices, sk_slice id, bool *is_named)
{
    const sk_mqtt_connection *found = NULL;
    sk_buffer from = {0};
    sk_slice key;
    sk_value will;
    size_t id_end = key_of(&from, SK_DEVICE_NOTE_WILL_BY_DEVICE, id).size;
    *is_named = false;
    while (!found && sk_tree_at(&devices->notes, sk_tree_rank(&devices->notes, sk_buffer_slice(&from)), &key, &will) &&
           sk_text_begins(key, sk_buffer_part(&from, 0, id_end))) {
        size_t topic_end = id_end + will.bytes.size;
        *is_named = true;
        if (counts(devices->broker, will.bytes))
            found = sk_mqtt_find(devices->broker, sk_text_after(key, topic_end + 1));
        sk_buffer_set(&from, sk_slice_make(key.data, topic_end));
        sk_buffer_append_byte(&from, 1); // behind the other clients with this topic
    }
    sk_buffer_deinit(&from);
    return found;
}

// ---- Devices that have announced the will's topic ----

bool sk_will_speaks_for(const sk_mqtt_connection *connection, sk_slice id)
{
    sk_slice topic = will_topic_of(connection), speaker;
    return topic.size && sk_availability_find_speaker(connection->broker->keyspace, topic, &speaker) &&
           sk_slice_equal(speaker, id);
}

bool sk_wills_speak_for(const sk_devices *devices, sk_slice id)
{
    sk_device device;
    if (!sk_device_get(devices->broker->keyspace, id, &device)) return false;
    sk_buffer from = {0};
    sk_slice start = key_of(&from, SK_DEVICE_NOTE_WILL_BY_TOPIC, device.fields[SK_DEVICE_WATCHED]), key;
    const sk_mqtt_connection *connection = NULL;
    if (sk_tree_at(&devices->notes, sk_tree_rank(&devices->notes, start), &key, &(sk_value){0}) &&
        sk_text_begins(key, start))
        connection = sk_mqtt_find(devices->broker, sk_text_after(key, start.size));
    sk_buffer_deinit(&from);
    return connection && sk_will_speaks_for(connection, id);
}
