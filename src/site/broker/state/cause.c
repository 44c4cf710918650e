#include "site/broker/state/cause.h"

#include "site/broker/state/keepers.h"
#include "site/broker/state/link_entry.h"

static const sk_cause bookkeeping = {.what = "the broker's bookkeeping"};

static sk_cause of_message(const sk_keyspace *keyspace, sk_slice bytes)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(bytes, &message)) return bookkeeping;
    if (message.retain) return (sk_cause){"retained messages", "topic", message.topic};
    if (message.qos == 2) return (sk_cause){"messages of QoS 2", "topic", message.topic};
    sk_buffer found = {0}, key = {0};
    sk_mqtt_routes routes = sk_mqtt_routes_of(keyspace, message.topic, &found, &key);
    sk_mqtt_keeper keeper = message.qos ? sk_mqtt_keeper_of(keyspace, routes, message.topic) : (sk_mqtt_keeper){0};
    bool is_linked = sk_mqtt_routes_write(routes);
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&key);
    if (keeper.exists) return (sk_cause){"messages for persistent sessions", "client", keeper.id};
    return (sk_cause){is_linked ? "readings that are not gathered" : "other messages", "topic", message.topic};
}

sk_cause sk_mqtt_cause_of(const sk_keyspace *keyspace, sk_slice entry)
{
    sk_reader steps = sk_reader_make(entry);
    sk_read_varint(&steps); // the attachment
    sk_read_varint(&steps); // the entry's number
    if (!steps.bad && sk_reader_left(&steps) && *steps.at >= SK_LINK_ENTRY_FRESH)
        return (sk_cause){.what = *steps.at == SK_LINK_ENTRY_GATHERED ? "gathered readings"
                                                                      : "readings that are not gathered"};
    sk_slice client = {0};
    for (sk_mqtt_record step; sk_mqtt_record_next(&steps, &step);) {
        if (step.kind == SK_MQTT_STEP_AS || step.kind == SK_MQTT_STEP_CONNECT || step.kind == SK_MQTT_STEP_PRESENCE)
            client = step.name;
        switch (step.kind) {
        case SK_MQTT_STEP_PUBLISH:
        case SK_MQTT_STEP_AHEAD:
        case SK_MQTT_STEP_GUESSED:
        case SK_MQTT_STEP_LONE:
        case SK_MQTT_STEP_MERGED:
        case SK_MQTT_STEP_SAVE: return of_message(keyspace, step.bytes);
        case SK_MQTT_STEP_RELEASE: return (sk_cause){"messages of QoS 2", "client", client};
        case SK_MQTT_STEP_CONNECT:
        case SK_MQTT_STEP_PRESENCE:
        case SK_MQTT_STEP_END: return (sk_cause){"clients that come and go", "client", client};
        case SK_MQTT_STEP_SUBSCRIBE:
        case SK_MQTT_STEP_UNSUBSCRIBE: return (sk_cause){"subscriptions", "client", client};
        case SK_MQTT_STEP_PROGRESS: return (sk_cause){"subscribers' acknowledgements", "client", client};
        case SK_MQTT_STEP_LINK_NEWS: return (sk_cause){"troubles of links", "topic", step.name};
        default: break;
        }
    }
    return bookkeeping;
}
