#include "site/broker/state/entity_link.h"

#include "site/series/format/text.h"

static sk_mqtt_route_name own_route(void)
{
    return (sk_mqtt_route_name){SK_MQTT_ROUTE_SERIES, .filter = sk_slice_text(SK_READINGS_OF_DEVICES)};
}

// No link can have this name.
static sk_mqtt_route_name route_of(sk_slice topic)
{
    return (sk_mqtt_route_name){SK_MQTT_ROUTE_SERIES, topic, sk_slice_text("{}")};
}

bool sk_link_is_of_entities(sk_mqtt_route_name link)
{
    return link.kind == SK_MQTT_ROUTE_SERIES && sk_slice_equal(link.filter, sk_slice_text(SK_READINGS_OF_DEVICES));
}

uint64_t sk_entity_link_get(const sk_keyspace *keyspace, sk_value *row)
{
    sk_buffer name = {0};
    sk_mqtt_route_name link = own_route();
    uint64_t number =
        sk_mqtt_get(keyspace, SK_MQTT_NAME(ROUTE, sk_mqtt_route_spell(&name, &link)), row) ? row->meta : 0;
    sk_buffer_deinit(&name);
    return sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, number), row) ? number : 0;
}

static uint64_t make_link(sk_mqtt_change *change)
{
    static const uint8_t no_options[3] = {0}; // link_options.h
    sk_mqtt_route_name link = own_route();
    uint64_t number = sk_mqtt_route_add(change, &link);
    link.name = sk_slice_make(no_options, sizeof no_options);
    sk_mqtt_put(change, SK_MQTT_KEY1(LINK, number), sk_mqtt_route_spell(&change->value, &link), 0);
    return number;
}

void sk_entity_link_add_topic(sk_mqtt_change *change, sk_slice topic)
{
    uint64_t number = sk_entity_link_get(change->keyspace, &(sk_value){0});
    sk_mqtt_route_name route = route_of(topic);
    sk_mqtt_route_add_to(change, &route, number ? number : make_link(change));
}

void sk_entity_link_remove_topic(sk_mqtt_change *change, sk_slice topic)
{
    sk_mqtt_route_name route = route_of(topic);
    sk_mqtt_route_remove(change, &route);
}
