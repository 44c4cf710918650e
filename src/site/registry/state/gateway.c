#include "site/registry/state/gateway.h"

// It is a name that the device has announced, in a group beside the devices' own.
#define GATEWAY_KEY(id) SK_DEVICE_IN(NAMED, sk_slice_text("via"), id)

sk_slice sk_gateway_of(const sk_keyspace *keyspace, sk_slice id, const sk_device *device)
{
    return sk_gateway_in(sk_device_table(keyspace), id, device);
}

sk_slice sk_gateway_in(const sk_tree *table, sk_slice id, const sk_device *device)
{
    sk_value row;
    if (device->fields[SK_DEVICE_VIA].size || !device->fields[SK_DEVICE_ADOPTED].size)
        return device->fields[SK_DEVICE_VIA];
    return sk_device_row_get_in(table, GATEWAY_KEY(id), &row) ? row.bytes : (sk_slice){0};
}

bool sk_gateway_is_via(const sk_keyspace *keyspace, sk_slice id)
{
    sk_buffer term = {0};
    sk_buffer_append_byte(&term, SK_TERM_VIA);
    sk_buffer_append_slice(&term, id);
    bool has = sk_device_row_count(keyspace, SK_DEVICE_GROUP(INDEX, sk_buffer_slice(&term))) > 0;
    sk_buffer_deinit(&term);
    return has;
}

bool sk_gateway_has_devices(const sk_keyspace *keyspace, sk_slice id)
{
    sk_value row;
    bool has = sk_gateway_is_via(keyspace, id);
    for (sk_slice other = {0}; !has && sk_device_row_after(keyspace, GATEWAY_KEY(other), &other, &row);)
        has = sk_slice_equal(row.bytes, id);
    return has;
}

void sk_gateway_announce(sk_keyspace *keyspace, sk_slice id, sk_slice gateway)
{
    if (gateway.size) sk_device_row_put(keyspace, GATEWAY_KEY(id), gateway, 0);
    else sk_device_row_remove(keyspace, GATEWAY_KEY(id));
}
