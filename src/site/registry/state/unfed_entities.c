#include "site/registry/state/unfed_entities.h"

#include "base/text.h"
#include "site/broker/state/unfed.h"
#include "site/registry/state/order_rows.h"

bool sk_entity_is_read(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity)
{
    return sk_entity_item(entity, SK_ENTITY_FEED).size && !entity->fields[SK_ENTITY_PROBLEM].size &&
           sk_entity_is_enabled(keyspace, id, key, entity);
}

bool sk_entity_is_for_unnamed(const sk_entity *entity)
{
    return sk_slice_equal_nocase(entity->fields[SK_ENTITY_COMPONENT], "others");
}

void sk_entity_plan_unfed(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice items)
{
    sk_entity old;
    sk_buffer series = {0};
    if (sk_entity_get(change->keyspace, id, key, &old) && !sk_slice_equal(old.items, items) &&
        sk_entity_is_read(change->keyspace, id, key, &old)) {
        if (!sk_entity_is_for_unnamed(&old)) sk_entity_series(&series, id, key, &old);
        sk_unfed_plan_reading(change, id, sk_entity_item(&old, SK_ENTITY_FEED), sk_buffer_slice(&series));
    }
    for (sk_slice topic; sk_entity_next(&items, SK_ENTITY_FEED, &topic, &(sk_slice){0});)
        sk_unfed_plan_topic(change, topic);
    sk_buffer_deinit(&series);
}

bool sk_entities_feed(const sk_keyspace *keyspace, sk_slice id, sk_slice series, bool counts_unnamed, uint64_t *work)
{
    sk_buffer own = {0};
    sk_entity entity;
    sk_device device;
    bool feeds = id.size && sk_device_get(keyspace, id, &device) && sk_orders_apply_to(&device); // Modbus polls it
    for (sk_slice key = {0}; id.size && !feeds && sk_entity_after(keyspace, id, &key, &entity); ++*work) {
        sk_entity_series(&own, id, key, &entity);
        feeds = (sk_entity_is_for_unnamed(&entity) ? counts_unnamed : sk_slice_equal(sk_buffer_slice(&own), series)) &&
                sk_entity_is_read(keyspace, id, key, &entity);
    }
    sk_buffer_deinit(&own);
    return feeds;
}

static bool reads_json(const sk_entity *entity, sk_slice topic)
{
    for (sk_slice items = entity->items, fed, template; sk_entity_next(&items, SK_ENTITY_FEED, &fed, &template);) {
        if (sk_slice_equal(fed, topic) && template.size &&
            memmem(template.data, template.size, "value_json", strlen("value_json")))
            return true;
    }
    return false;
}

void sk_entities_list_series(const sk_keyspace *keyspace, sk_slice topic, size_t most, sk_buffer *keys, uint64_t *work)
{
    sk_buffer series = {0};
    sk_entity entity;
    sk_value feed;
    for (sk_slice name = {0}; most && sk_device_row_after(keyspace, SK_DEVICE_IN(FEED, topic, name), &name, &feed);
         most--, ++*work) {
        sk_slice key = name, id;
        sk_text_next(&key, '/', &id);
        if (!feed.meta || !sk_entity_get(keyspace, id, key, &entity) || sk_entity_is_for_unnamed(&entity) ||
            !reads_json(&entity, topic))
            continue;
        sk_entity_series(&series, id, key, &entity);
        sk_write_sized(keys, sk_buffer_slice(&series));
    }
    sk_buffer_deinit(&series);
}
