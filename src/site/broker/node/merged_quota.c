#include "site/broker/node/merged_quota.h"

#include "base/level.h"
#include "redis/mergespace/mergespace.h"
#include "site/broker/node/merged.h"
#include "site/broker/node/outgoing.h"

enum { MERGED_KEY_BYTES = 128 }; // about what the space adds to each key

// An estimate from evenly spaced samples, since one tree holds the topics of all spaces.
static uint64_t retained_bytes_in(const sk_broker *broker, const sk_space *space)
{
    enum { SAMPLES = 64 };
    const sk_tree *all = &broker->local.merged;
    sk_buffer end = {0};
    sk_buffer_set(&end, sk_buffer_slice(&space->prefix));
    sk_buffer_append_byte(&end, UINT8_MAX); // no topic has this byte
    uint64_t first = sk_tree_rank(all, sk_buffer_slice(&space->prefix));
    uint64_t count = sk_tree_rank(all, sk_buffer_slice(&end)) - first, bytes = 0;
    sk_buffer_deinit(&end);
    sk_slice topic;
    sk_value value;
    for (uint64_t i = 0; i < SAMPLES && sk_tree_at(all, first + i * count / SAMPLES, &topic, &value); i++)
        bytes += topic.size + value.bytes.size + MERGED_KEY_BYTES;
    return bytes * count / SAMPLES;
}

// Every reading passes through the space's spool, so ever new topics must not take its last room.
enum sk_mqtt_room sk_mqtt_room_to_retain_in(const sk_broker *broker, sk_space *space, const sk_mqtt_message *message)
{
    sk_mergespace_facts facts = sk_mergespace_facts_of(space->machine);
    uint64_t bound = facts.bytes_max / 8 * 7, coming = broker->writes.bytes;
    uint64_t used = facts.bytes + sk_mqtt_message_size(message);
    if (broker->env->level < SK_LEVEL_6 || !bound || !message->payload.size || used + 2 * coming <= bound)
        return SK_MQTT_ROOM;
    if (sk_mqtt_merged_retained(space, message->topic, &(sk_mqtt_message){0}) ||
        sk_mqtt_get(broker->keyspace, SK_MQTT_NAME(RETAINED, message->topic), &(sk_value){0}))
        return SK_MQTT_ROOM;
    if (used > bound && retained_bytes_in(broker, space) > facts.bytes_max / 4) return SK_MQTT_NO_ROOM;
    return coming ? SK_MQTT_ROOM_UNKNOWN : SK_MQTT_ROOM;
}
