#include "node/mqtt/deliver.h"

#include "mqtt/topic.h"
#include "node/mqtt/connection.h"
#include "node/mqtt/lanes.h"
#include "node/mqtt/recent.h"
#include "node/mqtt/subscriptions.h"

typedef struct match {
    sk_mqtt_options options;
    uint32_t previous; // of the same connection, plus 1
} match;

static void offer(sk_mqtt_connection *connection, sk_mqtt_post *post, const sk_mqtt_options *options, size_t count,
                  unsigned receivers)
{
    bool stores = false;
    for (size_t i = 0; connection->stored && post->message.qos && i < count; i++)
        stores |= options[i] & SK_MQTT_OPTION_QOS;
    if (receivers & (stores ? SK_MQTT_TO_STORING : SK_MQTT_TO_OTHERS)) sk_mqtt_offer(connection, post, options, count);
}

static void note_filter(void *context, void *filter)
{
    sk_buffer_append(context, (const void *)&filter, sizeof filter);
}

// A connection gets one copy, however many of its filters match.
static void offer_merged(sk_broker *broker, sk_mqtt_post *post, const sk_mqtt_filter *const *filters, size_t count,
                         unsigned receivers)
{
    sk_buffer_clear(&broker->matches);
    sk_buffer_clear(&broker->targets);
    uint32_t matches = 0;
    broker->mark++;
    for (size_t i = 0; i < count; i++) {
        for (const sk_mqtt_subscriber *one = filters[i]->list; one < filters[i]->list + filters[i]->count; one++) {
            sk_mqtt_connection *connection = one->connection;
            bool first = connection->mark != broker->mark;
            if (first) sk_buffer_append(&broker->targets, (const void *)&connection, sizeof(sk_mqtt_connection *));
            sk_buffer_append(&broker->matches, &(match){one->options, first ? 0 : connection->match}, sizeof(match));
            connection->mark = broker->mark;
            connection->match = ++matches;
        }
    }
    const match *list = (const match *)(const void *)broker->matches.data;
    sk_mqtt_connection *const *targets = (sk_mqtt_connection *const *)(const void *)broker->targets.data;
    sk_buffer_clear(&broker->options);
    sk_mqtt_options *options = (sk_mqtt_options *)(void *)sk_buffer_reserve(&broker->options, count * sizeof *options);
    for (size_t i = 0; i < broker->targets.size / sizeof(sk_mqtt_connection *); i++) {
        size_t from = count;
        for (uint32_t at = targets[i]->match; at; at = list[at - 1].previous) options[--from] = list[at - 1].options;
        offer(targets[i], post, options + from, count - from, receivers);
    }
}

static bool is_linked(sk_broker *broker, sk_slice topic)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, topic, &broker->routes, &broker->key);
    for (size_t i = 0; i < routes.count; i++) {
        if (routes.list[i].kind == SK_MQTT_ROUTE_CHANNELS) return true;
    }
    return false;
}

void sk_mqtt_deliver(sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, unsigned receivers)
{
    if (broker->recent_until != SK_NEVER && (receivers & SK_MQTT_TO_CHANNELS)) sk_mqtt_recent_note(broker, message);
    if (broker->links && (receivers & SK_MQTT_TO_CHANNELS) && is_linked(broker, message->topic))
        sk_subscribers_deliver(broker->channels,
                               &(sk_notice){SK_NOTICE_MESSAGE, .name = message->topic, .text = message->payload});
    sk_buffer_clear(&broker->matched);
    size_t count = sk_mqtt_trie_match(&broker->trie, message->topic, note_filter, &broker->matched);
    if (!count) return;
    const sk_mqtt_filter *const *filters = (const sk_mqtt_filter *const *)(const void *)broker->matched.data;
    sk_mqtt_post post = {.message = *message, .sequence = sequence};
    if (count > 1) offer_merged(broker, &post, filters, count, receivers);
    for (size_t i = 0; count == 1 && i < filters[0]->count; i++)
        offer(filters[0]->list[i].connection, &post, &filters[0]->list[i].options, 1, receivers);
    sk_mqtt_post_end(&post);
}

void sk_mqtt_deliver_share(sk_broker *broker, sk_slice id, sk_mqtt_options options, uint64_t sequence, sk_slice message)
{
    sk_mqtt_connection *connection = sk_mqtt_find(broker, id);
    sk_mqtt_post post = {.sequence = sequence, .shared = true};
    if (connection && connection->generation && sk_mqtt_message_read(message, &post.message))
        sk_mqtt_offer(connection, &post, &options, 1);
    sk_mqtt_post_end(&post);
}

void sk_mqtt_deliver_channels(sk_broker *broker)
{
    for (size_t i = 0; broker->links && i < broker->engines->active_count; i++) {
        sk_slice rest = sk_buffer_slice(&broker->engines->active[i]->notices);
        for (sk_notice notice; sk_notice_take(&rest, &notice);) {
            if (notice.kind != SK_NOTICE_MESSAGE || notice.text.size > broker->config->packet_size_max) continue;
            if (sk_mqtt_topic_valid(notice.name) && is_linked(broker, notice.name))
                sk_mqtt_deliver(broker, &(sk_mqtt_message){.topic = notice.name, .payload = notice.text}, 0,
                                SK_MQTT_TO_OTHERS);
        }
    }
}

// ---- The overlay. Behind a stamp it has the origin's life, and the number of the arrival ----

static bool overlay_is_after(const sk_broker *broker, sk_slice topic, sk_mqtt_stamp stamp)
{
    sk_value old;
    return sk_tree_get(&broker->local.overlay, topic, &old) &&
           sk_mqtt_stamp_after((sk_mqtt_stamp){sk_get_u64(old.bytes.data), sk_get_u64(old.bytes.data + 8)}, stamp);
}

void sk_mqtt_overlay_put(sk_broker *broker, uint64_t life, sk_mqtt_stamp stamp, sk_slice topic, sk_slice message)
{
    if (overlay_is_after(broker, topic, stamp)) return;
    sk_buffer *value = &broker->env->scratch;
    sk_buffer_clear(value);
    sk_write_u64(value, stamp.sequence);
    sk_write_u64(value, stamp.tick);
    sk_write_u64(value, life);
    sk_write_u64(value, ++broker->arrivals);
    sk_buffer_append_slice(value, message);
    sk_tree_put(&broker->local.overlay, topic, (sk_value){.bytes = sk_buffer_slice(value)});
    if (life == broker->life)
        broker->save_at = sk_earlier(broker->save_at, broker->env->now + broker->config->save_interval);
}

void sk_mqtt_overlay_logged(sk_broker *broker, sk_mqtt_stamp stamp, sk_slice topic)
{
    if (broker->local.overlay.count && !overlay_is_after(broker, topic, stamp))
        sk_tree_remove(&broker->local.overlay, topic);
}

void sk_mqtt_overlay_save(sk_broker *broker, bool even_if_empty)
{
    broker->save_at = SK_NEVER;
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &broker->local.overlay, (sk_slice){0});
    for (sk_value value; sk_tree_next(&cursor, NULL, &value);) {
        const uint8_t *at = value.bytes.data;
        bool foreign = false;
        for (size_t i = 0; i < broker->peer_count; i++) foreign |= broker->peers[i].life == sk_get_u64(at + 16);
        if (foreign) continue;
        sk_mqtt_log_add(
            broker, &(sk_mqtt_record){SK_MQTT_STEP_SAVE, sk_get_u64(at), sk_get_u64(at + 8),
                                      .bytes = {at + SK_MQTT_OVERLAY_HEAD, value.bytes.size - SK_MQTT_OVERLAY_HEAD}});
    }
    if (even_if_empty) sk_mqtt_log_add(broker, &(sk_mqtt_record){.kind = SK_MQTT_STEP_SAVED});
}
