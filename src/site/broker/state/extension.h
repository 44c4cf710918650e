// What the broker's replicated state leaves to the one higher part that extends it, which has this among the hooks of its
// row. sk_mqtt_hooks is the same for a node's connections.
#ifndef SK_SITE_BROKER_STATE_EXTENSION_H
#define SK_SITE_BROKER_STATE_EXTENSION_H

#include "redis/part.h"
#include "site/broker/state/table.h"

struct sk_readings;
struct sk_readings_link;

typedef struct sk_mqtt_extension {
    bool (*is_reserved)(sk_slice topic);                               // nobody else publishes there
    bool (*wants)(const sk_keyspace *keyspace, sk_slice topic);        // a message there may change its state
    size_t (*bytes_read)(const sk_keyspace *keyspace, sk_slice topic); // of that state, for such a message
    void (*take_messages)(sk_mqtt_change *change);                     // those in change->for_extension
    // Steps and tasks that the broker does not know. False: it is unfinished.
    void (*take_step)(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step);
    bool (*run_task)(sk_mqtt_change *change, uint64_t task, sk_slice name, int64_t *budget);
    void (*expelled)(sk_mqtt_change *change, uint64_t attachment);
    // Is this client id a login of its own? It has the rights of `user`, if that is not empty, and to the topics it owns.
    bool (*has_login)(const sk_keyspace *keyspace, sk_slice id, sk_slice *user);
    bool (*owns)(const sk_keyspace *keyspace, sk_slice id, bool writes, sk_slice topic);
    void (*check)(const sk_keyspace *keyspace);            // aborts
    bool (*needs_disks)(sk_slice topic, sk_slice payload); // the message is no reading (weight.h)
    // From level 5 on. The first is sk_readings_init for the link of entity_link.h.
    bool (*read_entities)(const sk_keyspace *keyspace, struct sk_readings *readings,
                          const struct sk_readings_link *link, const sk_mqtt_message *message, uint64_t now_ms);
    bool (*has_entities)(const sk_keyspace *keyspace);                                  // that link has topics
    bool (*is_report)(const sk_keyspace *keyspace, sk_slice topic, uint64_t publisher); // a link with OWN stores it
    // From level 6 on. Returns the payload that makes this client repeat its states, and appends its topic. It appends
    // nothing if old states could pass for measurements. `id` is empty unless it is a login of its own.
    const char *(*greeting)(const sk_keyspace *keyspace, sk_slice id, uint64_t publisher, sk_buffer *topic);
    // From level 6 on. A client is back so soon that its will on this topic is not published.
    void (*will_spared)(sk_keyspace *keyspace, sk_slice topic);
    // From level 6 on. A client has gone without a goodbye, and has lost the right to publish this will.
    void (*will_withheld)(sk_mqtt_change *change, const sk_mqtt_message *will);
    // From level 6 on. The queues have just got this message from a spool.
    void (*moved)(sk_mqtt_change *change, const sk_mqtt_message *message);
    // From level 6 on. Appends the payload of each cut-out that has passed this message, sized. The message's node had
    // heard the log up to `heard`. True: the message may start such a switch. It changes nothing.
    bool (*find_stops)(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t heard, sk_buffer *stops);
    // From level 6 on. Whether Modbus polls this device, or a declared reading of it is stored in the series. With
    // `counts_unnamed`, the one for all that no other names is taken to be.
    bool (*feeds)(const sk_keyspace *keyspace, sk_slice id, sk_slice series, bool counts_unnamed, uint64_t *work);
    // From level 6 on. Appends the sized keys of the series of this topic's declared JSON readings, up to `most`.
    void (*list_declared)(const sk_keyspace *keyspace, sk_slice topic, size_t most, sk_buffer *keys, uint64_t *work);
    // It sees each message of the log or the spool, wanted or not, before that is retained. It must not publish.
    void (*overhear)(sk_keyspace *keyspace, const sk_mqtt_message *message);
} sk_mqtt_extension;

// NULL: it has no state in this key space. Without one, never.
static inline const sk_mqtt_extension *sk_mqtt_extension_in(const sk_keyspace *keyspace)
{
    return sk_part_hooks(keyspace, SK_PART_broker);
}

static inline bool sk_mqtt_extension_wants(const sk_keyspace *keyspace, sk_slice topic)
{
    const sk_mqtt_extension *extension = sk_mqtt_extension_in(keyspace);
    return extension && extension->wants(keyspace, topic);
}

#endif
