#include "site/registry/state/queued_commands.h"

#include <stdlib.h>
#include "base/hash.h"
#include "mqtt/topic.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/queue.h"
#include "site/registry/state/entities.h"
#include "site/series/format/account.h"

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

// Collects the queues of the devices' sessions, and the hashes of their command topics.
static void survey(const sk_keyspace *keyspace, sk_buffer *queues, sk_buffer *topics)
{
    sk_entity entity;
    sk_mqtt_session session;
    for (sk_slice id = {0}; sk_device_row_after(keyspace, SK_DEVICE_KEY(RECORD, id), &id, NULL);) {
        for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
            if (entity.fields[SK_ENTITY_COMMAND].size) add(topics, hash_of(entity.fields[SK_ENTITY_COMMAND]));
        }
        if (!sk_mqtt_session_get(keyspace, id, &session)) continue;
        add(queues, session.number);
        for (sk_mqtt_scan filter = sk_mqtt_filters_of(keyspace, session.number); sk_mqtt_scan_next(&filter);)
            add(queues, filter.value.meta);
    }
    sort(queues);
    sort(topics);
}

static bool is_desired_state(sk_slice topic)
{
    return sk_mqtt_matches(sk_slice_text(SK_DEVICE_TOPICS "+/desired"), topic) ||
           sk_mqtt_matches(sk_slice_text(SK_DEVICE_TOPICS "+/delta"), topic);
}

// A link shows nothing, since the usual one takes all of a device's topics, also those of its commands.
static bool is_reading(const sk_keyspace *keyspace, const sk_mqtt_message *message)
{
    if (sk_text_begins(message->topic, sk_slice_text(SK_DEVICE_TOPICS))) return true;
    if (message->topic.size <= SK_DEVICE_TOPIC_MAX &&
        sk_device_row_count(keyspace, SK_DEVICE_GROUP(FEED, message->topic)))
        return true;
    return sk_account_is(message->account, SK_ACCOUNT_DEVICE) &&
           sk_mqtt_extension_in(NULL)->owns(keyspace, sk_account_name(message->account), true, message->topic);
}

// The restored alarm is not published again, so a siren would never learn of it.
static bool is_alarm(const sk_mqtt_message *message)
{
    return sk_text_begins(message->payload, sk_slice_text("{\"rule\":"));
}

// Sessions with the same filter share its queue. Those that are no devices get the message in their own.
static void keep_for_programs(sk_mqtt_change *change, const sk_buffer *queues, uint64_t queue, uint64_t sequence)
{
    const sk_keyspace *keyspace = change->keyspace;
    uint64_t session = 0;
    for (sk_mqtt_scan holder; sk_mqtt_first(&holder, keyspace, SK_MQTT_KEY2(HOLDER, queue, session + 1), 1);) {
        session = holder.number;
        if (has(queues, session) || holder.value.meta >= sequence ||
            sk_mqtt_get(keyspace, SK_MQTT_KEY2(LISTED, session, sequence), &(sk_value){0}))
            continue;
        for (sk_mqtt_scan filter = sk_mqtt_filters_of(keyspace, session); sk_mqtt_scan_next(&filter);) {
            if (filter.value.meta != queue) continue;
            sk_mqtt_list(change, session, sequence, sk_mqtt_value_number(&filter.value));
            break;
        }
    }
}

uint64_t sk_queued_commands_drop(sk_keyspace *keyspace)
{
    if (!sk_device_table(keyspace)->count) return 0;
    sk_buffer queues = {0}, topics = {0};
    survey(keyspace, &queues, &topics);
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
            if (!has(&queues, queue) || is_reading(keyspace, &message) || is_alarm(&message)) continue;
            keep_for_programs(&change, &queues, queue, sequence);
        }
        sk_mqtt_unlist(&change, queue, sequence);
        dropped++;
    }
    sk_mqtt_change_end(&change);
    sk_buffer_deinit(&queues);
    sk_buffer_deinit(&topics);
    return dropped;
}
