#include "site/broker/node/connection.h"

#include "acl/indirect.h"
#include "base/alloc.h"
#include "node/client/admission.h"
#include "node/client/dialect.h"
#include "node/client/rights.h"
#include "site/broker/node/items.h"
#include "site/broker/node/refusal.h"

enum { SHOWN_MAX = 160, LINGER_SMALL = 4 * 1024 };

static const sk_ns linger_time = 5 * SK_S; // for which the host tries to write a closed connection's output

sk_mqtt_connection *sk_mqtt_find(const sk_broker *broker, sk_slice id)
{
    sk_value value;
    if (!sk_tree_get(&broker->local.ids, id, &value)) return NULL;
    return (sk_mqtt_connection *)(uintptr_t)value.meta; // NOLINT(performance-no-int-to-ptr)
}

void sk_mqtt_enter(sk_mqtt_connection *connection)
{
    bool is_new =
        sk_tree_put(&connection->broker->local.ids, connection->id, (sk_value){.meta = (uintptr_t)connection});
    SK_ASSERT(is_new);
}

// A will goes with the right to its topic. That is no goodbye, so the connection still counts as broken.
static void check_will(sk_mqtt_connection *connection)
{
    sk_mqtt_session session;
    sk_mqtt_message will;
    if (connection->clean_disconnect) return;
    if (connection->will && sk_mqtt_message_read(sk_buffer_slice(&connection->will->message), &will))
        connection->will_refused |= !sk_mqtt_may(connection, SK_TOPIC_WRITE, will.topic);
    if (connection->generation && sk_mqtt_session_get(connection->broker->keyspace, connection->id, &session) &&
        sk_mqtt_message_read(session.will, &will))
        connection->will_refused |= !sk_mqtt_may(connection, SK_TOPIC_WRITE, will.topic);
}

void sk_mqtt_lost(sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    SK_ASSERT(connection->phase != SK_MQTT_CLOSED);
    check_will(connection);
    if (connection->phase == SK_MQTT_OPEN) {
        broker->connections.open_count--;
        if (broker->hooks.presence && !connection->cut_off)
            broker->hooks.presence(broker->hooks.owner, connection, false);
    }
    if (sk_mqtt_find(broker, connection->id) == connection) sk_tree_remove(&broker->local.ids, connection->id);
    connection->client->connection = NULL;
    connection->client = NULL;
    connection->phase = SK_MQTT_CLOSED;
    sk_mqtt_items_abandon(connection);
    sk_buffer_deinit(&connection->sender.held);
    sk_list_remove(&connection->sending);
    sk_list_remove(&connection->progress);
    sk_list_remove(&connection->waiting);
    sk_list_push_back(&broker->connections.closed, &connection->waiting);
}

// The output of closed connections is no client's memory any more, so it has a bound of its own.
static bool may_linger(sk_broker *broker, size_t bytes)
{
    if (bytes <= LINGER_SMALL) return true;
    if (broker->env->now >= broker->connections.linger_until) {
        broker->connections.linger_until = broker->env->now + linger_time;
        broker->connections.linger_bytes = 0;
    }
    if (broker->connections.linger_bytes + bytes > broker->env->config.clients_memory_max / 8) return false;
    broker->connections.linger_bytes += bytes;
    return true;
}

void sk_mqtt_close(sk_mqtt_connection *connection, sk_mqtt_reason reason, const char *why)
{
    sk_client *client = connection->client;
    if (!client) return;
    char id[SHOWN_MAX];
    if (why && reason && reason != SK_MQTT_KEEP_ALIVE_TIMEOUT && reason != SK_MQTT_ADMINISTRATIVE_ACTION)
        sk_mqtt_refused(connection, SK_MQTT_ACT_CONNECTION, sk_slice_text(sk_mqtt_reason_text(reason)), why);
    else if (why)
        sk_log(client->env->sink, SK_LOG_INFO, "msg=\"MQTT client closed\" id=\"%s\" from=%s reason=\"%s\" why=\"%s\"",
               sk_log_escape(id, sizeof id, connection->id), client->address, sk_mqtt_reason_text(reason), why);
    bool open = connection->phase == SK_MQTT_OPEN;
    if (open && reason) sk_mqtt_put_disconnect(&client->out, connection->version, reason, (sk_slice){0});
    if (!open && reason) sk_mqtt_put_connack(&client->out, connection->version, false, reason, (sk_slice){0});
    connection->broker->counts.refused += !open;
    const sk_mqtt_hooks *hooks = &connection->broker->hooks;
    if (open && hooks->closes) hooks->closes(hooks->owner, connection, reason, why);
    if (!may_linger(connection->broker, client->out.capacity)) sk_buffer_deinit(&client->out);
    sk_mqtt_lost(connection);
    sk_client_memory_count(client);
    client->closing = true;
    sk_client_touch_later(client);
}

// Two devices with one id are a common mistake, so the log has both addresses.
void sk_mqtt_note_takeover(sk_mqtt_connection *connection, sk_slice by_address)
{
    char id[SHOWN_MAX], by[SHOWN_MAX];
    sk_log(connection->broker->env->sink, SK_LOG_INFO, "msg=\"MQTT client id taken over\" id=\"%s\" from=%s by=%s",
           sk_log_escape(id, sizeof id, connection->id), connection->client->address,
           sk_log_escape(by, sizeof by, by_address));
    connection->broker->counts.taken_over++;
}

void sk_mqtt_displace(sk_mqtt_connection *connection, sk_slice by_address)
{
    if (!connection->yield_by) sk_mqtt_note_takeover(connection, by_address);
    // CONNACK has no such reason.
    sk_mqtt_close(connection, connection->phase == SK_MQTT_OPEN ? SK_MQTT_SESSION_TAKEN_OVER : SK_MQTT_SERVER_BUSY,
                  NULL);
}

void sk_mqtt_resume(sk_mqtt_connection *connection)
{
    sk_client *client = connection->client;
    if (!client || !client->stalled) return;
    client->resume = true;
    client->active = client->env->now; // its keep-alive does not count the time that we did not read
    sk_client_touch(client);
}

void sk_mqtt_acknowledge(sk_mqtt_connection *connection, sk_mqtt_type type, uint16_t id, sk_mqtt_reason reason)
{
    if (!connection->client) return;
    sk_buffer *out = connection->last_write ? &connection->last_write->answers : &connection->client->out;
    size_t before = out->size, capacity = out->capacity;
    sk_mqtt_put_ack(out, connection->version, type, id, reason);
    if (out->capacity != capacity) sk_client_memory_count(connection->client);
    sk_mqtt_count_answer(connection, out->size - before);
    sk_client_touch(connection->client);
}

void sk_mqtt_request_begin(sk_mqtt_connection *connection, sk_slice packet)
{
    SK_ASSERT(!connection->request);
    connection->request = sk_alloc_zeroed(sizeof *connection->request);
    sk_buffer_append_slice(connection->request, packet);
}

sk_slice sk_mqtt_request(const sk_mqtt_connection *connection, sk_mqtt_packet *out)
{
    sk_mqtt_frame frame;
    sk_mqtt_reason reason = sk_mqtt_frame_read(sk_buffer_slice(connection->request), SIZE_MAX, &frame);
    if (!reason) reason = sk_mqtt_decode(&frame, connection->version, SK_MQTT_FROM_CLIENT, out);
    SK_ASSERT(!reason); // it was decoded before
    return sk_buffer_part(connection->request, frame.size, connection->request->size - frame.size);
}

void sk_mqtt_request_end(sk_mqtt_connection *connection)
{
    if (connection->request) {
        explicit_bzero(connection->request->data, connection->request->size); // a password
        sk_buffer_deinit(connection->request);
        sk_free(connection->request);
        connection->request = NULL;
    }
    connection->changing = false;
    connection->subscribing = 0;
    sk_mqtt_resume(connection);
}

sk_topic_caller sk_mqtt_caller(const sk_mqtt_connection *connection)
{
    return (sk_topic_caller){.user = sk_client_user(connection->client),
                             .name = connection->credential ? connection->id : sk_admission_name(connection->client),
                             .client_id = connection->id};
}

bool sk_mqtt_check_rights(sk_mqtt_connection *connection, enum sk_topic_access access, sk_slice topic)
{
    sk_topic_caller caller = sk_mqtt_caller(connection);
    connection->rights_for = connection->broker->access->users->table.version + 1;
    connection->may_all = !connection->credential && sk_topics_all(caller.user);
    const sk_mqtt_hooks *hooks = &connection->broker->hooks;
    if (connection->credential && hooks->owns(hooks->owner, connection, access == SK_TOPIC_WRITE, topic)) return true;
    if (connection->may_all || sk_topics_allow(&caller, access, topic)) return true;
    return access == SK_TOPIC_WRITE && !connection->credential && sk_acl_runs_bridge(caller.user, topic) &&
           !sk_topics_deny_filter(&caller, topic);
}
