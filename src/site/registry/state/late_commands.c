#include "site/registry/state/late_commands.h"

#include <stdio.h>
#include "mqtt/topic.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/state/publish.h"
#include "site/registry/format/appliance.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/last_stop.h"
#include "site/registry/state/motors.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/wanted.h"

// These decide outcomes.
enum {
    SKEW_MS = 5000,     // by which a cut-off node's clock may be ahead
    OUTLIVE_MS = 60000, // a device that gets the command at its last moment must get the stop too
    STEADY_MS = 15000,  // a shorter run may be an older command's, with a stop right behind it
};

static bool is_cut_out(const sk_keyspace *keyspace, sk_slice id, sk_slice key)
{
    sk_device_output output;
    sk_output_get(keyspace, id, key, &output);
    sk_wanted wanted = sk_output_wanted(keyspace, id, key, &output);
    return wanted.ruled.is_cut_out && sk_word_stops(wanted.ruled.word);
}

// By the clocks. A time in the future shows a wrong one.
static bool seems_newer(const sk_mqtt_change *change, const sk_mqtt_message *message, const sk_last_stop *stop)
{
    uint64_t offset_ms = (uint64_t)change->totals.wall_offset_ms;
    return message->arrived_ms > stop->sent_ms + offset_ms + SKEW_MS &&
           message->arrived_ms <= change->keyspace->clock_ms + offset_ms + SKEW_MS;
}

// A toggle's stop is a start too.
static bool is_start(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity, sk_slice payload)
{
    char text[SK_ORDER_VALUE_SIZE];
    for (sk_slice rest = entity->items, word, sent; sk_entity_next(&rest, SK_ENTITY_SEND, &word, &sent);) {
        snprintf(text, sizeof text, "%.*s", (int)word.size, (const char *)word.data);
        if (sk_slice_equal(sent, payload) && !sk_motor_word_halts(keyspace, id, key, text)) return true;
    }
    return false;
}

void sk_late_commands_list_stops(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity,
                                 sk_buffer *stops)
{
    char text[SK_ORDER_VALUE_SIZE];
    sk_buffer payload = {0};
    for (sk_slice rest = entity->items, word, sent; sk_entity_next(&rest, SK_ENTITY_SEND, &word, &sent);) {
        if (sk_slice_equal(word, sk_slice_text("*"))) word = sk_slice_text("0");
        snprintf(text, sizeof text, "%.*s", (int)word.size, (const char *)word.data);
        if (sk_motor_word_halts(keyspace, id, key, text) && sk_entity_command(entity, word, &payload) &&
            !is_start(keyspace, id, key, entity, sk_buffer_slice(&payload)))
            sk_write_sized(stops, sk_buffer_slice(&payload));
    }
    sk_buffer_deinit(&payload);
}

// Whether the device lists the message only as a stop, and of another switch, such as a second relay. Another's start
// may work this one too, as a master switch does.
static bool stops_another(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity,
                          const sk_mqtt_message *message)
{
    char text[SK_ORDER_VALUE_SIZE];
    sk_slice appliance = sk_appliance_of(key, entity).key;
    sk_entity other;
    bool is_found = false;
    for (sk_slice name = {0}; sk_entity_after(keyspace, id, &name, &other);) {
        if (!sk_slice_equal(other.fields[SK_ENTITY_COMMAND], message->topic)) continue;
        bool is_same =
            appliance.size ? sk_slice_equal(sk_appliance_of(name, &other).key, appliance) : sk_slice_equal(name, key);
        for (sk_slice rest = other.items, word, sent; sk_entity_next(&rest, SK_ENTITY_SEND, &word, &sent);) {
            if (!sk_slice_equal(sent, message->payload)) continue;
            snprintf(text, sizeof text, "%.*s", (int)word.size, (const char *)word.data);
            if (is_same || !sk_word_stops(text)) return false;
            is_found = true;
        }
    }
    return is_found;
}

// Something else has started the switch since, such as a hand, so a repeat would undo that.
static bool runs_again(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_last_stop *stop)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (keyspace->clock_ms < stop->sent_ms + STEADY_MS) return false;
    sk_switch_report report = sk_switch_report_of(change, id, key, stop->word);
    if (sk_is_wrong_date(keyspace, report.time)) return false; // it may be older than the stop
    return !report.shows && report.time > stop->sent_ms + (uint64_t)change->totals.wall_offset_ms &&
           !sk_entity_has_changed(change, id, key, keyspace->clock_ms - STEADY_MS);
}

// Only queues get it, since other subscribers do not get the command by the log. It waits there as long as that does.
static void repeat(sk_mqtt_change *change, const sk_mqtt_message *late, sk_slice payload)
{
    sk_buffer bytes = {0};
    sk_mqtt_message_write(&bytes, &(sk_mqtt_message){.topic = late->topic,
                                                     .payload = payload,
                                                     .expires_ms = late->expires_ms ? late->expires_ms + OUTLIVE_MS : 0,
                                                     .qos = 1});
    sk_mqtt_publish_logged(change, sk_buffer_slice(&bytes), true);
    sk_buffer_deinit(&bytes);
}

// Appends the stop's payload. False: it cannot be repeated.
static bool spell_stop(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_last_stop *stop,
                       sk_entity *entity, sk_buffer *payload)
{
    sk_device device;
    return sk_device_get(keyspace, id, &device) && !device.fields[SK_DEVICE_DISABLED].size &&
           sk_entity_get(keyspace, id, key, entity) && sk_entity_command(entity, sk_slice_text(stop->word), payload) &&
           !is_start(keyspace, id, key, entity, sk_buffer_slice(payload));
}

// A device understands more than its entity lists, so any older payload but the stop's own may start it.
static void follow(sk_mqtt_change *change, const sk_mqtt_message *message, sk_slice id, sk_slice key, sk_last_stop stop)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_entity entity;
    sk_buffer payload = {0};
    if (spell_stop(keyspace, id, key, &stop, &entity, &payload)) {
        bool stops = sk_slice_equal(message->payload, sk_buffer_slice(&payload));
        bool is_unaware = message->heard < stop.sequence;
        // A cut-out yields to no guess. A stop that seems newer may still bring it back into force.
        bool is_firm = is_unaware && !stops && is_cut_out(keyspace, id, key);
        if (is_firm || (is_unaware && !seems_newer(change, message, &stop))) {
            if (!stops && !stop.is_lifted && message->qos && (is_firm || !runs_again(change, id, key, &stop)))
                repeat(change, message, sk_buffer_slice(&payload));
        } else if (stop.is_lifted ? stops : is_start(keyspace, id, key, &entity, message->payload)) {
            stop.is_lifted = !stops;
            sk_last_stop_put(keyspace, id, key, &stop);
        }
    }
    sk_buffer_deinit(&payload);
}

void sk_late_commands_follow(sk_mqtt_change *change, const sk_mqtt_message *message)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer copy = {0};
    sk_value row;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(STOP, message->topic, name), &name, &row);) {
        sk_buffer_set(&copy, name);
        name = sk_buffer_slice(&copy);
        sk_slice id, key = name;
        sk_mqtt_level_take(&key, &id);
        follow(change, message, id, key, sk_last_stop_read(&row));
        keyspace->machine.work++;
    }
    sk_buffer_deinit(&copy);
}

bool sk_late_commands_find_stops(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t heard,
                                 sk_buffer *stops)
{
    sk_buffer payload = {0};
    sk_value row;
    bool may_start = false, is_stop = false;
    for (sk_slice name = {0}; sk_device_row_after(keyspace, SK_DEVICE_IN(STOP, message->topic, name), &name, &row);) {
        sk_slice id, key = name;
        sk_mqtt_level_take(&key, &id);
        sk_last_stop stop = sk_last_stop_read(&row);
        sk_entity entity;
        sk_buffer_clear(&payload);
        if (!spell_stop(keyspace, id, key, &stop, &entity, &payload)) continue;
        if (sk_slice_equal(message->payload, sk_buffer_slice(&payload))) {
            is_stop = true;
        } else if (heard < stop.sequence && !stop.is_lifted && is_cut_out(keyspace, id, key)) {
            sk_write_sized(stops, sk_buffer_slice(&payload));
            may_start = may_start || !stops_another(keyspace, id, key, &entity, message);
        }
    }
    sk_buffer_deinit(&payload);
    return may_start && !is_stop;
}
