#include "site/registry/state/units.h"

#include <stdio.h>

#include "base/text.h"
#include "site/registry/format/template.h"
#include "site/series/format/description.h"
#include "site/series/state/index.h"

// It decides outcomes.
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

static sk_slice written_unit(const sk_series *series)
{
    return sk_description_of(series->description).given[SK_FIELD_UNIT][SK_AUTHOR_WRITER];
}

bool sk_unit_of_series(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity, sk_slice *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_buffer name = {0};
    sk_series series;
    sk_entity_series(&name, id, key, entity);
    bool exists = sk_series_get(&store, sk_buffer_slice(&name), &series);
    *out = exists ? written_unit(&series) : (sk_slice){0};
    sk_buffer_deinit(&name);
    return exists;
}

static const struct known_unit *alike(const struct known_unit *unit, sk_slice name)
{
    const struct known_unit *other = find_unit(name);
    return other && !strcmp(other->base, unit->base) ? other : NULL;
}

// One limit and one sum must fit all water meters. A site that has some already has its rules in their unit.
static const struct known_unit *unit_for_new(const sk_keyspace *keyspace, const sk_entity *entity,
                                             const struct known_unit *announced)
{
    enum { NAMESAKES_MAX = 8 }; // it decides outcomes
    sk_slice class = entity->fields[SK_ENTITY_CLASS], keys[NAMESAKES_MAX];
    if (!sk_text_is_among(class, "water gas")) return NULL;
    sk_series_store store = sk_series_store_of(keyspace);
    uint64_t count = sk_series_with_label(&store, sk_slice_text("__name__"), class, keys, NAMESAKES_MAX);
    for (size_t i = 0; i < count && i < NAMESAKES_MAX; i++) {
        sk_series series;
        const struct known_unit *usual =
            sk_series_get(&store, keys[i], &series) ? alike(announced, written_unit(&series)) : NULL;
        if (usual) return usual;
    }
    return alike(announced, sk_slice_text(sk_text_is_among(class, "water") ? "L" : "m³"));
}

void sk_unit_keep(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items)
{
    sk_entity entity = sk_entity_read(sk_buffer_slice(items));
    const struct known_unit *from = find_unit(entity.fields[SK_ENTITY_UNIT]);
    sk_slice stored;
    // Commands are not converted, and must have the unit of the readings.
    if (!from || entity.fields[SK_ENTITY_COMMAND].size) return;
    const struct known_unit *to = sk_unit_of_series(keyspace, id, key, &entity, &stored)
                                      ? alike(from, stored)
                                      : unit_for_new(keyspace, &entity, from);
    if (!to || to == from) return;
    double scale;
    if (!sk_template_number(entity.fields[SK_ENTITY_SCALE], &scale)) scale = 1;
    // With fewer digits than the first, a conversion there and back gives exactly 1.
    put_conversion(items, scale * from->size / to->size, 13, to->name);
}
