#include "site/registry/state/outputs.h"

#include "base/assert.h"
#include "base/json_read.h"
#include "base/json_write.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/words.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/format/entity.h"
#include "site/registry/state/actuators.h"
#include "site/registry/state/motors.h"
#include "site/registry/state/output_steering.h"
#include "site/registry/state/siblings.h"
#include "site/registry/state/twin.h"

// It decides outcomes.
enum { WISH_WORK = 8 };

// Why a device's outputs are looked at. Zeroed: no wish has changed.
typedef struct wish_news {
    sk_slice rule;
    const sk_wish *wish; // NULL: the wish is withdrawn
    bool begins, ends;   // the rule's condition begins or ends, for whatever cause
    bool is_edge;        // U5: a reading has done that, or the rule is new
    bool is_trip;        // it would be an edge, but the reading may be old, so it ends nobody's stop
    uint64_t tripped_ms; // when the trip began that a live reading now bears out; 0: this is no such news
    bool goes_blind, sees_again;
    bool is_restated; // the wish has other terms or another subject, though nothing need have happened
    bool insists;     // it is restated BLINDLY
    bool ends_doubt;  // a doubt is over, so a word that protects has gone out already
    bool is_quiet, is_gentle;
    bool is_edited;    // an edit has taken away the sensor by which the rule holds
    bool is_restored;  // the condition began on a backup's reading
    bool is_borne_out; // the first reading since a restore confirms the condition
    bool is_first;     // the rule has had no wish that said anything
    bool is_unknown;   // an old rule had no wish at all, so nobody knows what was done while it was away
    bool is_newcomer;  // a label names the device only now, though the rule may be older than its last order
} wish_news;

static bool shows(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word)
{
    return sk_actuator_report_of(change, id, key, word).shows;
}

static void end_person(sk_device_output *output)
{
    *output->person = 0;
    output->person_ends_ms = output->is_automatic = output->hides_stop = output->stands_in = 0;
}

static bool is_stopped_by_machine(const sk_device_output *output) // the stop's time may just have run out
{
    return output->is_automatic && output->person_ends_ms && sk_word_stops(output->person);
}

// ---- The rules' result ----

// Two rules of one word each, for on and for off, make a thermostat. So a latch yields to its equals.
static void follow_latch(sk_device_output *output, sk_slice rule, const sk_wished_word *said)
{
    if (sk_latch_outranks(output, said->severity)) return;
    if (!said->latches) {
        output->latch_has_yielded |= !sk_words_agree(said->word, output->latch) || !sk_latch_is_cut_out(output);
        return;
    }
    SK_ASSERT(rule.size < sizeof output->latch_rule);
    memcpy(output->latch, said->word, sizeof output->latch);
    *sk_slice_put((uint8_t *)output->latch_rule, rule) = 0;
    output->latch_severity = said->severity;
    output->latch_has_yielded = false;
    output->latch_is_of_edit = said->is_of_edit;
}

// The first word latches even while the rule is blind, and says its safe word.
static void latch_cut_out(sk_device_output *output, sk_slice key, const wish_news *news)
{
    sk_wish wish = *news->wish;
    sk_wished_word said;
    wish.is_blind = false;
    (void)sk_wish_word(&wish, key, &said);
    if (*output->latch && !output->latch_has_yielded && said.severity == output->latch_severity &&
        sk_word_stops(output->latch) && !sk_word_stops(said.word))
        return; // that latch has been beating the cut-out
    said.latches = said.is_of_edit = true;
    if (said.is_cut_out && !sk_words_agree(said.word, SK_WORD_NULL)) follow_latch(output, news->rule, &said);
}

static bool owns_latch(const sk_device_output *output, sk_slice rule)
{
    return *output->latch && sk_slice_equal(rule, sk_slice_text(output->latch_rule));
}

// Without this review, a latch that has started a pump would outrank each second word that is to stop it.
static void review_latch(sk_device_output *output, sk_slice key, const wish_news *news)
{
    if (!owns_latch(output, news->rule) || sk_latch_is_cut_out(output)) return;
    if (!news->wish || news->wish->is_barred || !sk_json_member(news->wish->first, key).size ||
        sk_json_member(news->wish->second, key).size)
        *output->latch = 0;
}

// U5. An order clears the latch even while its cause lasts, and that cause does not begin again.
static void renew_latch(const sk_keyspace *keyspace, sk_slice id, sk_slice key, sk_device_output *output)
{
    if (*output->person && !sk_words_agree(output->person, output->ruled)) return;
    sk_wish wish;
    sk_wished_word said;
    for (sk_slice rule = {0}; sk_wish_after(keyspace, id, &rule, &wish, NULL);) {
        wish.is_blind = false; // a safe word does not hide that the rule holds
        if (sk_wish_word(&wish, key, &said) && said.latches && said.is_cut_out &&
            sk_words_agree(said.word, output->ruled) && (!*output->latch || output->latch_severity < said.severity))
            follow_latch(output, rule, &said);
    }
}

// Nothing starts what somebody has stopped for a repair, but a cut-out stops what somebody has started. Any rule stops
// what was started at the device during the repair.
static void take_cause(sk_device_output *output, const sk_wanted *wanted, bool ends_stop, bool is_shown)
{
    bool is_timed = output->person_ends_ms;
    // A second probe that drops out for a moment ends the order of whoever stands in for a blind rule, for good.
    if (is_timed && !sk_word_stops(output->person) && output->troubles & 1U << SK_OUTPUT_BLIND &&
        wanted->ruled.reason == SK_WISH_SAFE && sk_word_opposes_cut_out(&wanted->ruled, output->person))
        sk_output_miss_stand_in(output);
    if (ends_stop) output->hides_stop = output->is_stopped = output->has_lost_stop = false;
    if (sk_word_stops(output->person) ? !is_timed && ends_stop : !is_timed || wanted->ruled.is_cut_out)
        end_person(output);
    output->is_owed = !*output->person ||
                      (sk_word_protects(&wanted->ruled) && !is_shown && sk_words_agree(output->person, output->ruled));
    output->is_passive = output->is_restored = output->is_overridden = false;
}

// An older release knew no difference between orders. The last one is a rule's if it agrees with the rules. Those speak
// one by one, so each may change the answer.
static void inherit_order(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output)
{
    sk_device_order order;
    if (!output->person_began_ms && sk_words_agree(output->person, output->ruled)) end_person(output);
    if (*output->ruled && sk_order_get(change->keyspace, id, key, &order) && !order.is_wished &&
        sk_order_is_live(&order) && !sk_words_agree(order.value, output->ruled))
        memcpy(output->person, order.value, sizeof output->person);
}

// U5: whether the news counts as a beginning of the rule's condition for this output.
static bool begins(const sk_device_output *output, const wish_news *news, const sk_wished_word *said)
{
    bool is_out = news->ends_doubt && sk_word_protects(said) && !*output->person && !output->differs_since_ms;
    if (said->reason != SK_WISH_HOLDS || is_out) return false;
    if ((news->is_borne_out || news->is_trip) && sk_word_protects(said)) return true;
    return (news->begins && (news->is_edge || said->is_cut_out)) || (news->is_restated && sk_word_stops(said->word));
}

// Whether the rule holds, blind or not, and its first word stops.
static bool holds_stop(sk_wish wish, sk_slice key, sk_wished_word *first)
{
    wish.is_blind = false;
    return sk_wish_word(&wish, key, first) && first->reason == SK_WISH_HOLDS && sk_word_stops(first->word);
}

// A cut-out that is resumed stops what was started meanwhile, even if its sensor has died, and whether it says that stop
// as its first or its safe word. A stop that is not urgent waits for the sensor to bear it out. Neither has a new cause,
// so an order with a time stands (U7).
static bool insists_on_stop(const sk_device_output *output, sk_slice key, const wish_news *news)
{
    bool is_borne_out = news->sees_again && !(sk_wish_rule_bits(news->rule) & ~output->awaits_sight);
    sk_wished_word first;
    return (news->insists || is_borne_out) && !output->person_ends_ms && holds_stop(*news->wish, key, &first) &&
           (is_borne_out || sk_word_is_urgent(first.severity, first.latches)) &&
           sk_words_agree(first.word, output->ruled);
}

static void note_sight(sk_device_output *output, sk_slice key, const sk_wanted *wanted, const wish_news *news)
{
    if (news->insists && holds_stop(*news->wish, key, &(sk_wished_word){0}))
        output->awaits_sight |= sk_wish_rule_bits(news->rule);
    output->awaits_sight &= wanted->blind_bits;
}

// A condition that begins or ends, or a safe word that protects, overrides what a hand has done since, even if the
// rules' result stays the same.
static bool asks_anew(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_output *output,
                      const wish_news *news, const sk_wished_word *said)
{
    if (!sk_words_agree(said->word, output->ruled)) return false;
    if (begins(output, news, said)) return true;
    bool is_new = said->reason == SK_WISH_SAFE ? news->goes_blind && sk_word_protects(said)
                                               : said->reason == SK_WISH_RESTS && news->ends;
    is_new |= insists_on_stop(output, key, news);
    return is_new && (*output->person || !shows(change, id, key, said->word));
}

// U5. A condition that has ended on paper opens nothing, since its cause may well be there still.
static bool may_switch(const sk_device_output *output, const wish_news *news, const sk_wished_word *ruled)
{
    if (news->is_quiet || !*ruled->word) return false; // U2
    return news->is_edge || sk_word_protects(ruled) || !((news->ends && !news->is_gentle) || output->is_stopped);
}

// U5. The other rules have stopped it, as when this one was removed, and no person has ordered a stop.
static bool is_stopped_by_rules(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_device_output *output)
{
    sk_device_order order;
    return sk_motor_word_halts(keyspace, id, key, output->ruled) && !*output->latch && !output->is_passive &&
           sk_order_get(keyspace, id, key, &order) && order.is_wished && !order.stopped_ms &&
           sk_words_agree(order.value, output->ruled);
}

// U5. While no rule has a word for the output, only its order may remember a person's stop.
static bool was_stopped_before(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_device_output *output)
{
    sk_device_order order;
    return !*output->ruled && sk_order_get(keyspace, id, key, &order) && !order.is_wished &&
           sk_word_stops(order.value) && order.stopped_ms > SK_STOPPED_LONG_AGO_MS;
}

// U5. A plug that has come up off after the power cut was stopped by nobody, and its rules may never make another edge.
static bool has_only_restarted(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_device_output *output)
{
    sk_device_order order;
    uint64_t back_ms = sk_outage_last_return(keyspace).back_clock_ms;
    sk_order_get(keyspace, id, key, &order);
    return !sk_site_time_is_sure(keyspace) && !sk_word_stops(output->person) && !sk_word_stops(order.value) &&
           output->differs_since_ms >= back_ms && output->differs_since_ms < back_ms + SK_OUTPUT_RECONNECT_MS;
}

// U5, for an output that a trip starts. Silence protects nobody, so for a siren the trip is an edge. On a plug, only
// UNTILACK tells of one. The reading that bears a trip out is no edge for what somebody has stopped since.
static wish_news news_for_start(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_device_output *output,
                                wish_news news)
{
    uint64_t stopped_ms = *output->person ? output->person_began_ms : output->is_passive ? 0 : output->differs_since_ms;
    if (news.is_trip && (news.wish->until_ack || sk_output_is_siren(keyspace, id, key))) news.is_edge = true;
    if (news.tripped_ms && output->is_stopped && stopped_ms > news.tripped_ms) news.is_edge = false;
    return news;
}

// U2. Half a thermostat stops nothing here, since the other half's next start would wait for the owner.
static void stop_despite_restore(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                                 const wish_news *news, const sk_wished_word *said)
{
    // What begins beside a gap in the readings, as a low count always does, is first told as a doubt.
    bool has_cause = news->is_edge || news->is_trip || news->is_borne_out || news->ends_doubt;
    bool is_new = said->reason == SK_WISH_HOLDS && !said->is_stale && has_cause;
    if (!sk_restored_is_held(change->keyspace) || !is_new || !sk_word_is_urgent(said->severity, said->latches) ||
        sk_word_is_half_thermostat(change->keyspace, id, key, said) || !output->is_owed ||
        !sk_words_agree(said->word, output->ruled) || !sk_motor_word_halts(change->keyspace, id, key, said->word) ||
        !sk_actuator_can_order(change->keyspace, id, key, said->word))
        return;
    sk_switch_report report = sk_actuator_report_of(change, id, key, said->word);
    if (report.is_toggle) return; // the report may be the backup's, so this could start it
    output->is_owed = false;
    output->sent_ms = change->keyspace->clock_ms;
    if (!report.shows) output->changed_ms = output->sent_ms;
    sk_actuator_give(change, id, key, said->word, true);
}

// U7. A cut-out that sees its cause again does not wait for the other rules to see.
static bool relieves_stand_in(const sk_device_output *output, const sk_wanted *wanted, const wish_news *news,
                              const sk_wished_word *said)
{
    return output->stands_in && *output->ruled && !sk_words_agree(output->ruled, output->person) &&
           (!*wanted->blind_rule || (news->sees_again && said->is_cut_out));
}

static void follow_rules(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                         const wish_news *told)
{
    sk_wished_word said = {0};
    if (told->wish) (void)sk_wish_word(told->wish, key, &said);
    bool starts = said.reason == SK_WISH_HOLDS && !sk_word_protects(&said);
    const wish_news own = starts ? news_for_start(change->keyspace, id, key, output, *told) : *told, *news = &own;
    review_latch(output, key, news);
    bool may_relatch = news->is_restated && said.latches && (!*output->latch || owns_latch(output, news->rule));
    if (may_relatch || begins(output, news, &said)) follow_latch(output, news->rule, &said);
    if (news->wish && news->is_edited) latch_cut_out(output, key, news);
    sk_wanted wanted = sk_output_wanted(change->keyspace, id, key, output);
    bool is_unknown = news->is_unknown && !is_stopped_by_rules(change->keyspace, id, key, output);
    is_unknown |= news->is_newcomer && was_stopped_before(change->keyspace, id, key, output);
    bool had_none = !*output->ruled, is_other = !sk_words_agree(output->ruled, wanted.ruled.word);
    memcpy(output->ruled, wanted.ruled.word, sizeof output->ruled);
    // While a machine's repair hides the device's state, nothing would show again that it was stopped.
    if (news->is_edge || (news->is_trip && has_only_restarted(change->keyspace, id, key, output)))
        output->is_stopped &= is_stopped_by_machine(output);
    else if (is_unknown) output->is_stopped = true;
    if (output->is_restored && news->is_borne_out && sk_words_agree(said.word, output->ruled)) { // U8
        output->is_owed = !*output->person;
        output->is_passive = output->is_restored = false;
    }
    // U2. A heater that went on running would keep the remaining rules from ever making an edge.
    bool uncovers_stop = news->rule.size && !news->wish && is_other && !*output->person &&
                         sk_motor_word_halts(change->keyspace, id, key, output->ruled);
    if (!uncovers_stop && !may_switch(output, news, &wanted.ruled)) {
        if (is_other) output->is_owed = false;
        if (is_other) output->is_restored = output->is_ungiven = news->is_restored && !output->is_stopped;
        if (is_other) output->is_passive = !shows(change, id, key, output->ruled);
        if (news->is_first && (news->is_quiet || !*output->ruled)) inherit_order(change, id, key, output);
    } else if (is_other || asks_anew(change, id, key, output, news, &said)) {
        take_cause(output, &wanted, news->is_edge, shows(change, id, key, output->ruled));
        if (news->is_edge && *output->ruled) sk_twin_drop_deferred(change->keyspace, id, key);
        // The device stays stopped, but without the order its owner is told when the rules want it on again.
        if (news->is_gentle && !output->person_ends_ms && sk_words_agree(output->person, output->ruled)) {
            end_person(output);
            output->is_owed = !shows(change, id, key, output->ruled);
        }
        // A rule that has never held switches only a device that is known to be wrong.
        if (had_none && wanted.ruled.reason == SK_WISH_RESTS && (!news->wish || !news->wish->has_held)) {
            sk_switch_report report = sk_actuator_report_of(change, id, key, output->ruled);
            output->is_owed &= report.mark && !report.shows;
        }
        stop_despite_restore(change, id, key, output, news, &said);
    } else if (news->ends_doubt) {
        stop_despite_restore(change, id, key, output, news, &said);
    }
    note_sight(output, key, &wanted, news);
    if (relieves_stand_in(output, &wanted, news, &said)) output->person_ends_ms = change->keyspace->clock_ms;
}

// ---- Which outputs there are ----

// A member that is no actuator is for the device's twin. Nobody can tell that while the device is missing.
static bool is_output(const sk_keyspace *keyspace, sk_slice id, sk_slice key, bool needs_device, bool needs_switch)
{
    return needs_switch || sk_actuator_exists(keyspace, id, key) ||
           (needs_device && sk_actuators_are_unknown(keyspace, id));
}

// Appends the keys, each with its size.
static void find_new_keys(const sk_keyspace *keyspace, sk_slice id, const sk_wish *wish, sk_buffer *out)
{
    sk_slice patches[] = {wish->first, wish->second};
    sk_buffer room = {0};
    for (size_t i = 0; i < sizeof patches / sizeof *patches; i++) {
        for (sk_slice name, value; sk_json_next(&patches[i], &name, &value);) {
            sk_slice key = sk_actuator_key(name, &room);
            if ((!sk_entity_key_is_valid(key) && !sk_actuator_is_set_point(keyspace, id, key)) ||
                sk_device_row_get(keyspace, SK_DEVICE_IN(OUTPUT, id, key), &(sk_value){0}) ||
                !is_output(keyspace, id, key, wish->needs_device, wish->needs_switches))
                continue;
            sk_write_sized(out, key);
        }
    }
    sk_buffer_deinit(&room);
}

// Actuators always have room. Names that may never become one are bounded.
static void add_outputs(sk_mqtt_change *change, sk_slice id)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_buffer keys = {0};
    sk_wish wish;
    for (sk_slice rule = {0}; sk_wish_after(keyspace, id, &rule, &wish, NULL); keyspace->machine.work += WISH_WORK)
        find_new_keys(keyspace, id, &wish, &keys);
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&keys)); sk_reader_left(&rest);) {
        sk_slice key = sk_read_sized(&rest);
        if (sk_device_row_count(keyspace, SK_DEVICE_GROUP(OUTPUT, id)) < SK_ENTITIES_MAX ||
            sk_actuator_exists(keyspace, id, key))
            sk_output_put(change, id, key, &(sk_device_output){0});
    }
    sk_buffer_deinit(&keys);
}

// U9. There is nothing to tell if the device runs and is not being stopped, or its rules start it. A late stop was
// given, so that is told until the device runs again, or its rules want it stopped too.
static void tell_missed(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output)
{
    if (!*output->missed || sk_output_is_timed(change->keyspace, output)) return;
    sk_device_order order;
    sk_order_get(change->keyspace, id, key, &order);
    bool is_leaving =
        output->is_owed || (sk_order_is_under_way(&order) && !sk_words_agree(order.value, output->missed));
    sk_switch_report report = sk_actuator_report_of(change, id, key, output->missed);
    bool is_over = report.shows && !is_leaving;
    if (sk_motor_word_halts(change->keyspace, id, key, output->missed))
        is_over = !sk_words_agree(order.value, output->missed) ||
                  (report.mark && !report.shows && !sk_order_is_under_way(&order));
    is_over |= output->missed_stands_in && !(output->troubles & 1U << SK_OUTPUT_BLIND);
    if (is_over || !sk_actuator_exists(change->keyspace, id, key) ||
        (sk_words_agree(output->ruled, output->missed) && !output->is_passive)) {
        *output->missed = 0;
        output->missed_stands_in = false;
        return;
    }
    output->series = report.series;
    output->mark = report.mark;
    output->troubles |= 1U << SK_OUTPUT_DIFFERS;
}

// Returns NULL if no word undoes this one, as for a temperature.
static const char *word_that_undoes(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const char *word)
{
    const char *stop = sk_words_agree(word, "on") ? "off" : sk_words_agree(word, "open") ? "close" : NULL;
    return stop && sk_actuator_takes(keyspace, id, key, stop, (char[SK_ORDER_TEXT_SIZE]){0}) ? stop : NULL;
}

// U7, for an order whose time is over and whose output no rule will stop. The stop is the rest of that order, so it
// does not wait after a restore, unless that order is a backup's (end_restored_start). False: nothing undoes `word`.
static bool undo_start(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, bool is_wished)
{
    const char *stop = word_that_undoes(change->keyspace, id, key, word);
    if (!stop) return false;
    sk_switch_report report = sk_actuator_report_of(change, id, key, stop);
    sk_actuator_give(change, id, key, report.is_toggle && report.shows ? SK_WORD_NULL : stop,
                     is_wished && !sk_actuator_is_set_point(change->keyspace, id, key));
    return true;
}

// U5, U7. The end of a machine's repair is no edge, so it leaves stopped what somebody else has stopped.
static void end_time(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output)
{
    sk_wanted wanted = sk_output_wanted(change->keyspace, id, key, output);
    bool is_shown = *output->ruled && shows(change, id, key, output->ruled);
    bool agrees = sk_words_agree(output->person, output->ruled);
    // What a repair has spent must not be lacking to a cut-out or to KEEP afterwards.
    if (sk_word_stops(output->person) && !output->is_automatic) output->write_backs = output->conflict_ends_ms = 0;
    if (output->hides_stop && !agrees) {
        output->person_ends_ms = output->is_automatic = output->hides_stop = 0;
        return;
    }
    if (!*output->ruled || (sk_word_stops(output->ruled) && sk_restored_is_held(change->keyspace)))
        output->owes_stop = undo_start(change, id, key, output->person, true);
    bool stays = is_stopped_by_machine(output) && output->is_stopped && !sk_word_protects(&wanted.ruled) && !is_shown;
    output->is_passive = output->is_restored || stays;
    output->is_owed = *output->ruled && !output->is_passive && !(agrees && is_shown);
    output->is_restored &= !stays;
    end_person(output);
}

// An order with a time needs no rule. It also holds against programs and against a rule that is added meanwhile, and
// the device is held against it.
static void look_without_rules(sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_output *output)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_device_output rest = {.is_vetoed = output->is_vetoed, .missed_is_late = output->missed_is_late};
    bool exists = sk_actuator_exists(keyspace, id, key);
    sk_switch_disown(change, id, key);
    if (sk_output_is_timed(keyspace, output)) {
        memcpy(rest.person, output->person, sizeof rest.person);
        rest.person_began_ms = output->person_began_ms;
        rest.person_ends_ms = rest.due_ms = output->person_ends_ms;
        rest.is_automatic = output->is_automatic;
        rest.hides_stop = output->hides_stop;
        rest.differs_since_ms = output->differs_since_ms;
        rest.online_since_ms = output->online_since_ms;
        rest.returned_ms = output->returned_ms;
        rest.conflict_ends_ms = output->conflict_ends_ms;
        rest.sent_ms = output->sent_ms;
        rest.write_backs = output->write_backs;
        rest.budget_ends_ms = output->budget_ends_ms;
        if (exists) sk_output_steer(change, id, key, &rest);
    } else if (output->person_ends_ms && exists) {
        (void)undo_start(change, id, key, output->person, false);
    }
    if (exists && output->repeats_until_ms > keyspace->clock_ms) {
        rest.repeats_until_ms = output->repeats_until_ms;
        rest.repeats_closing = output->repeats_closing;
        rest.due_ms = rest.due_ms ? sk_min(rest.due_ms, rest.repeats_until_ms) : rest.repeats_until_ms;
    }
    memcpy(rest.missed, output->missed, sizeof rest.missed);
    tell_missed(change, id, key, &rest);
    sk_output_put(change, id, key, *rest.person || *rest.missed || rest.repeats_until_ms ? &rest : NULL);
}

// U2. A rule has been removed or changed, and `left` is the rules' result without its word. Nothing might stop the
// device later, so a stop that waits for its least time is given now, and a start that has not arrived is withdrawn.
static void settle_result(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                          const sk_wished_word *left)
{
    const sk_keyspace *keyspace = change->keyspace;
    sk_device_order order;
    if (*output->person || sk_word_is_active(left) || sk_words_agree(left->word, output->ruled) ||
        sk_restored_is_held(keyspace) || !sk_actuator_exists(keyspace, id, key))
        return;
    sk_order_get(keyspace, id, key, &order);
    if (output->is_owed && sk_motor_word_halts(keyspace, id, key, output->ruled)) {
        sk_switch_report report = sk_actuator_report_of(change, id, key, output->ruled);
        if (!report.is_toggle || !report.shows) sk_actuator_give(change, id, key, output->ruled, false);
    } else if (order.is_wished && sk_order_is_under_way(&order) && word_that_undoes(keyspace, id, key, order.value) &&
               !sk_words_agree(left->word, order.value)) {
        sk_actuator_give(change, id, key, SK_WORD_NULL, true);
    }
}

static void look(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output, const wish_news *news)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_wanted wanted = sk_output_wanted(keyspace, id, key, output);
    keyspace->machine.work += WISH_WORK * (1 + sk_device_row_count(keyspace, SK_DEVICE_GROUP(WISH, id)));
    output->was_switch |= sk_actuator_exists(keyspace, id, key);
    if (news->rule.size && (!news->wish || (news->is_restated && !*wanted.ruled.word)))
        settle_result(change, id, key, output, &wanted.ruled);
    if (!wanted.rule_count ||
        !is_output(keyspace, id, key, wanted.needs_device, wanted.needs_switch || output->was_switch)) {
        look_without_rules(change, id, key, output);
        return;
    }
    follow_rules(change, id, key, output, news);
    if (output->person_ends_ms && output->person_ends_ms <= keyspace->clock_ms) end_time(change, id, key, output);
    sk_output_steer(change, id, key, output);
    renew_latch(keyspace, id, key, output); // steering may have ended a person's order
    tell_missed(change, id, key, output);
    sk_output_put(change, id, key, output);
}

static void look_at_device(sk_mqtt_change *change, sk_slice id, const wish_news *news)
{
    sk_device_output output;
    add_outputs(change, id);
    for (sk_buffer key = {0}; sk_output_next(change->keyspace, id, &key, &output);)
        look(change, id, sk_buffer_slice(&key), &output, news);
}

void sk_outputs_run_task(sk_mqtt_change *change, sk_slice task)
{
    sk_slice id = {0};
    sk_device_output output;
    sk_text_next(&task, '/', &id);
    if (!task.size) look_at_device(change, id, &(wish_news){0});
    else if (sk_output_get(change->keyspace, id, task, &output)) look(change, id, task, &output, &(wish_news){0});
}

// ---- Wishes ----

void sk_outputs_take_wish(sk_mqtt_change *change, sk_slice id, sk_slice rule, sk_slice json, enum sk_wish_manner manner)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_value row;
    if (!sk_device_row_get(keyspace, SK_DEVICE_IN(WISH, id, rule), &row)) row = (sk_value){0};
    sk_wish old = sk_wish_read(row.bytes), wish = sk_wish_read(json);
    // A label may name any device, so such a wish takes room only where there is something to switch.
    if (!row.bytes.size && !wish.needs_device && !sk_actuators_are_named(keyspace, id, wish.first, NULL) &&
        !sk_actuators_are_named(keyspace, id, wish.second, NULL))
        return;
    bool is_again = manner == SK_WISH_AGAIN || manner == SK_WISH_BLINDLY;
    bool is_redefined = old.severity != wish.severity || !sk_slice_equal(old.first, wish.first) ||
                        !sk_slice_equal(old.second, wish.second);
    wish_news news = {.rule = rule,
                      .wish = json.size ? &wish : NULL,
                      .begins = wish.holds && (!old.holds || manner == SK_WISH_BEGINS),
                      .ends = old.holds && (!wish.holds || (wish.rests && !old.rests)),
                      .ends_doubt = old.is_doubted && !wish.is_doubted && !is_redefined,
                      .goes_blind = wish.is_blind && !old.is_blind,
                      .sees_again = old.is_blind && !wish.is_blind,
                      .is_quiet = !json.size || manner == SK_WISH_QUIETLY || manner == SK_WISH_RESTORED ||
                                  manner == SK_WISH_LATCHES,
                      .is_edited = manner == SK_WISH_LATCHES,
                      .is_restored = manner == SK_WISH_RESTORED,
                      .is_borne_out = manner == SK_WISH_STILL,
                      .insists = manner == SK_WISH_BLINDLY && json.size,
                      .is_gentle = manner == SK_WISH_GENTLY,
                      .is_first = json.size && !old.holds && !old.rests};
    bool has_cause = !news.is_quiet && !news.is_gentle && !is_again && (news.begins || news.ends);
    news.is_trip = has_cause && news.begins && wish.is_doubted;
    news.is_edge = has_cause && !news.is_trip;
    if (news.ends_doubt && old.may_be_live) news.tripped_ms = row.meta;
    news.is_restated = is_redefined || (is_again && (news.begins || !wish.is_blind));
    news.is_unknown = json.size && !row.bytes.size && (is_again || (news.is_quiet && !wish.holds && !wish.rests));
    news.is_newcomer = json.size && !row.bytes.size && !wish.needs_device;
    sk_wish_put(keyspace, id, rule, json, news.begins || news.ends ? keyspace->clock_ms : row.meta);
    look_at_device(change, id, &news);
}

// ---- People and programs ----

// An order that clears the latch uncovers the other rules' result, which must not count as a change of it.
static void take_order(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output, uint64_t for_ms)
{
    uint64_t now_ms = change->keyspace->clock_ms;
    if (!for_ms || (*output->person && !sk_words_agree(output->person, output->latch))) *output->latch = 0;
    sk_wanted wanted = sk_output_wanted(change->keyspace, id, key, output);
    memcpy(output->ruled, wanted.ruled.word, sizeof output->ruled);
    if (*output->person && !shows(change, id, key, output->person)) output->changed_ms = now_ms;
    output->person_ends_ms = for_ms == SK_OUTPUT_UNTIL_CHANGE ? 0 : now_ms + for_ms;
    output->stands_in =
        *wanted.blind_rule && output->person_ends_ms && !output->is_automatic && !sk_word_stops(output->person);
    output->is_passive = !*output->person;
    output->is_restored = output->awaits_sight = false;
    output->is_stopped = for_ms == SK_OUTPUT_UNTIL_CHANGE && sk_word_stops(output->person);
    output->is_owed = output->write_backs = output->differs_since_ms = output->conflict_ends_ms = 0;
    output->sent_ms = output->person_began_ms = now_ms;
    if (!output->person_ends_ms && sk_words_agree(output->person, output->ruled)) end_person(output);
}

// Records what tells a program's repeated start from a new one, and whether a person has answered it.
static void note_giver(const sk_keyspace *keyspace, sk_device_output *output, const char *word, bool halts,
                       sk_giving giving)
{
    bool starts = !halts && !sk_words_agree(word, SK_WORD_NULL), closes = starts && sk_word_stops(word);
    if (giving.giver == SK_GIVER_PROGRAM) {
        output->repeats_until_ms = starts ? keyspace->clock_ms + SK_ORDER_REPEAT_MS : 0;
        output->is_vetoed &= output->repeats_closing == closes;
        output->repeats_closing = closes;
    }
    if (giving.giver != SK_GIVER_PERSON) return;
    output->has_lost_stop = false;
    output->is_vouched_for = !sk_word_stops(word) && (!giving.for_ms || giving.for_ms == SK_OUTPUT_UNTIL_CHANGE); // U6
    output->is_vetoed = (output->repeats_closing ? halts : sk_word_stops(word)) &&
                        giving.for_ms == SK_OUTPUT_UNTIL_CHANGE && output->repeats_until_ms > keyspace->clock_ms &&
                        (output->is_automatic || !sk_output_is_repaired(keyspace, output));
}

// A machine that begins, lengthens or resumes a repair leaves others' stops as they are. A device that is off because
// a start has failed to reach it was stopped by nobody.
static void replace_order(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output, const char *word,
                          sk_giving giving)
{
    uint64_t now_ms = change->keyspace->clock_ms;
    bool has_time = giving.for_ms != SK_OUTPUT_UNTIL_CHANGE, stops = sk_word_stops(word);
    bool is_machine = giving.giver != SK_GIVER_PERSON, is_in_repair = sk_output_is_repaired(change->keyspace, output);
    bool is_persons = !output->is_automatic && sk_word_stops(output->person);
    bool is_own_stop = output->is_automatic && !output->person_ends_ms;
    bool repairs = is_machine && has_time && (stops || is_in_repair) && !(is_persons && is_in_repair);
    bool stays_stopped = repairs && output->is_stopped && !is_own_stop && !output->awaits_report;
    output->hides_stop = repairs && (output->hides_stop || is_persons);
    if (!giving.for_ms && (stays_stopped || output->hides_stop)) {
        output->person_ends_ms = now_ms;
        return;
    }
    // A machine that agrees with a person does not make the order its own.
    output->is_automatic = repairs || (is_machine && !(is_persons && stops));
    output->is_vetoed &= stops;
    if (is_in_repair && giving.for_ms && now_ms + giving.for_ms < output->person_ends_ms)
        giving.for_ms = output->person_ends_ms - now_ms;
    // Resuming makes the time of a start run out, for U7.
    if (!sk_words_agree(word, SK_WORD_NULL)) memcpy(output->person, word, sizeof output->person);
    else if (!has_time || is_in_repair || !output->person_ends_ms) end_person(output);
    take_order(change, id, key, output, giving.for_ms);
    output->is_stopped |= stays_stopped || output->hides_stop;
}

// Most switches have no row as an output, so their order remembers this. A stop from a bridge is older than
// what that brings later.
static void note_stop(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word, sk_giving giving)
{
    sk_device_order order;
    bool stops = sk_word_stops(word);
    bool is_at_site = giving.giver == SK_GIVER_PERSON && !giving.is_bridged;
    if (!sk_order_get(change->keyspace, id, key, &order) ||
        !(is_at_site || order.started_ms || (order.stopped_ms && !stops)))
        return;
    order.started_ms = is_at_site && !stops && !sk_words_agree(word, SK_WORD_NULL) ? change->keyspace->clock_ms : 0;
    if (!stops) order.stopped_ms = 0;
    else if (is_at_site)
        order.stopped_ms =
            giving.for_ms == SK_OUTPUT_UNTIL_CHANGE ? change->keyspace->clock_ms : SK_STOPPED_LONG_AGO_MS;
    sk_order_put(change, id, key, &order);
}

static void follow_order(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice value, sk_giving giving)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_device_output output;
    sk_device_order order;
    char word[SK_ORDER_VALUE_SIZE];
    bool has_time = giving.for_ms != SK_OUTPUT_UNTIL_CHANGE, is_null = sk_json_type_of(value) == SK_JSON_NULL;
    bool is_known = sk_output_get(keyspace, id, key, &output);
    sk_switch_word(value, word);
    enum sk_order_verdict verdict = sk_precedence_of(change, id, key, &output, word, giving);
    // Else a repeat would pass for a new start once the latch's cause has lasted for long enough.
    if (verdict == SK_VERDICT_LEFT_OUT && giving.giver == SK_GIVER_PROGRAM && *output.latch) {
        note_giver(keyspace, &output, word, sk_motor_word_halts(keyspace, id, key, word), giving);
        sk_output_put(change, id, key, &output);
    }
    // A slip must not clear a latch.
    sk_order_get(keyspace, id, key, &order);
    if (verdict == SK_VERDICT_LEFT_OUT ||
        (verdict == SK_VERDICT_TAKEN && !is_null &&
         !sk_actuator_takes(keyspace, id, key, order.value, (char[SK_ORDER_TEXT_SIZE]){0})))
        return;
    bool is_doubted = verdict == SK_VERDICT_TAKEN && sk_precedence_doubts_stop(change, id, key, &output, word, giving);
    bool is_told = verdict == SK_VERDICT_MISSED || is_doubted;
    if (verdict == SK_VERDICT_TAKEN) note_stop(change, id, key, word, giving);
    if (verdict == SK_VERDICT_TAKEN && giving.giver == SK_GIVER_PERSON && !is_null)
        sk_siblings_override(change, id, key, word);
    if (!is_known && !has_time && giving.giver != SK_GIVER_PROGRAM && !is_told) return;
    bool is_in_repair = sk_output_is_repaired(keyspace, &output);
    bool keeps_time = !has_time && (is_in_repair || (is_null && sk_output_is_timed(keyspace, &output))); // U7
    note_giver(keyspace, &output, word, sk_motor_word_halts(keyspace, id, key, word), giving);
    output.is_vetoed |=
        verdict == SK_VERDICT_MISSED && !is_in_repair && (order.stopped_ms || sk_motor_is_part(change, id, key));
    if (!has_time || !is_in_repair || verdict == SK_VERDICT_MISSED) *output.missed = 0; // U9
    if (is_told && !is_null) memcpy(output.missed, word, sizeof word);
    output.missed_stands_in &= *output.missed && !is_told;
    output.missed_is_late = is_told && giving.is_late && !is_in_repair;
    if (verdict == SK_VERDICT_TAKEN && !keeps_time) replace_order(change, id, key, &output, word, giving);
    else if (giving.giver == SK_GIVER_PERSON && sk_word_stops(word) && output.is_automatic)
        output.hides_stop = output.is_stopped = true;
    look(change, id, key, &output, &(wish_news){0});
}

void sk_outputs_follow_orders(sk_mqtt_change *change, sk_slice id, sk_slice patch, sk_giving giving)
{
    sk_buffer room = {0};
    if (change->totals.level < SK_LEVEL_6 || !sk_json_read(patch, &patch)) return;
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_slice key = sk_actuator_key(name, &room);
        if (sk_actuator_exists(change->keyspace, id, key)) follow_order(change, id, key, value, giving);
    }
    sk_buffer_deinit(&room);
}

// U7: something must end a start. A site that is dead cannot, so a device without a rule has to use its own timer.
static bool takes_no_time(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value)
{
    sk_buffer room = {0};
    sk_slice key = sk_actuator_key(name, &room);
    sk_device_output output;
    char word[SK_ORDER_VALUE_SIZE];
    sk_switch_word(value, word);
    bool takes = sk_actuator_exists(keyspace, id, key);
    if (takes && !sk_word_stops(word)) {
        sk_output_get(keyspace, id, key, &output);
        sk_wanted wanted = sk_output_wanted(keyspace, id, key, &output);
        if (sk_json_type_of(value) == SK_JSON_NULL)
            takes = wanted.rule_count || *output.person || *output.missed || output.is_vetoed;
        else
            takes = wanted.rule_count &&
                    ((wanted.ruled.reason && !wanted.ruled.latches) || word_that_undoes(keyspace, id, key, word));
    }
    sk_buffer_deinit(&room);
    return !takes;
}

bool sk_outputs_take_time(const sk_keyspace *keyspace, sk_slice id, sk_slice patch)
{
    return sk_actuators_are_named(keyspace, id, patch, NULL) &&
           !sk_patch_names(keyspace, id, patch, takes_no_time, NULL);
}

bool sk_output_overrules(const sk_keyspace *keyspace, sk_slice id, sk_slice name, sk_slice value)
{
    sk_buffer room = {0};
    sk_device_output output;
    char word[SK_ORDER_VALUE_SIZE];
    sk_slice key = sk_actuator_key(name, &room);
    bool overrules =
        sk_actuator_is_set_point(keyspace, id, key) && sk_output_get(keyspace, id, key, &output) && !*output.person;
    sk_switch_word(value, word);
    if (overrules) {
        sk_wanted wanted = sk_output_wanted(keyspace, id, key, &output);
        overrules = sk_words_agree(wanted.word, word) ? output.is_restored != 0
                                                      : output.is_owed || wanted.ruled.reason > SK_WISH_RESTS;
    }
    sk_buffer_deinit(&room);
    return overrules;
}

// ---- Restores ----

// U2, U7. A backup's start with a time may have ended long ago, so its stop waits until the restore ends. Nobody
// knows what a command that toggles would do now.
static void end_restored_start(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                               sk_patch_defer *defer)
{
    if (!output->person_ends_ms || sk_word_stops(output->person)) return;
    const char *stop = word_that_undoes(change->keyspace, id, key, output->person);
    end_person(output);
    if (!stop || sk_actuator_report_of(change, id, key, stop).is_toggle) return;
    output->owes_stop = true;
    if (*output->ruled) return;
    sk_buffer patch = {0};
    sk_buffer_append_byte(&patch, '{');
    sk_json_append_string(&patch, key, SK_JSON_SHORTEST);
    sk_buffer_append_byte(&patch, ':');
    if (sk_actuator_is_set_point(change->keyspace, id, key)) sk_word_append_json(&patch, stop);
    else sk_json_append_string(&patch, sk_slice_text(stop), SK_JSON_SHORTEST);
    sk_buffer_append_byte(&patch, '}');
    (void)defer(change->keyspace, id, sk_buffer_slice(&patch));
    sk_buffer_deinit(&patch);
}

// U8. The rules may have switched since the backup, so its reports prove nothing, and their result is due once more. A
// start is not if the device was stopped even then.
static void amend_for_hold(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                           const void *defer)
{
    end_restored_start(change, id, key, output, *(sk_patch_defer *const *)defer);
    bool is_due = *output->ruled && !output->is_passive, stops = sk_word_stops(output->ruled);
    output->is_ungiven &= output->is_restored;
    output->is_restored |= is_due && !stops && (*output->person || !output->differs_since_ms);
    output->is_owed = stops && (output->is_owed || (is_due && !*output->person));
    output->is_passive = true;
}

void sk_outputs_hold(sk_mqtt_change *change, sk_patch_defer *defer)
{
    sk_outputs_amend(change, amend_for_hold, &defer);
}

static void amend_for_restore(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_device_output *output,
                              const void *gives)
{
    if (*(const bool *)gives) {
        output->is_passive &= !sk_word_stops(*output->person ? output->person : output->ruled);
        return;
    }
    if (!output->is_passive && sk_word_stops(output->ruled)) return; // its cause has come since the restore
    bool owes_stop = output->owes_stop && !*output->person;
    output->is_owed = owes_stop && sk_word_stops(output->ruled);
    output->is_passive = !output->is_owed;
    output->is_restored &= output->is_ungiven;
    if (owes_stop && !*output->ruled && !undo_start(change, id, key, "on", true))
        (void)undo_start(change, id, key, "open", true);
}

void sk_outputs_follow_restore(sk_mqtt_change *change, bool gives)
{
    sk_outputs_amend(change, amend_for_restore, &gives);
}
