#include "site/registry/state/units.h"

#include <stdio.h>

#include "site/registry/format/template.h"
#include "site/series/format/description.h"
#include "site/series/state/series.h"

// This table decides outcomes.
static const struct known_unit {
    const char *name, *base;
    double size;
    enum { STAYS, ALWAYS, FROM_LEVEL_6 } becomes_base;
} units[] = {
    {"W", "W", 1, STAYS},
    {"mW", "W", 0.001, ALWAYS},
    {"kW", "W", 1000, ALWAYS},
    {"MW", "W", 1e6, FROM_LEVEL_6},
    {"kWh", "kWh", 1, STAYS},
    {"mWh", "kWh", 1e-6, FROM_LEVEL_6},
    {"Wh", "kWh", 0.001, ALWAYS},
    {"MWh", "kWh", 1000, ALWAYS},
    {"GWh", "kWh", 1e6, FROM_LEVEL_6},
    {"kJ", "kWh", 1 / 3600.0, FROM_LEVEL_6},
    {"MJ", "kWh", 1 / 3.6, FROM_LEVEL_6},
    {"GJ", "kWh", 1000 / 3.6, FROM_LEVEL_6},
    {"Mcal", "kWh", 4.184 / 3.6, FROM_LEVEL_6},
    {"Gcal", "kWh", 4184 / 3.6, FROM_LEVEL_6},
    {"L", "L", 1, STAYS},
    {"l", "L", 1, STAYS},
    {"mL", "L", 0.001, STAYS},
    {"m³", "L", 1000, STAYS},
    {"m3", "L", 1000, STAYS},
    {"gal", "L", 3.785411784, STAYS},
    {"ft³", "L", 28.316846592, STAYS},
    {"CCF", "L", 2831.6846592, STAYS},
};

static const struct known_unit *find_unit(sk_slice name)
{
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (sk_slice_equal(name, sk_slice_text(units[i].name))) return &units[i];
    }
    return NULL;
}

static void put_conversion(sk_buffer *items, double scale, int digits, const char *unit)
{
    char text[32];
    snprintf(text, sizeof text, "%.*g", digits, scale);
    (void)sk_entity_put(items, SK_ENTITY_SCALE, sk_slice_text(text), (sk_slice){0});
    (void)sk_entity_put(items, SK_ENTITY_UNIT, sk_slice_text(unit), (sk_slice){0});
}

void sk_unit_put(sk_buffer *items, sk_slice unit, bool is_level_6)
{
    const struct known_unit *known = find_unit(unit);
    if (known && (known->becomes_base == ALWAYS || (known->becomes_base == FROM_LEVEL_6 && is_level_6)))
        put_conversion(items, known->size, 15, known->base);
    else (void)sk_entity_put(items, SK_ENTITY_UNIT, unit, (sk_slice){0});
}

bool sk_unit_of_series(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity, sk_slice *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer name = {0};
    sk_series series;
    sk_entity_series(&name, id, key, entity);
    bool exists = sk_series_get(&store, sk_buffer_slice(&name), &series);
    *out = exists ? sk_description_of(series.description).given[SK_FIELD_UNIT][SK_AUTHOR_WRITER] : (sk_slice){0};
    sk_buffer_deinit(&name);
    return exists;
}

void sk_unit_keep(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items)
{
    sk_entity entity = sk_entity_read(sk_buffer_slice(items));
    const struct known_unit *from = find_unit(entity.fields[SK_ENTITY_UNIT]);
    sk_slice stored;
    // Commands are not converted, and must have the unit of the readings.
    if (!from || entity.fields[SK_ENTITY_COMMAND].size || !sk_unit_of_series(keyspace, id, key, &entity, &stored))
        return;
    const struct known_unit *to = find_unit(stored);
    if (!to || to == from || strcmp(to->base, from->base) != 0) return;
    double scale;
    if (!sk_template_number(entity.fields[SK_ENTITY_SCALE], &scale)) scale = 1;
    // With fewer digits than the first, a conversion there and back gives exactly 1.
    put_conversion(items, scale * from->size / to->size, 13, to->name);
}
