#include "site/broker/node/status.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/version.h"
#include "mqtt/topic.h"
#include "site/broker/node/deliver.h"
#include "site/broker/node/subscriptions.h"
#include "node/observe/metric.h"
#include "site/broker/state/commands.h"
#include "site/broker/state/readers.h"

static const sk_ns status_interval = 10 * SK_S;

typedef struct figure {
    const char *name;  // behind mqtt_; NULL: only under $SYS
    const char *topic; // Mosquitto's, behind $SYS/broker/; or NULL
    uint64_t value;
    const char *help;
} figure;

enum { FIGURES_MAX = 64, TEXT_MAX = 96 };

static size_t figures_of(const sk_broker *broker, figure out[FIGURES_MAX])
{
    const sk_keyspace *keyspace = broker->keyspace;
    const sk_mqtt_counts *counts = &broker->counts;
    sk_mqtt_totals totals = sk_mqtt_totals_of(keyspace);
    uint64_t sessions = sk_mqtt_count(keyspace, SK_MQTT_KEY(SESSION)),
             away = sessions - sk_mqtt_count(keyspace, SK_MQTT_KEY(OWNED));
    const figure list[] = {
        {"attached", NULL, broker->attachment.id != 0, "Whether this node serves MQTT."},
        {"nodes", NULL, sk_mqtt_count(keyspace, SK_MQTT_KEY(ATTACHMENT)), "Nodes that serve MQTT."},
        {"clients", "clients/connected", broker->connections.open_count, "MQTT clients connected to this node."},
        {"subscriptions", "subscriptions/count", broker->subscriptions.count,
         "Their subscriptions, without shared ones."},
        {"sessions", NULL, sessions,
         "Sessions in the cluster that are stored, or have a will or a shared subscription."},
        {"sessions_away", "clients/disconnected", away, "Stored sessions without a connection."},
        {"queued_messages", "store/messages/count", sk_mqtt_count(keyspace, SK_MQTT_KEY(MESSAGE)),
         "Messages stored for sessions."},
        {"queued_bytes", "store/messages/bytes", totals.queued_bytes, "Their size."},
        {"retained_messages", "retained messages/count", sk_mqtt_count(keyspace, SK_MQTT_KEY(RETAINED)),
         "Retained messages."},
        {"retained_bytes", NULL, totals.retained_bytes, "Their size."},
        {"limit_bytes", NULL, sk_mqtt_bytes_max(keyspace), "The bound on each of those two sizes."},
        {"connections_total", NULL, counts->connections, "MQTT connections accepted."},
        {"connections_refused_total", NULL, counts->refused, "MQTT connections closed before they were accepted."},
        {"takeovers_total", NULL, counts->taken_over, "Connections closed because another came with their client id."},
        {"packets_received_total", "messages/received", counts->packets_received, "MQTT packets received."},
        {"received_bytes_total", "bytes/received", counts->bytes_received, "Their size."},
        {"messages_received_total", "publish/messages/received", counts->received, "Messages taken from publishers."},
        {"messages_sent_total", "publish/messages/sent", counts->sent, "Messages sent to subscribers."},
        {"sent_bytes_total", NULL, counts->bytes_sent, "Their size."},
        {"messages_logged_total", NULL, counts->logged, "Messages that this node put in the log."},
        {"messages_relayed_total", NULL, counts->fell_back,
         "Messages that it logged afterwards, mostly because a node was late."},
        {"messages_denied_total", NULL, counts->denied, "Messages whose publisher lacked the right."},
        {"messages_dropped_total", "publish/messages/dropped", counts->dropped,
         "Messages not sent to a subscriber that was too slow, or takes none so large."},
        {"queue_dropped_total", NULL, totals.dropped,
         "Messages that full queues or linked streams and series have lost, in the whole cluster."},
        {"messages_unread_total", NULL, totals.unread + counts->unread,
         "Messages on topics linked to series that gave no sample, or had too many."},
        {"retained_refused_total", NULL, counts->retained_refused, "Retained messages refused for want of room."},
        {"batches_dropped_total", NULL, counts->batches_dropped,
         "Batches of messages not passed between nodes; only those of QoS 0 are lost."},
        {"detachments_total", NULL, counts->detachments,
         "How often this node lost touch with the cluster and closed its MQTT clients."},
        {NULL, "clients/active", broker->connections.open_count, NULL},
        {NULL, "clients/total", broker->connections.open_count + away, NULL},
        {NULL, "clients/inactive", away, NULL},
        {NULL, "clients/maximum", counts->open_most, NULL},
        {NULL, "connections/socket/count", counts->sockets, NULL},
        {NULL, "shared_subscriptions/count", sk_mqtt_count(keyspace, SK_MQTT_KEY(MEMBER)), NULL},
        {NULL, "messages/stored", sk_mqtt_count(keyspace, SK_MQTT_KEY(MESSAGE)), NULL},
        {NULL, "messages/sent", counts->sent + counts->answers, NULL},
        {NULL, "bytes/sent", counts->bytes_sent + counts->answer_bytes, NULL},
        {NULL, "publish/bytes/received", counts->payload_received, NULL},
        {NULL, "publish/bytes/sent", counts->payload_sent, NULL},
    };
    _Static_assert(sizeof list <= FIGURES_MAX * sizeof(figure), "they fit");
    memcpy(out, list, sizeof list);
    return sizeof list / sizeof *list;
}

bool sk_broker_has_figures(const sk_broker *broker)
{
    return broker->keyspace && (broker->on || sk_mqtt_table(broker->keyspace)->count);
}

void sk_broker_append_info(const sk_broker *broker, sk_buffer *out)
{
    figure list[FIGURES_MAX];
    for (size_t i = 0, count = sk_broker_has_figures(broker) ? figures_of(broker, list) : 0; i < count; i++) {
        if (list[i].name) sk_buffer_printf(out, "mqtt_%s:%" PRIu64 "\r\n", list[i].name, list[i].value);
    }
}

void sk_broker_append_metrics(const sk_broker *broker, sk_buffer *out)
{
    figure list[FIGURES_MAX];
    for (size_t i = 0, count = sk_broker_has_figures(broker) ? figures_of(broker, list) : 0; i < count; i++) {
        if (!list[i].name) continue;
        char name[TEXT_MAX];
        snprintf(name, sizeof name, "skein_mqtt_%s", list[i].name);
        sk_metric_single(out, name, list[i].value, list[i].help);
    }
}

// ---- Load averages ----

typedef struct averaged {
    const char *topic; // behind $SYS/broker/load/
    uint64_t count;
} averaged;

static const unsigned span_minutes[SK_MQTT_LOAD_SPANS] = {1, 5, 15};

static averaged load_at(const sk_mqtt_counts *counts, size_t index)
{
    const averaged list[SK_MQTT_LOADS] = {{"messages/received", counts->packets_received},
                                          {"messages/sent", counts->sent + counts->answers},
                                          {"publish/received", counts->received},
                                          {"publish/sent", counts->sent},
                                          {"publish/dropped", counts->dropped},
                                          {"bytes/received", counts->bytes_received},
                                          {"bytes/sent", counts->bytes_sent + counts->answer_bytes},
                                          {"sockets", counts->sockets},
                                          {"connections", counts->connections + counts->refused}};
    return list[index];
}

// How much of an average is left after so many seconds.
static double decay(unsigned minutes, uint64_t seconds)
{
    double left = 1, factor = 1 - 1 / (60.0 * minutes);
    for (; seconds; seconds /= 2) {
        if (seconds % 2) left *= factor;
        factor *= factor;
    }
    return left;
}

// All that is new was counted in the last sample's second, however long ago that is.
void sk_mqtt_loads_sample(sk_broker *broker)
{
    sk_mqtt_status *loads = &broker->status;
    uint64_t second = (broker->env->now - broker->env->started) / SK_S;
    if (second <= loads->second) return;
    for (size_t i = 0; i < SK_MQTT_LOADS; i++) {
        uint64_t count = load_at(&broker->counts, i).count;
        for (size_t span = 0; span < SK_MQTT_LOAD_SPANS; span++) {
            double *average = &loads->per_minute[i][span];
            *average += (double)(count - loads->counts[i]) / span_minutes[span];
            *average *= decay(span_minutes[span], second - loads->second);
        }
        loads->counts[i] = count;
    }
    loads->second = second;
}

// ---- $SYS ----

typedef struct newcomer {
    sk_mqtt_connection *connection;
    sk_slice filter;
    sk_mqtt_options options;
} newcomer;

// `to` NULL: to all subscribers.
static void tell(sk_broker *broker, const newcomer *to, const char *name, const char *text)
{
    char topic[TEXT_MAX];
    snprintf(topic, sizeof topic, "$SYS/broker/%s", name);
    sk_mqtt_outgoing outgoing = {
        .message = {.topic = sk_slice_text(topic), .payload = sk_slice_text(text), .retain = true}, .retained = true};
    if (!to) sk_mqtt_deliver(broker, &outgoing.message, 0, SK_MQTT_TO_OTHERS);
    else if (sk_mqtt_matches(to->filter, outgoing.message.topic))
        sk_mqtt_offer(to->connection, &outgoing, &to->options, 1);
    sk_mqtt_outgoing_end(&outgoing);
}

static void tell_all(sk_broker *broker, const newcomer *to)
{
    char text[TEXT_MAX];
    if (to) tell(broker, to, "version", "skein version " SK_VERSION);
    snprintf(text, sizeof text, "%" PRIu64 " seconds", (broker->env->now - broker->env->started) / SK_S);
    tell(broker, to, "uptime", text);
    figure list[FIGURES_MAX];
    for (size_t i = 0, count = figures_of(broker, list); i < count; i++) {
        snprintf(text, sizeof text, "%" PRIu64, list[i].value);
        if (list[i].topic) tell(broker, to, list[i].topic, text);
    }
    sk_mqtt_loads_sample(broker);
    for (size_t i = 0; i < SK_MQTT_LOADS; i++) {
        for (size_t span = 0; span < SK_MQTT_LOAD_SPANS; span++) {
            char name[TEXT_MAX / 2];
            snprintf(name, sizeof name, "load/%s/%umin", load_at(&broker->counts, i).topic, span_minutes[span]);
            snprintf(text, sizeof text, "%.2f", broker->status.per_minute[i][span]);
            tell(broker, to, name, text);
        }
    }
}

void sk_mqtt_status_offer(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options)
{
    tell_all(connection->broker, &(newcomer){connection, filter, options});
}

void sk_mqtt_status_turn(sk_broker *broker)
{
    sk_mqtt_loads_sample(broker);
    if (broker->subscriptions.status_filters && broker->env->now >= broker->status.due_at) tell_all(broker, NULL);
    if (!broker->subscriptions.status_filters) broker->status.due_at = SK_NEVER;
    else if (broker->status.due_at == SK_NEVER || broker->env->now >= broker->status.due_at)
        broker->status.due_at = broker->env->now + status_interval;
}

// ---- MQTT CLIENTS ----

static const sk_mqtt_connection *connection_at(uint64_t address)
{
    return (const sk_mqtt_connection *)(uintptr_t)address; // NOLINT(performance-no-int-to-ptr)
}

uint64_t sk_mqtt_dropped_for(uint64_t connection)
{
    return connection_at(connection)->sender.dropped;
}

uint64_t sk_mqtt_unlogged_subscriptions(uint64_t connection)
{
    const sk_mqtt_connection *one = connection_at(connection);
    return one->stored ? 0 : sk_mqtt_subscriber_count(one);
}

bool sk_mqtt_reply_connection(uint64_t connection, sk_reply *reply)
{
    const sk_mqtt_connection *one = connection_at(connection);
    if (one->phase != SK_MQTT_OPEN) return false;
    sk_mqtt_reply_client(
        reply, &(sk_mqtt_client_facts){.id = one->id,
                                       .address = sk_slice_text(one->client->address),
                                       .node = one->broker->env->identity.node,
                                       .subscriptions = sk_mqtt_subscriber_count(one),
                                       .backlog = one->sender.queue.count + one->sender.inflight.count,
                                       .is_here = true,
                                       .dropped = one->sender.dropped,
                                       .user = sk_mqtt_user_name(one->broker->keyspace, one->client->caller.user)});
    return true;
}
