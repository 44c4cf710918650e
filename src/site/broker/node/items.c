#include "site/broker/node/items.h"

#include "base/alloc.h"
#include "site/broker/node/budget.h"
#include "site/broker/node/subscriptions.h"

bool sk_mqtt_walk_is_withdrawn(const sk_mqtt_connection *connection, sk_mqtt_walk *walk)
{
    if (walk->removals == connection->sender.removals) return false;
    const sk_mqtt_subscriber *own = sk_mqtt_subscriber_find(connection, sk_buffer_slice(&walk->filter));
    if (!own || own->since > walk->number) return true;
    walk->removals = connection->sender.removals;
    return false;
}

static size_t walk_bytes(const sk_mqtt_walk *walk)
{
    return sizeof *walk + walk->filter.capacity;
}

// A copy counts once for all clients together, and in full when the largest of them is looked for.
static void count_item(sk_mqtt_connection *connection, const sk_mqtt_item *item)
{
    sk_mqtt_sender *sender = &connection->sender;
    if (item->kind == SK_MQTT_ITEM_WALK) sender->own_bytes += walk_bytes(item->walk);
    if (item->kind != SK_MQTT_ITEM_COPY) return;
    size_t size = sizeof *item->copy + item->copy->size;
    sender->shared_bytes += size;
    if (!item->copy->holders++) connection->broker->access->clients->memory += size;
}

static void free_item(sk_mqtt_connection *connection, const sk_mqtt_item *item)
{
    sk_mqtt_sender *sender = &connection->sender;
    if (item->kind == SK_MQTT_ITEM_WALK) {
        sender->own_bytes -= walk_bytes(item->walk);
        sk_buffer_deinit(&item->walk->filter);
        sk_buffer_deinit(&item->walk->from);
        sk_free(item->walk);
    } else if (item->kind == SK_MQTT_ITEM_COPY) {
        size_t size = sizeof *item->copy + item->copy->size;
        sender->shared_bytes -= size;
        if (!--item->copy->holders) connection->broker->access->clients->memory -= size;
        sk_mqtt_copy_release(item->copy);
    }
}

void sk_mqtt_item_push(sk_mqtt_connection *connection, sk_mqtt_item item)
{
    *(sk_mqtt_item *)sk_ring_push(&connection->sender.queue) = item;
    count_item(connection, &item);
}

void sk_mqtt_item_insert(sk_mqtt_connection *connection, size_t index, sk_mqtt_item item)
{
    const sk_ring *queue = &connection->sender.queue;
    sk_mqtt_item_push(connection, item);
    for (size_t i = queue->count - 1; i > index; i--) *sk_mqtt_item_at(queue, i) = *sk_mqtt_item_at(queue, i - 1);
    *sk_mqtt_item_at(queue, index) = item;
    connection->broker->budget.steps += (int64_t)(queue->count / SK_MQTT_STEPS_OF_LOOKUP);
}

void sk_mqtt_item_push_later(sk_mqtt_connection *connection, sk_mqtt_item walk)
{
    sk_mqtt_sender *sender = &connection->sender;
    SK_ASSERT(walk.kind == SK_MQTT_ITEM_WALK);
    if (!sender->later) sk_ring_init(sender->later = sk_alloc(sizeof *sender->later), sizeof walk);
    *(sk_mqtt_item *)sk_ring_push(sender->later) = walk;
    count_item(connection, &walk);
}

void sk_mqtt_items_admit(sk_mqtt_connection *connection, uint64_t number)
{
    sk_ring *later = connection->sender.later;
    if (!later) return;
    for (; later->count && sk_mqtt_item_at(later, 0)->walk->number < number; sk_ring_pop_front(later, 1))
        *(sk_mqtt_item *)sk_ring_push(&connection->sender.queue) = *sk_mqtt_item_at(later, 0);
    if (later->count) return;
    sk_ring_deinit(later);
    sk_free(later);
    connection->sender.later = NULL;
}

void sk_mqtt_item_pop(sk_mqtt_connection *connection)
{
    free_item(connection, sk_mqtt_item_at(&connection->sender.queue, 0));
    sk_ring_pop_front(&connection->sender.queue, 1);
}

void sk_mqtt_items_abandon(sk_mqtt_connection *connection)
{
    sk_ring *queue = &connection->sender.queue;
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
    SK_ASSERT(!connection->sender.shared_bytes);
}

void sk_mqtt_items_deinit(sk_mqtt_connection *connection)
{
    sk_mqtt_items_admit(connection, UINT64_MAX);
    while (connection->sender.queue.count) sk_mqtt_item_pop(connection);
    sk_ring_deinit(&connection->sender.queue);
}
