#include "site/registry/state/meter_names.h"

#include "base/text.h"
#include "site/registry/state/entity_draft.h"
#include "site/registry/state/units.h"

// These decide outcomes. The words are those of Zigbee2MQTT, ESPHome and wmbusmeters.
#define FED_IN_WORDS  "produced reverse returned export exported"
#define EXPORT_TOTALS "energy_export produced_energy energy_produced reverse_energy"
// A reading that was put aside at the end of a period.
#define PAST_WORDS "yesterday previous target"
// A counter of one period. It is a copy beside another meter, and else the only one that the device has.
#define PERIOD_WORDS "today daily week weekly month monthly year yearly last session"
// What the sensor that is called like its class has counted too. The first may be followed by a number.
#define NUMBERED_WORDS "l phase t tier tariff"
#define PART_WORDS     NUMBERED_WORDS " a b c total"
// These do not say whose meter it is.
#define NEUTRAL_WORDS "energy power water gas active consumed consumption output this to grid wh kwh w kw m"
#define KNOWN_WORDS   NEUTRAL_WORDS " " PART_WORDS " " PERIOD_WORDS " " PAST_WORDS " " FED_IN_WORDS
// wmbusmeters' keys for what is fed in begin so. The word alone may name a factory's hall.
#define PRODUCTION "total_energy_production"
// Whole keys of Zigbee2MQTT that repeat `energy` or `power`.
#define COPY_KEYS \
    "mean_power active_energy energy_consumed energy_balance balance_energy energy_meter_start energy_meter_now"
// Beside these, `power` is the first phase.
#define FURTHER_PHASES "power_phase_b power_phase_c"

// Returns an empty slice if the entity is not a meter. The text outlasts the entity.
static sk_slice class_of(const sk_entity *entity)
{
    sk_slice classes = sk_slice_text("energy power water gas"), class;
    if (!sk_text_is_among(entity->fields[SK_ENTITY_COMPONENT], "sensor")) return (sk_slice){0};
    while (sk_text_next(&classes, ' ', &class)) {
        // What a device says about itself has a name of its own already, unless it is electric.
        if (sk_slice_equal(class, entity->fields[SK_ENTITY_CLASS]) &&
            (!entity->fields[SK_ENTITY_HOUSEKEEPING].size || sk_text_is_among(class, "energy power")))
            return class;
    }
    return (sk_slice){0};
}

static bool is_meter_of(const sk_entity *entity, sk_slice class)
{
    return sk_slice_equal(class_of(entity), class) && !entity->fields[SK_ENTITY_DISABLED].size;
}

static sk_slice without_number(sk_slice word)
{
    while (word.size && word.data[word.size - 1] >= '0' && word.data[word.size - 1] <= '9') word.size--;
    return word;
}

// Whether all its words are known. Any other may name a tenant, as in flat_2_daily_energy.
static bool is_plain(sk_slice key)
{
    if (sk_text_is_among(key, COPY_KEYS)) return true;
    bool takes_number = false;
    if (sk_text_take(&key, PRODUCTION)) (void)sk_text_take(&key, "_");
    for (sk_slice word; key.size && sk_text_next(&key, '_', &word);) {
        sk_slice letters = without_number(word);
        if (letters.size ? !sk_text_is_among(letters, KNOWN_WORDS) : !takes_number) return false;
        takes_number = sk_text_is_among(word, NUMBERED_WORDS);
    }
    return true;
}

// Before an unknown word, a word such as "export" is part of a name, as in export_office_energy.
static bool is_fed_in(sk_slice key, sk_slice class)
{
    bool is = sk_text_begins(key, sk_slice_text(PRODUCTION));
    if (is) key = sk_text_after(key, strlen(PRODUCTION));
    for (sk_slice word; sk_text_next(&key, '_', &word);) {
        word = without_number(word);
        if (word.size) is = sk_text_is_among(word, FED_IN_WORDS) || (is && sk_text_is_among(word, KNOWN_WORDS));
    }
    return is && sk_text_is_among(class, "energy");
}

// Only electricity has phases and tariffs.
static bool is_part(sk_slice key, sk_slice class)
{
    if (sk_text_is_among(key, COPY_KEYS)) return true;
    for (sk_slice word; sk_text_is_among(class, "energy power") && sk_text_next(&key, '_', &word);) {
        word = without_number(word);
        if (word.size && sk_text_is_among(word, PART_WORDS)) return true;
    }
    return false;
}

static bool has_total(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_slice class)
{
    sk_slice totals = is_fed_in(key, class) ? sk_slice_text(EXPORT_TOTALS) : class;
    sk_entity total;
    for (sk_slice other; sk_text_next(&totals, ' ', &other);) {
        if (sk_entity_get(keyspace, id, other, &total) && is_meter_of(&total, class)) return true;
    }
    return false;
}

static bool is_lifelong(sk_slice key)
{
    return !sk_drafts_key_mentions(key, PAST_WORDS " " PERIOD_WORDS);
}

static bool has_lifelong_meter(sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_slice class)
{
    sk_entity meter;
    for (sk_slice other = {0}; sk_entity_after(keyspace, id, &other, &meter); keyspace->machine.work++) {
        if (is_meter_of(&meter, class) && is_lifelong(other) && is_plain(other) &&
            is_fed_in(other, class) == is_fed_in(key, class))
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

static sk_slice name_of(sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_slice class)
{
    sk_slice shared = is_fed_in(key, class) ? sk_slice_text("energy_export") : class, names[] = {class, shared, key};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        if (has_series(keyspace, id, key, names[i])) return names[i];
    }
    if (!is_plain(key) || sk_text_is_among(key, EXPORT_TOTALS " " FURTHER_PHASES)) return shared;
    bool is_copy = sk_drafts_key_mentions(key, PAST_WORDS) ||
                   (!is_lifelong(key) && has_lifelong_meter(keyspace, id, key, class)) ||
                   (is_part(key, class) && has_total(keyspace, id, key, class));
    return is_copy ? key : shared;
}

void sk_meter_name_choose(sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_buffer *items)
{
    sk_entity entity = sk_entity_read(sk_buffer_slice(items));
    sk_slice class = class_of(&entity);
    if (!class.size) return;
    sk_slice name = name_of(keyspace, id, key, class);
    if (!sk_slice_equal(name, entity.fields[SK_ENTITY_NAME]))
        (void)sk_entity_put(items, SK_ENTITY_NAME, name, (sk_slice){0});
}

void sk_meter_name_parts(sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_entity part;
    sk_slice class = is_lifelong(key) && sk_entity_get(keyspace, id, key, &part) ? class_of(&part) : (sk_slice){0};
    if (!class.size) return;
    sk_buffer copy = {0}, items = {0};
    for (sk_slice at = {0}; sk_entity_after(keyspace, id, &at, &part); keyspace->machine.work++) {
        if (!sk_slice_equal(class_of(&part), class) || sk_slice_equal(part.fields[SK_ENTITY_NAME], at) ||
            (is_lifelong(at) && !is_part(at, class)))
            continue;
        // The owner's own declarations stay as they are.
        if (!sk_device_row_get(keyspace, SK_DEVICE_IN(ANNOUNCED, id, part.fields[SK_ENTITY_SOURCE]), &(sk_value){0}))
            continue;
        sk_buffer_set(&copy, at);
        at = sk_buffer_slice(&copy);
        sk_buffer_set(&items, part.items);
        sk_meter_name_choose(keyspace, id, at, &items);
        if (!sk_slice_equal(part.items, sk_buffer_slice(&items)))
            sk_entity_save(change, id, at, sk_buffer_slice(&items));
    }
    sk_buffer_deinit(&copy);
    sk_buffer_deinit(&items);
}
