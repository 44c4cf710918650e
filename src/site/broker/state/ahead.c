#include "site/broker/state/ahead.h"

// Finds the run's first range that ends at `number` or later.
static bool find_range(const sk_keyspace *keyspace, uint64_t run, uint64_t number, sk_mqtt_scan *out)
{
    return sk_mqtt_first(out, keyspace, SK_MQTT_KEY2(AHEAD, run, number), 1);
}

bool sk_mqtt_ahead_has(const sk_keyspace *keyspace, uint64_t run, uint64_t number)
{
    sk_mqtt_scan range;
    return find_range(keyspace, run, number, &range) && range.value.meta <= number;
}

void sk_mqtt_ahead_add(sk_mqtt_change *change, uint64_t run, uint64_t first, uint64_t last)
{
    for (sk_mqtt_scan range; find_range(change->keyspace, run, first - 1, &range) && range.value.meta - 1 <= last;) {
        if (range.value.meta < first) first = range.value.meta;
        if (range.number > last) last = range.number;
        sk_mqtt_remove(change, SK_MQTT_KEY2(AHEAD, run, range.number));
    }
    sk_mqtt_put(change, SK_MQTT_KEY2(AHEAD, run, last), (sk_slice){0}, first);
}

void sk_mqtt_ahead_forget(sk_mqtt_change *change, uint64_t run, uint64_t through)
{
    for (sk_mqtt_scan range; find_range(change->keyspace, run, 0, &range) && range.number <= through;)
        sk_mqtt_remove(change, SK_MQTT_KEY2(AHEAD, run, range.number));
}
