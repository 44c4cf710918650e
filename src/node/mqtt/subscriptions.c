#include "node/mqtt/subscriptions.h"

#include "base/alloc.h"

enum { OF_EACH = 128 }; // bytes counted for a subscription besides its text, which the trie has too
enum { FIRST_BYTES = 3 * sizeof(sk_mqtt_filter *) };

static sk_mqtt_filter **filters_of(const sk_mqtt_connection *connection)
{
    return (sk_mqtt_filter **)(void *)connection->filters.data;
}

static sk_mqtt_subscriber *find_in(const sk_mqtt_filter *filter, const sk_mqtt_connection *connection)
{
    for (size_t i = filter && connection->filters.size ? filter->count : 0; i-- > 0;) {
        if (filter->list[i].connection == connection) return &filter->list[i];
    }
    return NULL;
}

sk_mqtt_subscriber *sk_mqtt_subscriber_find(const sk_mqtt_connection *connection, sk_slice filter)
{
    return find_in(sk_mqtt_trie_get(&connection->broker->trie, filter), connection);
}

void sk_mqtt_subscriber_put(sk_mqtt_connection *connection, sk_slice text, sk_mqtt_options options)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_filter *filter = sk_mqtt_trie_get(&broker->trie, text);
    sk_mqtt_subscriber *old = find_in(filter, connection);
    if (old) {
        old->options = options;
        return;
    }
    if (!filter) {
        filter = sk_alloc_zeroed(sizeof *filter + text.size);
        filter->size = text.size;
        memcpy(filter->text, text.data, text.size);
        sk_mqtt_trie_put(&broker->trie, text, filter);
        broker->status_filters += sk_mqtt_is_status(text);
    }
    if (filter->count == filter->capacity) {
        filter->capacity = filter->capacity ? 2 * filter->capacity : 1;
        filter->list = sk_realloc(filter->list, filter->capacity * sizeof *filter->list);
    }
    filter->list[filter->count++] = (sk_mqtt_subscriber){connection, options};
    if (!connection->filters.capacity) // a device has few, and a buffer would begin with room for eight
        connection->filters = (sk_buffer){.data = sk_alloc(FIRST_BYTES), .capacity = FIRST_BYTES};
    sk_buffer_append(&connection->filters, (const void *)&filter, sizeof(sk_mqtt_filter *));
    connection->filter_bytes += OF_EACH + 2 * text.size;
    broker->subscription_count++;
}

static void remove_at(sk_mqtt_connection *connection, size_t index)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_filter **own = filters_of(connection), *filter = own[index];
    sk_mqtt_subscriber *subscriber = find_in(filter, connection);
    SK_ASSERT(subscriber);
    *subscriber = filter->list[--filter->count];
    own[index] = own[sk_mqtt_subscriber_count(connection) - 1];
    connection->filters.size -= sizeof(sk_mqtt_filter *);
    connection->filter_bytes -= OF_EACH + 2 * filter->size;
    broker->subscription_count--;
    if (filter->count) return;
    sk_slice text = sk_slice_make(filter->text, filter->size);
    broker->status_filters -= sk_mqtt_is_status(text);
    sk_mqtt_trie_remove(&broker->trie, text);
    sk_free(filter->list);
    sk_free(filter);
}

void sk_mqtt_subscriber_remove(sk_mqtt_connection *connection, sk_slice text)
{
    const sk_mqtt_filter *filter = sk_mqtt_trie_get(&connection->broker->trie, text);
    for (size_t i = filter ? sk_mqtt_subscriber_count(connection) : 0; i-- > 0;) {
        if (filters_of(connection)[i] != filter) continue;
        remove_at(connection, i);
        return;
    }
}

void sk_mqtt_subscriber_remove_all(sk_mqtt_connection *connection)
{
    while (connection->filters.size) remove_at(connection, sk_mqtt_subscriber_count(connection) - 1);
    sk_buffer_deinit(&connection->filters);
}
