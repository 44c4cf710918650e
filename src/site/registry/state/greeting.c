#include "site/registry/state/greeting.h"

#include "base/text.h"
#include "base/words.h"
#include "site/registry/state/entities.h"
#include "site/registry/state/zigbee2mqtt.h"

static bool reads(const sk_entity *entity, sk_slice id, const char *suffix)
{
    for (sk_slice items = entity->items, topic; sk_entity_next(&items, SK_ENTITY_FEED, &topic, &(sk_slice){0});) {
        if (sk_text_begins(topic, id) && sk_slice_equal(sk_text_after(topic, id.size), sk_slice_text(suffix)))
            return true;
    }
    return false;
}

// Recognises a Shelly by its topics, so that an edited profile counts too. A greeting is answered on /status.
static bool is_shelly(const sk_keyspace *keyspace, sk_slice id)
{
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(keyspace, id, &key, &entity);) {
        if (reads(&entity, id, "/events/rpc") && reads(&entity, id, "/status")) return true;
    }
    return false;
}

const char *sk_greeting_for(const sk_keyspace *keyspace, sk_slice id, uint64_t publisher, sk_buffer *topic)
{
    if (id.size && is_shelly(keyspace, id)) {
        sk_buffer_append_slice(topic, id);
        sk_buffer_append_text(topic, "/command");
        return "status_update";
    }
    sk_zigbee_greeting_topic(keyspace, publisher, topic);
    return "online";
}
