#include "site/broker/node/items.h"

#include "base/alloc.h"
#include "site/broker/node/subscriptions.h"

bool sk_mqtt_walk_is_withdrawn(const sk_mqtt_connection *connection, sk_mqtt_walk *walk)
{
    if (walk->removals == connection->outbox.removals) return false;
    const sk_mqtt_subscriber *own = sk_mqtt_subscriber_find(connection, sk_buffer_slice(&walk->filter));
    if (!own || own->since > walk->number) return true;
    walk->removals = connection->outbox.removals;
    return false;
}

static size_t walk_bytes(const sk_mqtt_walk *walk)
{
    return sizeof *walk + walk->filter.capacity;
}

// A copy counts once for all clients together, and in full when the largest of them is looked for.
static void count_item(sk_mqtt_connection *connection, const sk_mqtt_item *item)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    if (item->kind == SK_MQTT_ITEM_WALK) outbox->own_bytes += walk_bytes(item->walk);
    if (item->kind != SK_MQTT_ITEM_COPY) return;
    size_t size = sizeof *item->copy + item->copy->size;
    outbox->shared_bytes += size;
    if (!item->copy->holders++) connection->broker->access->clients->memory += size;
}

static void free_item(sk_mqtt_connection *connection, const sk_mqtt_item *item)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    if (item->kind == SK_MQTT_ITEM_WALK) {
        outbox->own_bytes -= walk_bytes(item->walk);
        sk_buffer_deinit(&item->walk->filter);
        sk_buffer_deinit(&item->walk->from);
        sk_free(item->walk);
    } else if (item->kind == SK_MQTT_ITEM_COPY) {
        size_t size = sizeof *item->copy + item->copy->size;
        outbox->shared_bytes -= size;
        if (!--item->copy->holders) connection->broker->access->clients->memory -= size;
        sk_mqtt_copy_release(item->copy);
    }
}

void sk_mqtt_item_push(sk_mqtt_connection *connection, sk_mqtt_item item)
{
    *(sk_mqtt_item *)sk_ring_push(&connection->outbox.queue) = item;
    count_item(connection, &item);
}

void sk_mqtt_item_push_later(sk_mqtt_connection *connection, sk_mqtt_item walk)
{
    sk_mqtt_outbox *outbox = &connection->outbox;
    SK_ASSERT(walk.kind == SK_MQTT_ITEM_WALK);
    if (!outbox->later) sk_ring_init(outbox->later = sk_alloc(sizeof *outbox->later), sizeof walk);
    *(sk_mqtt_item *)sk_ring_push(outbox->later) = walk;
    count_item(connection, &walk);
}

void sk_mqtt_items_admit(sk_mqtt_connection *connection, uint64_t number)
{
    sk_ring *later = connection->outbox.later;
    if (!later) return;
    for (; later->count && sk_mqtt_item_at(later, 0)->walk->number < number; sk_ring_pop_front(later, 1))
        *(sk_mqtt_item *)sk_ring_push(&connection->outbox.queue) = *sk_mqtt_item_at(later, 0);
    if (later->count) return;
    sk_ring_deinit(later);
    sk_free(later);
    connection->outbox.later = NULL;
}

void sk_mqtt_item_pop(sk_mqtt_connection *connection)
{
    free_item(connection, sk_mqtt_item_at(&connection->outbox.queue, 0));
    sk_ring_pop_front(&connection->outbox.queue, 1);
}

void sk_mqtt_items_abandon(sk_mqtt_connection *connection)
{
    sk_ring *queue = &connection->outbox.queue;
    sk_mqtt_items_admit(connection, UINT64_MAX);
    size_t kept = 0;
    for (size_t i = 0; i < queue->count; i++) {
        const sk_mqtt_item *item = sk_mqtt_item_at(queue, i);
        if (item->kind == SK_MQTT_ITEM_WALK && !sk_mqtt_walk_is_withdrawn(connection, item->walk))
            *sk_mqtt_item_at(queue, kept++) = *item;
        else free_item(connection, item);
    }
    sk_ring_pop_back(queue, queue->count - kept);
    if (!kept) sk_ring_deinit(queue);
    SK_ASSERT(!connection->outbox.shared_bytes);
}

void sk_mqtt_items_deinit(sk_mqtt_connection *connection)
{
    sk_mqtt_items_admit(connection, UINT64_MAX);
    while (connection->outbox.queue.count) sk_mqtt_item_pop(connection);
    sk_ring_deinit(&connection->outbox.queue);
}
