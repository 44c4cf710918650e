// Which id a piece of hardware has. DEVICE REPLACE (replacement.c) changes that, from level 6 on.
//
// Series, rules and pins name a device by its id, and an announcement names hardware. The two are the same until a
// replacement, which exchanges the ids of two pieces of hardware. So no key changes, and the old hardware cannot write
// into the history that it has handed over, even if it comes back.
#ifndef SK_SITE_REGISTRY_STATE_HARDWARE_H
#define SK_SITE_REGISTRY_STATE_HARDWARE_H

#include "site/registry/state/table.h"

// A further row of table.h. Its name is what hardware announces, and its bytes are the id that it has instead.
// Its number is 1 if the name, as an id, is *spare*: a replacement has left it to the old hardware.
#define SK_DEVICE_ROW_HARDWARE ((enum sk_device_row)'i')

static inline bool sk_hardware_is_spare(const sk_keyspace *keyspace, sk_slice id)
{
    sk_value row;
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(HARDWARE, id), &row) && row.meta;
}

// Replaces an announced id with the one that this hardware has been given. False: it has no other.
static inline bool sk_hardware_identify(const sk_keyspace *keyspace, sk_buffer *id)
{
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_KEY(HARDWARE, sk_buffer_slice(id)), &row)) return false;
    sk_buffer_set(id, row.bytes);
    return true;
}

#endif
