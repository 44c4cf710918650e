#include "site/broker/node/replay.h"

#include "mqtt/topic.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/spool.h"
#include "site/broker/node/subscriptions.h"

enum { LOOKS_A_TURN = 2048 }; // messages and subscriptions, of all connections

static sk_mqtt_place spool_end(const sk_broker *broker)
{
    return (sk_mqtt_place){broker->env->identity.boot, broker->spool.last};
}

void sk_mqtt_replay_begin(sk_mqtt_spool_reader *reader)
{
    sk_broker *broker = reader->connection->broker;
    reader->end = spool_end(broker);
    if (sk_mqtt_subscriber_count(reader->connection)) sk_list_push_back(&broker->replaying, &reader->behind);
}

void sk_mqtt_replay_offer(sk_mqtt_spool_reader *reader, sk_mqtt_outgoing *outgoing, sk_mqtt_options options)
{
    sk_mqtt_connection *connection = reader->connection;
    sk_broker *broker = connection->broker;
    if (connection->phase != SK_MQTT_OPEN) return;
    if (sk_list_empty(&reader->behind)) {
        if (!broker->deferred.messages.count) reader->end = spool_end(broker);
        sk_mqtt_offer(connection, outgoing, &options, 1);
        return;
    }
    sk_buffer message = {0};
    sk_mqtt_message_write(&message, &outgoing->message);
    sk_write_varint(&reader->later, options);
    sk_write_sized(&reader->later, sk_buffer_slice(&message));
    sk_buffer_deinit(&message);
    if (reader->later.size > broker->env->config.client_output_max / 8)
        sk_mqtt_close(connection, SK_MQTT_QUOTA_EXCEEDED, "it does not catch up with what waits for it");
}

static void offer(sk_mqtt_connection *connection, const sk_mqtt_message *message, sk_mqtt_options *options,
                  size_t count)
{
    sk_mqtt_outgoing outgoing = {.message = *message};
    if (count > 1) count = sk_mqtt_copies(options, count, message->publisher == connection->publisher);
    if (count) sk_mqtt_offer(connection, &outgoing, options, count);
    sk_mqtt_outgoing_end(&outgoing);
}

// Those of its session's subscriptions that store the message. Returns how many it has looked at.
static size_t find_options(const sk_mqtt_spool_reader *reader, sk_slice topic, sk_buffer *out)
{
    size_t looks = 0;
    sk_mqtt_scan scan = sk_mqtt_filters_of(reader->connection->broker->keyspace, reader->session);
    for (; sk_mqtt_scan_next(&scan); looks++) {
        if (!sk_mqtt_matches(scan.name, topic)) continue;
        const sk_mqtt_subscriber *one = sk_mqtt_subscriber_find(reader->connection, scan.name);
        if (one && (one->options & SK_MQTT_OPTION_QOS))
            sk_buffer_append(out, &(sk_mqtt_options){one->options}, sizeof(sk_mqtt_options));
    }
    return looks;
}

static void go_live(sk_mqtt_spool_reader *reader)
{
    sk_mqtt_connection *connection = reader->connection;
    sk_mqtt_message message;
    for (sk_reader later = sk_reader_make(sk_buffer_slice(&reader->later)); sk_reader_left(&later);) {
        sk_mqtt_options options = sk_read_varint(&later);
        if (sk_mqtt_message_read(sk_read_sized(&later), &message)) offer(connection, &message, &options, 1);
    }
    sk_buffer_deinit(&reader->later);
    sk_list_remove(&reader->behind);
}

static bool can_go_on(const sk_mqtt_spool_reader *reader)
{
    return reader->connection->phase == SK_MQTT_OPEN && !reader->connection->sender.queue.count;
}

void sk_mqtt_replay_turn(sk_broker *broker)
{
    sk_buffer options = {0};
    size_t looks = 0;
    for (sk_list *at = broker->replaying.next; at != &broker->replaying && looks < LOOKS_A_TURN;) {
        sk_mqtt_spool_reader *reader = SK_CONTAINER(at, sk_mqtt_spool_reader, behind);
        at = at->next;
        for (sk_mqtt_message message; can_go_on(reader) && looks++ < LOOKS_A_TURN;) {
            if (!sk_mqtt_spool_next(broker, &reader->at, reader->end, &message)) {
                go_live(reader);
                break;
            }
            sk_buffer_clear(&options);
            if (message.qos) looks += find_options(reader, message.topic, &options);
            if (options.size && !sk_mqtt_reader_has(reader, &message))
                offer(reader->connection, &message, (sk_mqtt_options *)(void *)options.data,
                      options.size / sizeof(sk_mqtt_options));
        }
    }
    sk_buffer_deinit(&options);
}

sk_ns sk_mqtt_replay_deadline(const sk_broker *broker)
{
    for (const sk_list *at = broker->replaying.next; at != &broker->replaying; at = at->next) {
        if (can_go_on(SK_CONTAINER(at, sk_mqtt_spool_reader, behind))) return 0;
    }
    return SK_NEVER;
}
