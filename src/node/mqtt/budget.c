#include "node/mqtt/budget.h"

#include "node/mqtt/deliver.h"
#include "node/mqtt/lanes.h"
#include "redis/device/twin.h"

enum {
    STEPS_OF_UNIT = 32,
    ROUNDS_OF_ALL = 4,     // so many times turn_work_max may all clients' input take, and one connection's in the log
    UNITS_WHEN_SPENT = 16, // what each client still gets then
    LONG_FROM = 4 * 1024,  // bytes of a packet
    // Units for applying it.
    OF_MESSAGE = 2,
    OF_ROUTE = 4,
    OF_FILTER = 16,
    // Bytes in a unit.
    PARSED_BYTES = 16,
    FLIGHTS_OF_UNIT = 128,
};

static uint64_t work_max(const sk_broker *broker)
{
    return ROUNDS_OF_ALL * (uint64_t)broker->env->config.turn_work_max;
}

static bool next_turn(sk_client *client)
{
    client->resume = true;
    sk_client_touch(client);
    return false;
}

// When all clients together have had their share, each still gets a few short packets through. Long ones have a share
// of their own, so that they neither pile up in one turn nor wait for ever.
static bool has_quota(sk_mqtt_connection *connection, size_t size)
{
    sk_broker *broker = connection->broker;
    const sk_client *client = connection->client;
    if (size >= LONG_FROM && broker->budget.round == client->all->round && broker->budget.long_work >= work_max(broker))
        return false;
    if (client->quota.round != client->all->round) return true;
    if (client->all->round_work >= work_max(broker)) return client->quota.taken < UNITS_WHEN_SPENT;
    return client->quota.taken < broker->env->config.turn_work_max / 2;
}

// Each connection can have one packet under way, however much the others have.
static bool has_too_much_logged(const sk_mqtt_connection *connection)
{
    const sk_broker *broker = connection->broker;
    return connection->work_until > broker->log.completed && connection->work_until <= broker->log.last &&
           (connection->logged_work >= work_max(broker) || broker->log.work >= 2 * work_max(broker));
}

static bool has_too_much_deferred(const sk_mqtt_connection *connection)
{
    const sk_broker *broker = connection->broker;
    return broker->deferred.posts.count && connection->deferred > broker->deferred.done &&
           (broker->deferred.steps >= broker->config->steps_max ||
            broker->deferred.bytes >= sk_mqtt_deferred_bytes_max(broker) / 2);
}

bool sk_mqtt_budget_admits(sk_mqtt_connection *connection, const sk_mqtt_frame *frame)
{
    sk_broker *broker = connection->broker;
    if (!has_quota(connection, frame->size)) return next_turn(connection->client);
    if (frame->type == SK_MQTT_PUBLISH) {
        if (has_too_much_logged(connection)) return sk_mqtt_hold_input(connection, &broker->log);
        if (has_too_much_deferred(connection)) return next_turn(connection->client);
    } else if (frame->size >= LONG_FROM && connection->phase == SK_MQTT_OPEN) {
        if (broker->log.work >= work_max(broker) || sk_mqtt_lane_is_full(broker, &broker->log))
            return sk_mqtt_hold_input(connection, &broker->log);
    }
    bool grows = frame->type == SK_MQTT_SUBSCRIBE || frame->size >= LONG_FROM;
    return !grows || !sk_clients_crowd(connection->client->all) || next_turn(connection->client);
}

// A patch is merged into one side of the twin, and both are compared.
static uint64_t twin_work(const sk_broker *broker, sk_slice topic, size_t size)
{
    sk_slice id;
    if (!sk_device_topic_of(topic, &id)) return size / PARSED_BYTES;
    sk_twin twin = sk_twin_of(broker->keyspace, id);
    return (size + twin.state[0].size + twin.state[1].size) / PARSED_BYTES;
}

static uint64_t message_work(sk_mqtt_connection *connection, const sk_mqtt_publish *publish, size_t size)
{
    sk_broker *broker = connection->broker;
    sk_slice topic = publish->topic.size ? publish->topic : sk_buffer_slice(&connection->aliases[publish->alias - 1]);
    uint64_t copy = size / SK_WORK_BYTES, work = OF_MESSAGE + 4 * copy;
    size_t subscribers = broker->subscription_count;
    if (subscribers > (size_t)4 * STEPS_OF_UNIT) subscribers = sk_mqtt_subscribers_of(broker, topic);
    work += subscribers * sk_mqtt_steps_of(size) / STEPS_OF_UNIT;
    if (sk_device_table(broker->keyspace)->count && sk_devices_want(broker->keyspace, topic))
        work += twin_work(broker, topic, size);
    if (!(publish->qos ? broker->totals.routes : broker->totals.greedy_routes)) return work;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(broker->keyspace, topic, &broker->last_routes);
    for (size_t i = 0; i < routes.count; i++) {
        enum sk_mqtt_route_kind kind = routes.list[i].kind;
        work += kind == SK_MQTT_ROUTE_QUEUE    ? 1
                : kind == SK_MQTT_ROUTE_SERIES ? OF_ROUTE + size / PARSED_BYTES
                                               : OF_ROUTE + 4 * copy;
    }
    return work;
}

static void charge_log(sk_mqtt_connection *connection, uint64_t work)
{
    sk_mqtt_lane *log = &connection->broker->log;
    sk_mqtt_batch_of(log->batches.previous)->work += work;
    log->work += work;
    if (connection->work_until <= log->completed) connection->logged_work = 0;
    connection->logged_work += work;
    if (connection->logged_work > log->work) connection->logged_work = log->work; // its earlier ones are complete
    connection->work_until = log->last;
}

void sk_mqtt_budget_charge(sk_mqtt_connection *connection, sk_client *client, const sk_mqtt_bill *before,
                           const sk_mqtt_packet *packet, size_t size)
{
    sk_broker *broker = connection->broker;
    sk_mqtt_type type = packet ? packet->type : SK_MQTT_CONNECT;
    bool logged = broker->log.bytes > before->logged_bytes && connection->client;
    uint64_t work = 1 + (broker->budget.incurred - before->incurred) / STEPS_OF_UNIT;
    if (type == SK_MQTT_PUBLISH) {
        work += (size - packet->publish.payload.size) / (8 * PARSED_BYTES) + size / SK_WORK_BYTES;
        if (broker->budget.last_deferred != before->last_deferred) connection->deferred = broker->budget.last_deferred;
        if (logged) charge_log(connection, message_work(connection, &packet->publish, size));
    } else if (type == SK_MQTT_SUBSCRIBE || type == SK_MQTT_UNSUBSCRIBE) {
        uint64_t filters = packet->filters.count * OF_FILTER + size / 2;
        work += filters;
        if (logged) charge_log(connection, filters);
    } else {
        work += size / PARSED_BYTES + connection->outbox.flights.count / FLIGHTS_OF_UNIT * connection->outbox.searched;
        connection->outbox.searched = false;
    }
    sk_quota_take(client, work);
    if (size < LONG_FROM) return;
    if (broker->budget.round != client->all->round) broker->budget.long_work = 0;
    broker->budget.round = client->all->round;
    broker->budget.long_work += work;
}
