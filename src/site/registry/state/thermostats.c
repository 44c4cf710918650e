#include "site/registry/state/thermostats.h"

#include "base/words.h"
#include "site/registry/format/appliance.h"

bool sk_adoption_joins(const sk_keyspace *keyspace, sk_slice topic, sk_slice rest)
{
    sk_value row;
    topic.size -= rest.size + 1;
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(ADOPTION, topic), &row) && (row.meta & SK_ADOPTION_JOINS);
}

static bool is_joined(const sk_entity *entity)
{
    return sk_entity_item(entity, SK_ENTITY_JOINED).size > 0;
}

static bool has_series(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_buffer name = {0};
    sk_entity_series(&name, id, key, entity);
    bool has = sk_keyspace_look(keyspace, sk_buffer_slice(&name), &(sk_value){0});
    sk_buffer_deinit(&name);
    return has;
}

// ---- One label ----

bool sk_thermostat_is_apart(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_entity old;
    if (sk_appliance_of(key, entity).kind != SK_APPLIANCE_THERMOSTAT) return false;
    return sk_entity_get(keyspace, id, key, &old) ? !is_joined(&old) : has_series(keyspace, id, key, entity);
}

bool sk_thermostat_has_series_of(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_buffer part = {0};
    sk_entity old;
    sk_buffer_set(&part, key);
    sk_buffer_append_byte(&part, '_');
    sk_buffer_append_slice(&part, entity->fields[SK_ENTITY_NAME]);
    bool has = sk_entity_get(keyspace, id, sk_buffer_slice(&part), &old) && is_joined(&old);
    sk_buffer_deinit(&part);
    return has;
}

void sk_thermostat_join(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items)
{
    sk_entity entity = sk_entity_read(sk_buffer_slice(items)), other;
    sk_appliance appliance = sk_appliance_of(key, &entity);
    if (appliance.kind != SK_APPLIANCE_THERMOSTAT || appliance.key.size == key.size || is_joined(&entity)) return;
    bool is_taken = sk_entity_get(keyspace, id, appliance.key, &other) &&
                    sk_slice_equal(other.fields[SK_ENTITY_NAME], entity.fields[SK_ENTITY_NAME]);
    if (!is_taken) (void)sk_entity_put(items, SK_ENTITY_JOINED, appliance.key, (sk_slice){0});
}

// ---- One series for one value ----

static bool repeats(const sk_entity *sensor, const sk_entity *part)
{
    sk_slice items[] = {sensor->items, part->items}, topics[2], templates[2];
    return is_joined(part) && !part->fields[SK_ENTITY_PROBLEM].size && !part->fields[SK_ENTITY_DISABLED].size &&
           sk_text_is_among(sensor->fields[SK_ENTITY_COMPONENT], "sensor") &&
           !sensor->fields[SK_ENTITY_DISABLED].size &&
           sk_slice_equal(sensor->fields[SK_ENTITY_NAME], part->fields[SK_ENTITY_NAME]) &&
           sk_entity_next(&items[0], SK_ENTITY_FEED, &topics[0], &templates[0]) &&
           sk_entity_next(&items[1], SK_ENTITY_FEED, &topics[1], &templates[1]) &&
           sk_slice_equal(topics[0], topics[1]) && sk_slice_equal(templates[0], templates[1]);
}

static void turn_off(sk_buffer *items)
{
    (void)sk_entity_put(items, SK_ENTITY_DISABLED, sk_slice_text("yes"), (sk_slice){0});
}

// Either the thermostat or the sensor that repeats its value may be announced first.
void sk_thermostat_drop_doubles(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_buffer *items)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_entity entity = sk_entity_read(sk_buffer_slice(items)), other;
    sk_buffer name = {0}, amended = {0};
    for (sk_slice at = {0}; sk_entity_after(keyspace, id, &at, &other);) {
        if (sk_slice_equal(at, key)) continue;
        if (repeats(&entity, &other) && !has_series(keyspace, id, key, &entity)) {
            turn_off(items);
            break;
        }
        if (!repeats(&other, &entity) || has_series(keyspace, id, at, &other)) continue;
        sk_buffer_set(&amended, other.items);
        sk_buffer_set(&name, at);
        at = sk_buffer_slice(&name);
        turn_off(&amended);
        sk_entity_save(change, id, at, sk_buffer_slice(&amended));
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&amended);
}
