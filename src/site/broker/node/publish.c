#include "site/broker/node/publish.h"

#include "base/alloc.h"
#include "mqtt/topic.h"
#include "site/broker/node/accounts.h"
#include "site/broker/node/bridged.h"
#include "site/broker/node/budget.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/deliver.h"
#include "site/broker/node/forgotten.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/limits.h"
#include "site/broker/node/links.h"
#include "site/broker/node/merged.h"
#include "site/broker/node/merged_quota.h"
#include "site/broker/node/refusal.h"
#include "site/broker/node/refused_readings.h"
#include "site/broker/node/quotas.h"
#include "site/broker/node/subscriptions.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/keepers.h"
#include "site/broker/state/readers.h"

enum {
    UNRELEASED_BYTES = (UINT16_MAX + 1) / 8,
    // The most bytes that an entry takes of messages that need no entry. They go along because they would otherwise
    // wait for their publisher's earlier messages in it.
    PIGGYBACKED_MAX = 16 * 1024,
};

// ---- What a connection remembers ----

void sk_mqtt_unreleased_add(sk_mqtt_connection *connection, uint16_t id)
{
    if (!connection->unreleased) connection->unreleased = sk_alloc_zeroed(UNRELEASED_BYTES);
    connection->unreleased[id / 8] |= (uint8_t)(1 << id % 8);
    connection->unreleased_count++;
}

void sk_mqtt_inbound_shrink(sk_mqtt_connection *connection)
{
    if (connection->unreleased_count) return;
    sk_free(connection->unreleased);
    connection->unreleased = NULL;
}

void sk_mqtt_inbound_deinit(sk_mqtt_connection *connection)
{
    for (size_t i = 0; connection->aliases && i < SK_MQTT_ALIASES; i++) sk_buffer_deinit(&connection->aliases[i]);
    sk_free(connection->aliases);
    sk_free(connection->unreleased);
}

size_t sk_mqtt_inbound_memory(const sk_mqtt_connection *connection)
{
    return connection->alias_bytes + (connection->unreleased ? UNRELEASED_BYTES : 0);
}

// False: the connection is closed.
static bool resolve_alias(sk_mqtt_connection *connection, uint16_t alias, sk_slice *topic)
{
    if (alias > SK_MQTT_ALIASES) {
        sk_mqtt_close(connection, SK_MQTT_TOPIC_ALIAS_INVALID, "its topic alias is above the maximum");
        return false;
    }
    if (!connection->aliases) {
        connection->alias_bytes = SK_MQTT_ALIASES * sizeof(sk_buffer);
        connection->aliases = sk_alloc_zeroed(connection->alias_bytes);
    }
    sk_buffer *known = &connection->aliases[alias - 1];
    if (topic->size) {
        connection->alias_bytes -= known->capacity;
        sk_buffer_set(known, *topic);
        connection->alias_bytes += known->capacity;
    }
    *topic = sk_buffer_slice(known);
    if (!topic->size) sk_mqtt_close(connection, SK_MQTT_PROTOCOL_ERROR, "it has not set this topic alias");
    return topic->size;
}

sk_mqtt_message sk_mqtt_message_of(sk_mqtt_connection *connection, const sk_mqtt_publish *publish)
{
    sk_mqtt_message message = {.topic = publish->topic,
                               .payload = publish->payload,
                               .properties = publish->properties,
                               .publisher = connection->publisher,
                               .qos = publish->qos,
                               .retain = publish->retain};
    // Where there are users, even a message that costs nothing has its sender's rights.
    if (publish->qos || publish->retain || connection->broker->link_count ||
        connection->broker->access->users->table.version) {
        message.account = sk_mqtt_account_of(connection);
        message.user = sk_mqtt_guest_of(connection);
    }
    if (publish->present & ~SK_MQTT_FORWARDED) {
        sk_buffer *kept = &connection->broker->properties;
        sk_buffer_clear(kept);
        sk_mqtt_properties_copy(kept, publish->properties, SK_MQTT_FORWARDED);
        message.properties = sk_buffer_slice(kept);
    }
    return message;
}

// $SYS is the broker's, except where Mosquitto's bridges report their state.
bool sk_mqtt_may_publish(sk_mqtt_connection *connection, sk_slice topic)
{
    if (topic.data[0] == '$') {
        if (sk_mqtt_is_status(topic) && !sk_mqtt_matches(sk_slice_text("$SYS/broker/connection/+/state"), topic))
            return false;
        if (sk_mqtt_extension_in(NULL)->is_reserved(topic)) return false;
        if (sk_mqtt_matches(sk_slice_text("$share/#"), topic)) return false;
    }
    return sk_mqtt_may(connection, SK_TOPIC_WRITE, topic);
}

// ---- Lanes ----

static bool has_queue(sk_mqtt_routes routes)
{
    for (size_t i = 0; i < routes.count; i++) {
        if (sk_mqtt_route_queues(&routes.list[i])) return true;
    }
    return false;
}

static bool has_keeper(sk_broker *broker, const sk_mqtt_message *message, sk_mqtt_routes routes)
{
    if (!message->qos || !has_queue(routes)) return false;
    if (!broker->has_rights) return true;
    sk_mqtt_keeper keeper = sk_mqtt_keeper_of(broker->keyspace, routes, message->topic);
    broker->budget.incurred += keeper.asked * SK_MQTT_STEPS_OF_LOOKUP;
    return keeper.exists;
}

// For a topic of the default space. `routes` is only filled as far as the direct lane needs it.
static bool needs_entry(const sk_mqtt_connection *connection, sk_mqtt_message *message, sk_mqtt_routes *routes)
{
    sk_broker *broker = connection->broker;
    *routes = (sk_mqtt_routes){0};
    if (sk_mqtt_extension_in(broker->keyspace) && broker->hooks.wants &&
        broker->hooks.wants(broker->hooks.owner, message))
        return true;
    if (message->retain && (message->qos || !message->payload.size || !sk_mqtt_may_overlay(broker, message)))
        return true;
    if (!(message->qos ? broker->totals.routes : broker->totals.qos0_routes)) return false;
    *routes = sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes);
    if (has_keeper(broker, message, *routes)) return true;
    if (!sk_mqtt_routes_store(*routes, 0)) return false;
    message->gathered = sk_mqtt_links_gather(connection, message, *routes);
    return !message->gathered;
}

// At QoS 0 the origin chooses each group's member. Returns the batch, or 0.
static uint64_t share_out(sk_broker *broker, sk_mqtt_routes routes, sk_slice message)
{
    uint64_t batch = 0;
    for (size_t i = 0; i < routes.count; i++) {
        uint64_t group = routes.list[i].number;
        sk_value member;
        uint64_t turn = broker->round_robin[group % SK_MQTT_TURNS];
        if (routes.list[i].kind != SK_MQTT_ROUTE_GROUP) continue;
        bool found = sk_mqtt_member_for(broker->keyspace, group, &turn, message, &member);
        broker->round_robin[group % SK_MQTT_TURNS] = (uint32_t)turn + 1;
        if (!found) continue;
        const sk_mqtt_connection *here = sk_mqtt_find(broker, member.bytes);
        if (here && here->generation) sk_mqtt_deliver_share(broker, member.bytes, member.meta, 0, message);
        else
            batch = sk_mqtt_direct_add(broker, SK_MQTT_RECORD(DIRECT_SHARE, .options = member.meta, .group = group,
                                                              .name = member.bytes, .bytes = message))
                        ->number;
    }
    return batch;
}

// Returns its batch, or 0 if it is complete.
static uint64_t send_direct(sk_broker *broker, const sk_mqtt_message *message, sk_mqtt_routes routes)
{
    bool leaves = broker->peers.count || (message->qos && !sk_broker_is_alone(broker));
    uint64_t number = 0;
    if (leaves || message->retain || has_queue(routes)) {
        sk_mqtt_stamp stamp = message->retain ? sk_broker_stamp(broker) : (sk_mqtt_stamp){0};
        sk_mqtt_record record = {SK_MQTT_DIRECT_MESSAGE, .stamp = stamp, .bytes = sk_broker_encode(broker, message)};
        if (message->retain) sk_mqtt_overlay_put(broker, broker->attachment.id, stamp, message->topic, record.bytes);
        if (!message->qos) number = share_out(broker, routes, record.bytes);
        if (leaves) {
            sk_mqtt_batch *batch = sk_mqtt_direct_add(broker, &record);
            if (message->qos) batch->reliable = batch->needs_read = true;
            number = batch->number;
            batch->passes_queues |= message->qos && has_queue(routes);
        }
    }
    sk_mqtt_deliver(broker, message, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
    return number;
}

// ---- Packets ----

// Sends PUBACK or PUBREC, after the answers to the connection's earlier messages.
static bool answer(sk_mqtt_connection *connection, const sk_mqtt_publish *publish, sk_mqtt_reason reason)
{
    if (!publish->qos) return true;
    sk_mqtt_links_end(connection);
    sk_mqtt_type type = publish->qos == 1 ? SK_MQTT_PUBACK : SK_MQTT_PUBREC;
    sk_mqtt_lane *lane = sk_mqtt_lane_of(connection);
    if (!lane) {
        sk_mqtt_acknowledge(connection, type, publish->id, reason);
        return true;
    }
    sk_mqtt_wait(lane, (sk_mqtt_waiter){connection, .id = publish->id, .then = SK_MQTT_THEN_ACKNOWLEDGE,
                                        .type = (uint8_t)type, .reason = (uint8_t)reason});
    *(lane == &connection->broker->log ? &connection->logged : &connection->direct) = lane->last;
    return true;
}

static sk_slice topic_of(const sk_mqtt_connection *connection, const sk_mqtt_publish *publish)
{
    return publish->alias ? sk_buffer_slice(&connection->aliases[publish->alias - 1]) : publish->topic;
}

// Before version 5 a message cannot be refused, only left unacknowledged: its client is closed with `closing`.
static bool refuse(sk_mqtt_connection *connection, const sk_mqtt_publish *publish, sk_mqtt_reason reason,
                   sk_mqtt_reason closing, const char *why)
{
    sk_mqtt_refused(connection, SK_MQTT_ACT_MESSAGE, topic_of(connection, publish), why);
    if (connection->version == SK_MQTT_5 || !publish->qos) return answer(connection, publish, reason);
    sk_mqtt_close(connection, closing, NULL);
    return true;
}

#define NO_ROOM_TO_RETAIN "retained messages take a quarter of their space's memory-max, or it has its share of that"

static void count_unretained(sk_broker *broker, const sk_mqtt_message *message)
{
    broker->counts.retained_refused++;
    sk_mqtt_report_excess(broker, SK_RESOURCE_RETAINED, message->account, message->topic);
}

// Whether a message that cannot be retained goes on without that. A reading must be stored and raise its alarm, and
// nobody would send a message of QoS 0 again. Any other is refused whole.
static bool goes_on_unretained(sk_broker *broker, const sk_mqtt_message *message)
{
    return broker->env->level >= SK_LEVEL_5 &&
           (!message->qos ||
            sk_mqtt_routes_write(sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes)));
}

// The answer to a message that has gone on, though it lacks its retained copy or some of its series. An older client
// can only be acknowledged: if it were closed, it would send this message for ever, and none of its others.
static sk_mqtt_reason refuse_part(sk_mqtt_connection *connection, const sk_mqtt_message *message, bool unretained)
{
    if (unretained) count_unretained(connection->broker, message);
    sk_mqtt_refused(connection, SK_MQTT_ACT_MESSAGE, message->topic,
                    unretained ? NO_ROOM_TO_RETAIN : "there is no room for its new series: see skein device costs");
    return connection->version == SK_MQTT_5 ? SK_MQTT_QUOTA_EXCEEDED : SK_MQTT_SUCCESS;
}

#define COPIES_EXCEED(what) "its message's copies for " what " exceed an eighth of the default space's memory-max"

static bool refuse_copies(sk_mqtt_connection *connection, const sk_mqtt_publish *publish, const char *why)
{
    connection->broker->counts.dropped += !publish->qos;
    return refuse(connection, publish, SK_MQTT_QUOTA_EXCEEDED, SK_MQTT_QUOTA_EXCEEDED, why);
}

static bool refuse_cut_off(sk_mqtt_connection *connection, const sk_mqtt_publish *publish)
{
    connection->broker->counts.dropped += !publish->qos;
    return refuse(connection, publish, SK_MQTT_IMPLEMENTATION_SPECIFIC, SK_MQTT_SERVER_UNAVAILABLE,
                  "this node is cut off, and the topic needs a majority");
}

// A client that is refused forgets its message, and one that is closed sends it again. Room may come, so that is
// better, but its earlier messages are answered first. A wrong type must not keep the client from its other topics.
static bool refuse_linked(sk_mqtt_connection *connection, const sk_mqtt_publish *publish, enum sk_link_outcome obstacle)
{
    if (obstacle == SK_LINK_LOCKED) return false;
    if (obstacle == SK_LINK_WRONG_TYPE && connection->version == SK_MQTT_5)
        return refuse(connection, publish, SK_MQTT_IMPLEMENTATION_SPECIFIC, SK_MQTT_IMPLEMENTATION_SPECIFIC,
                      "a key that its topic is linked to has the wrong type");
    sk_mqtt_lane *lane = sk_mqtt_lane_of(connection);
    if (lane) return sk_mqtt_hold_input(connection, lane);
    if (connection->last_write) return false;
    sk_mqtt_close_for_obstacle(connection, topic_of(connection, publish), obstacle);
    return true;
}

static bool publish_merged(sk_mqtt_connection *connection, const sk_mqtt_publish *publish, sk_space *space,
                           sk_mqtt_message *message)
{
    if (connection->retaining && !message->retain) return false; // it would overtake them
    sk_broker *broker = connection->broker;
    enum sk_mqtt_room room = message->retain ? sk_mqtt_room_to_retain_in(broker, space, message) : SK_MQTT_ROOM;
    if (connection->retaining && room != SK_MQTT_ROOM) return false;
    bool unretained = room == SK_MQTT_NO_ROOM;
    // The room may never come, and a device that is closed for its status gets none of its readings through.
    enum { STATUS_BYTES_MAX = 4096 };
    bool is_told = connection->version == SK_MQTT_5 && message->payload.size <= STATUS_BYTES_MAX;
    if (unretained && !is_told && !goes_on_unretained(broker, message)) {
        if (connection->last_write) return false; // its earlier messages are answered first
        (void)refuse_part(connection, message, true);
        sk_mqtt_close(connection, SK_MQTT_QUOTA_EXCEEDED, NULL); // as by a full space, so that it sends this again
        return true;
    }
    message->retain &= !unretained;
    enum sk_link_outcome obstacle = sk_mqtt_links_admit(connection, message, SK_MQTT_WAY_MERGED);
    if (sk_link_is_obstacle(obstacle)) return refuse_linked(connection, publish, obstacle);
    broker->counts.received++;
    broker->counts.payload_received += message->payload.size;
    sk_mqtt_reason reason =
        unretained || obstacle == SK_LINK_REFUSED ? refuse_part(connection, message, unretained) : SK_MQTT_SUCCESS;
    if (publish->qos == 2 && !reason) sk_mqtt_unreleased_add(connection, publish->id);
    sk_mqtt_merged_publish(broker, (sk_mqtt_write_spec){.from = connection, .space = space}, *message);
    return answer(connection, publish, reason);
}

static bool may_piggyback(const sk_mqtt_connection *connection, const sk_mqtt_message *message)
{
    sk_mqtt_batch *entry = sk_mqtt_lane_open(&connection->broker->log);
    size_t size = sk_mqtt_message_size(message) + SK_MQTT_ROW_BYTES;
    if (!entry || entry->number != connection->logged || entry->piggybacked + size > PIGGYBACKED_MAX) return false;
    entry->piggybacked += size;
    return true;
}

// A client that sends more than the window allows is only read more slowly.
static sk_mqtt_lane *crowded_lane(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (connection->references <= 2u * broker->config->window) return NULL;
    if (broker->log.last > broker->log.completed) return &broker->log;
    return broker->direct.last > broker->direct.completed ? &broker->direct : NULL;
}

// For a topic of the default space.
static bool publish_ordered(sk_mqtt_connection *connection, const sk_mqtt_publish *publish, sk_mqtt_message message)
{
    sk_broker *broker = connection->broker;
    enum sk_mqtt_room room = message.retain ? sk_mqtt_room_to_retain(broker, &message) : SK_MQTT_ROOM;
    if (room == SK_MQTT_ROOM_UNKNOWN) return sk_mqtt_hold_input(connection, &broker->log);
    bool unretained = room == SK_MQTT_NO_ROOM;
    if (unretained && !goes_on_unretained(broker, &message)) {
        count_unretained(broker, &message);
        return refuse(connection, publish, SK_MQTT_QUOTA_EXCEEDED, SK_MQTT_QUOTA_EXCEEDED, NO_ROOM_TO_RETAIN);
    }
    message.retain &= !unretained;
    // What its topic retains would be taken for the last value.
    bool outdates = unretained && sk_mqtt_get(broker->keyspace, SK_MQTT_NAME(RETAINED, message.topic), &(sk_value){0});
    if (!sk_mqtt_groups_have_room(broker, &message))
        return refuse_copies(connection, publish, COPIES_EXCEED("shared subscriptions"));

    sk_mqtt_routes routes = {0};
    bool remembered = publish->qos == 2 && connection->stored; // its successor must know the id
    sk_mqtt_lane *current = sk_mqtt_lane_of(connection);
    enum sk_mqtt_bypass bypass = sk_mqtt_bypass_of(broker, &message, true);
    bool logged = bypass == SK_MQTT_BYPASS_FOUND || needs_entry(connection, &message, &routes) || remembered ||
                  outdates || (current == &broker->log && may_piggyback(connection, &message));
    sk_mqtt_lane *lane = logged ? &broker->log : &broker->direct;
    if (current && current != lane) return sk_mqtt_hold_input(connection, current);
    if (sk_mqtt_lane_is_full(broker, lane)) return sk_mqtt_hold_input(connection, lane);
    message.gathered &= !logged;
    bool writes = logged || sk_mqtt_links_write_at_once(connection, &message, routes);
    sk_ns delay = writes ? sk_mqtt_account_delay(broker, message.account) : 0;
    if (delay) return sk_mqtt_pause(connection, delay);
    enum sk_mqtt_way way = remembered ? SK_MQTT_WAY_REMEMBERED : SK_MQTT_WAY_LANE;
    enum sk_link_outcome obstacle = sk_mqtt_links_admit(connection, &message, way);
    if (sk_link_is_obstacle(obstacle)) return refuse_linked(connection, publish, obstacle);

    broker->counts.received++;
    broker->counts.payload_received += message.payload.size;
    if (writes) sk_mqtt_account_writes(broker, message.account, message.topic);
    sk_mqtt_reason reason =
        unretained || obstacle == SK_LINK_REFUSED ? refuse_part(connection, &message, unretained) : SK_MQTT_SUCCESS;
    if (publish->qos == 2 && !reason) sk_mqtt_unreleased_add(connection, publish->id); // no PUBREL follows a refusal
    if (outdates) sk_mqtt_log_as(broker, connection, SK_MQTT_RECORD(STEP_UNRETAIN, .name = message.topic));
    if (broker->link_count)
        sk_mqtt_append_linked(broker, connection, &message,
                              sk_mqtt_routes_recall(broker->keyspace, message.topic, &broker->last_routes));
    if (logged) {
        sk_ns send_at = sk_mqtt_links_log_at(connection, &message);
        broker->counts.logged++;
        sk_mqtt_record step = {SK_MQTT_STEP_PUBLISH, .packet_id = remembered && !reason ? publish->id : 0,
                               .bytes = sk_broker_encode(broker, &message)};
        if (bypass == SK_MQTT_BYPASS_NONE && broker->attachment.id) step.base = broker->totals.routes_version;
        connection->logged = sk_mqtt_log_by(broker, connection, &step, send_at)->number;
        sk_mqtt_links_await(connection, &message, way);
    } else {
        uint64_t batch = send_direct(broker, &message, routes);
        if (batch) connection->direct = batch;
    }
    return answer(connection, publish, reason);
}

bool sk_mqtt_on_publish(sk_mqtt_connection *connection, const sk_mqtt_publish *publish)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_lane *crowded = crowded_lane(connection);
    if (crowded) return sk_mqtt_hold_input(connection, crowded);
    if (connection->last_write && sk_mqtt_writes_are_full(connection)) return false;
    sk_mqtt_message message = sk_mqtt_message_of(connection, publish);
    if (publish->alias && !resolve_alias(connection, publish->alias, &message.topic)) return true;
    if (publish->qos == 2 && !sk_mqtt_release_forgotten(connection, publish, &message)) return false;
    sk_mqtt_links_begin(connection, &message);
    if (publish->qos == 2 && sk_mqtt_is_unreleased(connection, publish->id)) {
        sk_mqtt_links_await(connection, &message, SK_MQTT_WAY_REMEMBERED);
        return answer(connection, publish, SK_MQTT_SUCCESS);
    }
    if (publish->qos == 2 && !sk_mqtt_may_leave_unreleased(connection, publish->dup)) {
        sk_mqtt_close(connection, SK_MQTT_RECEIVE_MAXIMUM_EXCEEDED, "it leaves too many messages unreleased");
        return true;
    }
    if (!sk_mqtt_may_publish(connection,
                             message.topic)) { // older clients are acknowledged, or they would retry for ever
        sk_mqtt_refused(connection, SK_MQTT_ACT_PUBLISH, message.topic,
                        connection->credential ? "a device may write below devices/ID/, and what its USER may"
                                               : "it may not write this topic");
        sk_mqtt_note_refused_readings(connection, &message);
        return answer(connection, publish, SK_MQTT_NOT_AUTHORIZED);
    }
    if (sk_mqtt_payload_is_too_large(connection, message.payload)) {
        sk_mqtt_refused(connection, SK_MQTT_ACT_MESSAGE, message.topic, "it is above its listener's payload-size");
        return answer(connection, publish, SK_MQTT_QUOTA_EXCEEDED);
    }
    if (broker->link_count > 1 && !sk_link_copies_fit(broker->keyspace, &message))
        return refuse_copies(connection, publish, COPIES_EXCEED("linked streams"));
    if (publish->expires) message.expires_ms = sk_broker_now_ms(broker) + (uint64_t)publish->expiry_s * 1000 + 1;
    sk_space *merged = sk_mqtt_merged_space(broker, message.topic);
    message.may_be_replay = sk_mqtt_may_be_replay(connection, &message, merged != NULL);
    if (broker->hooks.hears) broker->hooks.hears(broker->hooks.owner, connection, &message);
    if (merged) return publish_merged(connection, publish, merged, &message);
    if (connection->cut_off) return refuse_cut_off(connection, publish);
    if (message.topic.data[0] == '$') sk_mqtt_mark_bridged(connection, &message);
    return publish_ordered(connection, publish, message);
}

bool sk_mqtt_on_release(sk_mqtt_connection *connection, uint16_t id)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_lane *crowded = crowded_lane(connection);
    if (crowded) return sk_mqtt_hold_input(connection, crowded);
    sk_mqtt_reason reason = sk_mqtt_is_unreleased(connection, id) ? SK_MQTT_SUCCESS : SK_MQTT_PACKET_ID_NOT_FOUND;
    sk_mqtt_release(connection, id);
    // A repeated PUBREL also waits for the log, because the first one may not be committed yet.
    if (connection->stored && broker->log.last > broker->log.completed)
        sk_mqtt_wait(&broker->log, (sk_mqtt_waiter){connection, .id = id, .then = SK_MQTT_THEN_ACKNOWLEDGE,
                                                    .type = SK_MQTT_PUBCOMP, .reason = (uint8_t)reason});
    else sk_mqtt_acknowledge(connection, SK_MQTT_PUBCOMP, id, reason);
    return true;
}
