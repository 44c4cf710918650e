#include "site/registry/state/meter_names.h"

#include "base/text.h"
#include "site/registry/state/entity_draft.h"
#include "site/registry/state/units.h"

// These decide outcomes. The words are those of Zigbee2MQTT's meters.
#define FED_IN_WORDS  "produced reverse returned export exported"
#define PERIOD_WORDS  "today yesterday month"
#define EXPORT_TOTALS "energy_export produced_energy energy_produced reverse_energy"
// Beside these, `power` is the first phase.
#define FURTHER_PHASES "power_phase_b power_phase_c"

static bool is_metered(const sk_entity *entity)
{
    return sk_text_is_among(entity->fields[SK_ENTITY_COMPONENT], "sensor") &&
           sk_text_is_among(entity->fields[SK_ENTITY_CLASS], "energy power");
}

static bool has_total(const sk_keyspace *keyspace, sk_slice id, sk_slice keys)
{
    sk_entity total;
    for (sk_slice key; sk_text_next(&keys, ' ', &key);) {
        if (sk_entity_get(keyspace, id, key, &total) && is_metered(&total) && !total.fields[SK_ENTITY_DISABLED].size)
            return true;
    }
    return false;
}

static bool has_series(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_slice name)
{
    sk_slice unit;
    // A link may have made a series that is called like the key, but links give no unit.
    return sk_unit_of_series(keyspace, id, key, &(sk_entity){.fields[SK_ENTITY_NAME] = name}, &unit) &&
           (unit.size || !sk_slice_equal(name, key));
}

static sk_slice name_of(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_slice class)
{
    bool is_energy = sk_text_is_among(class, "energy"),
         is_fed_in = is_energy && sk_drafts_key_mentions(key, FED_IN_WORDS);
    sk_slice shared = is_fed_in ? sk_slice_text("energy_export") : class, names[] = {class, shared, key};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (has_series(keyspace, id, key, names[i])) return names[i];
    }
    if (sk_text_is_among(key, EXPORT_TOTALS " " FURTHER_PHASES)) return shared;
    bool is_part = (is_energy && sk_drafts_key_mentions(key, PERIOD_WORDS)) ||
                   has_total(keyspace, id, is_fed_in ? sk_slice_text(EXPORT_TOTALS) : class);
    return is_part ? key : shared;
}

void sk_meter_name_choose(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items)
{
    sk_entity entity = sk_entity_read(sk_buffer_slice(items));
    if (!is_metered(&entity)) return;
    sk_slice class = sk_slice_text(sk_text_is_among(entity.fields[SK_ENTITY_CLASS], "energy") ? "energy" : "power");
    sk_slice name = name_of(keyspace, id, key, class);
    if (!sk_slice_equal(name, entity.fields[SK_ENTITY_NAME]))
        (void)sk_entity_put(items, SK_ENTITY_NAME, name, (sk_slice){0});
}

void sk_meter_name_parts(sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    if (!sk_text_is_among(key, "energy power " EXPORT_TOTALS)) return;
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer copy = {0}, items = {0};
    sk_entity part;
    for (sk_slice at = {0}; sk_entity_after(keyspace, id, &at, &part); keyspace->machine.work++) {
        // The owner's own declarations stay as they are.
        if (!is_metered(&part) ||
            !sk_device_row_get(keyspace, SK_DEVICE_IN(ANNOUNCED, id, part.fields[SK_ENTITY_SOURCE]), &(sk_value){0}))
            continue;
        sk_buffer_set(&copy, at);
        at = sk_buffer_slice(&copy);
        sk_buffer_set(&items, part.items);
        sk_meter_name_choose(keyspace, id, at, &items);
        sk_entity_save(change, id, at, sk_buffer_slice(&items));
    }
    sk_buffer_deinit(&copy);
    sk_buffer_deinit(&items);
}
