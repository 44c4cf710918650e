#include "site/registry/state/silence.h"

#include "site/registry/state/output_rows.h"
#include "site/registry/state/unheard.h"

uint64_t sk_saved_silence_ms(const sk_keyspace *keyspace, sk_slice id)
{
    sk_value row;
    return sk_device_row_get(keyspace, SK_DEVICE_KEY(PRESENCE, id), &row) ? row.meta : 0;
}

void sk_silence_save(sk_mqtt_change *change, sk_slice id, uint64_t silence_ms)
{
    sk_presence presence = sk_presence_of(change->keyspace, id);
    bool waits = presence.state == SK_PRESENCE_SLEEPING ||
                 (!presence.overruled && sk_device_is_told_sleeper(change->keyspace, id, change->totals.level));
    if (!waits || sk_saved_silence_ms(change->keyspace, id) == silence_ms) return;
    sk_presence_put_row(change->keyspace, id, presence, silence_ms);
    sk_mqtt_tell(change, SK_MQTT_RECORD(EVENT_DEVICE, .name = id));
}

// Without declared readings, nobody would know the signs of life of a device that stays online.
bool sk_device_silence_counts(const sk_keyspace *keyspace, sk_slice id, uint64_t level)
{
    enum sk_presence_state state = sk_presence_of(keyspace, id).state;
    return state == SK_PRESENCE_SLEEPING ||
           (state == SK_PRESENCE_ONLINE && sk_device_is_told_sleeper(keyspace, id, level) &&
            sk_device_has_feed(keyspace, id));
}

static void overrule(sk_keyspace *keyspace, sk_slice id, enum sk_presence_state told)
{
    sk_presence presence = sk_presence_of(keyspace, id);
    presence.overruled = told;
    sk_presence_put_row(keyspace, id, presence, 0);
}

void sk_device_silence_expire(sk_mqtt_change *change, sk_slice id)
{
    enum sk_presence_state told = sk_presence_of(change->keyspace, id).state;
    if (!sk_device_silence_counts(change->keyspace, id, change->totals.level)) return;
    sk_presence_set(change, id, SK_PRESENCE_LOST, 0);
    if (sk_device_is_told_sleeper(change->keyspace, id, change->totals.level)) overrule(change->keyspace, id, told);
}

void sk_device_silence_end(sk_mqtt_change *change, sk_slice id)
{
    sk_presence presence = sk_presence_of(change->keyspace, id);
    sk_presence_put_row(change->keyspace, id, presence, 0);
    if (presence.overruled) sk_presence_set(change, id, presence.overruled, 0);
}

void sk_presence_tell(sk_mqtt_change *change, sk_slice id, enum sk_presence_state state)
{
    enum sk_presence_state told = sk_presence_of(change->keyspace, id).overruled;
    if (!told || !sk_device_is_told_sleeper(change->keyspace, id, change->totals.level)) {
        sk_presence_set(change, id, state, 0);
        return;
    }
    overrule(change->keyspace, id, state);
    if (state != told) sk_outputs_wake(change, id); // commands go by what is told (sk_switch_is_away)
}
