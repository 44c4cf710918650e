// What the node's texts for people call a device. The shell asks over the network, in kit/device_names.h.
#ifndef SK_SITE_REGISTRY_STATE_CALLED_H
#define SK_SITE_REGISTRY_STATE_CALLED_H

#include "site/registry/state/table.h"

// Its name, which is borrowed from the table, or else `id`.
static inline sk_slice sk_device_called_in(const sk_keyspace *keyspace, sk_slice id)
{
    sk_device device;
    bool has_name = sk_device_get(keyspace, id, &device) && device.fields[SK_DEVICE_NAME].size;
    return has_name ? device.fields[SK_DEVICE_NAME] : id;
}

#endif
