#include "site/broker/node/subscribe.h"

#include "base/level.h"
#include "base/words.h"
#include "mqtt/topic.h"
#include "site/broker/node/added_subscriptions.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/owner.h"
#include "site/broker/node/quotas.h"
#include "site/broker/node/refusal.h"
#include "site/broker/node/sender.h"
#include "site/broker/node/status.h"
#include "site/broker/node/subscriptions.h"
#include "site/broker/state/addition.h"
#include "site/broker/state/extension.h"

// A byte for each filter lies behind the kept request: a refusal's reason, or these bits.
enum { EXISTED = 1, LOGGED = 2 };

static sk_mqtt_options options_of(const sk_mqtt_connection *connection, const sk_mqtt_packet *packet,
                                  const sk_mqtt_subscription *one)
{
    sk_mqtt_options options = (sk_mqtt_options)packet->filters.subscription_id << SK_MQTT_OPTION_ID_SHIFT | one->qos;
    if (one->no_local || (connection->bridge && !one->group.size)) options |= SK_MQTT_OPTION_NO_LOCAL;
    if (one->retain_as_published || connection->bridge) options |= SK_MQTT_OPTION_KEEP_RETAIN;
    return options;
}

// MQTT does not tell a client that its deliveries, or its messages of QoS 0, are denied. So connectors ask, with a
// SUBSCRIBE whose first user property is skein-may: read or write. That subscribes to nothing. 0: it is no such
// question.
static uint8_t answer_question(sk_mqtt_connection *connection, const sk_mqtt_packet *packet, sk_slice filter)
{
    sk_mqtt_property asked;
    if (!sk_mqtt_property_find(packet->properties, SK_MQTT_USER_PROPERTY, &asked) ||
        !sk_slice_equal_nocase(asked.name, "skein-may"))
        return 0;
    sk_topic_caller caller = sk_mqtt_caller(connection);
    enum sk_topic_access access = sk_slice_equal_nocase(asked.bytes, "write") ? SK_TOPIC_WRITE : SK_TOPIC_READ;
    bool may = connection->credential ? sk_mqtt_filter_has_wildcard(filter) || sk_mqtt_may(connection, access, filter)
                                      : sk_topics_allow_some(&caller, access, filter);
    return may ? SK_MQTT_IMPLEMENTATION_SPECIFIC : SK_MQTT_NOT_AUTHORIZED;
}

// Whether the filter could match a device's own topics, judged by its first level alone.
static bool may_cover_own_topics(sk_slice filter)
{
    return filter.data[0] == '#' || filter.data[0] == '+' || sk_text_begins(filter, sk_slice_text("devices/")) ||
           sk_text_begins(filter, sk_slice_text("$skein/"));
}

// As in Mosquitto, a filter is granted even if none of its topics may be read yet. But a group is joined only by those
// who can take some of its work.
static bool may_subscribe(sk_mqtt_connection *connection, const sk_mqtt_subscription *one)
{
    sk_topic_caller caller = sk_mqtt_caller(connection);
    if (sk_topics_all(caller.user)) return true;
    bool denied = sk_topics_deny_filter(&caller, one->filter);
    bool reads = !denied && sk_topics_allow_some(&caller, SK_TOPIC_READ, one->filter);
    if (reads || (!denied && connection->credential && may_cover_own_topics(one->filter))) return true;
    bool granted = !denied && (!one->group.size || connection->credential);
    sk_mqtt_refused(connection, SK_MQTT_ACT_SUBSCRIBE, one->text,
                    granted ? "it is subscribed, but may read no topic of this filter"
                            : "it may read no topic of this filter");
    return granted;
}

// `room`: how many more subscriptions the session may have.
static uint8_t judge(sk_mqtt_connection *connection, uint64_t session, const sk_mqtt_packet *packet,
                     const sk_mqtt_subscription *one, int64_t *room, size_t *taken)
{
    sk_broker *broker = connection->broker;
    if (!one->valid) {
        sk_mqtt_refused(connection, SK_MQTT_ACT_FILTER, one->text, "this is no valid filter");
        return SK_MQTT_FILTER_INVALID;
    }
    if (connection->cut_off && one->group.size)
        return packet->type == SK_MQTT_SUBSCRIBE ? SK_MQTT_SHARED_NOT_SUPPORTED : 0;
    sk_value row;
    const sk_mqtt_subscriber *old = one->group.size ? NULL : sk_mqtt_subscriber_find(connection, one->filter);
    bool existed = old || (one->group.size &&
                           sk_mqtt_get(broker->keyspace, SK_MQTT_NAME1(SUBSCRIPTION, session, one->text), &row));
    bool replicated = connection->stored || one->group.size;
    // A node that is cut off may have granted a filter that the session still lacks.
    if (packet->type == SK_MQTT_UNSUBSCRIBE && !existed) return sk_mqtt_added_dating(connection) ? LOGGED : 0;
    if (packet->type == SK_MQTT_UNSUBSCRIBE) return replicated ? EXISTED | LOGGED : EXISTED;
    uint8_t answer = answer_question(connection, packet, one->filter);
    if (answer) return answer;
    if (!may_subscribe(connection, one)) return SK_MQTT_NOT_AUTHORIZED;
    if (!existed && (--*room < 0 || !sk_mqtt_added_takes_room(connection, one->text, taken) ||
                     !sk_mqtt_subscription_takes_room(connection, one->text, one->group.size, taken))) {
        sk_mqtt_refused(connection, SK_MQTT_ACT_FILTER, one->text,
                        *room < 0 ? "it has as many subscriptions as a session may"
                                  : "there is no room for more subscriptions");
        return SK_MQTT_QUOTA_EXCEEDED;
    }
    bool same = existed && (old ? old->options : sk_mqtt_value_number(&row)) == options_of(connection, packet, one);
    return (uint8_t)((existed ? EXISTED : 0) | (replicated && !same ? LOGGED : 0));
}

// True: it needs an entry.
static bool judge_all(sk_mqtt_connection *connection, const sk_mqtt_packet *packet)
{
    const sk_broker *broker = connection->broker;
    sk_mqtt_session session = {0};
    if (connection->generation) sk_mqtt_session_get(broker->keyspace, connection->id, &session);
    int64_t room = (int64_t)broker->config->subscriptions_max -
                   (int64_t)sk_mqtt_count(broker->keyspace, SK_MQTT_KEY1(SUBSCRIPTION, session.number));
    if (!connection->stored) room -= (int64_t)sk_mqtt_subscriber_count(connection);
    bool logged = false;
    size_t taken = 0;
    sk_slice rest = packet->filters.rest;
    for (sk_mqtt_subscription one; sk_mqtt_subscription_next(&rest, packet->type, &one);) {
        uint8_t verdict = judge(connection, session.number, packet, &one, &room, &taken);
        logged |= !sk_mqtt_failed(verdict) && (verdict & LOGGED);
        sk_buffer_append_byte(connection->request, verdict);
    }
    return logged;
}

static sk_mqtt_record step_of(const sk_mqtt_connection *connection, const sk_mqtt_packet *packet,
                              const sk_mqtt_subscription *one)
{
    if (packet->type == SK_MQTT_UNSUBSCRIBE)
        return *SK_MQTT_RECORD(STEP_UNSUBSCRIBE, .flags = sk_mqtt_added_dating(connection), .name = one->text);
    return *SK_MQTT_RECORD(STEP_SUBSCRIBE, .options = options_of(connection, packet, one), .name = one->text);
}

void sk_mqtt_subscribe_log(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_packet packet;
    const uint8_t *verdict = sk_mqtt_request(connection, &packet).data;
    uint8_t heard[SK_VARINT_SIZE_MAX], *end = heard;
    if (sk_mqtt_added_dating(connection)) end = sk_put_varint(heard, broker->totals.sequence);
    if (connection->sender.inflight.count) sk_mqtt_log_progress(connection, SK_MQTT_PROGRESS_TRIM);
    // Subscriptions that seem unchanged are logged too, because a packet may have a filter twice, and the last counts.
    for (sk_mqtt_subscription one; sk_mqtt_subscription_next(&packet.filters.rest, packet.type, &one); verdict++) {
        if (sk_mqtt_failed(*verdict) || !(connection->stored || one.group.size)) continue;
        sk_mqtt_record step = step_of(connection, &packet, &one);
        step.bytes = sk_slice_make(heard, (size_t)(end - heard));
        sk_mqtt_log_as(broker, connection, &step);
    }
    sk_mqtt_log_as(broker, connection, &(sk_mqtt_record){.kind = SK_MQTT_STEP_CHANGED});
}

// A clean session gets a row when it joins a group.
static void promote(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    sk_buffer_clear(&broker->encoded);
    sk_mqtt_session session = sk_mqtt_session_for(connection);
    sk_mqtt_session_write(&broker->encoded, &session);
    sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_CONNECT, .flags = SK_MQTT_CONNECT_CLEAN, .name = connection->id,
                                           .bytes = sk_buffer_slice(&broker->encoded)));
    sk_mqtt_wait(&broker->log, (sk_mqtt_waiter){connection, .then = SK_MQTT_THEN_CONNECTED});
}

// It is answered when the writes are done.
static void change_cut_off(sk_mqtt_connection *connection)
{
    sk_mqtt_packet packet;
    const uint8_t *verdict = sk_mqtt_request(connection, &packet).data;
    for (sk_mqtt_subscription one; sk_mqtt_subscription_next(&packet.filters.rest, packet.type, &one); verdict++) {
        if (sk_mqtt_failed(*verdict) || one.group.size) continue;
        if (packet.type == SK_MQTT_UNSUBSCRIBE) sk_mqtt_added_remove(connection, one.filter);
        else sk_mqtt_added_put(connection, one.filter, options_of(connection, &packet, &one));
    }
}

bool sk_mqtt_on_subscribe(sk_mqtt_connection *connection, const sk_mqtt_packet *packet, sk_slice whole)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_lane *earlier = sk_mqtt_lane_of(connection);
    if (earlier) return sk_mqtt_hold_input(connection, earlier);
    if (packet->filters.count > broker->config->subscriptions_max) {
        sk_mqtt_close(connection, SK_MQTT_QUOTA_EXCEEDED, "one packet has more filters than a session may have");
        return true;
    }
    connection->changing = true;
    connection->change_failed = false;
    sk_mqtt_request_begin(connection, whole);
    if (judge_all(connection, packet)) {
        if (connection->generation) sk_mqtt_subscribe_log(connection);
        else promote(connection);
    } else if (connection->cut_off) {
        const sk_mqtt_write_state *last = connection->last_write;
        change_cut_off(connection);
        if (connection->last_write == last) sk_mqtt_subscribe_finish(connection, broker->totals.sequence);
    } else if (packet->type == SK_MQTT_UNSUBSCRIBE || (sk_broker_is_alone(broker) && !broker->events.records.size)) {
        sk_mqtt_subscribe_finish(connection, broker->totals.sequence);
    } else {
        sk_mqtt_batch *batch = sk_mqtt_direct_batch(broker);
        batch->needs_read = true;
        sk_mqtt_wait(&broker->direct, (sk_mqtt_waiter){connection, .then = SK_MQTT_THEN_SUBSCRIBE});
    }
    return true;
}

// Nothing is undone until all are judged, because a packet may have a filter twice. False: it has been closed.
static bool refuse_unkept(sk_mqtt_connection *connection, sk_slice filters, uint8_t *verdict)
{
    sk_mqtt_subscription one;
    for (sk_slice rest = filters; sk_mqtt_subscription_next(&rest, SK_MQTT_SUBSCRIBE, &one); verdict++) {
        if (sk_mqtt_failed(*verdict) || !sk_mqtt_added_is_unkept(connection, one.filter)) continue;
        // The log has taken the filter from the session while its repetition was being written.
        if (connection->change_failed) {
            sk_mqtt_close(connection, SK_MQTT_SERVER_BUSY, "its subscription cannot be stored");
            return false;
        }
        sk_mqtt_refused(connection, SK_MQTT_ACT_FILTER, one.text, "the space that would keep it is full");
        *verdict = SK_MQTT_QUOTA_EXCEEDED;
    }
    while (sk_mqtt_subscription_next(&filters, SK_MQTT_SUBSCRIBE, &one)) sk_mqtt_added_undo(connection, one.text);
    return true;
}

static void answer(sk_mqtt_connection *connection, sk_mqtt_packet packet, const uint8_t *verdict)
{
    sk_buffer *codes = &connection->broker->encoded;
    bool adds = packet.type == SK_MQTT_SUBSCRIBE;
    sk_buffer_clear(codes);
    for (sk_mqtt_subscription one; sk_mqtt_subscription_next(&packet.filters.rest, packet.type, &one); verdict++) {
        uint8_t success = adds ? one.qos : *verdict & EXISTED ? SK_MQTT_SUCCESS : SK_MQTT_NO_SUBSCRIPTION_EXISTED;
        sk_buffer_append_byte(codes, sk_mqtt_failed(*verdict) ? *verdict : success);
    }
    size_t before = connection->client->out.size;
    sk_mqtt_put_suback(&connection->client->out, connection->version, adds ? SK_MQTT_SUBACK : SK_MQTT_UNSUBACK,
                       packet.id, sk_buffer_slice(codes));
    sk_mqtt_count_answer(connection, connection->client->out.size - before);
    sk_client_touch(connection->client);
}

static void send_greeting(sk_mqtt_connection *connection, sk_slice topic, const char *payload)
{
    sk_mqtt_outgoing greeting = {.message = {.topic = topic, .payload = sk_slice_text(payload)}};
    if (sk_mqtt_topic_valid(topic)) sk_mqtt_offer(connection, &greeting, &(sk_mqtt_options){0}, 1);
    sk_mqtt_outgoing_end(&greeting);
}

void sk_mqtt_greet(sk_broker *broker, uint64_t publisher, sk_slice topic)
{
    sk_slice id;
    for (uint64_t i = 0; sk_tree_at(&broker->local.ids, i, &id, &(sk_value){0}); i++) {
        if (sk_mqtt_publisher(id) != publisher) continue;
        sk_mqtt_connection *connection = sk_mqtt_find(broker, id);
        if (connection && sk_mqtt_subscriber_find(connection, topic)) send_greeting(connection, topic, "online");
        return;
    }
}

// A wider filter is not the one by which a client takes commands.
static bool is_filter_for(sk_slice filter, sk_slice topic)
{
    if (!sk_text_begins(filter, topic)) return false;
    return filter.size == topic.size || sk_slice_equal(sk_text_after(filter, topic.size), sk_slice_text("/#"));
}

// A client that subscribes has just connected, and may have dropped reports meanwhile. The greeting asks for its states.
// It goes to that client alone, since the repetitions of others would pass for measurements.
static void greet(sk_mqtt_connection *connection, sk_slice filters, const uint8_t *verdict)
{
    const sk_broker *broker = connection->broker;
    const sk_mqtt_extension *extension = broker->keyspace ? sk_mqtt_extension_in(broker->keyspace) : NULL;
    if (!extension || broker->env->level < SK_LEVEL_6) return;
    sk_buffer topic = {0};
    sk_slice id = connection->credential ? connection->id : (sk_slice){0};
    const char *payload = extension->greeting(broker->keyspace, id, connection->publisher, &topic);
    bool listens = false;
    for (sk_mqtt_subscription one; topic.size && sk_mqtt_subscription_next(&filters, SK_MQTT_SUBSCRIBE, &one);
         verdict++)
        listens |= !sk_mqtt_failed(*verdict) && is_filter_for(one.text, sk_buffer_slice(&topic));
    if (listens) send_greeting(connection, sk_buffer_slice(&topic), payload);
    sk_buffer_deinit(&topic);
}

// The session still has what the step was to take away, so an addition has overtaken it. The connection keeps that too.
static bool was_void(const sk_mqtt_connection *connection, sk_mqtt_record step)
{
    const sk_keyspace *keyspace = connection->broker->keyspace;
    sk_mqtt_session session;
    return sk_mqtt_added_dating(connection) && sk_mqtt_session_get(keyspace, connection->id, &session) &&
           sk_mqtt_step_takes_away(keyspace, &session, &step);
}

void sk_mqtt_subscribe_finish(sk_mqtt_connection *connection, uint64_t sequence)
{
    if (!connection->client || !connection->changing) return;
    sk_mqtt_packet packet;
    size_t count = sk_mqtt_request(connection, &packet).size;
    uint8_t *verdict = connection->request->data + connection->request->size - count;
    if (connection->cut_off && packet.type == SK_MQTT_SUBSCRIBE &&
        !refuse_unkept(connection, packet.filters.rest, verdict))
        return;
    answer(connection, packet, verdict);
    if (packet.type == SK_MQTT_SUBSCRIBE) greet(connection, packet.filters.rest, verdict);
    for (sk_mqtt_subscription one; sk_mqtt_subscription_next(&packet.filters.rest, packet.type, &one); verdict++) {
        if (sk_mqtt_failed(*verdict) || one.group.size) continue;
        bool counts = !was_void(connection, step_of(connection, &packet, &one));
        if (packet.type == SK_MQTT_UNSUBSCRIBE) {
            if (counts) sk_mqtt_subscriber_remove(connection, one.filter);
            connection->sender.removals++; // so each walk looks for its subscription before it goes on
            continue;
        }
        sk_mqtt_options options = options_of(connection, &packet, &one);
        if (counts) sk_mqtt_subscriber_put(connection, one.filter, options);
        if (one.retain_handling == 2 || (one.retain_handling == 1 && (*verdict & EXISTED))) continue;
        if (sk_mqtt_is_status(one.filter)) sk_mqtt_status_offer(connection, one.filter, options);
        sk_mqtt_offer_retained(connection, one.filter, options, sequence);
    }
    sk_mqtt_request_end(connection);
    sk_mqtt_sender_wake(connection);
    if (connection->client) sk_client_memory_count(connection->client);
}
