#include "site/registry/state/departures.h"

#include "base/level.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/withdrawn.h"
#include "site/registry/state/zigbee2mqtt.h"

enum { SEARCHED_PER_UNIT = 4096 };

bool sk_departure_hear(sk_mqtt_change *change, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    if (change->totals.level < SK_LEVEL_6 || sk_availability_has_repeated(keyspace, id)) return false;
    sk_value named = {0};
    (void)sk_device_row_get(keyspace, SK_DEVICE_KEY(NAMED, id), &named);
    if (named.meta && keyspace->clock_ms < named.meta + SK_WITHDRAWN_GRACE_MS) return false;
    uint64_t searched = 0;
    bool is_lost = sk_zigbee_is_unlisted(keyspace, id, &searched);
    keyspace->machine.work += searched / SEARCHED_PER_UNIT;
    if (is_lost) return true;
    sk_buffer name = {0};
    sk_buffer_set(&name, named.bytes);
    sk_device_row_put(keyspace, SK_DEVICE_KEY(NAMED, id), sk_buffer_slice(&name), keyspace->clock_ms + 1);
    sk_buffer_deinit(&name);
    return false;
}
