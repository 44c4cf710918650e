#include "site/registry/state/detector_names.h"

#include "base/text.h"
#include "site/registry/state/units.h"

// These decide outcomes. A maker may use either of a Zigbee zone's two alarms.
static const struct detector {
    const char *announced, *class, *name;
} detectors[] = {
    {"water_leak_alarm_1 water_leak_alarm_2", "moisture", "water_leak"},
    {"smoke_alarm_1 smoke_alarm_2", "smoke", "smoke"},
    {"gas_alarm_1 gas_alarm_2", "gas", "gas_detected"},
    {"carbon_monoxide_alarm_1 carbon_monoxide_alarm_2", "carbon_monoxide", "carbon_monoxide_detected"},
};

static bool is_name_in_use(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_entity old;
    if (!sk_entity_get(keyspace, id, key, &old)) return sk_unit_of_series(keyspace, id, key, entity, &(sk_slice){0});
    return sk_slice_equal(old.fields[SK_ENTITY_NAME], entity->fields[SK_ENTITY_NAME]);
}

static const struct detector *find_detector(const sk_entity *entity)
{
    if (entity->fields[SK_ENTITY_CLASS].size || !sk_text_is_among(entity->fields[SK_ENTITY_COMPONENT], "binary_sensor"))
        return NULL;
    for (size_t i = 0; i < sizeof detectors / sizeof *detectors; i++) {
        if (sk_text_is_among(entity->fields[SK_ENTITY_NAME], detectors[i].announced)) return &detectors[i];
    }
    return NULL;
}

void sk_detector_name_choose(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items)
{
    sk_entity entity = sk_entity_read(sk_buffer_slice(items));
    const struct detector *kind = find_detector(&entity);
    if (!kind) return;
    if (!is_name_in_use(keyspace, id, key, &entity))
        (void)sk_entity_put(items, SK_ENTITY_NAME, sk_slice_text(kind->name), (sk_slice){0});
    (void)sk_entity_put(items, SK_ENTITY_CLASS, sk_slice_text(kind->class), (sk_slice){0});
}

static bool has_copy(const sk_keyspace *keyspace, sk_slice id, sk_slice copy_key, const struct detector *kind)
{
    sk_entity copy = {.fields[SK_ENTITY_NAME] = sk_slice_text(kind->name)};
    return is_name_in_use(keyspace, id, copy_key, &copy);
}

bool sk_detector_copy_key(const sk_keyspace *keyspace, sk_slice id, sk_slice items, sk_buffer *key)
{
    sk_entity entity = sk_entity_read(items);
    const struct detector *kind = find_detector(&entity);
    if (!kind || !is_name_in_use(keyspace, id, sk_buffer_slice(key), &entity)) return false;
    bool is_wanted = sk_entity_is_enabled(keyspace, id, sk_buffer_slice(key), &entity);
    sk_buffer_append_text(key, "_copy"); // both have one unique id, so the original must sort first
    // An owner who sees two readings may turn the original off, and rely on the copy.
    return sk_entity_key_is_valid(sk_buffer_slice(key)) &&
           (is_wanted || has_copy(keyspace, id, sk_buffer_slice(key), kind));
}
