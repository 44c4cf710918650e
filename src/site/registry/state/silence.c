#include "site/registry/state/silence.h"

uint64_t sk_saved_silence_ms(const sk_keyspace *keyspace, sk_slice id)
{
    sk_value row;
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(PRESENCE, id), &row) ? row.meta : 0;
}

void sk_silence_save(sk_mqtt_change *change, sk_slice id, uint64_t silence_ms)
{
    sk_value row;
    if (!sk_device_row_get(change->keyspace, SK_DEVICE_KEY(PRESENCE, id), &row) || row.meta == silence_ms ||
        sk_presence_of(change->keyspace, id).state != SK_PRESENCE_SLEEPING)
        return;
    sk_buffer presence = {0};
    sk_buffer_set(&presence, row.bytes);
    sk_device_row_put(change->keyspace, SK_DEVICE_KEY(PRESENCE, id), sk_buffer_slice(&presence), silence_ms);
    sk_buffer_deinit(&presence);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_DEVICE, .name = id));
}
