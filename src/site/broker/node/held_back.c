#include "site/broker/node/held_back.h"

#include "base/hash.h"
#include "base/level.h"

// A topic's row has the stops of all its switches. Its `meta` is this of the payload that was last retained here, or 0.
// The next attachment voids it.
static uint64_t mark_of(const sk_broker *broker, sk_slice payload)
{
    return sk_hash64(broker->attachment.since, payload.data, payload.size) | 1;
}

void sk_mqtt_hold_back(sk_broker *broker, sk_slice topic, sk_slice stops)
{
    SK_ASSERT(!broker->attachment.id);
    sk_tree_put(&broker->held_back, topic, (sk_value){.bytes = stops});
}

void sk_mqtt_held_back_follow(sk_broker *broker, const sk_tree *topics)
{
    sk_tree *own = &broker->held_back;
    sk_slice topic;
    sk_value row, old;
    if (!broker->attachment.since) return;
    for (uint64_t i = own->count; i && sk_tree_at(own, i - 1, &topic, &row); i--) {
        if (!sk_tree_get(topics, topic, &row)) sk_tree_remove(own, topic);
    }
    for (uint64_t i = 0; sk_tree_at(topics, i, &topic, &row); i++)
        sk_tree_put(own, topic, (sk_value){.bytes = row.bytes, .meta = sk_tree_get(own, topic, &old) ? old.meta : 0});
}

void sk_mqtt_held_back_note_retained(sk_broker *broker, const sk_mqtt_message *message)
{
    if (!broker->attachment.id) sk_tree_set_meta(&broker->held_back, message->topic, mark_of(broker, message->payload));
}

bool sk_mqtt_is_held_back(const sk_broker *broker, const sk_mqtt_message *retained)
{
    sk_value row;
    if (broker->attachment.id || broker->env->level < SK_LEVEL_6 ||
        !sk_tree_get(&broker->held_back, retained->topic, &row))
        return false;
    for (sk_reader stops = sk_reader_make(row.bytes); !stops.bad && sk_reader_left(&stops);) {
        if (sk_slice_equal(sk_read_sized(&stops), retained->payload)) return false;
    }
    return row.meta != mark_of(broker, retained->payload);
}
