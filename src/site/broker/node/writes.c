#include "site/broker/node/writes.h"

#include "base/alloc.h"
#include "base/level.h"
#include "node/members/wall.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/refusal.h"

void sk_mqtt_note_arrival(sk_broker *broker, sk_mqtt_message *message)
{
    if (broker->env->level < SK_LEVEL_4 || message->arrived_ms) return;
    uint64_t now_ms = sk_wall_look(broker->members).now_ms;
    message->arrived_ms = now_ms ? now_ms : 1;
    // A detached node may use a copy of the links, which lacks their numbers. It then says that it has heard of all
    // links.
    message->heard = broker->attachment.id ? broker->totals.sequence : INT64_MAX;
}

void *sk_mqtt_write_begin(sk_broker *broker, sk_mqtt_write_spec spec, size_t size)
{
    sk_mqtt_connection *from = spec.from;
    sk_mqtt_write_state *write = sk_alloc_zeroed(size);
    *write = (sk_mqtt_write_state){.future = {.resolved = &broker->writes.resolved, .remote = true, .expires = true},
                                   .from = from,
                                   .size = size,
                                   .needs_ack = spec.needs_ack,
                                   .retains = spec.retains,
                                   .removes = spec.removes,
                                   .linked = spec.linked,
                                   .unawaited = spec.unawaited,
                                   .subscribes = spec.subscribes};
    broker->spool.removing += spec.removes;
    sk_list_push_back(&broker->writes.all, &write->link);
    broker->writes.bytes += size;
    if (from) from->references++;
    if (from && !spec.unawaited) {
        from->retaining += spec.retains;
        write->before = from->last_write;
        if (write->before) write->before->after = write;
        from->last_write = write;
    }
    return write;
}

void sk_mqtt_write(sk_broker *broker, sk_mqtt_write_spec spec, size_t argc, const sk_slice *argv)
{
    sk_buffer command = {0};
    sk_command_encode(&command, argc, argv);
    sk_mqtt_write_state *write = sk_mqtt_write_begin(broker, spec, sizeof *write);
    write->size += command.size;
    broker->writes.bytes += command.size;
    if (spec.space && !spec.space->closing && !broker->env->stopping)
        sk_engine_submit_future(sk_engine_of(spec.space), &write->future, 2, sk_buffer_slice(&command));
    else sk_future_resolve(&write->future, sk_slice_text(SK_REPLY_SPACE_MOVED));
    sk_buffer_deinit(&command);
}

// Above the bound each connection still gets one message through at a time.
bool sk_mqtt_writes_are_full(const sk_mqtt_connection *connection)
{
    const sk_broker *broker = connection->broker;
    const sk_mqtt_write_state *last = connection->last_write;
    return last && (connection->references > broker->config->window || last->answers.size > broker->config->window ||
                    broker->writes.bytes > broker->env->config.origin_bytes_max / 2);
}

void sk_mqtt_close_for_obstacle(sk_mqtt_connection *connection, sk_slice topic, enum sk_link_outcome obstacle)
{
    if (!connection->client) return;
    bool full = obstacle == SK_LINK_FULL, wrong_type = obstacle == SK_LINK_WRONG_TYPE;
    sk_mqtt_refused(connection, SK_MQTT_ACT_MESSAGE, topic,
                    full         ? "a space that its message goes to is full"
                    : wrong_type ? "a key that its topic is linked to has the wrong type"
                                 : "a space that its message goes to takes no writes");
    sk_mqtt_close(connection,
                  full         ? SK_MQTT_QUOTA_EXCEEDED
                  : wrong_type ? SK_MQTT_IMPLEMENTATION_SPECIFIC
                               : SK_MQTT_SERVER_BUSY,
                  NULL);
}

// A message that no space would ever take must not keep its publisher out for good. It is counted instead.
static void judge(sk_broker *broker, const sk_mqtt_write_state *write)
{
    enum sk_link_outcome outcome = sk_link_outcome_of(sk_buffer_slice(&write->future.reply));
    if (outcome == SK_LINK_WRITTEN) return;
    if (write->subscribes) {
        if (!write->from || outcome == SK_LINK_FULL) return;
        write->from->change_failed = true;
        if (write->needs_ack) sk_mqtt_close(write->from, SK_MQTT_SERVER_BUSY, "its subscription cannot be stored");
        return;
    }
    bool hopeless = outcome == SK_LINK_REFUSED || (outcome == SK_LINK_WRONG_TYPE && !write->linked);
    if (write->removes) broker->spool.remove_at = broker->env->now + broker->env->config.request_timeout;
    else if (write->needs_ack && write->from && !hopeless)
        sk_mqtt_close_for_obstacle(write->from, (sk_slice){0}, outcome);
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
}

sk_mqtt_connection *sk_mqtt_writes_next(sk_broker *broker)
{
    sk_mqtt_connection *from = NULL;
    while (!from && !sk_list_empty(&broker->writes.resolved)) {
        sk_mqtt_write_state *write = SK_CONTAINER(broker->writes.resolved.next, sk_mqtt_write_state, future.link);
        sk_list_remove(&write->future.link);
        sk_list_remove(&write->link);
        broker->writes.bytes -= write->size;
        broker->spool.removing -= write->removes;
        judge(broker, write);
        from = write->from;
        if (from && !write->unawaited) pass_answers_on(write);
        if (from) sk_mqtt_resume(from);
        sk_buffer_deinit(&write->answers);
        sk_buffer_deinit(&write->future.reply);
        sk_free(write);
    }
    return from;
}

void sk_mqtt_writes_abandon(sk_broker *broker)
{
    sk_list_init(&broker->writes.resolved);
    for (sk_list *at = broker->writes.all.next; at != &broker->writes.all; at = at->next)
        sk_list_push_back(&broker->writes.resolved, &SK_CONTAINER(at, sk_mqtt_write_state, link)->future.link);
}
