#include "site/broker/node/refused_readings.h"

#include "base/level.h"
#include "redis/request.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/cost.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/link_space.h"
#include "site/broker/state/link_write.h"
#include "site/broker/state/readers.h"
#include "site/broker/state/readings.h"
#include "site/series/format/account.h"
#include "site/series/state/record.h"

bool sk_mqtt_series_is_starved(const sk_broker *broker, const sk_refused_series *refused, const sk_keyspace **copy,
                               sk_series *series)
{
    const sk_space *space = sk_spaces_find(broker->engines->spaces, refused->space);
    *copy = space && !space->closing ? sk_mqtt_link_copy(space) : NULL;
    if (!*copy) return false;
    sk_series_store store = sk_series_store_of(*copy);
    return sk_series_get(&store, refused->key, series) && sk_series_newest_time(series->branch) <= refused->since_ms &&
           !sk_refused_series_is_allowed_again(broker->keyspace, refused);
}

// The write that the link would have made names the series.
static void follow_link(sk_broker *broker, sk_refused_series *refused, sk_slice payload, const sk_value *row)
{
    sk_wall wall = sk_wall_look(broker->members);
    sk_link_write write = {.link = sk_mqtt_route_parse(row->bytes),
                           .bound = row->meta,
                           .topic = refused->topic,
                           .payload = payload,
                           .time_ms = wall.now_ms,
                           .timing.step_ms = 1,
                           .level = broker->env->level,
                           .home = broker->keyspace,
                           .present = sk_mqtt_link_present(broker, wall)};
    const sk_space *space = sk_mqtt_link_space(broker, write.link, &write.prefix_size);
    write.keyspace = sk_mqtt_link_copy(space);
    if (!write.keyspace) return;
    broker->budget.incurred += sk_readings_work(payload) * SK_MQTT_STEPS_OF_UNIT;
    sk_buffer command = {0}, room = {0};
    (void)sk_link_write_make(&write, &command);
    if (command.size) {
        sk_request_read read;
        sk_request_read_begin(&read, sk_buffer_slice(&command));
        refused->space = space->id;
        for (sk_key key = {0}; sk_request_next_key(&read.request, &key);) {
            refused->key = read.argv[key.at];
            if (!sk_mqtt_series_is_starved(broker, refused, &(const sk_keyspace *){0}, &(sk_series){0}) ||
                !sk_refused_series_is_news(broker->keyspace, refused))
                continue;
            sk_mqtt_record step = sk_refused_series_step(refused, &room);
            sk_mqtt_log_add(broker, &step);
        }
        sk_request_read_end(&read);
    }
    sk_buffer_deinit(&command);
    sk_buffer_deinit(&room);
}

void sk_mqtt_note_refused_readings(sk_mqtt_connection *connection, const sk_mqtt_message *message)
{
    sk_broker *broker = connection->broker;
    if (broker->env->level < SK_LEVEL_6 || !broker->link_count || !broker->attachment.id ||
        broker->attachment.leaving || sk_mqtt_lane_is_full(broker, &broker->log))
        return;
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    uint32_t user = connection->client->caller.user;
    sk_slice user_name = sk_mqtt_user_name(broker->keyspace, user);
    sk_refused_series refused = {.holder = connection->credential
                                               ? sk_account_make(room, SK_ACCOUNT_DEVICE, connection->id)
                                               : sk_account_make(room, SK_ACCOUNT_LOGIN, user_name),
                                 .client_id = connection->id,
                                 .name = sk_mqtt_caller(connection).name,
                                 .user = user,
                                 .topic = message->topic};
    refused.since_ms = sk_former_right_since(broker->keyspace, &refused, user_name);
    if (!refused.since_ms) return;
    sk_mqtt_routes routes = sk_mqtt_routes_recall(broker->keyspace, message->topic, &broker->last_routes);
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        if (sk_link_makes_series(routes.list[i].kind) &&
            sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(LINK, routes.list[i].number), &row))
            follow_link(broker, &refused, message->payload, &row);
    }
}
