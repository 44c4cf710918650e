#include "site/registry/state/old_wills.h"

#include "base/level.h"
#include "base/words.h"
#include "site/broker/state/publish.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/store.h"

// The sender must be the device. With any other, or with none, as after an import, it may be behind a bridge. There it
// never connects, so nothing would end its loss, and it would not be switched.
static bool says_away(const sk_keyspace *keyspace, sk_slice id, sk_slice start, const char *last)
{
    sk_buffer topic = {0};
    sk_mqtt_retained will;
    sk_buffer_set(&topic, start);
    sk_buffer_append_text(&topic, last);
    bool is_retained = sk_mqtt_retained_get(keyspace, NULL, sk_buffer_slice(&topic), &will);
    sk_buffer_deinit(&topic);
    return is_retained && sk_text_is_among(will.message.payload, "false Offline") &&
           will.message.publisher == sk_mqtt_publisher(id);
}

static bool has_will_beside(const sk_keyspace *keyspace, sk_slice id, sk_slice topic)
{
    for (sk_slice rest = topic, level; sk_text_next(&rest, '/', &level);) {
        if (!sk_slice_equal(level, id)) continue;
        sk_slice start = sk_slice_make(topic.data, (size_t)(level.data - topic.data) + level.size);
        return says_away(keyspace, id, start, "/online") || says_away(keyspace, id, start, "/LWT");
    }
    return false;
}

void sk_old_will_take(sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_device device;
    sk_entity entity;
    if (change->totals.level < SK_LEVEL_6 || !sk_device_get(keyspace, id, &device) ||
        sk_device_has_credential(&device) || device.fields[SK_DEVICE_TOLD].size || device.fields[SK_DEVICE_VIA].size ||
        device.fields[SK_DEVICE_DISABLED].size || sk_presence_of(keyspace, id).state != SK_PRESENCE_UNKNOWN ||
        !sk_entity_get(keyspace, id, key, &entity))
        return;
    for (sk_slice topic; sk_entity_next(&entity.items, SK_ENTITY_FEED, &topic, &(sk_slice){0});) {
        if (sk_device_owner_of(topic, true, &(sk_slice){0}) || !has_will_beside(keyspace, id, topic)) continue;
        sk_presence_set(change, id, sk_device_every_s(&device) ? SK_PRESENCE_SLEEPING : SK_PRESENCE_LOST, 0);
        sk_presence_set_by_will(change, id, true);
        return;
    }
}
