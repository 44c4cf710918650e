// Who wants a topic, by the replicated state. A route's row is named by its filter, a zero, its kind, and the name of
// its group or stream. Matching seeks through these rows level by level, so forks and restores need no index.
#ifndef SK_SITE_BROKER_STATE_ROUTE_H
#define SK_SITE_BROKER_STATE_ROUTE_H

#include "site/broker/state/table.h"

enum sk_mqtt_route_kind {
    SK_MQTT_ROUTE_QUEUE = 'q',    // stored subscriptions at QoS 1 or 2
    SK_MQTT_ROUTE_GROUP = 'g',    // a shared subscription
    SK_MQTT_ROUTE_STREAM = 's',   // MQTT LINK
    SK_MQTT_ROUTE_CHANNELS = 'c', //
    SK_MQTT_ROUTE_FOREIGN = 'f',  // a stream of another space, to which a message's origin appends
    SK_MQTT_ROUTE_SERIES = 't',   // readings.h
    SK_MQTT_ROUTE_FOREIGN_SERIES = 'u',
};

static inline bool sk_link_makes_series(enum sk_mqtt_route_kind kind)
{
    return kind == SK_MQTT_ROUTE_SERIES || kind == SK_MQTT_ROUTE_FOREIGN_SERIES;
}

typedef struct sk_mqtt_route {
    enum sk_mqtt_route_kind kind;
    uint64_t number; // of its queue or link
} sk_mqtt_route;

typedef struct sk_mqtt_routes {
    const sk_mqtt_route *list;
    size_t count;
} sk_mqtt_routes;

// The result lies in `found`; `key` is scratch.
sk_mqtt_routes sk_mqtt_routes_of(const sk_keyspace *keyspace, sk_slice topic, sk_buffer *found, sk_buffer *key);
// The same, without a search if the topic is the last one's: a busy publisher's messages come in runs.
sk_mqtt_routes sk_mqtt_routes_recall(const sk_keyspace *keyspace, sk_slice topic, sk_mqtt_last_routes *last);
bool sk_mqtt_routes_store(sk_mqtt_routes routes, uint8_t qos); // a message of this QoS must be logged

typedef struct sk_mqtt_route_name {
    enum sk_mqtt_route_kind kind;
    sk_slice filter, name;
} sk_mqtt_route_name;

sk_slice sk_mqtt_route_spell(sk_buffer *out, const sk_mqtt_route_name *route);
sk_mqtt_route_name sk_mqtt_route_parse(sk_slice spelled);
sk_slice sk_link_target(sk_mqtt_route_name link); // the stream's key or the series' name, without the link's options
// These return the route's number. Removing one that is absent returns 0.
uint64_t sk_mqtt_route_add(sk_mqtt_change *change, const sk_mqtt_route_name *route);
uint64_t sk_mqtt_route_add_to(sk_mqtt_change *change, const sk_mqtt_route_name *route,
                              uint64_t link); // 0: a new number
uint64_t sk_mqtt_route_remove(sk_mqtt_change *change, const sk_mqtt_route_name *route);

#endif
