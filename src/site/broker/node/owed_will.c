#include "site/broker/node/owed_will.h"

#include "base/level.h"
#include "mqtt/topic.h"
#include "site/broker/node/link_space.h"

typedef struct will_links {
    size_t foreign, far_series;
} will_links;

static void count_link(const sk_broker *broker, sk_mqtt_route_name link, will_links *links)
{
    if (!sk_link_is_foreign(link.kind)) return;
    const sk_space *space = sk_mqtt_link_space(broker, link, &(size_t){0});
    bool is_near = space && (space->machine->mergeable || sk_space_leads(space));
    links->foreign++;
    links->far_series += sk_link_makes_series(link.kind) && !is_near;
}

static void count_in_table(sk_broker *broker, sk_slice topic, will_links *links)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, topic, &broker->routes, &broker->key);
    sk_value row;
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        if (sk_link_writes(route->kind) && sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(LINK, route->number), &row))
            count_link(broker, sk_mqtt_route_parse(row.bytes), links);
    }
}

static void count_in_copy(const sk_broker *broker, sk_slice topic, sk_slice copy, will_links *links)
{
    for (sk_reader reader = sk_reader_make(copy); !reader.bad && sk_reader_left(&reader);) {
        (void)sk_read_varint(&reader);
        sk_mqtt_route_name link = sk_mqtt_route_parse(sk_read_sized(&reader));
        if (sk_mqtt_filter_valid(link.filter) && sk_mqtt_matches(link.filter, topic)) count_link(broker, link, links);
    }
}

// Below level 6 the log would not ask whether the client is back.
bool sk_mqtt_will_is_owed(sk_broker *broker, sk_slice topic, const sk_slice *copy)
{
    will_links links = {0};
    if (broker->attachment.id || broker->env->level < SK_LEVEL_6) return false;
    if (copy) count_in_copy(broker, topic, *copy, &links);
    else count_in_table(broker, topic, &links);
    return links.foreign && links.far_series == links.foreign;
}
