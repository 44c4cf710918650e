#include "site/rules/node/bridges.h"

#include "base/json_read.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/switches.h"
#include "site/registry/state/wanted.h"
#include "site/rules/state/seam.h"
#include "site/rules/state/truth.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/presence.h"

enum { BRIEF_LOSS_MS = SK_RULE_UNKNOWN_MS };  // as long as a rule usually waits before it tells of a silence
enum { SHORT_LOOK_BACK_MS = 60 * 60 * 1000 }; // bounds how long an old value may keep a heater off
enum { PAUSES_WORK = 128, DUE_INTERVALS_MAX = 6 };

// Returns the loss that remains if the one at `since` is brief. An earlier one may outlast it, such as that of a removed
// gateway, and another may have begun by then.
static int64_t without_brief_loss(sk_promql_source *history, int64_t since)
{
    if (since == INT64_MIN || since > INT64_MAX - BRIEF_LOSS_MS) return since;
    int64_t then = history->reception(history, since + BRIEF_LOSS_MS, &(double){1}).since[SK_ABSENCE_LOST];
    return then > since ? INT64_MIN : then;
}

sk_reception sk_bridges_reception(const sk_bridges *bridges, sk_promql_source *history, int64_t time, double *scale)
{
    sk_reception reception = history->reception(history, time, scale);
    int64_t *since = reception.since;
    if (bridges->over_all) since[SK_ABSENCE_LEFT] = since[SK_ABSENCE_LOST] = since[SK_ABSENCE_DARK] = INT64_MIN;
    if (bridges->over_all || bridges->over_null) since[SK_ABSENCE_UNREAD] = INT64_MIN;
    if (bridges->over_brief_loss) since[SK_ABSENCE_LOST] = without_brief_loss(history, since[SK_ABSENCE_LOST]);
    return reception;
}

// A loss whose end lies in the next block stays.
void sk_bridges_amend_presence(sk_bridges *bridges, sk_promql_block *block)
{
    if (!bridges->over_brief_loss || block->buckets || !block->count) return;
    sk_buffer_set(&bridges->presence, sk_slice_make(block->samples, block->count * sizeof *block->samples));
    sk_promql_sample *samples = (sk_promql_sample *)(void *)bridges->presence.data;
    for (size_t i = 0; i + 1 < block->count; i++) {
        if (samples[i + 1].time - samples[i].time <= BRIEF_LOSS_MS && samples[i + 1].value != 0) samples[i].value = 1;
    }
    block->samples = samples;
}

// The absences of another site's device are known only from the presence series that has come with the copy.
static uint64_t longest_absence_of_copy(const sk_keyspace *site, sk_slice labels, uint64_t from, uint64_t until)
{
    sk_series_store store = sk_series_store_of(site);
    sk_series presence;
    sk_series_reader reader;
    uint64_t longest_ms = 0;
    if (!sk_labels_are_of_copy(labels) || !sk_presence_find(&store, labels, &presence)) return 0;
    sk_series_reader_init(&reader, &presence);
    sk_sample sample;
    for (uint64_t time = until + 1, end = time; time > from && sk_series_last_until(&reader, time - 1, &sample);) {
        time = sample.time;
        if (sample.value != 0) end = time;
        longest_ms = sk_rule_later(longest_ms, end - time);
    }
    return longest_ms;
}

uint64_t sk_longest_absence_ms(const sk_look *look, const sk_watched_input *input, uint64_t span_ms)
{
    sk_series_store room;
    sk_series series;
    if (!input->verdict.holds_on || !sk_look_series(look, input, &room, &series)) return 0;
    sk_description description = sk_description_of(series.description);
    if (sk_description_hold_ms(&description) != SK_HOLD_CHANGE) return 0;
    const sk_keyspace *own = sk_keyspace_of(sk_spaces_find(look->space->all, input->space)->machine);
    const sk_keyspace *site = sk_look_site(look);
    sk_absence_records records = sk_absence_records_of(site, own, (int64_t)look->wall_ms);
    sk_series_absences absences;
    sk_series_absences_init(&absences, &records, input->key, &series, SK_HOLD_CHANGE);
    uint64_t now_ms = sk_input_own_time(input, look->wall_ms), from = sk_minus(now_ms, span_ms);
    uint64_t longest_ms = longest_absence_of_copy(site, series.labels, from, now_ms);
    for (int64_t time = (int64_t)from; time <= (int64_t)now_ms;) {
        sk_reception reception = sk_series_reception(&absences, time);
        time = reception.end;
        uint64_t end = sk_min((uint64_t)time, now_ms + 1);
        for (int kind = SK_ABSENCE_LEFT; kind < SK_ABSENCE_KINDS; kind++) {
            if (reception.since[kind] != INT64_MIN)
                longest_ms = sk_rule_later(longest_ms, sk_minus(end, (uint64_t)reception.since[kind]));
        }
    }
    return longest_ms;
}

bool sk_absence_is_gap(uint64_t absence_ms, uint64_t look_back_ms)
{
    return absence_ms > sk_rule_later(BRIEF_LOSS_MS, look_back_ms / SK_LOOK_BACK_PARTS);
}

void sk_bridges_await_window(const sk_rule_gaps *gaps, const sk_look *look, const sk_series *series, uint64_t online_ms,
                             sk_watched_input *input)
{
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    sk_evidence *evidence = &input->evidence;
    if (!gaps->protects || !online_ms || selector->measure != SK_MEASURE_DIFFERENCE) return;
    sk_description description = sk_description_of(series->description);
    if (sk_description_hold_ms(&description) != SK_HOLD_CHANGE) return;
    if (selector->lack == SK_LACK_IN_AMOUNT) return; // a seeming rest does not end what asks for too little
    sk_series_reader reader;
    sk_sample first;
    uint64_t span_ms = selector->look_back_ms, back_ms = sk_input_own_time(input, online_ms), late_ms = 0;
    // No reading may ever come, so a whole look-back of rest stands for one.
    if (evidence->heard_ms && !evidence->expected_ms)
        evidence->heard_ms = sk_rule_later(evidence->heard_ms, back_ms + span_ms);
    sk_series_reader_init(&reader, series);
    if (!sk_series_first_from(&reader, back_ms, &first)) {
        // After the site's return, a device counts as online for a minute before it has connected.
        late_ms = sk_minus(look->hearing.since_ms + BRIEF_LOSS_MS, online_ms);
    } else if (!evidence->is_of_events && evidence->whole_ms <= 1) {
        return; // its regular readings show that no gap is in the way
    } else if (first.time < back_ms + span_ms) {
        late_ms = first.time - back_ms; // the step across the absence ends there
    }
    uint64_t reach_ms = span_ms + late_ms + 2 * (uint64_t)BRIEF_LOSS_MS; // an outage ends before the device connects
    bool is_gap = sk_absence_is_gap(sk_longest_absence_ms(look, input, reach_ms), span_ms) ||
                  sk_seam_of(look->hearing.own, span_ms, 0);
    // A poor radio link must not keep a long look-back from ever being whole.
    uint64_t wait_ms = is_gap ? span_ms + late_ms : sk_min(span_ms + late_ms, BRIEF_LOSS_MS);
    evidence->whole_ms = sk_rule_later(evidence->whole_ms, back_ms + wait_ms + 1);
}

bool sk_outlasts_outage(const sk_look *look, const sk_rule *rule, const sk_condition_selector *selector,
                        const sk_watched_input *input, uint64_t time)
{
    sk_time_period dark;
    sk_series_store room;
    sk_series series;
    if (!input->verdict.holds_on || !selector->is_input || selector->measure != SK_MEASURE_LEVEL || rule->idle_ms ||
        !sk_time_period_after(sk_time_record(look->hearing.own), SK_PERIOD_DARK, time, &dark) || time < dark.from_ms ||
        sk_look_is_barred(look, input) || !sk_look_series(look, input, &room, &series))
        return false;
    sk_description description = sk_description_of(series.description);
    return sk_description_hold_ms(&description) == SK_HOLD_CHANGE && !series.nesting &&
           !sk_labels_own_device(series.labels).size && !sk_labels_are_of_copy(series.labels);
}

// Returns the call of `integrate` or `sum_over_time` that takes the selector's values as they are, or by way of a subquery.
// NULL: there is none. `total` is the one around `expr`.
// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static const sk_expr *find_total(const sk_expr *expr, const sk_expr *selector, const sk_expr *total)
{
    if (expr == selector) return total;
    if (expr->kind == SK_EXPR_CALL && expr->function->code <= SK_FN_TIMESTAMP)
        total = expr->function->code == SK_FN_INTEGRATE || expr->function->code == SK_FN_SUM_OVER_TIME ? expr : NULL;
    const sk_expr *found = NULL;
    for (size_t i = 0; !found && i < expr->argument_count; i++) found = find_total(expr->arguments[i], selector, total);
    return found;
}

// A query that counts readings asks for their pauses. A sum that is divided by the count is a mean, which they do not lower.
static bool counts_readings(const sk_condition *condition)
{
    for (size_t i = 0; i < condition->count; i++) {
        const sk_condition_selector *one = &condition->selectors[i];
        if (one->counts && !find_total(condition->expr, one->expr, NULL)) return true;
    }
    return false;
}

// A sum lacks readings only if they were due, which only a declared hold can say. A meter that reports while water flows
// looks as regular as any sensor, and its rest must stop the pump.
static bool lacks_readings(uint64_t declared_ms, const sk_pauses *pauses)
{
    return declared_ms && declared_ms <= DUE_INTERVALS_MAX * pauses->every_ms;
}

void sk_bridges_follow_pauses(const sk_rule_gaps *gaps, sk_look *look, const sk_rule *rule, const sk_series *series,
                              sk_watched_input *input)
{
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    if (look->space->env->level < SK_LEVEL_6 || selector->measure != SK_MEASURE_TOTAL || gaps->protects) return;
    const sk_expr *total = find_total(gaps->condition->expr, selector->expr, NULL);
    if (!total || !selector->is_evidence || !sk_gaps_matter(gaps, rule, selector)) return;
    sk_description description = sk_description_of(series->description);
    bool is_sum = total->function->code == SK_FN_SUM_OVER_TIME;
    int64_t hold_ms = sk_description_hold_ms(&description);
    if (hold_ms == SK_HOLD_CHANGE || (is_sum && counts_readings(gaps->condition))) return;
    sk_pauses pauses = sk_pauses_of(rule, series, look->wall_ms + SK_PRESENT_SLACK_MS, selector->look_back_ms);
    look->work += PAUSES_WORK;
    if (pauses.every_ms > UINT32_MAX) pauses.every_ms = 0;
    if (!is_sum || !selector->expr->range_ms || lacks_readings((uint64_t)hold_ms, &pauses)) input->pauses = pauses;
}

static bool has_pause(const sk_look *look, const sk_watched_input *input, uint64_t span_ms)
{
    const sk_pauses *pauses = &input->pauses;
    uint64_t now_ms = sk_input_own_time(input, look->wall_ms);
    return pauses->least_ms &&
           (pauses->ended_ms > sk_minus(now_ms, span_ms) || now_ms > pauses->last_ms + pauses->least_ms);
}

typedef struct patch_effects {
    bool names_siren, stops_machine, starts_machine;
} patch_effects;

// A device that a label names is taken for no siren.
static patch_effects effects_of(const sk_look *look, const sk_rule *rule, sk_slice text)
{
    const sk_keyspace *site = sk_look_site(look);
    patch_effects effects = {0};
    sk_slice patch;
    char word[SK_ORDER_VALUE_SIZE];
    if (!sk_json_read(text, &patch)) return effects;
    for (sk_slice name, value; sk_json_next(&patch, &name, &value);) {
        sk_switch_word(value, word);
        if (sk_output_is_siren(site, rule->texts[SK_RULE_DEVICE], sk_switch_key(name))) effects.names_siren = true;
        else if (sk_word_stops(word)) effects.stops_machine = true;
        else effects.starts_machine |= !sk_is_siren_key(sk_switch_key(name));
    }
    return effects;
}

// UNTILACK tells of a siren on a plug.
static bool end_stops_machine(const sk_look *look, const sk_rule *rule)
{
    return !rule->extras.until_ack && effects_of(look, rule, rule->texts[SK_RULE_PATCH_RESOLVED]).stops_machine;
}

bool sk_gaps_must_sound(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule)
{
    if (!gaps->switches || gaps->protects || end_stops_machine(look, rule)) return false;
    return rule->extras.until_ack || effects_of(look, rule, rule->texts[SK_RULE_PATCH_FIRING]).names_siren;
}

bool sk_gaps_may_start_machine(const sk_look *look, const sk_rule *rule)
{
    return !rule->extras.until_ack && effects_of(look, rule, rule->texts[SK_RULE_PATCH_FIRING]).starts_machine;
}

// A siren must sound, and a critical rule may have one on a plug. A safe stop shows that the owner prefers off in doubt.
// That goes only for an interlock, since a dead member of a sum would hide the danger that the others show.
bool sk_gaps_heed_veto(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                       const sk_watched_input *input)
{
    if (!gaps->tells_vetoes || rule->extras.until_ack) return false;
    if (gaps->only_starts) return true;
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    bool is_interlock = selector->may_be_missing && !selector->is_input;
    return is_interlock && sk_rule_has_safe_stop(rule) && end_stops_machine(look, rule) &&
           !effects_of(look, rule, rule->texts[SK_RULE_PATCH_FIRING]).names_siren;
}

// Another selector may read the same series with an offset, and is then no input. So all of them count.
static uint64_t longest_look_back_ms(const sk_condition *condition, uint64_t level_ms_max)
{
    uint64_t span_ms = 0;
    for (size_t i = 0; i < condition->count; i++) {
        const sk_condition_selector *one = &condition->selectors[i];
        if (one->measure != SK_MEASURE_LEVEL || one->look_back_ms <= level_ms_max)
            span_ms = sk_rule_later(span_ms, one->look_back_ms);
    }
    return span_ms;
}

// Returns how far back a gap is waited out whatever the present reading says. 0: B2 applies.
// It is one answer for all inputs, or the present reading of one would end the wait for another's gap.
static uint64_t whole_wait_ms(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule)
{
    if (gaps->switches && !gaps->protects && (gaps->only_starts || end_stops_machine(look, rule))) return 0;
    // The cut-out of an amount has itself made the present reading low. A rule on a level may be a thermostat.
    bool may_be_thermostat = gaps->switches && rule->severity != SK_SEVERITY_CRITICAL;
    uint64_t level_ms_max = !may_be_thermostat ? UINT64_MAX : rule->extras.only_switches ? 0 : SHORT_LOOK_BACK_MS;
    return longest_look_back_ms(gaps->condition, level_ms_max);
}

enum sk_gap_trial sk_gap_trial_of(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                                  const sk_watched_input *input)
{
    if (!gaps->condition->selectors[input->selector].is_input) return SK_GAP_TRIAL_NONE;
    uint64_t whole_ms = whole_wait_ms(gaps, look, rule);
    uint64_t span_ms = whole_ms ? whole_ms : longest_look_back_ms(gaps->condition, UINT64_MAX);
    if (!span_ms || !(has_pause(look, input, span_ms) || sk_longest_absence_ms(look, input, span_ms)))
        return SK_GAP_TRIAL_NONE;
    return whole_ms ? SK_GAP_TRIAL_WHOLE : SK_GAP_TRIAL_PRESENT;
}

bool sk_gaps_bridge_outage(const sk_rule_gaps *gaps, const sk_look *look, const sk_rule *rule,
                           const sk_condition_selector *selector, const sk_watched_input *input)
{
    if (!whole_wait_ms(gaps, look, rule) || (gaps->protects && selector->look_back_ms > SHORT_LOOK_BACK_MS))
        return false;
    bool sees_holds = input->for_sensors || selector->expr->range_ms; // a strict subquery takes bare samples
    return selector->window_measure == SK_MEASURE_DIFFERENCE || !sees_holds ||
           !sk_gap_trial_of(gaps, look, rule, input);
}
