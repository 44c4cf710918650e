#include "site/broker/node/cost.h"

#include "site/broker/node/subscriptions.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/readings.h"

// Units of work (protocol/machine.h).
enum { OF_MESSAGE = 2, OF_QUEUE = 2, OF_ROUTE = 8, OF_FILTER = 16, OF_SESSION = 32, COPIES_OF_MESSAGE = 4 };
enum { PARSED_OF_UNIT = 16, FILTER_BYTES_OF_UNIT = 4 };
enum { FEW_SUBSCRIPTIONS = 128 }; // with no more on this node, each is taken to match

static uint64_t message_work(sk_broker *broker, const sk_mqtt_message *message, size_t size)
{
    uint64_t copying = COPIES_OF_MESSAGE * size / SK_WORK_BYTES, work = OF_MESSAGE + copying;
    size_t subscribers = broker->subscriptions.count;
    if (subscribers > FEW_SUBSCRIPTIONS) subscribers = sk_mqtt_subscribers_of(broker, message->topic);
    work += subscribers * sk_mqtt_steps_of(size) / SK_MQTT_STEPS_OF_UNIT;
    if (sk_mqtt_extension_wants(broker->keyspace, message->topic))
        work += (size + sk_mqtt_extension_in(NULL)->bytes_read(broker->keyspace, message->topic)) / PARSED_OF_UNIT;
    if (!(message->qos ? broker->totals.routes : broker->totals.qos0_routes)) return work;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes);
    for (size_t i = 0; i < routes.count; i++) {
        enum sk_mqtt_route_kind kind = routes.list[i].kind;
        work += message->topic.size / PARSED_OF_UNIT / COPIES_OF_MESSAGE; // to find it
        if (kind == SK_MQTT_ROUTE_QUEUE) work += OF_QUEUE;
        else work += OF_ROUTE + (kind == SK_MQTT_ROUTE_SERIES ? sk_readings_work(message->payload) : copying);
    }
    return work;
}

static sk_mqtt_cost message_cost(sk_broker *broker, sk_slice bytes)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(bytes, &message) || !message.topic.size) return (sk_mqtt_cost){0};
    sk_mqtt_cost cost = {.work = message_work(broker, &message, bytes.size)};
    if (message.retain) cost.retained = sk_mqtt_retained_growth(broker->keyspace, &message);
    return cost;
}

static uint64_t filter_work(sk_slice filter)
{
    return OF_FILTER + filter.size / FILTER_BYTES_OF_UNIT;
}

// A session's subscriptions are loaded when it is resumed, and removed when it ends. Its will may be published.
static uint64_t session_work(sk_broker *broker, sk_slice id, bool with_filters, size_t *size)
{
    sk_value row;
    sk_mqtt_session session;
    if (!sk_mqtt_get(broker->keyspace, SK_MQTT_NAME(SESSION, id), &row) || !sk_mqtt_session_read(row.bytes, &session))
        return OF_SESSION;
    *size = id.size + row.bytes.size + 2 * (size_t)SK_MQTT_ROW_BYTES;
    uint64_t work = OF_SESSION + message_cost(broker, session.will).work;
    sk_mqtt_scan scan = sk_mqtt_filters_of(broker->keyspace, session.number);
    while (with_filters && sk_mqtt_scan_next(&scan)) work += filter_work(scan.name);
    return work;
}

sk_mqtt_cost sk_mqtt_cost_of(sk_broker *broker, const sk_mqtt_connection *connection, const sk_mqtt_record *step)
{
    size_t old_size = 0;
    switch (step->kind) {
    case SK_MQTT_STEP_PUBLISH:
    case SK_MQTT_STEP_AHEAD:
    case SK_MQTT_STEP_GUESSED:
    case SK_MQTT_STEP_LONE:
    case SK_MQTT_STEP_MERGED: return message_cost(broker, step->bytes);
    case SK_MQTT_STEP_CONNECT: {
        uint64_t work = session_work(broker, step->name, true, &old_size) + step->bytes.size / SK_WORK_BYTES;
        size_t size = step->name.size + step->bytes.size + 2 * (size_t)SK_MQTT_ROW_BYTES;
        return (sk_mqtt_cost){work, work, .sessions = step->name.size + (size > old_size ? size - old_size : 0)};
    }
    case SK_MQTT_STEP_END:
        return (sk_mqtt_cost){.work = session_work(broker, connection->id, !step->expiry_s, &old_size)};
    case SK_MQTT_STEP_SUBSCRIBE:
        return (sk_mqtt_cost){.work = filter_work(step->name), .sessions = sk_mqtt_stored_filter_bytes(step->name)};
    case SK_MQTT_STEP_ADDITION:
        return (sk_mqtt_cost){.work = OF_SESSION + filter_work(step->bytes),
                              .sessions = sk_mqtt_stored_filter_bytes(step->bytes)};
    case SK_MQTT_STEP_UNSUBSCRIBE:
        return (sk_mqtt_cost){.work = filter_work(step->name) + connection->sender.inflight.count};
    case SK_MQTT_STEP_PROGRESS:
        return (sk_mqtt_cost){.work = OF_MESSAGE + step->bytes.size / SK_WORK_BYTES +
                                      (step->trim ? OF_QUEUE * sk_mqtt_subscriber_count(connection) : 0),
                              .sessions = step->bytes.size};
    case SK_MQTT_STEP_PRESENCE: return (sk_mqtt_cost){.work = OF_SESSION};
    default: return (sk_mqtt_cost){.work = 1 + step->bytes.size / SK_WORK_BYTES};
    }
}
