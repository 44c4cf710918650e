#include "site/registry/state/late_commands.h"

#include "base/level.h"
#include "mqtt/topic.h"
#include "site/broker/state/publish.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/motors.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/wanted.h"

// These decide outcomes.
enum {
    SKEW_MS = 5000,     // by which a cut-off node's clock may be ahead
    OUTLIVE_MS = 60000, // a device that gets the command at its last moment must get the stop too
    STEADY_MS = 15000,  // a shorter run may be an older command's, with a stop right behind it
};

typedef struct last_stop {
    uint64_t sequence, sent_ms;
    bool is_lifted; // a client has started the switch since
    char word[SK_ORDER_VALUE_SIZE];
} last_stop;

static void copy_word(char out[SK_ORDER_VALUE_SIZE], sk_slice word)
{
    if (word.size >= SK_ORDER_VALUE_SIZE) word.size = SK_ORDER_VALUE_SIZE - 1;
    *sk_slice_put((uint8_t *)out, word) = 0;
}

static last_stop read_stop(const sk_value *row)
{
    sk_reader reader = sk_reader_make(row->bytes);
    last_stop stop = {.sequence = row->meta, .sent_ms = sk_read_varint(&reader)};
    stop.is_lifted = sk_read_u8(&reader) != 0;
    copy_word(stop.word, sk_read_sized(&reader));
    return stop;
}

// NULL removes it.
static void put_stop(sk_keyspace *keyspace, sk_slice id, sk_slice key, const last_stop *stop)
{
    sk_entity entity;
    sk_entity_get(keyspace, id, key, &entity);
    sk_slice topic = entity.fields[SK_ENTITY_COMMAND];
    if (!topic.size || topic.size > SK_DEVICE_TOPIC_MAX) return;
    sk_buffer name = {0}, bytes = {0};
    sk_buffer_set(&name, id);
    sk_buffer_append_byte(&name, '/');
    sk_buffer_append_slice(&name, key);
    const sk_device_key *row = SK_DEVICE_IN(STOP, topic, sk_buffer_slice(&name));
    if (stop) {
        sk_write_varint(&bytes, stop->sent_ms);
        sk_write_u8(&bytes, stop->is_lifted);
        sk_write_sized(&bytes, sk_slice_text(stop->word));
        sk_device_row_put(keyspace, row, sk_buffer_slice(&bytes), stop->sequence);
    } else {
        sk_device_row_remove(keyspace, row);
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&bytes);
}

void sk_late_commands_note(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_keyspace *keyspace = change->keyspace;
    if (change->totals.level < SK_LEVEL_6) return;
    if (sk_motor_word_halts(keyspace, id, key, word)) {
        last_stop stop = {.sequence = change->totals.sequence, .sent_ms = keyspace->clock_ms};
        copy_word(stop.word, sk_slice_text(word));
        put_stop(keyspace, id, key, &stop);
        return;
    }
    put_stop(keyspace, id, key, NULL);
    sk_buffer copy = {0}; // a brightness or a position starts the whole appliance
    for (sk_slice other = {0}; sk_motor_next_sibling(change, id, key, &other);) {
        sk_buffer_set(&copy, other);
        other = sk_buffer_slice(&copy);
        put_stop(keyspace, id, other, NULL);
    }
    sk_buffer_deinit(&copy);
}

// In doubt it is not. A time in the future shows a wrong clock.
static bool is_newer(const sk_mqtt_change *change, const sk_mqtt_message *message, const last_stop *stop)
{
    uint64_t offset_ms = (uint64_t)change->totals.wall_offset_ms;
    return message->heard >= stop->sequence ||
           (message->arrived_ms > stop->sent_ms + offset_ms + SKEW_MS &&
            message->arrived_ms <= change->keyspace->clock_ms + offset_ms + SKEW_MS);
}

// A toggle's stop is a start too.
static bool is_start(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity, sk_slice payload)
{
    char text[SK_ORDER_VALUE_SIZE];
    for (sk_slice rest = entity->items, word, sent; sk_entity_next(&rest, SK_ENTITY_SEND, &word, &sent);) {
        copy_word(text, word);
        if (sk_slice_equal(sent, payload) && !sk_motor_word_halts(keyspace, id, key, text)) return true;
    }
    return false;
}

// Something else has started the switch since, such as a hand, so a repeat would undo that. A cut-out may do so.
static bool runs_again(const sk_mqtt_change *change, sk_slice id, sk_slice key, const last_stop *stop)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (keyspace->clock_ms < stop->sent_ms + STEADY_MS) return false;
    sk_switch_report report = sk_switch_report_of(change, id, key, stop->word);
    if (report.shows || report.time <= stop->sent_ms + (uint64_t)change->totals.wall_offset_ms ||
        sk_entity_has_changed(change, id, key, keyspace->clock_ms - STEADY_MS))
        return false;
    sk_device_output output;
    sk_output_get(keyspace, id, key, &output);
    sk_wanted wanted = sk_output_wanted(keyspace, id, key, &output);
    return !wanted.ruled.is_cut_out || !sk_word_stops(wanted.ruled.word);
}

// Only queues get it, since other subscribers had the command before the stop. It waits there as long as that does.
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

// A device understands more than its entity lists, so any older payload but the stop's own may start it.
static void follow(sk_mqtt_change *change, const sk_mqtt_message *message, sk_slice id, sk_slice key, last_stop stop)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_device device;
    sk_entity entity;
    sk_buffer payload = {0};
    if (sk_device_get(keyspace, id, &device) && !device.fields[SK_DEVICE_DISABLED].size &&
        sk_entity_get(keyspace, id, key, &entity) && sk_entity_command(&entity, sk_slice_text(stop.word), &payload) &&
        !is_start(keyspace, id, key, &entity, sk_buffer_slice(&payload))) {
        bool stops = sk_slice_equal(message->payload, sk_buffer_slice(&payload));
        if (!is_newer(change, message, &stop)) {
            if (!stops && !stop.is_lifted && message->qos && !runs_again(change, id, key, &stop))
                repeat(change, message, sk_buffer_slice(&payload));
        } else if (stop.is_lifted ? stops : is_start(keyspace, id, key, &entity, message->payload)) {
            stop.is_lifted = !stops;
            put_stop(keyspace, id, key, &stop);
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
        follow(change, message, id, key, read_stop(&row));
        keyspace->machine.work++;
    }
    sk_buffer_deinit(&copy);
}
