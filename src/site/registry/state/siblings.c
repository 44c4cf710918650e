#include "site/registry/state/siblings.h"

#include "site/registry/state/motors.h"
#include "site/registry/state/wanted.h"

uint64_t sk_order_given_at_site_ms(const sk_device_order *order)
{
    return order->is_wished ? order->given_ms : order->started_ms;
}

static bool opens(const char *word)
{
    return sk_words_agree(word, "open") || sk_words_agree(word, "100");
}

// A motor's word and a position can name the same end.
static bool have_same_end(const char *word, const char *other)
{
    return (sk_word_closes(word) && sk_word_closes(other)) || (opens(word) && opens(other));
}

// A lamp that is held on can still be dimmed.
static bool opposes(const sk_device_output *output, const sk_wished_word *ruled, const char *word, bool is_motor)
{
    if ((output->is_overridden && !sk_word_is_active(ruled)) || !sk_word_opposes_cut_out(ruled, "")) return false;
    return is_motor ? !have_same_end(word, ruled->word) : sk_word_stops(ruled->word);
}

sk_siblings sk_siblings_of(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    const sk_keyspace *keyspace = change->keyspace;
    bool is_motor = sk_motor_is_one(change, id, key), is_part = sk_motor_is_part(change, id, key);
    sk_siblings all = {0};
    for (sk_slice other = {0}; (is_motor || is_part) && sk_motor_next_sibling(change, id, key, &other);) {
        sk_device_output output;
        sk_device_order order;
        sk_order_get(keyspace, id, other, &order);
        if (is_part && !order.is_wished && order.stopped_ms > all.stopped_ms) {
            all.stopped_ms = order.stopped_ms;
            all.stopped_lamp = is_motor || sk_order_is_under_way(&order) ? (sk_slice){0} : other;
        }
        if (is_motor && sk_order_given_at_site_ms(&order) > all.ordered_ms)
            all.ordered_ms = sk_order_given_at_site_ms(&order);
        if (!sk_output_get(keyspace, id, other, &output)) continue;
        all.is_repaired |= sk_output_is_repaired(keyspace, &output);
        sk_wanted wanted = sk_output_wanted(keyspace, id, other, &output);
        if (!opposes(&output, &wanted.ruled, word, is_motor)) continue;
        all.is_cut_out = true;
        if (wanted.ruled.severity > all.severity) all.severity = wanted.ruled.severity;
    }
    return all;
}

bool sk_siblings_hold_back(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_order *order)
{
    sk_device_output output;
    if (sk_motor_word_halts(change->keyspace, id, key, order->value)) return false;
    sk_siblings others = sk_siblings_of(change, id, key, order->value);
    if (others.is_repaired || !others.is_cut_out || !order->is_wished) return others.is_repaired;
    sk_output_get(change->keyspace, id, key, &output);
    uint64_t severity = sk_output_wanted(change->keyspace, id, key, &output).ruled.severity;
    return severity < others.severity || (severity == others.severity && !sk_motor_is_one(change, id, key)); // off wins
}

void sk_siblings_override(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    sk_buffer copy = {0};
    sk_device_output output;
    bool is_motor = sk_motor_is_one(change, id, key);
    for (sk_slice other = {0}; sk_motor_next_sibling(change, id, key, &other);) {
        sk_buffer_set(&copy, other);
        other = sk_buffer_slice(&copy);
        if (!sk_output_get(change->keyspace, id, other, &output) || !*output.ruled || output.is_overridden) continue;
        output.is_overridden = is_motor ? !have_same_end(word, output.ruled) : !sk_word_stops(word);
        sk_output_put(change, id, other, &output);
    }
    sk_buffer_deinit(&copy);
}
