#include "node/mqtt/writes.h"

#include "base/alloc.h"
#include "base/level.h"
#include "base/words.h"
#include "node/members/wall.h"
#include "node/mqtt/connection.h"
#include "redis/mqtt/readings.h"
#include "resp/number.h"

void sk_mqtt_note_arrival(sk_broker *broker, sk_mqtt_message *message)
{
    if (broker->env->level < SK_LEVEL_4 || message->arrived_ms) return;
    uint64_t now_ms = sk_wall_look(broker->members).now_ms;
    message->arrived_ms = now_ms ? now_ms : 1;
    // Without a life it may go by a copy of the links, which has no numbers.
    message->heard = broker->life ? broker->totals.sequence : INT64_MAX;
}

void sk_mqtt_write(sk_broker *broker, sk_mqtt_order order, size_t argc, const sk_slice *argv)
{
    sk_mqtt_connection *from = order.from;
    sk_buffer command = {0};
    sk_command_encode(&command, argc, argv);
    sk_mqtt_write_state *write = sk_alloc(sizeof *write);
    *write = (sk_mqtt_write_state){.future = {.resolved = &broker->written, .remote = true, .expires = true},
                                   .from = from,
                                   .size = sizeof *write + command.size,
                                   .owed = order.owed,
                                   .retains = order.retains,
                                   .removes = order.removes};
    broker->merged.removing += order.removes;
    sk_list_push_back(&broker->writes, &write->link);
    broker->write_bytes += write->size;
    if (from) {
        from->references++;
        from->retaining += order.retains;
        write->before = from->last_write;
        if (write->before) write->before->after = write;
        from->last_write = write;
    }
    if (order.space && !order.space->closing && !broker->env->stopping)
        sk_engine_submit_future(sk_engine_of(order.space), &write->future, 2, sk_buffer_slice(&command));
    else sk_future_resolve(&write->future, sk_slice_text(SK_REPLY_SPACE_MOVED));
    sk_buffer_deinit(&command);
}

static void append_to_stream(sk_broker *broker, sk_mqtt_order order, const sk_mqtt_message *message, sk_slice key,
                             uint64_t length_max)
{
    uint8_t length[SK_NUMBER_SIZE_MAX];
    const sk_slice argv[] = {sk_slice_text("xadd"),   key,
                             sk_slice_text("maxlen"), {length, sk_number_format(length, (int64_t)length_max)},
                             sk_slice_text("*"),      sk_slice_text("topic"),
                             message->topic,          sk_slice_text("payload"),
                             message->payload};
    sk_mqtt_write(broker, order, sizeof argv / sizeof *argv, argv);
}

static void add_to_series(sk_broker *broker, sk_mqtt_order order, const sk_mqtt_message *message, sk_readings_link link)
{
    sk_readings readings;
    if (sk_readings_init(&readings, &link, message, sk_wall_look(broker->members).now_ms))
        sk_mqtt_write(broker, order, readings.argc, readings.argv);
    broker->counts.unread += !readings.is_whole;
    sk_readings_deinit(&readings);
}

void sk_mqtt_append(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                    sk_mqtt_route_name link, uint64_t number)
{
    if (link.kind != SK_MQTT_ROUTE_FOREIGN && link.kind != SK_MQTT_ROUTE_FOREIGN_SERIES) return;
    const sk_spaces *spaces = broker->engines->spaces;
    const sk_space_record *owner = sk_catalogue_owner(&spaces->cache.known, link.name);
    sk_mqtt_order order = {from, owner ? sk_spaces_find(spaces, owner->id) : broker->home, .owed = message->qos > 0};
    link.name = sk_text_after(link.name, owner ? owner->prefix.size : 0);
    if (link.kind == SK_MQTT_ROUTE_FOREIGN) append_to_stream(broker, order, message, link.name, number);
    else add_to_series(broker, order, message, sk_readings_link_of(link, number));
}

void sk_mqtt_append_linked(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                           sk_mqtt_routes routes)
{
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        if ((route->kind == SK_MQTT_ROUTE_FOREIGN || route->kind == SK_MQTT_ROUTE_FOREIGN_SERIES) &&
            sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(LINK, route->number), &row))
            sk_mqtt_append(broker, from, message, sk_mqtt_route_parse(row.bytes), row.meta);
    }
}

// Above the bound each connection still gets one message through at a time.
bool sk_mqtt_writes_are_full(const sk_mqtt_connection *connection)
{
    const sk_broker *broker = connection->broker;
    const sk_mqtt_write_state *last = connection->last_write;
    return last && (connection->references > broker->config->window || last->answers.size > broker->config->window ||
                    broker->write_bytes > broker->env->config.origin_bytes_max / 2);
}

// A write that can never succeed must not keep its publisher out for good. It is counted instead.
static void judge(sk_broker *broker, const sk_mqtt_write_state *write)
{
    const sk_buffer *reply = &write->future.reply;
    if (reply->size && (reply->data[0] == '+' || reply->data[0] == '$' || reply->data[0] == ':')) return;
    sk_slice text = sk_buffer_slice(reply);
    if (sk_readings_were_stored(text)) return;
    bool hopeless = sk_prefix_begins(sk_slice_text("*"), text) || sk_prefix_begins(sk_slice_text("-WRONGTYPE"), text) ||
                    sk_prefix_begins(sk_slice_text("-ERR"), text);
    bool full = sk_prefix_begins(sk_slice_text("-OOM"), text);
    if (write->removes) broker->merged.remove_at = broker->env->now + broker->env->config.request_timeout;
    else if (write->owed && write->from && !hopeless)
        sk_mqtt_close(write->from, full ? SK_MQTT_QUOTA_EXCEEDED : SK_MQTT_SERVER_BUSY,
                      full ? "a space that its message goes to is full"
                           : "a space that its message goes to takes no writes");
    else broker->counts.dropped++;
}

static void pass_answers_on(sk_mqtt_write_state *write)
{
    sk_mqtt_connection *from = write->from;
    sk_buffer *out = write->before ? &write->before->answers : from->client ? &from->client->out : NULL;
    if (out) sk_buffer_append_slice(out, sk_buffer_slice(&write->answers));
    if (from->client) sk_client_touch(from->client);
    if (write->before) write->before->after = write->after;
    if (write->after) write->after->before = write->before;
    else from->last_write = write->before;
    from->retaining -= write->retains;
    sk_mqtt_resume(from);
}

sk_mqtt_connection *sk_mqtt_writes_next(sk_broker *broker)
{
    sk_mqtt_connection *from = NULL;
    while (!from && !sk_list_empty(&broker->written)) {
        sk_mqtt_write_state *write = SK_CONTAINER(broker->written.next, sk_mqtt_write_state, future.link);
        sk_list_remove(&write->future.link);
        sk_list_remove(&write->link);
        broker->write_bytes -= write->size;
        broker->merged.removing -= write->removes;
        judge(broker, write);
        from = write->from;
        if (from) pass_answers_on(write);
        sk_buffer_deinit(&write->answers);
        sk_buffer_deinit(&write->future.reply);
        sk_free(write);
    }
    return from;
}

void sk_mqtt_writes_abandon(sk_broker *broker)
{
    sk_list_init(&broker->written);
    for (sk_list *at = broker->writes.next; at != &broker->writes; at = at->next)
        sk_list_push_back(&broker->written, &SK_CONTAINER(at, sk_mqtt_write_state, link)->future.link);
}
