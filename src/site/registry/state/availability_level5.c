#include "site/registry/state/availability_level5.h"

#include "base/level.h"

enum { WATCHERS_MAX = 1024 }; // per topic; it decides outcomes

static void pair(sk_buffer *how, sk_slice other, bool is_gateways)
{
    sk_write_sized(how, other);
    sk_write_u8(how, is_gateways);
}

// What the other of a device's two topics has retained.
static enum sk_presence_state other_says(const sk_keyspace *keyspace, sk_slice id, sk_slice topic)
{
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, topic, id), &row)) return SK_PRESENCE_UNKNOWN;
    sk_availability availability = sk_availability_read(row.bytes);
    return sk_availability_says(&availability, sk_retained_payload(keyspace, topic));
}

void sk_level5_tell_watcher(sk_mqtt_change *change, sk_slice id, sk_slice how, sk_slice payload)
{
    sk_availability availability = sk_availability_read(how);
    enum sk_presence_state state = SK_PRESENCE_LOST;
    if (availability.up.size) state = sk_availability_says(&availability, payload);
    else if (sk_homie_state(payload) != SK_PRESENCE_LOST)
        state = sk_homie_state(sk_retained_payload(change->keyspace, availability.member));
    if (availability.other.size && state != SK_PRESENCE_LOST) {
        // A gateway that is up says nothing about the device behind it.
        enum sk_presence_state other = other_says(change->keyspace, id, availability.other);
        if (other == SK_PRESENCE_LOST || (availability.is_gateways && state)) state = other;
        // If the other is not retained, its next message is news even if it repeats the last.
        if (!other) sk_device_row_put(change->keyspace, SK_DEVICE_KEY(WATCHED, availability.other), (sk_slice){0}, 0);
    }
    if (state) sk_presence_set(change, id, state, 0);
}

void sk_level5_tell_watchers(sk_mqtt_change *change, sk_slice topic, sk_slice payload)
{
    sk_value row;
    if (!sk_device_row_get(change->keyspace, SK_DEVICE_KEY(WATCHED, topic), &row)) return;
    sk_device_row_put(change->keyspace, SK_DEVICE_KEY(WATCHED, topic), (sk_slice){0}, sk_watched_hash(payload));
    sk_buffer kept = {0};
    for (sk_slice id = {0}; sk_device_row_after(change->keyspace, SK_DEVICE_IN(WATCHER, topic, id), &id, &row);) {
        sk_buffer_set(&kept, id);
        id = sk_buffer_slice(&kept);
        sk_level5_tell_watcher(change, id, row.bytes, payload);
        change->keyspace->machine.work++;
    }
    sk_buffer_deinit(&kept);
}

static bool has_room(const sk_keyspace *keyspace, sk_slice topic, sk_slice id)
{
    return sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, topic, id), &(sk_value){0}) ||
           sk_device_row_count(keyspace, SK_DEVICE_GROUP(WATCHER, topic)) < WATCHERS_MAX;
}

static bool is_watching(const sk_keyspace *keyspace, sk_slice topic, sk_slice id, const sk_buffer *how)
{
    sk_value row;
    return sk_device_row_get(keyspace, SK_DEVICE_IN(WATCHER, topic, id), &row) &&
           sk_slice_equal(row.bytes, sk_buffer_slice(how));
}

static void put_watcher(sk_keyspace *keyspace, sk_slice topic, sk_slice id, const sk_buffer *how)
{
    sk_device_row_put(keyspace, SK_DEVICE_IN(WATCHER, topic, id), sk_buffer_slice(how), 0);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(WATCHED, topic), (sk_slice){0}, 0);
}

// Returns whether the watch is new. The two ways of reading in `said` are completed with each other's topic.
bool sk_level5_start_watching(sk_mqtt_change *change, sk_announcement *said, sk_device_draft *draft)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_slice id = sk_buffer_slice(&said->id), topic = sk_buffer_slice(&said->says.fields[SK_DEVICE_WATCHED]);
    sk_slice gateway = sk_buffer_slice(&said->gateway_topic);
    if (!topic.size || !has_room(keyspace, topic, id)) return false;
    bool both = change->totals.level >= SK_LEVEL_4 && gateway.size && !sk_slice_equal(gateway, topic) &&
                has_room(keyspace, gateway, id);
    if (both) {
        pair(&said->availability, gateway, false);
        pair(&said->gateway_availability, topic, true);
    }
    if (is_watching(keyspace, topic, id, &said->availability) &&
        (!both || is_watching(keyspace, gateway, id, &said->gateway_availability)))
        return false;
    sk_device_unwatch(keyspace, id, sk_buffer_slice(&draft->fields[SK_DEVICE_WATCHED]));
    put_watcher(keyspace, topic, id, &said->availability);
    if (both) put_watcher(keyspace, gateway, id, &said->gateway_availability);
    sk_device_draft_put(draft, SK_DEVICE_WATCHED, topic);
    return true;
}
