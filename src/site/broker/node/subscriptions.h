// The subscriptions of this node's connections, in a trie. Shared ones are not here: the replicated state deals out
// their messages.
#ifndef SK_SITE_BROKER_NODE_SUBSCRIPTIONS_H
#define SK_SITE_BROKER_NODE_SUBSCRIPTIONS_H

#include "site/broker/node/state.h"

typedef struct sk_mqtt_subscriber {
    sk_mqtt_connection *connection;
    uint64_t since; // it gets the outgoing messages with a greater number
    uint32_t options;
    uint32_t ref_at; // index in its connection's `filters`
} sk_mqtt_subscriber;

// A value of the trie.
typedef struct sk_mqtt_filter {
    sk_mqtt_subscriber *list;
    uint64_t deferred; // the last outgoing message for it that had to wait (deliver.h)
    uint32_t count, capacity;
    uint32_t size;
    uint8_t text[];
} sk_mqtt_filter;

// An element of a connection's `filters`.
typedef struct sk_mqtt_filter_ref {
    sk_mqtt_filter *filter;
    uint32_t at; // index in its list
} sk_mqtt_filter_ref;

sk_mqtt_subscriber *sk_mqtt_subscriber_find(const sk_mqtt_connection *connection, sk_slice filter); // or NULL
void sk_mqtt_subscriber_put(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options);
void sk_mqtt_subscriber_remove(sk_mqtt_connection *connection, sk_slice filter);
void sk_mqtt_subscriber_remove_all(sk_mqtt_connection *connection);
size_t sk_mqtt_subscribers_of(const sk_broker *broker, sk_slice topic);
// The memory that a subscription takes if it shares nothing with another.
size_t sk_mqtt_subscription_bytes(sk_slice filter);
// Whether a deferred message may be for it. It may err towards yes.
bool sk_mqtt_has_deferred(const sk_mqtt_connection *connection);

static inline size_t sk_mqtt_subscriber_count(const sk_mqtt_connection *connection)
{
    return connection->filters.size / sizeof(sk_mqtt_filter_ref);
}

static inline bool sk_mqtt_is_status(sk_slice topic) // or filter
{
    return topic.size >= 4 && !memcmp(topic.data, "$SYS", 4) && (topic.size == 4 || topic.data[4] == '/');
}

#endif
