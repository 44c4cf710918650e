#include "node/mqtt/merged.h"

#include "mqtt/topic.h"
#include "node/mqtt/deliver.h"
#include "node/mqtt/spool.h"
#include "node/mqtt/writes.h"
#include "redis/device/table.h"
#include "redis/mergespace/mergespace.h"
#include "resp/number.h"

#define RETAINED "#retained/"
#define LINKS    "#links"

enum { CLOCKS_APART_MS = 1000 };
enum { REMOVAL_KEPT_MS = 60 * 1000 }; // an empty message is a value, so that subscribers hear of it

static sk_space *space_at(const sk_broker *broker, size_t index) // NULL: it has been dropped
{
    uint32_t id;
    memcpy(&id, broker->merged.spaces.data + index * sizeof id, sizeof id);
    return sk_spaces_find(broker->engines->spaces, id);
}

static size_t space_count(const sk_broker *broker)
{
    return broker->merged.spaces.size / sizeof(uint32_t);
}

// Topics that begin with $ are the broker's own.
static bool takes_topics(const sk_space *space)
{
    return space && !space->closing && space->prefix.size && space->prefix.data[0] != '$' &&
           sk_mergespace_takes_topics(space->machine);
}

sk_space *sk_mqtt_merged_find(const sk_broker *broker, sk_slice topic)
{
    for (size_t i = 0; i < space_count(broker); i++) {
        sk_space *space = space_at(broker, i);
        if (takes_topics(space) && sk_prefix_begins(sk_buffer_slice(&space->prefix), topic)) return space;
    }
    return NULL;
}

// ---- What the spaces hold ----

// The empty message that removed it may have expired before it got here.
static void take_removal(sk_broker *broker, sk_slice topic)
{
    sk_value old;
    sk_mqtt_message message;
    if (!sk_tree_get(&broker->local.merged, topic, &old)) return;
    bool shown = sk_mqtt_message_read(old.bytes, &message) && message.payload.size &&
                 (!message.expires_ms || message.expires_ms > sk_broker_now_ms(broker) + CLOCKS_APART_MS);
    sk_tree_remove(&broker->local.merged, topic);
    if (shown) sk_mqtt_deliver(broker, &(sk_mqtt_message){.topic = topic, .retain = true}, 0, SK_MQTT_TO_OTHERS);
}

// Its expiry is the key's: wall time, which nodes share even while they are apart.
static void take_retained(sk_broker *broker, const sk_space *space, const sk_register_news *news, bool delivers)
{
    sk_slice topic = {news->key.data + sizeof RETAINED - 1, news->key.size - (sizeof RETAINED - 1)};
    if (!sk_mqtt_topic_valid(topic) || !sk_prefix_begins(sk_buffer_slice(&space->prefix), topic)) return;
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(news->value, &message) || !sk_slice_equal(message.topic, topic) || message.qos > 1) {
        take_removal(broker, topic);
        return;
    }
    message.expires_ms = message.payload.size ? sk_mqtt_merged_expiry(broker, news->deadline_ms) : 0;
    sk_buffer_clear(&broker->encoded);
    sk_mqtt_message_write(&broker->encoded, &message);
    // A concurrent write that has lost changes the key too, but nothing that subscribers see.
    sk_value old;
    if (sk_tree_get(&broker->local.merged, topic, &old) && old.meta == news->winner) return;
    sk_tree_put(&broker->local.merged, topic,
                (sk_value){.bytes = sk_buffer_slice(&broker->encoded), .meta = news->winner});
    if (delivers) sk_mqtt_deliver(broker, &message, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
}

static void take(sk_broker *broker, const sk_space *space, const sk_register_news *news, bool delivers)
{
    if (sk_prefix_begins(sk_slice_text(RETAINED), news->key)) take_retained(broker, space, news, delivers);
    else sk_mqtt_spool_note(broker, space, news->key, news->value.size > 0);
}

static void forget(sk_broker *broker)
{
    sk_tree_drop(&broker->local.merged);
    sk_tree_drop(&broker->merged.spool);
    sk_tree_init(&broker->local.merged, &broker->garbage);
    sk_tree_init(&broker->merged.spool, &broker->garbage);
}

static void load(sk_broker *broker)
{
    forget(broker);
    broker->merged.links_for = 0;
    for (size_t i = 0; i < space_count(broker); i++) {
        sk_space *space = space_at(broker, i);
        sk_tree_cursor cursor;
        sk_mergespace_seek(space->machine, &cursor);
        for (sk_register_news news; sk_mergespace_next(space->machine, &cursor, &news);)
            take(broker, space, &news, false);
    }
}

static void follow_catalogue(sk_broker *broker)
{
    const sk_spaces *spaces = broker->engines->spaces;
    sk_buffer ids = {0};
    bool changed = false;
    for (size_t i = 0; i < spaces->count; i++) {
        sk_space *space = spaces->list[i];
        bool takes = takes_topics(space);
        if (takes) sk_buffer_append(&ids, &space->id, sizeof space->id);
        changed |= sk_mergespace_watch(space->machine, takes ? &space->notices : NULL);
    }
    changed |= !sk_slice_equal(sk_buffer_slice(&ids), sk_buffer_slice(&broker->merged.spaces));
    sk_buffer_deinit(&broker->merged.spaces);
    broker->merged.spaces = ids;
    if (changed || !ids.size) load(broker);
}

static uint64_t fingerprint(uint64_t a, uint64_t b, uint64_t c)
{
    return sk_hash_mix(sk_hash_mix(sk_hash_mix(0, a), b), c);
}

// A snapshot that replaces a space's state ends the watch.
static bool has_lost_sight(sk_broker *broker)
{
    bool lost = false;
    for (size_t i = 0; i < space_count(broker); i++) {
        sk_space *space = space_at(broker, i);
        lost |= !takes_topics(space) || sk_mergespace_watch(space->machine, &space->notices);
    }
    if (lost) sk_buffer_clear(&broker->merged.spaces); // so that all are read again
    return lost;
}

// The lowest life keeps the copies of the links.
static void copy_links(sk_broker *broker)
{
    uint64_t version = fingerprint(broker->totals.routes_version, broker->totals.routes, broker->life);
    if (!sk_mqtt_is_eldest(broker) || broker->merged.links_for == version) return;
    broker->merged.links_for = version;
    sk_buffer all = {0};
    sk_mqtt_scan scan;
    for (sk_mqtt_scan_begin(&scan, broker->keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        sk_write_varint(&all, scan.value.meta);
        sk_write_sized(&all, scan.value.bytes);
    }
    for (size_t i = 0; i < space_count(broker); i++) {
        sk_space *space = space_at(broker, i);
        const sk_slice argv[] = {sk_slice_text("set"), sk_slice_text(LINKS), sk_buffer_slice(&all)};
        if (!sk_slice_equal(sk_mergespace_register(space->machine, argv[1]).value, argv[2]))
            sk_mqtt_write(broker, (sk_mqtt_order){.space = space}, 3, argv);
    }
    sk_buffer_deinit(&all);
}

void sk_mqtt_merged_turn(sk_broker *broker)
{
    const sk_spaces *spaces = broker->engines->spaces;
    uint64_t layout = fingerprint(spaces->cache.known.version, spaces->count, spaces->list[spaces->count - 1]->id);
    if (layout != broker->merged.layout || has_lost_sight(broker)) follow_catalogue(broker);
    broker->merged.layout = layout;
    if (!space_count(broker)) return;
    copy_links(broker);
    sk_mqtt_spool_turn(broker);
}

void sk_mqtt_merged_deliver(sk_broker *broker)
{
    for (size_t i = 0; space_count(broker) && i < broker->engines->active_count; i++) {
        const sk_space *space = broker->engines->active[i];
        if (!space->notices.size || !takes_topics(space)) continue;
        sk_slice rest = sk_buffer_slice(&space->notices);
        for (sk_notice notice; sk_notice_take(&rest, &notice);) {
            sk_mqtt_message message;
            sk_register_news news;
            if (notice.kind == SK_NOTICE_REGISTER && sk_register_news_read(&notice, &news)) {
                take(broker, space, &news, true);
            } else if (notice.kind == SK_NOTICE_TOPIC && sk_mqtt_message_read(notice.text, &message) &&
                       sk_mqtt_topic_valid(message.topic) && message.qos < 2) {
                message.expires_ms = sk_mqtt_merged_expiry(broker, message.expires_ms);
                sk_mqtt_deliver(broker, &message, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
            }
        }
    }
}

void sk_mqtt_merged_deinit(sk_broker *broker)
{
    sk_tree_drop(&broker->local.merged);
    sk_tree_drop(&broker->merged.spool);
    sk_buffer_deinit(&broker->merged.spaces);
    sk_buffer_deinit(&broker->merged.moving);
}

// ---- Publishing ----

// Appends to the streams of other spaces. True: the default space may want the message.
static bool follow_copied_links(sk_broker *broker, sk_mqtt_connection *from, sk_space *space,
                                const sk_mqtt_message *message)
{
    bool wanted = message->qos > 0;
    sk_buffer copy = {0}; // appending may run a command in this space
    sk_buffer_append_slice(&copy, sk_mergespace_register(space->machine, sk_slice_text(LINKS)).value);
    for (sk_reader links = sk_reader_make(sk_buffer_slice(&copy)); !links.bad && sk_reader_left(&links);) {
        uint64_t number = sk_read_varint(&links);
        sk_mqtt_route_name link = sk_mqtt_route_parse(sk_read_sized(&links));
        if (!sk_mqtt_filter_valid(link.filter) || !sk_mqtt_matches(link.filter, message->topic)) continue;
        wanted |= link.kind == SK_MQTT_ROUTE_STREAM || link.kind == SK_MQTT_ROUTE_SERIES;
        sk_mqtt_append(broker, from, message, link, number);
    }
    sk_buffer_deinit(&copy);
    return wanted;
}

// The same by the default space's table.
static bool follow_routes(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, message->topic, &broker->routes, &broker->key);
    bool wanted = sk_mqtt_routes_store(routes, message->qos);
    for (size_t i = 0; i < routes.count; i++) wanted |= routes.list[i].kind == SK_MQTT_ROUTE_GROUP;
    sk_mqtt_append_linked(broker, from, message, routes);
    return wanted;
}

static void retain(sk_broker *broker, sk_mqtt_order order, sk_slice bytes, sk_slice topic, uint64_t deadline_ms)
{
    sk_buffer key = {0};
    sk_buffer_append_text(&key, RETAINED);
    sk_buffer_append_slice(&key, topic);
    uint8_t deadline[SK_NUMBER_SIZE_MAX];
    const sk_slice argv[] = {sk_slice_text("set"),
                             sk_buffer_slice(&key),
                             bytes,
                             sk_slice_text("pxat"),
                             {deadline, sk_number_format(deadline, (int64_t)deadline_ms)}};
    order.retains = true;
    sk_mqtt_write(broker, order, deadline_ms ? 5 : 3, argv);
    sk_buffer_deinit(&key);
}

void sk_mqtt_merged_publish(sk_broker *broker, sk_mqtt_connection *from, sk_space *space, sk_mqtt_message message)
{
    sk_mqtt_order order = {from, space, .owed = message.qos > 0};
    if (message.qos > 1) message.qos = 1;
    sk_mqtt_note_arrival(broker, &message);
    uint64_t now_ms = sk_broker_now_ms(broker), wall_ms = sk_wall_look(broker->members).now_ms;
    sk_mqtt_message sent = message;
    if (message.expires_ms) sent.expires_ms = wall_ms + (message.expires_ms > now_ms ? message.expires_ms - now_ms : 0);
    sk_buffer bytes = {0};
    sk_mqtt_message_write(&bytes, &sent);
    bool wanted = sk_mqtt_is_outdated(broker) ? follow_copied_links(broker, from, space, &message)
                                              : follow_routes(broker, from, &message);
    bool hidden =
        message.retain && sk_mqtt_get(broker->keyspace, SK_MQTT_NAME(RETAINED, message.topic), &(sk_value){0});
    if (wanted || hidden || sk_devices_want(broker->keyspace, message.topic))
        sk_mqtt_spool_add(broker, order, sk_buffer_slice(&bytes));
    if (message.retain) {
        retain(broker, order, sk_buffer_slice(&bytes), message.topic,
               message.payload.size ? sent.expires_ms : wall_ms + REMOVAL_KEPT_MS);
    } else {
        sk_broadcast_tell(&sk_engine_of(space)->pending.broadcast,
                          &(sk_notice){SK_NOTICE_TOPIC, .text = sk_buffer_slice(&bytes)});
        sk_mqtt_deliver(broker, &message, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
    }
    sk_buffer_deinit(&bytes);
}
