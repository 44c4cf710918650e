#include "site/registry/state/siblings.h"

#include "site/registry/state/motors.h"
#include "site/registry/state/wanted.h"

uint64_t sk_order_given_at_site_ms(const sk_device_order *order)
{
    return order->is_wished ? order->given_ms : order->started_ms;
}

// A lamp that is held on can still be dimmed.
sk_siblings sk_siblings_of(const sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    const sk_keyspace *keyspace = change->keyspace;
    bool is_motor = sk_motor_is_one(change, id, key), is_part = sk_motor_is_part(change, id, key);
    sk_siblings all = {0};
    for (sk_slice other = {0}; (is_motor || is_part) && sk_motor_next_sibling(change, id, key, &other);) {
        sk_device_output output;
        sk_device_order order;
        sk_order_get(keyspace, id, other, &order);
        if (is_part && order.stopped_ms > all.stopped_ms) all.stopped_ms = order.stopped_ms;
        if (is_motor && sk_order_given_at_site_ms(&order) > all.ordered_ms)
            all.ordered_ms = sk_order_given_at_site_ms(&order);
        if (!sk_output_get(keyspace, id, other, &output)) continue;
        all.is_repaired |= sk_output_is_repaired(keyspace, &output);
        sk_wanted wanted = sk_output_wanted(keyspace, id, other, &output);
        if (*output.person || !sk_word_opposes_cut_out(&wanted.ruled, "") || !(is_motor || sk_word_stops(wanted.word)))
            continue;
        all.is_cut_out = true;
        if (wanted.ruled.severity > all.severity) all.severity = wanted.ruled.severity;
    }
    return all;
}

bool sk_siblings_hold_back(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_order *order)
{
    sk_device_output output;
    if (sk_motor_word_halts(change->keyspace, id, key, order->value)) return false;
    sk_siblings others = sk_siblings_of(change, id, key);
    if (others.is_repaired || !others.is_cut_out || !order->is_wished) return others.is_repaired;
    sk_output_get(change->keyspace, id, key, &output);
    return sk_output_wanted(change->keyspace, id, key, &output).ruled.severity < others.severity;
}
