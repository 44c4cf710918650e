#include "site/registry/state/output_outages.h"

#include "base/numbers.h"
#include "site/registry/state/wanted.h"

// U6 of outputs.h: marks the device's wishes that rest on readings as outdated.
static void outdate_wishes(sk_keyspace *keyspace, sk_slice id)
{
    sk_buffer name = {0}, json = {0};
    sk_wish wish;
    uint64_t since_ms;
    for (sk_slice rule = {0}; sk_wish_after(keyspace, id, &rule, &wish, &since_ms); rule = sk_buffer_slice(&name)) {
        sk_buffer_set(&name, rule);
        if (!wish.has_inputs || wish.is_outdated) continue;
        wish.is_outdated = true;
        sk_buffer_clear(&json);
        sk_wish_write(&json, &wish);
        sk_wish_put(keyspace, id, sk_buffer_slice(&name), sk_buffer_slice(&json), since_ms);
    }
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&json);
}

// In doubt, what a person has started for a time ends, and what a person has stopped stays so.
static void amend_for_outage(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                             const void *cause)
{
    const sk_outage *outage = cause;
    // The device has probably lost power too, and switching it back after that is no fight with anybody.
    if (outage->kind != SK_OUTAGE_CONFIRMED) {
        output->write_backs = sk_minus(output->write_backs, 1);
        output->returned_ms = change->keyspace->clock_ms;
    }
    if (sk_outage_may_outdate(outage)) {
        outdate_wishes(change->keyspace, id);
        output->is_vouched_for = false;
    }
    if (!output->person_ends_ms || output->person_began_ms >= outage->back_clock_ms) return;
    uint64_t began_ms = output->person_began_ms, *ends_ms = &output->person_ends_ms;
    if (sk_word_stops(output->person)) *ends_ms = sk_outage_late_deadline(outage, began_ms, *ends_ms);
    else if (outage->kind == SK_OUTAGE_GUESSED) *ends_ms = began_ms + 1;
    else *ends_ms = sk_outage_deadline(outage, began_ms, *ends_ms);
}

void sk_outputs_follow_outage(sk_mqtt_change *change, const sk_outage *outage)
{
    sk_outputs_amend(change, amend_for_outage, outage);
}
