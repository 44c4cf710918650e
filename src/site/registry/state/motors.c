#include "site/registry/state/motors.h"

#include <stdio.h>
#include "base/level.h"
#include "base/words.h"
#include "site/registry/format/appliance.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/entity_readings.h"
#include "site/series/state/series.h"
#include "site/series/state/wrong_date.h"

static sk_appliance appliance_of(const sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    sk_entity entity;
    if (change->totals.level < SK_LEVEL_6 || !sk_entity_get(change->keyspace, id, key, &entity))
        return (sk_appliance){0};
    return sk_appliance_of(key, &entity);
}

bool sk_motor_next_sibling(const sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice *other)
{
    sk_entity entity;
    sk_appliance own = appliance_of(change, id, key);
    if (own.kind != SK_APPLIANCE_MOTOR && own.kind != SK_APPLIANCE_LAMP) return false;
    while (sk_entity_after(change->keyspace, id, other, &entity)) {
        if (!sk_slice_equal(*other, key) && sk_slice_equal(sk_appliance_of(*other, &entity).key, own.key)) return true;
    }
    return false;
}

bool sk_motor_is_one(const sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    return appliance_of(change, id, key).kind == SK_APPLIANCE_MOTOR;
}

bool sk_motor_is_part(const sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    sk_appliance own = appliance_of(change, id, key);
    return own.role == SK_ROLE_PART && (own.kind == SK_APPLIANCE_MOTOR || own.kind == SK_APPLIANCE_LAMP);
}

bool sk_motor_is_stop(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    return sk_slice_equal_nocase(sk_slice_text(word), "stop") &&
           appliance_of(change, id, key).kind == SK_APPLIANCE_MOTOR;
}

// What an announcement's component or a profile's class says that the entity is. Empty: neither says it.
static sk_slice stated_noun(const sk_entity *entity)
{
    sk_slice component = entity->fields[SK_ENTITY_COMPONENT], class = entity->fields[SK_ENTITY_CLASS];
    if (component.size) return component;
    if (sk_text_is_among(class, "door garage gate")) return sk_slice_text("door");
    return sk_text_is_among(class, "valve damper") ? class : (sk_slice){0};
}

// Where nothing is stated, the name tells: by the word valve, or else by its last word.
static sk_slice noun_of(sk_slice key, const sk_entity *entity)
{
    sk_slice stated = stated_noun(entity), name = entity->fields[SK_ENTITY_NAME], noun = {0};
    sk_slice rest = stated.size ? stated : name.size ? name : key;
    for (sk_slice part; !sk_text_is_among(noun, "valve") && sk_text_next(&rest, '_', &part);) noun = part;
    return noun;
}

enum sk_door sk_motor_door_of(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word)
{
    sk_entity entity;
    if (!sk_entity_get(keyspace, id, key, &entity)) return SK_DOOR_NO;
    sk_slice noun = noun_of(key, &entity);
    if (sk_text_is_among(noun, "valve damper")) return SK_DOOR_NO;
    if (sk_appliance_of(key, &entity).kind == SK_APPLIANCE_MOTOR) return SK_DOOR_YES;
    if (!sk_words_agree(word, "close") && !sk_words_agree(word, "closed")) return SK_DOOR_NO;
    return sk_text_is_among(noun, "door gate") ? SK_DOOR_YES : SK_DOOR_MAYBE; // a garage has taps too
}

bool sk_motor_door_is_guessed(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word)
{
    sk_entity entity;
    return sk_entity_get(keyspace, id, key, &entity) && !stated_noun(&entity).size &&
           sk_appliance_of(key, &entity).kind != SK_APPLIANCE_MOTOR &&
           sk_motor_door_of(keyspace, id, key, word) != SK_DOOR_NO;
}

bool sk_motor_word_halts(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word)
{
    return sk_word_stops(word) && !(sk_word_closes(word) && sk_motor_door_of(keyspace, id, key, word) == SK_DOOR_YES);
}

bool sk_motor_is_told_once(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_order *order)
{
    if (change->totals.level < SK_LEVEL_6) return false;
    if (sk_motor_door_of(change->keyspace, id, key, order->value) == SK_DOOR_YES) return true;
    return sk_motor_is_one(change, id, key) && !(order->is_wished && sk_word_stops(order->value));
}

bool sk_motor_opens_door(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_entity entity;
    if (change->totals.level < SK_LEVEL_6 || !sk_entity_get(change->keyspace, id, key, &entity)) return false;
    if (sk_words_agree(word, "unlock") || sk_words_agree(word, "unlocked")) return true;
    return sk_words_agree(word, "open") && (sk_text_is_among(entity.fields[SK_ENTITY_COMPONENT], "lock") ||
                                            sk_text_is_among(entity.fields[SK_ENTITY_CLASS], "door garage gate"));
}

static bool has_changed(const sk_mqtt_change *change, sk_slice name, const sk_series *series, uint64_t since_ms)
{
    enum { RECENT_MAX = 64 }; // a change that is undone again shows only among so many reports
    sk_series_reader reader;
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t offset_ms = (uint64_t)change->totals.wall_offset_ms;
    uint64_t wall_ms = keyspace->clock_ms + offset_ms, since_wall_ms = since_ms + offset_ms;
    sk_sample last;
    if (!series->filled) return false;
    bool has_wrong_date = sk_wrong_date_last(keyspace, name, series, wall_ms, &last);
    uint64_t first = has_wrong_date ? sk_wrong_date_first(keyspace, name) : 0;
    if (has_wrong_date && !first && last.time > wall_ms) return false; // it has been silent since the step back
    sk_sample before = last;
    sk_series_reader_init(&reader, series);
    for (size_t i = 0; before.time > since_wall_ms; i++) {
        if (before.time == first) return sk_switch_mark(series->newest.value) != sk_switch_mark(last.value);
        if (!sk_series_last_until(&reader, i < RECENT_MAX ? before.time - 1 : since_wall_ms, &before))
            return true; // its first report
        if (sk_switch_mark(before.value) != sk_switch_mark(last.value)) return true;
    }
    return false;
}

bool sk_entity_has_changed(const sk_mqtt_change *change, sk_slice id, sk_slice key, uint64_t since_ms)
{
    sk_series_store store = sk_series_store_of(change->keyspace);
    sk_buffer name = {0};
    sk_entity entity;
    sk_series series;
    if (!sk_entity_get(change->keyspace, id, key, &entity)) return false;
    sk_entity_stored_in(change->keyspace, id, key, &entity, &name);
    bool has = sk_series_get(&store, sk_buffer_slice(&name), &series) &&
               has_changed(change, sk_buffer_slice(&name), &series, since_ms);
    sk_buffer_deinit(&name);
    return has;
}

bool sk_motor_has_moved(const sk_mqtt_change *change, sk_slice id, sk_slice key, uint64_t since_ms)
{
    for (sk_slice other = {0}; sk_motor_next_sibling(change, id, key, &other);) {
        if (sk_entity_has_changed(change, id, other, since_ms)) return true;
    }
    return false;
}

void sk_motor_end_other_orders(sk_mqtt_change *change, sk_slice id, sk_slice key, bool is_wished)
{
    sk_buffer copy = {0};
    sk_device_order order;
    for (sk_slice other = {0}; sk_motor_next_sibling(change, id, key, &other);) {
        sk_buffer_set(&copy, other);
        other = sk_buffer_slice(&copy);
        // One patch may name several of them.
        if (!sk_order_get(change->keyspace, id, other, &order) || !order.look_ms ||
            order.given_ms == change->keyspace->clock_ms || (order.is_wished && is_wished))
            continue;
        order.state = SK_ORDER_FAILED;
        order.is_spent = true;
        order.look_ms = 0;
        snprintf(order.why, sizeof order.why, "a person's order has come before the device reported %s", order.value);
        sk_order_put(change, id, other, order.is_wished ? &order : NULL);
    }
    sk_buffer_deinit(&copy);
}
