#include "site/broker/state/link_maker.h"

#include <inttypes.h>

#include "base/words.h"
#include "resp/number.h"

void sk_link_filter_append(sk_buffer *out, sk_slice filter, uint32_t user)
{
    sk_buffer_append_slice(out, filter);
    sk_buffer_append_byte(out, 0);
    sk_buffer_printf(out, "%" PRIu32, user);
}

sk_slice sk_link_filter_split(sk_slice word, uint32_t *user)
{
    sk_slice digits = word, filter;
    int64_t id;
    bool is_named = sk_text_next(&digits, 0, &filter) && sk_number_parse(digits, &id) && id > 0 && id <= UINT32_MAX;
    *user = is_named ? (uint32_t)id : 0;
    return is_named ? filter : word;
}

void sk_link_maker_write(sk_buffer *out, sk_link_maker maker)
{
    sk_write_u8(out, maker.is_stopped);
    sk_write_varint(out, maker.user);
}

sk_link_maker sk_link_maker_read(sk_slice bytes)
{
    if (!bytes.size) return (sk_link_maker){0};
    sk_reader in = sk_reader_make(bytes);
    bool is_stopped = sk_read_u8(&in) != 0;
    return (sk_link_maker){(uint32_t)sk_read_varint(&in), is_stopped};
}

static bool find_route(const sk_keyspace *keyspace, sk_mqtt_route_name link, sk_buffer *name, sk_value *row)
{
    link.name = sk_link_target(link);
    return sk_mqtt_get(keyspace, SK_MQTT_NAME(ROUTE, sk_mqtt_route_spell(name, &link)), row);
}

sk_link_maker sk_link_maker_of(const sk_keyspace *keyspace, sk_mqtt_route_name link)
{
    sk_buffer name = {0};
    sk_value row;
    bool found = find_route(keyspace, link, &name, &row);
    sk_buffer_deinit(&name);
    return found ? sk_link_maker_read(row.bytes) : (sk_link_maker){0};
}

void sk_link_maker_set(sk_mqtt_change *change, sk_mqtt_route_name link, sk_link_maker maker)
{
    sk_buffer name = {0}, bytes = {0};
    sk_value row;
    if (maker.user) sk_link_maker_write(&bytes, maker);
    if (find_route(change->keyspace, link, &name, &row) && !sk_slice_equal(row.bytes, sk_buffer_slice(&bytes))) {
        sk_mqtt_put(change, SK_MQTT_NAME(ROUTE, sk_buffer_slice(&name)), sk_buffer_slice(&bytes), row.meta);
        sk_buffer_clear(&change->routes.topic);
        change->totals.routes_version++;
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&bytes);
}

void sk_link_maker_judge(sk_mqtt_change *change, uint64_t number, sk_link_maker verdict)
{
    sk_value row;
    if (!sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(LINK, number), &row)) return;
    sk_mqtt_route_name link = sk_mqtt_route_parse(row.bytes);
    if (sk_link_maker_of(change->keyspace, link).user == verdict.user) sk_link_maker_set(change, link, verdict);
}
