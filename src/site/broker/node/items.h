// What waits in a connection's queue (sender.h), and the memory that it takes.
#ifndef SK_SITE_BROKER_NODE_ITEMS_H
#define SK_SITE_BROKER_NODE_ITEMS_H

#include "site/broker/node/outgoing.h"
#include "site/broker/node/state.h"

// Through the retained messages of a filter.
typedef struct sk_mqtt_walk {
    sk_buffer filter, from;
    uint64_t sequence, arrivals; // when it began
    uint64_t number;             // as an outgoing message's
    uint32_t removals;           // of the connection's subscriptions, when it last found its own
} sk_mqtt_walk;

enum sk_mqtt_item_kind {
    SK_MQTT_ITEM_STORED,  // `sequence`
    SK_MQTT_ITEM_BACKLOG, // all that the session's queues list up to `sequence`, however much that is
    SK_MQTT_ITEM_COPY,
    SK_MQTT_ITEM_WALK,
};

typedef struct sk_mqtt_item {
    union {
        uint64_t sequence;
        sk_mqtt_copy *copy;
        sk_mqtt_walk *walk;
    };
    uint32_t options;
    uint8_t kind;
    bool retained;
    bool more; // the next item is another copy of the same stored message
} sk_mqtt_item;

static inline sk_mqtt_item *sk_mqtt_item_at(const sk_ring *items, size_t index)
{
    return sk_ring_at(items, index);
}

bool sk_mqtt_walk_is_withdrawn(const sk_mqtt_connection *connection, sk_mqtt_walk *walk); // by an UNSUBSCRIBE

// Each takes over the item's copy or walk.
void sk_mqtt_item_push(sk_mqtt_connection *connection, sk_mqtt_item item);
void sk_mqtt_item_insert(sk_mqtt_connection *connection, size_t index, sk_mqtt_item item); // it moves all behind it
void sk_mqtt_item_push_later(sk_mqtt_connection *connection, sk_mqtt_item walk);
// Moves the walks that began before this outgoing message from `later` to the queue.
void sk_mqtt_items_admit(sk_mqtt_connection *connection, uint64_t number);
void sk_mqtt_item_pop(sk_mqtt_connection *connection);
// For a closed connection. The walks stay, for its last progress. It must still have its subscriptions.
void sk_mqtt_items_abandon(sk_mqtt_connection *connection);
void sk_mqtt_items_deinit(sk_mqtt_connection *connection);

#endif
