#include "site/broker/node/merged.h"

#include "base/level.h"
#include "base/numbers.h"
#include "mqtt/topic.h"
#include "redis/mergespace/mergespace.h"
#include "resp/number.h"
#include "site/broker/node/added_subscriptions.h"
#include "site/broker/node/deliver.h"
#include "site/broker/node/expiry.h"
#include "site/broker/node/held_back.h"
#include "site/broker/node/last_word.h"
#include "site/broker/node/links.h"
#include "site/broker/node/replay.h"
#include "site/broker/node/restate_retained.h"
#include "site/broker/node/spool.h"
#include "site/broker/node/unrouted.h"
#include "site/broker/state/late_will.h"
#include "site/broker/state/link_maker.h"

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
        if (takes_topics(space) && sk_text_begins(topic, sk_buffer_slice(&space->prefix))) return space;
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
    sk_mqtt_restate_on_retained(broker, topic, false);
    if (shown) sk_mqtt_deliver(broker, &(sk_mqtt_message){.topic = topic, .retain = true}, 0, SK_MQTT_TO_OTHERS);
}

// Its expiry is the key's: wall time, which nodes share even while they are apart.
static uint64_t expiry_of(const sk_broker *broker, const sk_register_news *news, const sk_mqtt_message *message)
{
    if (!message->payload.size || !news->deadline_ms) return 0;
    return sk_mqtt_expiry_after_wait(broker, sk_mqtt_expiry_from_key(message->expires_ms, news->deadline_ms));
}

static void take_retained(sk_broker *broker, const sk_space *space, const sk_register_news *news, bool delivers)
{
    sk_slice topic = {news->key.data + sizeof RETAINED - 1, news->key.size - (sizeof RETAINED - 1)};
    if (!sk_mqtt_topic_valid(topic) || !sk_text_begins(topic, sk_buffer_slice(&space->prefix))) return;
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(news->value, &message) || !sk_slice_equal(message.topic, topic) || message.qos > 1) {
        take_removal(broker, topic);
        return;
    }
    message.expires_ms = expiry_of(broker, news, &message);
    // A concurrent write that has lost changes the key too, but nothing that subscribers see.
    sk_value old;
    if (sk_tree_get(&broker->local.merged, topic, &old) && old.meta == news->winner) return;
    sk_tree_put(&broker->local.merged, topic,
                (sk_value){.bytes = sk_broker_encode(broker, &message), .meta = news->winner});
    broker->merged.shows_new_will |= sk_mqtt_message_is_marked_will(news->value);
    sk_mqtt_restate_on_retained(broker, topic, delivers && !message.qos);
    if (delivers) sk_mqtt_deliver_merged(broker, &message);
}

static void take(sk_broker *broker, const sk_space *space, const sk_register_news *news, bool delivers)
{
    if (sk_text_begins(news->key, sk_slice_text(RETAINED))) take_retained(broker, space, news, delivers);
    else sk_mqtt_spool_note(broker, space, news->key, news->value);
    sk_mqtt_added_note(broker, news->key, news->value);
}

static void load(sk_broker *broker)
{
    sk_tree_drop(&broker->local.merged);
    sk_mqtt_spool_forget(broker);
    broker->merged.links_for = 0;
    for (size_t i = 0; i < space_count(broker); i++) {
        sk_space *space = space_at(broker, i);
        sk_tree_cursor cursor;
        sk_mergespace_seek(space->machine, &cursor);
        for (sk_register_news news; sk_mergespace_next(space->machine, &cursor, &news);)
            take(broker, space, &news, false);
    }
}

static void renew_expiry(sk_broker *broker, const sk_register_news *news)
{
    sk_slice topic = news->key;
    sk_mqtt_message message;
    sk_value shown;
    if (!news->deadline_ms || !sk_text_take(&topic, RETAINED) || !sk_tree_get(&broker->local.merged, topic, &shown) ||
        shown.meta != news->winner || !sk_mqtt_message_read(news->value, &message))
        return;
    message.expires_ms = expiry_of(broker, news, &message);
    sk_tree_put(&broker->local.merged, topic,
                (sk_value){.bytes = sk_broker_encode(broker, &message), .meta = news->winner});
}

// Retained messages are kept by the default space's clock, which takes no part in a step of the time.
static void follow_time(sk_broker *broker)
{
    if (!sk_mqtt_expiry_has_changed(broker, &broker->merged.guess, &broker->merged.offset_ms)) return;
    for (size_t i = 0; i < space_count(broker); i++) {
        sk_space *space = space_at(broker, i);
        sk_tree_cursor cursor;
        sk_mergespace_seek(space->machine, &cursor);
        for (sk_register_news news; sk_mergespace_next(space->machine, &cursor, &news);) renew_expiry(broker, &news);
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

// The oldest attachment keeps the copies of the links.
static void copy_links(sk_broker *broker)
{
    uint64_t version = fingerprint(broker->totals.routes_version, broker->totals.routes, broker->attachment.id);
    version = sk_hash_mix(version, broker->env->level);
    if (!sk_mqtt_is_oldest(broker) || broker->merged.links_for == version) return;
    broker->merged.links_for = version;
    sk_buffer all = {0};
    uint64_t newest = 0;
    for (sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_KEY(LINK), 0); sk_mqtt_scan_next(&scan);) {
        newest = scan.number;
        if (sk_link_maker_of(broker->keyspace, sk_mqtt_route_parse(scan.value.bytes)).is_stopped) continue;
        sk_write_varint(&all, scan.value.meta);
        sk_write_sized(&all, scan.value.bytes);
    }
    if (newest && broker->env->level >= SK_LEVEL_4) { // see heard_by_copy
        sk_write_varint(&all, newest);
        sk_write_sized(&all, (sk_slice){0});
    }
    for (size_t i = 0; i < space_count(broker); i++) {
        sk_space *space = space_at(broker, i);
        const sk_slice argv[] = {sk_slice_text("set"), sk_slice_text(LINKS), sk_buffer_slice(&all)};
        if (!sk_slice_equal(sk_mergespace_register(space->machine, argv[1]).value, argv[2]))
            sk_mqtt_write(broker, (sk_mqtt_write_spec){.space = space}, 3, argv);
    }
    sk_buffer_deinit(&all);
}

static sk_slice retained_value(sk_space *space, sk_slice topic)
{
    sk_buffer key = {0};
    sk_buffer_append_text(&key, RETAINED);
    sk_buffer_append_slice(&key, topic);
    sk_slice value = sk_mergespace_register(space->machine, sk_buffer_slice(&key)).value;
    sk_buffer_deinit(&key);
    return value;
}

bool sk_mqtt_merged_retained(sk_space *space, sk_slice topic, sk_mqtt_message *out)
{
    return sk_mqtt_message_read(retained_value(space, topic), out);
}

// `sent` has its expiry as expiry.h says.
static void retain(sk_broker *broker, sk_mqtt_write_spec spec, sk_mqtt_message sent)
{
    sk_mqtt_will_source source;
    bool is_will = sent.arrived_ms && sk_mqtt_will_source_read(spec.will, &source);
    if (is_will && source.last_packet_ms) sent.arrived_ms = source.last_packet_ms;
    if (is_will) sent.heard = source.heard;
    sk_buffer key = {0}, bytes = {0};
    sk_buffer_append_text(&key, RETAINED);
    sk_buffer_append_slice(&key, sent.topic);
    sk_mqtt_message_write(&bytes, &sent);
    if (is_will) sk_mqtt_message_mark_will(&bytes);
    uint64_t deadline_ms = sent.payload.size ? sk_mqtt_expiry_to_key(sent.expires_ms)
                                             : sk_wall_look(broker->members).now_ms + REMOVAL_KEPT_MS;
    uint8_t deadline[SK_NUMBER_SIZE_MAX];
    const sk_slice argv[] = {sk_slice_text("set"),
                             sk_buffer_slice(&key),
                             sk_buffer_slice(&bytes),
                             sk_slice_text("pxat"),
                             {deadline, sk_number_format(deadline, (int64_t)deadline_ms)}};
    spec.retains = true;
    sk_mqtt_write(broker, spec, deadline_ms ? 5 : 3, argv);
    sk_buffer_deinit(&bytes);
    sk_buffer_deinit(&key);
}

// They are not spooled again, since links and groups have had them. Stored sessions are the job of restate_retained.h.
static void repeat_last_words(sk_broker *broker)
{
    broker->merged.shows_new_will = false;
    for (sk_list *at = broker->connections.all.next; at != &broker->connections.all; at = at->next) {
        sk_mqtt_connection *connection = SK_CONTAINER(at, sk_mqtt_connection, link);
        sk_mqtt_message word, will;
        sk_space *space = sk_mqtt_last_word_get(connection, &word) ? sk_mqtt_merged_find(broker, word.topic) : NULL;
        if (!space || !sk_mqtt_last_word_replaces(connection, retained_value(space, word.topic), &will)) continue;
        if (!will.qos) word.qos = 0; // stored sessions have heard such a will at once, and must hear this likewise
        retain(broker, (sk_mqtt_write_spec){.space = space}, word);
    }
}

void sk_mqtt_merged_turn(sk_broker *broker)
{
    const sk_spaces *spaces = broker->engines->spaces;
    uint64_t layout = fingerprint(spaces->cache.known.version, spaces->count, spaces->list[spaces->count - 1]->id);
    if (layout != broker->merged.layout || has_lost_sight(broker)) follow_catalogue(broker);
    broker->merged.layout = layout;
    if (space_count(broker)) follow_time(broker);
    if (broker->merged.shows_new_will) repeat_last_words(broker);
    sk_mqtt_unrouted_turn(broker);
    sk_mqtt_replay_turn(broker);
    sk_mqtt_received_turn(broker);
    sk_mqtt_added_turn(broker);
    sk_mqtt_restate_turn(broker);
    if (!space_count(broker)) return;
    copy_links(broker);
    sk_mqtt_spool_turn(broker);
}

sk_ns sk_mqtt_merged_deadline(const sk_broker *broker)
{
    if (broker->merged.shows_new_will) return 0;
    sk_ns at = sk_earlier(sk_mqtt_spool_deadline(broker), sk_mqtt_unrouted_deadline(broker));
    at = sk_earlier(at, sk_earlier(sk_mqtt_replay_deadline(broker), sk_mqtt_received_deadline(broker)));
    return sk_earlier(at, sk_earlier(sk_mqtt_restate_deadline(broker), sk_mqtt_added_deadline(broker)));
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
                if (broker->attachment.id && sk_mqtt_will_is_superseded(broker->keyspace, notice.name, message.topic))
                    continue;
                message.expires_ms = sk_mqtt_expiry_on_arrival(broker, message.expires_ms);
                sk_mqtt_deliver_merged(broker, &message);
            }
        }
    }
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

// The copy ends with the number of its newest link, under no name. The log follows newer links.
static uint64_t heard_by_copy(sk_space *space)
{
    uint64_t heard = 0;
    sk_reader links = sk_reader_make(sk_mergespace_register(space->machine, sk_slice_text(LINKS)).value);
    while (!links.bad && sk_reader_left(&links)) {
        heard = sk_read_varint(&links);
        if (sk_read_sized(&links).size) heard = INT64_MAX;
    }
    return heard;
}

// A new directory has no table yet, and after a restart the table is behind what it was.
static bool knows_routes(const sk_broker *broker)
{
    return broker->attachment.id || broker->attachment.since;
}

void sk_mqtt_merged_publish(sk_broker *broker, sk_mqtt_write_spec spec, sk_mqtt_message message)
{
    sk_mqtt_connection *from = spec.from;
    sk_space *space = spec.space;
    spec.needs_ack = message.qos > 0;
    if (message.qos > 1) message.qos = 1;
    sk_mqtt_note_arrival(broker, &message);
    if (message.arrived_ms) message.heard = knows_routes(broker) ? broker->totals.sequence : heard_by_copy(space);
    if (from && from->will && message.arrived_ms > from->will->last_packet_ms)
        from->will->last_packet_ms = message.arrived_ms;
    uint64_t now_ms = sk_broker_now_ms(broker), wall_ms = sk_wall_look(broker->members).now_ms;
    uint64_t deadline_ms = message.expires_ms ? wall_ms + sk_minus(message.expires_ms, now_ms) : 0;
    sk_mqtt_message sent = message;
    sent.expires_ms = sk_mqtt_expiry_to_send(broker, deadline_ms);
    sk_buffer bytes = {0};
    sk_mqtt_message_write(&bytes, &sent);
    bool wanted = sk_mqtt_spool_wants(broker, &message);
    if (knows_routes(broker))
        sk_mqtt_append_linked(broker, from, &message,
                              sk_mqtt_routes_of(broker->keyspace, message.topic, &broker->routes, &broker->key));
    else wanted |= follow_copied_links(broker, from, space, &message);
    sk_mqtt_unrouted_sort_out(broker, 0);
    if (wanted) sk_mqtt_spool_add(broker, spec, sk_buffer_slice(&bytes));
    else if (message.qos) sk_mqtt_unrouted_add(broker, spec, sk_buffer_slice(&bytes));
    if (message.retain) {
        sent.heard = broker->totals.sequence; // no link follows this copy, but on_replaced goes by it
        if (from) sk_mqtt_last_word_note(from, &sent);
        sk_mqtt_held_back_note_retained(broker, &sent);
        retain(broker, spec, sent);
    } else {
        sk_broadcast_tell(&sk_engine_of(space)->pending.broadcast,
                          &(sk_notice){SK_NOTICE_TOPIC, .name = spec.will, .text = sk_buffer_slice(&bytes)});
        sk_mqtt_deliver(broker, &message, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
    }
    sk_buffer_deinit(&bytes);
}
