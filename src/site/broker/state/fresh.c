#include "site/broker/state/fresh.h"

#include "base/numbers.h"

enum { FRESH_MAX = 16 * 1024, MESSAGES_A_UNIT = 4 }; // messages, and work; these decide outcomes

uint64_t sk_mqtt_first_fresh(sk_keyspace *keyspace)
{
    uint64_t stored = sk_mqtt_count(keyspace, SK_MQTT_KEY(MESSAGE));
    uint64_t end = sk_mqtt_rank(keyspace, SK_MQTT_KEY(MESSAGE)) + stored;
    uint64_t first = UINT64_MAX, bytes = 0, count = 0;
    sk_slice key;
    sk_value message, references;
    for (; count < sk_min(stored, FRESH_MAX); count++) {
        if (!sk_tree_at(sk_mqtt_table(keyspace), end - 1 - count, &key, &message) || key.size != 1 + 8) break;
        uint64_t sequence = sk_mqtt_key_number(key.data + 1);
        if (!sk_mqtt_get(keyspace, SK_MQTT_KEY1(REFERENCES, sequence), &references)) references.meta = 1;
        bytes += message.bytes.size + (1 + references.meta) * SK_MQTT_ROW_BYTES;
        if (bytes > sk_mqtt_bytes_max(keyspace) / 4) break;
        first = sequence;
    }
    keyspace->machine.work += count / MESSAGES_A_UNIT;
    return first;
}

static bool is_connected(sk_keyspace *keyspace, sk_slice id)
{
    sk_mqtt_session session;
    keyspace->machine.work++;
    return sk_mqtt_session_get(keyspace, id, &session) && session.attachment;
}

bool sk_mqtt_queue_is_attended(sk_keyspace *keyspace, uint64_t queue)
{
    for (sk_mqtt_scan holder = sk_mqtt_rows(keyspace, SK_MQTT_KEY1(HOLDER, queue), 1); sk_mqtt_scan_next(&holder);) {
        if (is_connected(keyspace, holder.value.bytes)) return true;
    }
    // A session's own queue has the session's number. Only the rows of the queues that it holds have its id.
    sk_value held;
    for (sk_mqtt_scan filter = sk_mqtt_filters_of(keyspace, queue); sk_mqtt_scan_next(&filter);
         keyspace->machine.work++) {
        if (sk_mqtt_get(keyspace, SK_MQTT_KEY2(HOLDER, filter.value.meta, queue), &held))
            return is_connected(keyspace, held.bytes);
    }
    return false;
}
