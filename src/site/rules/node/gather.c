#include "site/rules/node/gather.h"

#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/node/backlog.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/series/format/site_scope.h"
#include "site/series/state/promql_labels.h"

// ---- Doubts ----

static bool is_of_events(const sk_look *look, const sk_watched_input *input, bool counts)
{
    sk_series_store store;
    sk_series series;
    return sk_look_series(look, input, &store, &series) &&
           sk_series_tells_events(look->rule, &series, series.newest.time, counts);
}

static bool is_window_of_values(const sk_rule_values *self, const sk_look *look, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    return selector->is_input && !selector->reads_present && !is_of_events(look, input, false);
}

// Whether the input's last value may stand for its window. The last event says nothing of the time after it.
static bool is_level(const sk_rule_values *self, const sk_look *look, const sk_watched_input *input)
{
    return self->condition->selectors[input->selector].measure == SK_MEASURE_LEVEL &&
           is_window_of_values(self, look, input);
}

// G1 of gaps.h. A single sample is not seen by each step of a subquery, nor through an offset.
static bool has_last_value(const sk_rule_values *self, const sk_look *look, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    if (sk_gaps_can_fill(&self->gaps, input)) return true;
    return selector->look_back_ms == (uint64_t)selector->expr->range_ms && !input->verdict.is_bygone &&
           !isnan(input->last_value) && sk_gaps_must_sound(&self->gaps, look, look->rule) &&
           is_level(self, look, input);
}

static void note_gap(const sk_rule_values *self, const sk_look *look, const sk_watched_input *input, bool is_missing,
                     sk_result_doubts *doubts)
{
    if (!input->is_unknown || self->condition->selectors[input->selector].counts) doubts->flags |= SK_DOUBT_LIVE;
    if (!is_missing) doubts->flags |= SK_DOUBT_PRESENT;
    else if (!has_last_value(self, look, input)) doubts->flags |= SK_DOUBT_UNFILLED;
    if (is_missing && input->was_present) doubts->lost_in = input->turned_in;
    if (input->returned_in == (uint32_t)(self->gaps.looks + 1)) doubts->away_since_ms = input->away_since_ms;
    if (!is_missing && !input->is_stale) doubts->flags |= SK_DOUBT_FRESH;
    if (input->corrected_in > self->gaps.looks) doubts->flags |= SK_DOUBT_CORRECTED;
    if (input->turned_in > self->gaps.looks) doubts->flags |= input->is_missing ? SK_DOUBT_GONE : SK_DOUBT_BACK;
}

// Whether the input was not overdue when the site went dark, and has not had its hold since the return.
static bool is_cut_off(const sk_look *look, const sk_watched_input *input)
{
    const sk_input_verdict *verdict = &input->verdict;
    sk_time_period dark;
    return !input->is_idle && verdict->knowledge == SK_WAITS && verdict->reason == SK_IS_SILENT &&
           sk_time_period_before(sk_time_record(look->hearing.own), SK_PERIOD_DARK, look->wall_ms + SK_PRESENT_SLACK_MS,
                                 &dark) &&
           verdict->since_ms < dark.to_ms && verdict->since_ms + sk_minus(verdict->next_ms, dark.to_ms) > dark.from_ms;
}

// G3 of gaps.h: whether the rule only starts something by a count of this input's events.
static bool starts_by_events(const sk_rule_values *self, const sk_look *look, const sk_watched_input *input)
{
    return self->gaps.switches && self->gaps.only_starts && self->condition->selectors[input->selector].counts &&
           is_of_events(look, input, true);
}

// G3 of gaps.h: whether the end of a result stops a device that the rule has started. A critical rule's siren sounds on.
static bool runs_device(const sk_rule_values *self, const sk_look *look, const sk_rule *rule)
{
    if (!self->gaps.switches || self->gaps.protects) return false;
    return self->gaps.only_starts ||
           (sk_rule_rests_stopped(rule) && sk_start_waits(sk_look_site(look), rule, true, SK_STALE_FOR_GOOD_MS));
}

// G3 of gaps.h. A rule that only switches has no alarm that could outlast its start.
static void try_run_out(sk_rule_values *self, const sk_look *look, const sk_rule *rule)
{
    if (!self->is_level_6 || self->replays || !self->has_results || !self->condition->counted.size) return;
    self->runs_device = runs_device(self, look, rule);
    if (!self->runs_device || !rule->extras.only_switches) self->trials |= SK_TRIAL_RUN_OUT;
}

static void note_doubts(sk_rule_values *self, const sk_rule *rule, const sk_watched_input *input, bool is_missing,
                        const sk_look *look)
{
    uint64_t wall_ms = look->wall_ms;
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    sk_result_doubts doubts = {
        .renewed_ms = input->renewed_ms, .renewal = input->renewal, .flags = input->is_stale ? SK_DOUBT_STALE : 0};
    // The trial says whether a low count lasts. A rule that switches must still go blind when the series is missing, and
    // a subquery may have lost the labels of its result.
    bool is_tried = is_missing && (self->trials & SK_TRIAL_RUN_OUT) && selector->is_counted &&
                    !selector->extra_reach_ms && selector->lack == SK_LACK_IN_AMOUNT && !self->gaps.switches &&
                    !sk_look_is_barred(look, input);
    // No event is due, so their device must not run on while the rule waits for one after an outage.
    if (is_missing && is_cut_off(look, input) && starts_by_events(self, look, input)) is_missing = false;
    if (sk_gaps_matter(&self->gaps, rule, selector)) {
        if (input->was_just_retired) doubts.flags |= SK_DOUBT_RETIRED;
        else if (is_missing && !input->is_idle && !is_tried) doubts.flags |= SK_DOUBT_MISSING;
        if (input->is_unknown) doubts.overdue_since_ms = input->verdict.since_ms;
        if (self->gaps.switches && !input->is_idle) note_gap(self, look, input, is_missing, &doubts);
    } else if (is_missing && selector->is_input && !selector->counts && is_cut_off(look, input)) {
        doubts.flags |= SK_DOUBT_MISSING; // even with UNKNOWN OFF, a power cut ends no alarm, nor begins FOR anew
    }
    // Its window may be full of readings whose wrong date has come.
    if (input->memory.stranding.is_stranded && self->gaps.only_starts && !selector->reads_present && !input->is_idle &&
        sk_hearing_is_wrong_date(&look->hearing, NULL, wall_ms))
        doubts.flags |= SK_DOUBT_STALE | SK_DOUBT_STALE_NEWS;
    if (input->is_stale && input->read_in == (uint32_t)(self->gaps.looks + 1)) doubts.flags |= SK_DOUBT_STALE_NEWS;
    // Also while it is missing, since its last value may stand for it.
    if (input->guess.is_unordered && !input->is_idle) {
        if (!sk_rule_protects(rule)) doubts.flags |= SK_DOUBT_UNORDERED;
        if (sk_rule_protects(rule) || !sk_rule_rests_stopped(rule)) doubts.flags |= SK_DOUBT_CLOCK;
    }
    bool has_value = !is_missing || (self->is_lasting && !isnan(input->verdict.reading.value));
    if (input->is_old && !input->is_idle) doubts.flags |= has_value ? SK_DOUBT_OLD : SK_DOUBT_WAS_OLD;
    if (input->guess.ends_nothing && !input->is_idle) doubts.flags |= SK_DOUBT_CLOCK;
    if (rule->for_ms && !input->is_idle && input->verdict.since_ms < look->back_ms) doubts.flags |= SK_DOUBT_UNHEARD;
    if (self->replays && input->is_replayed) doubts.flags |= SK_DOUBT_REPLAYED;
    if (input->backlog_ms && sk_backlog_goes_on(input, sk_input_own_time(input, wall_ms)))
        doubts.flags |= SK_DOUBT_BACKLOG;
    if (!input->is_idle && !self->replays && sk_input_own_time(input, wall_ms) < input->edge.doubted_until)
        doubts.flags |= SK_DOUBT_UPLOAD;
    // Evidence is of the present. A replay needs none, since it switches nothing.
    if (!input->is_idle && !self->replays)
        doubts.evidence = sk_evidence_shifted(input->evidence, (uint64_t)input->lag_ms);
    doubts.deletions = sk_deletion_doubts_of(&self->gaps, input, wall_ms);
    if (doubts.flags || doubts.renewed_ms || doubts.evidence.heard_ms || doubts.evidence.whole_ms ||
        doubts.evidence.lag_ms || doubts.deletions.deleted_ms || doubts.deletions.reported_ms)
        sk_rule_values_add_doubts(self, input, doubts);
}

// ---- Gathering ----

// No journal tells which readings of another space are new, and which are left from a wrong date that has come. An ordered
// space knows only its last one. A mergeable space does not even know that, so a cut-out waits for one that is surely new.
static void doubt_stranded(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, uint64_t time)
{
    if (input->space == look->space->id || input->is_idle || !self->gaps.protects) return;
    const sk_space *space = sk_spaces_find(look->space->all, input->space);
    const sk_keyspace *keyspace = space ? sk_keyspace_of(space->machine) : NULL;
    sk_result_doubts doubts = {.flags = SK_DOUBT_CLOCK};
    if (time == SK_MOMENT_PRESENT) {
        const sk_series_future *future = &input->memory.future;
        time = input->verdict.reading.time;
        bool is_forecast = !future->present && input->memory.stranding.renewed_ms; // from after the step
        bool is_new = time == future->arrived || (input->memory.saw_newest && !future->past);
        if (keyspace || is_forecast || is_new) return;
        if (!future->past) doubts = (sk_result_doubts){.stranded_ms = time}; // all have gone by
    }
    if (sk_hearing_is_wrong_date(&look->hearing, keyspace, time)) sk_rule_values_add_doubts(self, input, doubts);
}

static bool outlasts_null(const sk_rule_values *self, const sk_watched_input *input)
{
    return self->gaps.outlasts_null && !self->condition->selectors[input->selector].is_input &&
           input->verdict.holds_on && input->verdict.reason == SK_IS_INVALID;
}

static void take_value(sk_rule_values *self, sk_look *look, const sk_rule *rule, const sk_watched_input *input,
                       uint64_t time)
{
    sk_sample reading = input->verdict.reading;
    bool is_missing = input->is_missing;
    bool outlasts = time != SK_MOMENT_PRESENT && (self->replays || self->condition->is_momentary) &&
                    sk_outlasts_outage(look, rule, &self->condition->selectors[input->selector], input, time);
    if (outlasts) sk_ordered_put(&self->bridged, sk_values_series_key(input->key), &(sk_pauses){0}, sizeof(sk_pauses));
    if (time != SK_MOMENT_PRESENT && (sk_input_site_time(input, reading.time) > time || is_missing)) {
        sk_look_shift(look, -input->lag_ms);
        is_missing = !sk_look_back(look, rule, input, sk_input_own_time(input, time), &reading);
        if (outlasts) is_missing = isnan(reading.value);
        sk_look_shift(look, input->lag_ms);
    }
    if (input->lag_ms)
        sk_ordered_put(&self->lags, sk_values_series_key(input->key), &input->lag_ms, sizeof input->lag_ms);
    note_doubts(self, rule, input, is_missing, look);
    doubt_stranded(self, look, input, time);
    look->work++;
    if (!self->condition->selectors[input->selector].reads_present || input->is_idle || isnan(reading.value) ||
        (is_missing && (!(self->is_lasting || outlasts_null(self, input)) || input->verdict.is_bygone)))
        return;
    sk_known_value value = {input,
                            {(int64_t)sk_min(sk_input_site_time(input, reading.time), look->wall_ms), reading.value}};
    if (input->word) value.sample.value = sk_promql_word_value(reading.value, input->word);
    sk_buffer_append(&self->known, &value, sizeof value);
}

static void add_last_value(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, double last)
{
    sk_known_value value = {input, {(int64_t)look->wall_ms, last}};
    if (input->word) value.sample.value = sk_promql_word_value(last, input->word);
    sk_buffer_append(&self->known, &value, sizeof value);
}

// `size` is that of the known values before the input's was taken.
static void try_value(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, size_t size)
{
    bool is_taken = self->known.size > size;
    enum sk_values_trial trial = is_taken ? SK_TRIAL_FRESH : SK_TRIAL_FILLED;
    bool is_unordered = input->guess.is_unordered && !input->is_idle && !self->gaps.protects;
    if (is_unordered && input->is_missing) self->trials |= SK_TRIAL_FRESH; // G5: it may never report again
    if (is_taken ? !input->is_stale && !input->is_old && !is_unordered : !sk_gaps_can_fill(&self->gaps, input)) return;
    self->trials |= trial;
    if (self->trial != trial) return;
    self->known.size = size;
    if (!is_taken) add_last_value(self, look, input, input->last_value);
}

// A window cannot be tried without the readings after the stamped one, so it ends nothing.
static void try_stamped(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, size_t size)
{
    bool has_stamped = input->guess.has_stamped && !input->is_idle;
    if (!self->condition->selectors[input->selector].reads_present) {
        if (has_stamped) sk_rule_values_add_doubts(self, input, (sk_result_doubts){.flags = SK_DOUBT_UPLOAD});
        return;
    }
    if (has_stamped) self->trials |= SK_TRIAL_STAMPED;
    if (self->trial != SK_TRIAL_STAMPED ||
        !(has_stamped || (self->known.size == size && sk_gaps_can_fill(&self->gaps, input))))
        return;
    self->known.size = size;
    add_last_value(self, look, input, has_stamped ? input->guess.stamped_value : input->last_value);
}

static void fill_window(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, double value)
{
    uint64_t middle_ms = sk_minus(look->wall_ms, self->condition->selectors[input->selector].look_back_ms / 2);
    sk_promql_sample alone = {(int64_t)sk_input_own_time(input, middle_ms), value};
    if (!isnan(value)) sk_ordered_put(&self->flat, sk_values_series_key(input->key), &alone, sizeof alone);
}

// Lets the input's last valid value up to `until` stand for its window. A baseline that had nothing else would show no rise.
static void prolong(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, double value,
                    uint64_t until)
{
    bool keeps_readings = input->for_sensors && self->condition->selectors[input->selector].is_of_rise;
    sk_input_gap gap = {.lasts_from = keeps_readings ? sk_look_last_valid(look, input, until).time : 0};
    if (gap.lasts_from)
        sk_ordered_put(&self->gapped, sk_values_gapped_key(input->key, input->selector), &gap, sizeof gap);
    else fill_window(self, look, input, value);
}

// As is_level, but also beside a namesake.
static bool has_level_window(const sk_rule_values *self, const sk_look *look, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    bool is_plain =
        selector->window_measure == SK_MEASURE_LEVEL && selector->look_back_ms == (uint64_t)selector->expr->range_ms;
    return is_plain ? is_window_of_values(self, look, input) : is_level(self, look, input);
}

// G1 and G2 of gaps.h. Without UNKNOWN OFF, a rule goes blind for the missing input itself.
static bool stop_needs_levels(const sk_rule_values *self, const sk_look *look, const sk_rule *rule)
{
    bool may_go_untold = self->has_results && !sk_rule_tells_unknown(rule);
    return sk_rule_holds_stopped(rule) &&
           (may_go_untold || sk_gaps_is_rule_new(sk_keyspace_of(look->space->machine), rule));
}

static void try_levels(sk_rule_values *self, const sk_look *look, const sk_rule *rule, const sk_watched_input *input,
                       size_t size)
{
    if (!self->gaps.switches || !input->is_missing || input->is_idle) return;
    bool sounds = self->has_results && sk_gaps_must_sound(&self->gaps, look, rule);
    if (!sounds && !stop_needs_levels(self, look, rule)) return;
    // Beside a namesake, the last value may keep a siren sounding, though it cannot show that the danger is over.
    bool has_window = sounds ? has_level_window(self, look, input) : is_level(self, look, input);
    if (has_window) self->trials |= SK_TRIAL_LEVELS;
    self->fills_levels |= has_window && sounds;
    if (self->trial != SK_TRIAL_LEVELS) return;
    if (has_window && !input->verdict.is_bygone)
        prolong(self, look, input, input->last_value, input->wall_ms + SK_PRESENT_SLACK_MS);
    else if (self->known.size == size && sk_gaps_can_fill(&self->gaps, input))
        add_last_value(self, look, input, input->last_value);
}

// G4 of gaps.h. Either LOWER or HIGHER takes back each change towards the danger, and keeps each change away from it. No
// value stands for an amount, so such a window stays as it is.
static void try_unchanged(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, size_t size)
{
    sk_sample then = {input->away_since_ms, input->away_value};
    uint64_t rests_ms;
    if (!self->rests.tree.count || input->is_idle ||
        !sk_ordered_get(&self->rests, sk_values_doubts_key(self, input->selector, input->labels), &rests_ms,
                        sizeof rests_ms))
        return;
    bool is_back = input->returned_in == (uint32_t)(self->gaps.looks + 1);
    if (is_back) self->trials |= SK_TRIALS_OF_RETURN;
    if (!(self->trial & SK_TRIALS_OF_RETURN)) return;
    if (!is_back && (self->trial == SK_TRIAL_UNCHANGED || input->is_missing)) return;
    if (!is_back) then = sk_look_last_valid(look, input, sk_input_own_time(input, rests_ms));
    if (self->trial == SK_TRIAL_LOWER && input->last_value <= then.value) return;
    if (self->trial == SK_TRIAL_HIGHER && input->last_value >= then.value) return;
    bool is_taken = self->known.size > size;
    self->known.size = size;
    if (is_taken && !isnan(then.value)) add_last_value(self, look, input, then.value);
    else if (has_level_window(self, look, input)) prolong(self, look, input, then.value, then.time);
}

static void try_deleted(sk_rule_values *self, const sk_look *look, const sk_watched_input *input, size_t size)
{
    bool can_try = sk_deletions_can_try(&self->gaps, input);
    if (can_try) self->trials |= SK_TRIAL_DELETED;
    if (!self->trial) sk_group_reports_add(&self->reports, input);
    if (self->trial != SK_TRIAL_DELETED) return;
    double value = can_try ? sk_deletions_tried_value(&self->gaps, &self->reports, input, look->wall_ms) : NAN;
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    if (!selector->reads_present) {
        if (selector->measure != SK_MEASURE_TOTAL) fill_window(self, look, input, value);
        return;
    }
    if (isnan(value) && (self->known.size > size || !self->gaps.protects || !sk_gaps_can_fill(&self->gaps, input)))
        return;
    self->known.size = size;
    add_last_value(self, look, input, isnan(value) ? input->last_value : value);
}

// G9 of gaps.h. A look-back is moved to where it was last whole, as that of a slow clock is.
static void try_veto(sk_rule_values *self, const sk_look *look, const sk_rule *rule, const sk_watched_input *input,
                     size_t size)
{
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    if (!input->has_veto || input->is_idle || !sk_gaps_heed_veto(&self->gaps, look, rule, input)) return;
    uint64_t whole_ms = selector->reads_present ? 0 : sk_gaps_last_whole(selector, input, look->wall_ms);
    if (!whole_ms && (self->known.size > size || !sk_gaps_can_fill(&self->gaps, input))) return;
    self->trials |= SK_TRIAL_VETOES;
    if (self->trial != SK_TRIAL_VETOES) return;
    sk_input_gap gap = {.lag_ms = (int64_t)look->wall_ms - (int64_t)whole_ms};
    if (input->is_steady) gap.lasts_from = input->last_time;
    if (whole_ms) sk_ordered_put(&self->gapped, sk_values_gapped_key(input->key, input->selector), &gap, sizeof gap);
    else add_last_value(self, look, input, input->last_value);
}

static void bridge_in(sk_rule_values *self, unsigned trials, const sk_watched_input *input)
{
    if (self->trial & trials)
        sk_ordered_put(&self->bridged, sk_values_series_key(input->key), &input->pauses, sizeof input->pauses);
}

// B1 to B3 of bridges.h. An input that is still missing puts its results in doubt anyway.
static void try_bridges(sk_rule_values *self, const sk_look *look, const sk_rule *rule, const sk_watched_input *input)
{
    if (!self->is_level_6 || self->replays || input->is_idle || input->is_missing) return;
    uint64_t vetoed_ms = sk_gaps_vetoed_ms(&self->gaps, input);
    if (vetoed_ms && sk_gaps_heed_veto(&self->gaps, look, rule, input) &&
        sk_longest_absence_ms(look, input, vetoed_ms)) {
        self->trials |= SK_TRIAL_VETOES;
        bridge_in(self, SK_TRIAL_VETOES, input);
    }
    enum sk_gap_trial trial = self->has_results ? sk_gap_trial_of(&self->gaps, look, rule, input) : SK_GAP_TRIAL_NONE;
    if (!trial) return;
    self->trials |= SK_TRIAL_BRIDGED;
    bridge_in(self, SK_TRIAL_BRIDGED | SK_TRIAL_PRESENT, input);
    sk_promql_sample present = {0, input->verdict.reading.value};
    if (trial != SK_GAP_TRIAL_PRESENT || isnan(present.value)) return;
    self->trials |= SK_TRIAL_PRESENT;
    if (self->trial == SK_TRIAL_PRESENT)
        sk_ordered_put(&self->flat, sk_values_series_key(input->key), &present, sizeof present);
}

// B6 of bridges.h. Of meters with one key, the one that is awaited longest decides, and then the one that lacks most.
static void try_meter_bridge(sk_rule_values *self, const sk_look *look, const sk_rule *rule, size_t index,
                             const sk_watched_input *input)
{
    sk_meter_bridge bridge, other;
    const sk_condition_selector *selector = &self->condition->selectors[index];
    if (!sk_gaps_bridge_outage(&self->gaps, look, rule, selector, input) ||
        !sk_downtime_bridge_meter(look, selector, input, &bridge))
        return;
    // The trial makes each dip repeat a cut-out's stop. That is not needed for an ordinary loss (E2 of state/evidence.h),
    // nor while it waits for a whole window anyway.
    bool is_ordinary = !bridge.lag_ms && bridge.skipped_ms <= selector->look_back_ms / SK_LOOK_BACK_PARTS;
    if (self->gaps.protects && (is_ordinary || input->evidence.whole_ms > sk_input_own_time(input, look->wall_ms)))
        return;
    self->trials |= SK_TRIAL_BRIDGED;
    if (self->trial != SK_TRIAL_BRIDGED) return;
    sk_ordered_key key = sk_values_meter_key(self, index, input->key, input->labels);
    if (!sk_ordered_get(&self->meter_bridges, key, &other, sizeof other) || bridge.lag_ms > other.lag_ms ||
        (bridge.lag_ms == other.lag_ms && bridge.skipped_ms > other.skipped_ms))
        sk_ordered_put(&self->meter_bridges, key, &bridge, sizeof bridge);
}

// A selector with an offset has no inputs of its own in an alarm, so it goes by those that it may share with another.
static void try_meter_bridges(sk_rule_values *self, const sk_look *look, const sk_rule *rule,
                              const sk_watched_input *input)
{
    const sk_condition_selector *all = self->condition->selectors;
    for (size_t i = 0; self->has_results && !self->replays && !input->is_idle && i < self->condition->count; i++) {
        bool has_offset = all[i].look_back_ms > (uint64_t)all[i].expr->range_ms + all[i].extra_reach_ms;
        if (i == input->selector ||
            (has_offset && sk_selectors_may_be_namesakes(all[i].expr, all[input->selector].expr)))
            try_meter_bridge(self, look, rule, i, input);
    }
}

// B3 of bridges.h. The evaluation before this one must have been without the gap too. A siren must sound.
static void note_absence(sk_rule_values *self, const sk_look *look, const sk_rule *rule, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    if (!self->gaps.switches || !self->gaps.only_starts || rule->extras.until_ack) return;
    if (selector->measure == SK_MEASURE_LEVEL || input->is_idle || input->is_missing) return;
    uint64_t absence_ms = sk_longest_absence_ms(look, input, selector->look_back_ms + rule->every_ms);
    if (sk_absence_is_gap(absence_ms, selector->look_back_ms))
        sk_rule_values_add_doubts(self, input, (sk_result_doubts){.flags = SK_DOUBT_WAS_AWAY});
}

// G7 and G8 of gaps.h. They are of the present, and a replay switches nothing.
static void note_resumption(sk_rule_values *self, const sk_watched_input *input)
{
    if (self->trial == SK_TRIAL_OUTAGE && self->condition->selectors[input->selector].lack > SK_LACK_ON_ONE_SIDE)
        return;
    sk_input_gap gap = input->gap;
    if (!(gap.resumed_ms || gap.counts_from || gap.lag_ms) || input->is_idle || self->replays) return;
    if (gap.resumed_ms || gap.lag_ms) self->trials |= SK_TRIAL_RESUMED;
    if (self->trial != SK_TRIAL_RESUMED) gap.lag_ms = 0;
    if (gap.resumed_ms || gap.counts_from || gap.lag_ms)
        sk_ordered_put(&self->gapped, sk_values_gapped_key(input->key, input->selector), &gap, sizeof gap);
}

// The share of downtime.h. A rule that switches has G8, and meters that are weighed against each other have H9.
static void note_share(sk_rule_values *self, const sk_look *look, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    if (self->gaps.switches || self->replays || !selector->divisor || selector->lack || selector->expr->at ||
        !input->for_sensors)
        return;
    sk_input_gap gap = {.counts_from = sk_downtime_share_from(look, selector->look_back_ms, input)};
    if (gap.counts_from)
        sk_ordered_put(&self->gapped, sk_values_gapped_key(input->key, input->selector), &gap, sizeof gap);
}

static void try_recent(sk_rule_values *self, const sk_watched_input *input, size_t size)
{
    sk_rule_values_add_doubts(self, input, (sk_result_doubts){.flags = SK_DOUBT_OUTDATED});
    self->trials |= SK_TRIAL_RECENT;
    if (self->trial == SK_TRIAL_RECENT) self->known.size = size;
}

// It goes by selectors, since the series in absent() are no inputs.
static void try_downtime(sk_rule_values *self, const sk_look *look, uint64_t time)
{
    sk_buffer_clear(&self->downtimes);
    self->awaits_record = false;
    for (size_t i = 0; i < self->condition->count && !self->condition->is_momentary; i++) {
        sk_downtime downtime = sk_downtime_of(look, &self->condition->selectors[i], time);
        downtime.is_of_past = self->replays;
        sk_buffer_append(&self->downtimes, &downtime, sizeof downtime);
        if (downtime.back_ms) self->trials |= SK_TRIAL_OUTAGE;
        self->awaits_record |= self->condition->selectors[i].lack && !self->replays && sk_downtime_is_unmeasured(look);
    }
}

// H9. The gathering before the trial finds the pauses in which the windows begin. The trial's own adds those in which
// that gap ends, as when one meter has reported later than the other both before the outage and after it.
static void weigh_meter(sk_rule_values *self, const sk_downtime *downtime, const sk_watched_input *input)
{
    sk_ordered_key key = sk_values_gap_key(self, downtime, input->labels, false);
    sk_time_period gap = {0}, first = {0};
    (void)sk_ordered_get(&self->common_gaps, key, &gap, sizeof gap);
    if (self->trial == SK_TRIAL_OUTAGE) {
        first = gap;
        key.second = true;
        (void)sk_ordered_get(&self->common_gaps, key, &gap, sizeof gap);
    }
    bool is_awaited = sk_downtime_weigh_meter(downtime, input, first, &gap);
    if (key.second && (is_awaited || sk_downtime_is_too_soon(downtime, input, first, self->gaps.switches)))
        sk_rule_values_add_doubts(self, input, (sk_result_doubts){.flags = SK_DOUBT_SKEWED});
    if (gap.to_ms) sk_ordered_put(&self->common_gaps, key, &gap, sizeof gap);
}

static void note_downtime(sk_rule_values *self, const sk_look *look, const sk_watched_input *input)
{
    const sk_downtime *downtime = sk_rule_values_downtime(self, input->selector);
    if (sk_downtime_is_weighed(downtime)) weigh_meter(self, downtime, input);
    if (self->trial != SK_TRIAL_OUTAGE) return;
    if (!self->replays && sk_downtime_has_died(downtime, input) && !starts_by_events(self, look, input))
        sk_rule_values_add_doubts(self, input, (sk_result_doubts){.flags = SK_DOUBT_DIED});
}

void sk_rule_values_gather(sk_rule_values *self, sk_look *look, const sk_rule *rule, sk_moment moment,
                           sk_input_survey *survey)
{
    SK_ASSERT(survey || self->condition->is_momentary);
    sk_rule_values_init_source(self, survey);
    self->is_level_6 = look->space->env->level >= SK_LEVEL_6;
    self->trials = 0;
    self->fills_levels = false;
    self->back_ms = (int64_t)look->back_ms;
    self->site = (sk_slice){0};
    self->is_abandoned = moment.group != 0;
    if (!self->trial) self->reports = (sk_group_reports){0};
    if (!self->trial) sk_ordered_clear(&self->common_gaps);
    sk_buffer_clear(&self->known);
    sk_ordered_clear(&self->doubts);
    sk_ordered_clear(&self->lags);
    sk_ordered_clear(&self->gapped);
    sk_ordered_clear(&self->bridged);
    sk_ordered_clear(&self->flat);
    sk_ordered_clear(&self->meter_bridges);
    try_downtime(self, look, self->replays ? moment.time : look->wall_ms);
    try_run_out(self, look, rule);
    sk_tree_cursor cursor;
    sk_ordered_seek(&self->inputs->by_group, SK_ORDERED_KEY(moment.group, 0, 0), &cursor);
    for (const sk_watched_input *input;
         sk_ordered_step(&cursor, NULL, &input, sizeof(sk_watched_input *)) && input->group == moment.group;) {
        size_t size = self->known.size;
        self->site = sk_label_set_get(input->labels, SK_ORIGIN_LABEL);
        self->is_abandoned = false;
        take_value(self, look, rule, input, moment.time);
        if (self->gaps.switches) try_value(self, look, input, size);
        note_resumption(self, input); // before the trials that give the input another gap
        try_stamped(self, look, input, size);
        try_levels(self, look, rule, input, size);
        try_unchanged(self, look, input, size);
        try_deleted(self, look, input, size);
        note_share(self, look, input);
        try_veto(self, look, rule, input, size);
        try_bridges(self, look, rule, input);
        try_meter_bridges(self, look, rule, input);
        note_absence(self, look, rule, input);
        if (self->trials & SK_TRIAL_OUTAGE) note_downtime(self, look, input);
        if (input->is_outdated) try_recent(self, input, size);
    }
}
