#include "site/registry/state/precedence.h"

#include "base/json_read.h"
#include "base/level.h"
#include "base/numbers.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/motors.h"
#include "site/registry/state/siblings.h"
#include "site/registry/state/twin.h"
#include "site/registry/state/wanted.h"

// The time of a latch or of a repair is not known.
static bool is_newer(const sk_keyspace *keyspace, sk_giving giving, uint64_t than_ms)
{
    return giving.waited_ms && than_ms > SK_STOPPED_LONG_AGO_MS && than_ms + giving.waited_ms < keyspace->clock_ms;
}

// Whether a person, a rule or the device's own button may have decided otherwise since a late order was sent. Without an
// age that is asked only for a motor, since one order at the site would keep every later set-point out.
static bool is_overtaken(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, sk_giving giving,
                         const sk_device_order *order, sk_siblings others)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (!giving.waited_ms && !sk_motor_is_one(change, id, key)) return false;
    if (order->given_ms == keyspace->clock_ms && sk_words_agree(word, order->value)) return false; // it has been taken
    uint64_t ordered_ms = sk_words_agree(word, order->value) ? 0 : sk_order_given_at_site_ms(order);
    if (others.ordered_ms > order->given_ms) ordered_ms = others.ordered_ms;
    if (ordered_ms && !is_newer(keyspace, giving, ordered_ms)) return true;
    uint64_t sent_ms = sk_minus(keyspace->clock_ms, giving.waited_ms);
    return giving.waited_ms && !sk_order_is_under_way(order) && sk_entity_has_changed(change, id, key, sent_ms) &&
           !sk_actuator_report_of(change, id, key, word).shows &&
           !(*order->value && sk_actuator_report_of(change, id, key, order->value).shows);
}

// A person's stop stands, or another has yet to reach the device. A machine's null would withdraw it.
static bool has_others_stop(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_device_output *output)
{
    sk_device_order order;
    sk_order_get(keyspace, id, key, &order);
    if (sk_word_stops(order.value) && order.stopped_ms > SK_STOPPED_LONG_AGO_MS) return true;
    if (sk_word_stops(output->person)) return !output->is_automatic;
    return (output->is_owed && sk_word_stops(output->ruled)) ||
           (sk_word_stops(order.value) && sk_order_is_under_way(&order));
}

enum sk_order_verdict sk_precedence_of(const sk_mqtt_change *change, sk_slice id, sk_slice key,
                                       const sk_device_output *output, const char *word, sk_giving giving)
{
    const sk_keyspace *keyspace = change->keyspace;
    bool stops = sk_word_stops(word), resumes = !giving.for_ms, has_time = giving.for_ms != SK_OUTPUT_UNTIL_CHANGE;
    bool is_timed = sk_output_is_timed(keyspace, output), halts = sk_motor_word_halts(keyspace, id, key, word);
    if (sk_output_is_repaired(keyspace, output) && !halts && !sk_words_agree(word, output->person) && !resumes)
        return giving.giver == SK_GIVER_PERSON ? SK_VERDICT_REFUSED : SK_VERDICT_MISSED;
    if (giving.giver == SK_GIVER_PERSON) return SK_VERDICT_TAKEN;
    bool changes_own = is_timed && has_time && output->is_automatic;
    bool outlasts = is_timed && giving.for_ms > output->person_ends_ms - keyspace->clock_ms;
    if ((resumes || (is_timed && !stops)) && !changes_own) return outlasts ? SK_VERDICT_MISSED : SK_VERDICT_LEFT_OUT;
    sk_wanted wanted = sk_output_wanted(keyspace, id, key, output);
    if (sk_word_opposes_cut_out(&wanted.ruled, word)) // a cut-out that holds has its own alarm
        return giving.is_late && !stops && !sk_word_is_active(&wanted.ruled) ? SK_VERDICT_MISSED : SK_VERDICT_LEFT_OUT;
    if (halts) return SK_VERDICT_TAKEN;
    if (sk_words_agree(word, SK_WORD_NULL))
        return !changes_own && has_others_stop(keyspace, id, key, output) ? SK_VERDICT_MISSED : SK_VERDICT_TAKEN;
    sk_siblings others = sk_siblings_of(change, id, key, word);
    if (others.is_cut_out) return SK_VERDICT_LEFT_OUT;
    sk_device_order order;
    sk_order_get(keyspace, id, key, &order);
    bool repeats = giving.giver == SK_GIVER_PROGRAM && output->repeats_until_ms > keyspace->clock_ms &&
                   output->repeats_closing == stops;
    bool is_vetoed = output->is_vetoed;
    if (sk_motor_is_part(change, id, key)) { // only the other entity's order shows whether its stop still stands
        bool is_lit = others.stopped_lamp.size && sk_actuator_report_of(change, id, others.stopped_lamp, "on").shows;
        if (others.stopped_ms > order.given_ms && !is_lit) order.stopped_ms = others.stopped_ms;
        is_vetoed = order.stopped_ms > SK_STOPPED_LONG_AGO_MS;
    }
    // A bridge's subscription brings once more what its queue has just brought.
    if (giving.is_replay && order.state <= SK_ORDER_WRITING && *order.value && sk_words_agree(word, order.value))
        return SK_VERDICT_LEFT_OUT;
    // A program's start may only repeat one from before the stop, however new the message is.
    bool follows_stop = giving.giver != SK_GIVER_PROGRAM && is_newer(keyspace, giving, order.stopped_ms);
    bool is_latched = wanted.ruled.is_cut_out && !sk_words_agree(word, wanted.ruled.word);
    bool is_stopped = (order.stopped_ms && !follows_stop) || is_latched;
    bool may_be_older = giving.is_replay ||
                        (giving.is_late && (is_stopped || is_overtaken(change, id, key, word, giving, &order, others)));
    return (repeats && (is_vetoed || is_latched)) || may_be_older ? SK_VERDICT_MISSED : SK_VERDICT_TAKEN;
}

bool sk_precedence_doubts_stop(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_output *output,
                               const char *word, sk_giving giving)
{
    const sk_keyspace *keyspace = change->keyspace;
    if (!giving.is_late || !sk_motor_word_halts(keyspace, id, key, word)) return false;
    if (output->missed_is_late && sk_words_agree(word, output->missed)) return true; // it settles no doubt
    sk_device_order order;
    sk_order_get(keyspace, id, key, &order);
    sk_wanted wanted = sk_output_wanted(keyspace, id, key, output);
    if (sk_motor_word_halts(keyspace, id, key, wanted.word)) return false;
    if (!*output->person && *wanted.word && !sk_words_agree(wanted.word, SK_WORD_NULL))
        return !is_newer(keyspace, giving, wanted.ruled.since_ms);
    sk_switch_report report = sk_actuator_report_of(change, id, key, word);
    if (report.shows) return false;
    if (order.started_ms) return !is_newer(keyspace, giving, order.started_ms);
    // It was started at the device or over a bridge, unless the same stop is still on its way.
    return giving.is_replay && report.mark && order.given_ms == keyspace->clock_ms && order.writes <= 1;
}

const char *sk_precedence_sift(const sk_mqtt_change *change, sk_slice id, sk_slice *patch, sk_giving giving,
                               sk_buffer *room)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_slice rest;
    // A machine also yields to the order of a switch that has no row as an output.
    bool may_yield = giving.is_late || (giving.giver != SK_GIVER_PERSON && change->totals.level >= SK_LEVEL_6);
    if (!sk_device_is_word(id) || (!may_yield && !sk_device_row_count(keyspace, SK_DEVICE_GROUP(OUTPUT, id))) ||
        patch->size > SK_TWIN_SIZE_MAX || !sk_json_read(*patch, &rest) || sk_json_type_of(rest) != SK_JSON_OBJECT)
        return NULL;
    sk_buffer key_room = {0};
    bool is_cut = false, is_refused = false;
    sk_buffer_set(room, sk_slice_text("{"));
    for (sk_slice name, value; sk_json_next(&rest, &name, &value);) {
        sk_slice key = sk_actuator_key(name, &key_room);
        sk_device_output output;
        char word[SK_ORDER_VALUE_SIZE];
        enum sk_order_verdict verdict = SK_VERDICT_TAKEN;
        sk_switch_word(value, word);
        sk_output_get(keyspace, id, key, &output);
        if (sk_actuator_exists(keyspace, id, key)) verdict = sk_precedence_of(change, id, key, &output, word, giving);
        is_refused |= verdict == SK_VERDICT_REFUSED;
        is_cut |= verdict != SK_VERDICT_TAKEN;
        if (verdict != SK_VERDICT_TAKEN) continue;
        if (room->size > 1) sk_buffer_append_byte(room, ',');
        sk_buffer_append_slice(room, name);
        sk_buffer_append_byte(room, ':');
        sk_buffer_append_slice(room, value);
    }
    sk_buffer_append_byte(room, '}');
    sk_buffer_deinit(&key_room);
    if (is_cut) *patch = sk_buffer_slice(room);
    return is_refused ? "ERR it is stopped for a repair: resume it first, with skein device switch --resume" : NULL;
}
