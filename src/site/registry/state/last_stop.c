#include "site/registry/state/last_stop.h"

#include <stdio.h>
#include "base/level.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/motors.h"

sk_last_stop sk_last_stop_read(const sk_value *row)
{
    sk_reader reader = sk_reader_make(row->bytes);
    sk_last_stop stop = {.sequence = row->meta, .sent_ms = sk_read_varint(&reader)};
    stop.is_lifted = sk_read_u8(&reader) != 0;
    sk_slice word = sk_read_sized(&reader);
    snprintf(stop.word, sizeof stop.word, "%.*s", (int)word.size, (const char *)word.data);
    return stop;
}

void sk_last_stop_put(sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_last_stop *stop)
{
    sk_entity entity;
    sk_entity_get(keyspace, id, key, &entity);
    sk_slice topic = entity.fields[SK_ENTITY_COMMAND];
    if (!topic.size || topic.size > SK_DEVICE_TOPIC_MAX) return;
    sk_buffer name = {0}, bytes = {0};
    const sk_device_key *row = SK_DEVICE_IN(STOP, topic, sk_entity_path(&name, id, key));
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

void sk_last_stop_note(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_keyspace *keyspace = change->keyspace;
    if (change->totals.level < SK_LEVEL_6) return;
    if (sk_motor_word_halts(keyspace, id, key, word)) {
        sk_last_stop stop = {.sequence = change->totals.sequence, .sent_ms = keyspace->clock_ms};
        snprintf(stop.word, sizeof stop.word, "%s", word);
        sk_last_stop_put(keyspace, id, key, &stop);
        return;
    }
    sk_last_stop_put(keyspace, id, key, NULL);
    sk_buffer copy = {0}; // a brightness or a position starts the whole appliance
    for (sk_slice other = {0}; sk_motor_next_sibling(change, id, key, &other);) {
        sk_buffer_set(&copy, other);
        other = sk_buffer_slice(&copy);
        sk_last_stop_put(keyspace, id, other, NULL);
    }
    sk_buffer_deinit(&copy);
}
