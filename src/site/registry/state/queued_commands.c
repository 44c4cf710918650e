#include "site/registry/state/queued_commands.h"

#include <stdlib.h>
#include "base/hash.h"
#include "base/text.h"
#include "mqtt/topic.h"
#include "site/broker/state/queue.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/gateway.h"

// ---- Sets of numbers ----

static int compare(const void *left, const void *right)
{
    uint64_t one = *(const uint64_t *)left, other = *(const uint64_t *)right;
    return (one > other) - (one < other);
}

static void add(sk_buffer *set, uint64_t number)
{
    sk_buffer_append(set, &number, sizeof number);
}

static void sort(sk_buffer *set)
{
    if (set->size) qsort(set->data, set->size / sizeof(uint64_t), sizeof(uint64_t), compare);
}

static bool has(const sk_buffer *set, uint64_t number)
{
    return set->size && bsearch(&number, set->data, set->size / sizeof number, sizeof number, compare);
}

// ---- Commands ----

static uint64_t hash_of(sk_slice topic)
{
    return sk_hash64(0, topic.data, topic.size);
}

static void collect_command_topics(const sk_keyspace *keyspace, sk_buffer *hashes)
{
    sk_entity entity;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);) {
        for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
            if (entity.fields[SK_ENTITY_COMMAND].size) add(hashes, hash_of(entity.fields[SK_ENTITY_COMMAND]));
        }
    }
    sort(hashes);
}

static bool is_desired_state(sk_slice topic)
{
    return sk_mqtt_matches(sk_slice_text(SK_DEVICE_TOPICS "+/desired"), topic) ||
           sk_mqtt_matches(sk_slice_text(SK_DEVICE_TOPICS "+/delta"), topic);
}

// The restored alarm is not published again, so a siren would never learn of it.
static bool is_alarm(const sk_mqtt_message *message)
{
    return sk_text_begins(message->payload, sk_slice_text("{\"rule\":"));
}

static bool reads_queue(const sk_keyspace *keyspace, uint64_t session, uint64_t queue, uint64_t *options)
{
    for (sk_mqtt_scan filter = sk_mqtt_filters_of(keyspace, session); sk_mqtt_scan_next(&filter);) {
        if (filter.value.meta != queue) continue;
        *options = sk_mqtt_value_number(&filter.value);
        return true;
    }
    return session == queue;
}

// The session of the device that owns the topic, or else of its gateway, if that reads the queue. 0: none.
// What the device has published itself is a reading, which its gateway may have to pass on.
static uint64_t addressee_of(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t queue)
{
    sk_slice id;
    sk_device device;
    sk_mqtt_session session;
    if (!sk_device_owner_of(message->topic, false, &id) || !sk_device_is_word(id) ||
        message->publisher == sk_mqtt_publisher(id) || !sk_device_get(keyspace, id, &device))
        return 0;
    const sk_slice clients[] = {id, sk_gateway_of(keyspace, id, &device)};
    for (size_t i = 0; i < sizeof clients / sizeof *clients; i++) {
        if (clients[i].size && sk_mqtt_session_get(keyspace, clients[i], &session) &&
            reads_queue(keyspace, session.number, queue, &(uint64_t){0}))
            return session.number;
    }
    return 0;
}

// Sessions with the same filter share its queue. The others get the message in their own.
static void keep_for_others(sk_mqtt_change *change, uint64_t addressee, uint64_t queue, uint64_t sequence)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t session = 0, options = 0;
    for (sk_mqtt_scan holder; sk_mqtt_first(&holder, keyspace, SK_MQTT_KEY2(HOLDER, queue, session + 1), 1);) {
        session = holder.number;
        if (session != addressee && holder.value.meta < sequence &&
            !sk_mqtt_get(keyspace, SK_MQTT_KEY2(LISTED, session, sequence), &(sk_value){0}) &&
            reads_queue(keyspace, session, queue, &options))
            sk_mqtt_list(change, session, sequence, options);
    }
}

uint64_t sk_queued_commands_drop(sk_keyspace *keyspace)
{
    if (!sk_device_table(keyspace)->count) return 0;
    sk_buffer topics = {0};
    collect_command_topics(keyspace, &topics);
    uint64_t queue = 0, sequence = 0, dropped = 0;
    sk_value stored;
    sk_mqtt_message message;
    sk_mqtt_change change;
    sk_mqtt_change_begin(&change, keyspace);
    for (sk_mqtt_scan row; sk_mqtt_first(&row, keyspace, SK_MQTT_KEY2(LISTED, queue, sequence + 1), 0) &&
                           row.name.size == 2 * sizeof queue;) {
        queue = row.number;
        sequence = sk_mqtt_key_number(row.name.data + sizeof queue);
        if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(MESSAGE, sequence), &stored) ||
            !sk_mqtt_message_read(stored.bytes, &message))
            continue;
        if (!is_desired_state(message.topic) && !has(&topics, hash_of(message.topic))) {
            uint64_t addressee = addressee_of(keyspace, &message, queue);
            if (!addressee || is_alarm(&message)) continue;
            keep_for_others(&change, addressee, queue, sequence);
        }
        sk_mqtt_unlist(&change, queue, sequence);
        dropped++;
    }
    sk_mqtt_change_end(&change);
    sk_buffer_deinit(&topics);
    return dropped;
}
