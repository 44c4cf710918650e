#include "site/broker/node/held_back.h"

#include "base/hash.h"
#include "base/level.h"

// A topic's row has the stops of all its switches. Its `meta` is this of the payload that was last retained here, or 0.
static uint64_t mark_of(sk_slice payload)
{
    return sk_hash64(0, payload.data, payload.size) | 1;
}

void sk_mqtt_hold_back(sk_broker *broker, sk_slice topic, sk_slice stops)
{
    SK_ASSERT(!broker->attachment.id);
    sk_tree_put(&broker->held_back, topic, (sk_value){.bytes = stops});
}

void sk_mqtt_held_back_note_retained(sk_broker *broker, const sk_mqtt_message *message)
{
    if (broker->held_back.count) sk_tree_set_meta(&broker->held_back, message->topic, mark_of(message->payload));
}

bool sk_mqtt_is_held_back(const sk_broker *broker, const sk_mqtt_message *retained)
{
    sk_value row;
    if (broker->env->level < SK_LEVEL_6 || !sk_tree_get(&broker->held_back, retained->topic, &row)) return false;
    for (sk_reader stops = sk_reader_make(row.bytes); !stops.bad && sk_reader_left(&stops);) {
        if (sk_slice_equal(sk_read_sized(&stops), retained->payload)) return false;
    }
    return row.meta != mark_of(retained->payload);
}
