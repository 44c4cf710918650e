// Reads a connection's packets, and hands each to the file that has its name.
#include "site/broker/node/mqtt.h"

#include "site/broker/node/budget.h"
#include "site/broker/node/connect.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/cut_off.h"
#include "site/broker/node/limits.h"
#include "site/broker/node/publish.h"
#include "site/broker/node/refusal.h"
#include "site/broker/node/sender.h"
#include "site/broker/node/status.h"
#include "site/broker/node/subscribe.h"
#include "site/broker/node/subscriptions.h"

enum { PING_SIZE = 2 };

static void open_client(sk_client *client, void *room)
{
    sk_broker *broker = room;
    broker->on = true;
    sk_mqtt_loads_sample(broker);
    broker->counts.sockets++;
    client->connection = sk_mqtt_connection_open(broker, client);
}

// Its memory is free at once, so that no other client is closed for it.
static void close_client(sk_client *client)
{
    sk_mqtt_connection *connection = sk_mqtt_connection_of(client);
    if (!connection) return;
    sk_mqtt_lost(connection);
    sk_mqtt_subscriber_remove_all(connection);
}

static size_t memory(const sk_client *client)
{
    const sk_mqtt_connection *one = sk_mqtt_connection_of(client);
    if (!one) return 0;
    size_t subscriptions = one->filters.capacity + sk_mqtt_subscriber_count(one) * 2 * sizeof(sk_mqtt_subscriber);
    size_t packets = (one->request ? one->request->capacity : 0) + (one->will ? one->will->message.capacity : 0);
    if (one->last_word) packets += one->last_word->capacity;
    return packets + one->id.size + subscriptions + one->subscribing + sk_mqtt_inbound_memory(one) +
           sk_mqtt_sender_memory(&one->sender);
}

static size_t shared(const sk_client *client)
{
    const sk_mqtt_connection *one = sk_mqtt_connection_of(client);
    return one ? one->filter_bytes + one->sender.shared_bytes : 0;
}

static void farewell(sk_client *client, const char *why)
{
    sk_mqtt_connection *one = sk_mqtt_connection_of(client);
    if (one)
        sk_mqtt_refused(one, SK_MQTT_ACT_CONNECTION, sk_slice_text(sk_mqtt_reason_text(SK_MQTT_QUOTA_EXCEEDED)), why);
    if (one && one->phase == SK_MQTT_OPEN)
        sk_mqtt_put_disconnect(&client->out, one->version, SK_MQTT_QUOTA_EXCEEDED, (sk_slice){0});
}

static void dismiss(sk_client *client, const char *why)
{
    sk_mqtt_connection *one = sk_mqtt_connection_of(client);
    if (one) sk_mqtt_close(one, one->phase == SK_MQTT_OPEN ? SK_MQTT_QUOTA_EXCEEDED : SK_MQTT_SERVER_UNAVAILABLE, why);
}

// Its version is not known yet. Most clients of version 5 understand the older refusal.
static void turn_away(sk_buffer *out, enum sk_turned_away reason, const char *why)
{
    sk_mqtt_put_connack(out, SK_MQTT_3_1_1, false,
                        reason == SK_TURNED_AWAY_FULL ? SK_MQTT_SERVER_UNAVAILABLE : SK_MQTT_NOT_AUTHORIZED,
                        (sk_slice){0});
}

// False: it must come again.
static bool on_packet(sk_mqtt_connection *connection, const sk_mqtt_packet *packet, sk_slice whole)
{
    switch (packet->type) {
    case SK_MQTT_PUBLISH: return !connection->changing && sk_mqtt_on_publish(connection, &packet->publish);
    case SK_MQTT_PUBREL: return sk_mqtt_on_release(connection, packet->id);
    case SK_MQTT_PUBACK:
    case SK_MQTT_PUBREC:
    case SK_MQTT_PUBCOMP: sk_mqtt_on_acknowledgement(connection, packet); return true;
    case SK_MQTT_SUBSCRIBE:
    case SK_MQTT_UNSUBSCRIBE: return !connection->changing && sk_mqtt_on_subscribe(connection, packet, whole);
    case SK_MQTT_PINGREQ:
        sk_mqtt_put_ping(&connection->client->out, SK_MQTT_PINGRESP);
        sk_mqtt_count_answer(connection, PING_SIZE);
        sk_client_touch(connection->client);
        return true;
    case SK_MQTT_DISCONNECT:
        if (connection->changing) return false;
        sk_mqtt_on_disconnect(connection, packet);
        return true;
    default: sk_mqtt_close(connection, SK_MQTT_PROTOCOL_ERROR, "it sent a packet that is not allowed now"); return true;
    }
}

static bool on_frame(sk_mqtt_connection *connection, const sk_mqtt_frame *frame, sk_slice whole)
{
    bool first = connection->phase == SK_MQTT_NEW;
    if (!first && connection->phase != SK_MQTT_OPEN) return false;
    if (sk_mqtt_cut_off_is_ending(connection) && !connection->links.written_ahead) return false;
    if (!sk_mqtt_budget_admits(connection, frame)) return false;
    sk_client *client = connection->client;
    sk_mqtt_usage before = sk_mqtt_usage_of(connection->broker);
    sk_mqtt_packet packet;
    sk_mqtt_reason reason = sk_mqtt_decode(frame, connection->version, SK_MQTT_FROM_CLIENT, &packet);
    if (first) connection->version = packet.connect.version;
    if (reason)
        sk_mqtt_close(connection, !first && frame->type == SK_MQTT_CONNECT ? SK_MQTT_PROTOCOL_ERROR : reason,
                      packet.problem);
    else if (first) sk_mqtt_on_connect(connection, &packet.connect, whole);
    else if (!on_packet(connection, &packet, whole)) return false;
    sk_mqtt_budget_charge(connection, client, &before, reason ? NULL : &packet, whole.size);
    return true;
}

static size_t receive(sk_client *client, sk_slice input)
{
    size_t used = 0;
    sk_mqtt_connection *own = sk_mqtt_connection_of(client);
    if (client->stalled && own) own->resumed_at = client->env->now;
    client->stalled = false;
    if (own) sk_mqtt_loads_sample(own->broker);
    for (sk_mqtt_connection *connection;
         (connection = sk_mqtt_connection_of(client)) && !client->closing && used < input.size;) {
        sk_broker *broker = connection->broker;
        bool first = connection->phase == SK_MQTT_NEW;
        sk_mqtt_frame frame;
        sk_mqtt_reason reason = sk_mqtt_frame_read(sk_slice_make(input.data + used, input.size - used),
                                                   sk_mqtt_frame_size_max(connection), &frame);
        if (first && frame.type != SK_MQTT_CONNECT)
            sk_mqtt_close(connection, SK_MQTT_PROTOCOL_ERROR, "it does not begin with CONNECT");
        else if (!frame.type) sk_mqtt_close(connection, SK_MQTT_PROTOCOL_ERROR, "a packet of type 0");
        else if (reason == SK_MQTT_PACKET_TOO_LARGE)
            sk_mqtt_close(connection, reason, "a packet is above its listener's packet-size");
        else if (reason) sk_mqtt_close(connection, reason, "the length of a packet");
        if (!connection->client || !frame.whole) break;
        client->stalled = !on_frame(connection, &frame, sk_slice_make(input.data + used, frame.size));
        if (client->stalled) break;
        used += frame.size;
        sk_mqtt_sweep_by(broker, broker->env->now + SK_MQTT_IDLE_AFTER);
        broker->counts.packets_received++;
        broker->counts.bytes_received += frame.size;
    }
    if (input.size) client->active = client->env->now; // a long packet may take more than its keep-alive
    if (client->closing) used = input.size;
    if (own && !own->client) sk_mqtt_subscriber_remove_all(own);
    client->input_left = input.size - used;
    sk_client_memory_count(client);
    return used;
}

const sk_dialect sk_mqtt_dialect = {.slotless = true,
                                    .mostly_silent = true,
                                    .open = open_client,
                                    .receive = receive,
                                    .memory = memory,
                                    .shared = shared,
                                    .farewell = farewell,
                                    .dismiss = dismiss,
                                    .turn_away = turn_away,
                                    .close = close_client};
