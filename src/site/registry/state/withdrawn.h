// A device whose last announcement has been withdrawn may be back in a moment. Until it is retired, only that task
// remembers it. From level 5 on.
#ifndef SK_SITE_REGISTRY_STATE_WITHDRAWN_H
#define SK_SITE_REGISTRY_STATE_WITHDRAWN_H

#include "site/broker/state/table.h"

enum { SK_WITHDRAWN_GRACE_MS = 60 * 1000 }; // it decides outcomes

// On a grid, so that a device that comes and goes has few tasks.
static inline uint64_t sk_withdrawn_due_ms(const sk_keyspace *keyspace)
{
    return (keyspace->clock_ms / SK_WITHDRAWN_GRACE_MS + 2) * SK_WITHDRAWN_GRACE_MS;
}

static inline bool sk_device_is_withdrawn(const sk_keyspace *keyspace, sk_slice id)
{
    sk_mqtt_key task = {.row = SK_MQTT_ROW_AGENDA,
                        .count = 2,
                        .numbers = {sk_withdrawn_due_ms(keyspace), SK_MQTT_TASK_RETIRE},
                        .name = id};
    if (sk_mqtt_get(keyspace, &task, &(sk_value){0})) return true;
    task.numbers[0] -= SK_WITHDRAWN_GRACE_MS;
    return sk_mqtt_get(keyspace, &task, &(sk_value){0});
}

#endif
