#include "site/rules/node/query.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "promql/clashes.h"
#include "promql/number.h"
#include "site/rules/node/stamping.h"
#include "site/rules/node/gather.h"
#include "site/rules/node/input_rows.h"
#include "site/rules/node/left_alarms.h"
#include "site/rules/node/meters.h"
#include "site/rules/node/partners.h"
#include "site/rules/node/presses.h"
#include "site/rules/node/query_state.h"
#include "site/rules/node/trust.h"
#include "site/rules/state/delay.h"
#include "site/rules/state/empty_windows.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/old_reading.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/series/format/site_scope.h"
#include "site/series/state/stamps.h"

enum {
    MOMENTS_OF_LOOK = 256, // for one group, so that a fast sensor keeps no other waiting
    EVALUATION_WORK = 64,
    RETIRED_LATELY_MS = 60 * 1000,
    TRIED_BY_STEP = SK_TRIALS_ALL & ~SK_TRIAL_OUTAGE, // the other trials are of the present
};
static const sk_ns time_max = 60 * SK_S;
static const sk_ns replay_max = 5 * SK_S; // of one look, since the present waits meanwhile

sk_rule_query *sk_rule_query_open(const sk_rule *rule, sk_rule_inputs *inputs, unsigned level)
{
    sk_rule_query *self = sk_alloc_zeroed(sizeof *self);
    sk_condition *condition = &self->condition;
    self->inputs = inputs;
    self->period_ms = rule->every_ms;
    self->selection = sk_departures_selection(rule, level);
    self->results.backlog = &self->replay;
    self->uploads = (sk_upload_search){&self->values, .limits = &self->limits};
    self->results.for_ms = level >= SK_LEVEL_6 ? rule->for_ms : 0;
    self->values =
        (sk_rule_values){.condition = condition, .inputs = inputs, .gaps = sk_rule_gaps_of(rule, condition, level)};
    if (!sk_condition_init(condition, rule->when, &self->name)) return self;
    sk_empty_windows_find(condition);
    if (!condition->is_momentary) condition->group = (sk_label_choice){.keeps = true};
    self->is_woken = condition->is_momentary && rule->every_ms <= SK_RULE_QUERY_EVERY_MS && level >= SK_LEVEL_6;
    if (level >= SK_LEVEL_6) self->period_ms = sk_condition_period_ms(condition, rule->every_ms);
    self->has_short_window = self->period_ms < rule->every_ms;
    if (level >= SK_LEVEL_6) self->replay = sk_rule_backlog_of(condition, rule->every_ms);
    if (self->is_woken) self->replay.moments = &self->moments;
    self->replay.for_ms = self->results.for_ms;
    self->replay.switches = self->values.gaps.switches;
    self->compares_newest = sk_when_compares_newest(condition->expr);
    if (rule->clears_query)
        condition->expr =
            sk_when_widen(&condition->syntax, condition->expr, rule->low_clear, rule->clear, &self->limits);
    return self;
}

static void close_evaluation(sk_rule_query *self)
{
    if (self->promql) sk_promql_close(self->promql);
    self->promql = NULL;
    sk_result_diff_deinit(&self->comparison);
}

static void rest(sk_rule_query *self)
{
    close_evaluation(self);
    sk_upload_search_rest(&self->uploads);
    if (self->survey) sk_input_survey_close(self->survey);
    sk_rule_values_clear(&self->values);
    sk_ordered_clear(&self->held_before);
    self->survey = NULL;
    self->phase = RESTS;
}

void sk_rule_query_give_up(sk_rule_query *self)
{
    rest(self);
    sk_backlog_give_up(self->inputs);
    self->knows_results = false;
}

uint64_t sk_rule_query_bytes(const sk_rule_query *self)
{
    enum { RESULT_BYTES = 400, MOMENT_BYTES = 64 };
    return self->results.held.tree.count * RESULT_BYTES + self->moments.tree.count * MOMENT_BYTES;
}

void sk_rule_query_forget(sk_rule_query *self)
{
    rest(self);
    sk_rule_results_clear(&self->results);
    sk_upload_search_clear(&self->uploads);
    sk_ordered_clear(&self->moments);
    sk_ordered_clear(&self->troubled);
}

void sk_rule_query_close(sk_rule_query *self)
{
    sk_rule_query_forget(self);
    sk_condition_deinit(&self->condition);
    sk_buffer_deinit(&self->name);
    sk_buffer_deinit(&self->labels);
    sk_free(self);
}

bool sk_rule_query_loses_space(const sk_rule_query *self)
{
    return self->survey && sk_input_survey_loses_space(self->survey);
}

// ---- Inputs ----

// For a reading that was there at the first look. It cannot have come while the site was dark.
static uint64_t greatest_age(const sk_look *look, uint64_t time)
{
    sk_outage outage = sk_outage_last_return(sk_keyspace_of(look->space->machine));
    uint64_t dark_ms = sk_rule_later(outage.lost_ms, sk_minus(outage.dark.to_ms, outage.dark.from_ms));
    return sk_minus(look->wall_ms, time + (time < outage.dark.to_ms ? dark_ms : 0));
}

static void follow_old_reading(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_watched_input *input,
                               const sk_watched_input *before, const sk_series *series)
{
    sk_sample reading = input->verdict.reading;
    const sk_keyspace *site = sk_look_site(look);
    bool holds = !self->values.gaps.releases; // the state whose word may wait
    if (!self->values.gaps.switches) return;
    if (!before->wall_ms) {
        input->age_ms = greatest_age(look, reading.time);
        input->knows_age = false;
    } else if (reading.time != before->verdict.reading.time) {
        // `heard_ms` takes a reading for punctual if its time is after the last look, which may be hours ago.
        bool has_just_come = self->is_woken && input->space == look->space->id;
        uint64_t age_ms = sk_minus(has_just_come ? look->wall_ms : input->memory.heard_ms, reading.time);
        uint64_t moved_ms = sk_minus(reading.time, before->verdict.reading.time);
        // In doubt, the clock was as slow then as it seems now.
        uint64_t last_age_ms = before->knows_age ? before->age_ms
                               : input->is_stale ? 0
                                                 : sk_min(before->age_ms, age_ms);
        uint64_t passed_ms = sk_minus(moved_ms + age_ms, last_age_ms);
        bool lags =
            sk_reading_is_stale(age_ms, moved_ms, passed_ms) || sk_reading_falls_behind(age_ms, moved_ms, passed_ms);
        input->is_old = lags && sk_start_waits(site, rule, holds, age_ms);
        input->is_old |= before->is_old && isnan(reading.value); // that makes the reading before it no younger
        input->age_ms = age_ms;
        input->knows_age = true;
    }
    if (input->is_old) {
        sk_rule_readings room;
        sk_series_reader reader;
        sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
        uint64_t written_ms = sk_rule_later(input->memory.heard_ms, reading.time + input->age_ms);
        uint64_t wait_ms = sk_old_reading_wait_ms(site, rule, &reader, sk_rule_later(look->wall_ms, reading.time),
                                                  sk_minus(look->wall_ms, written_ms));
        input->is_old = wait_ms > 0;
        if (wait_ms && wait_ms <= SK_STALE_AGE_MS)
            sk_inputs_plan(self->inputs, input, sk_earlier(input->due, look->space->env->now + wait_ms * SK_MS));
    }
    const sk_space *space = sk_spaces_find(look->space->all, input->space);
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    uint64_t owed_ms =
        keyspace ? sk_series_owes_ms(keyspace, input->key, reading.time, sk_space_clock_now(&space->clock)) : 0;
    if (owed_ms && sk_start_waits(site, rule, holds, 0)) {
        input->is_old = true;
        sk_inputs_plan(self->inputs, input, sk_earlier(input->due, look->space->env->now + owed_ms * SK_MS));
    }
    const sk_series_future *future = &input->memory.future;
    if (future->is_inherited && !future->present && sk_start_waits(site, rule, holds, 0)) input->is_old = true;
    input->is_old |= input->is_mixed;
    if (before->is_old && !input->is_old && !look->is_survey) sk_look_needs(look, SK_SURVEY_NOW);
}

// A result may have the name of its input. While that holds, a mark would keep the cut-out from tripping.
static bool withholds_release(const sk_rule_query *self, const sk_look *look, const sk_rule *rule,
                              const sk_watched_input *input)
{
    return input->is_old && self->values.gaps.releases &&
           !sk_rule_row_exists(sk_keyspace_of(look->space->machine),
                               SK_RULE_ROW(CONDITION, .id = rule->id, .name = sk_buffer_slice(&self->name)));
}

static void judge_live_input(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_watched_input *input,
                             const sk_series *series)
{
    const sk_condition_selector *selector = &self->condition.selectors[input->selector];
    const sk_input_verdict *verdict = &input->verdict;
    uint64_t range_ms = (uint64_t)selector->expr->range_ms;
    sk_rule_input how = {series, .holds_values = input->for_sensors && !range_ms, .reach_ms = SK_TIME_MAX};
    how.reads_present = selector->reads_present;
    how.query = self->condition.expr;
    how.selector = selector->expr;
    how.skips_backlog = !sk_backlog_is_judged(&self->replay, &self->condition, look, input);
    how.hears_each = self->is_woken && input->space == look->space->id && !how.skips_backlog;
    if (range_ms || !(selector->reads_present || self->compares_newest))
        how.reach_ms = (range_ms ? range_ms : sk_look_lookback(look, input->space)) + selector->extra_reach_ms;
    input->has_veto = sk_gaps_give_veto(&self->values.gaps, rule, selector, series, look->wall_ms);
    bool is_told = selector->is_input || input->has_veto;
    sk_look_at_input(look, rule, input, is_told ? sk_buffer_slice(&self->name) : (sk_slice){0}, 0, how);
    if (selector->is_input && selector->measure != SK_MEASURE_LEVEL && !selector->counts)
        sk_look_at_zeros(look, rule, input, sk_buffer_slice(&self->name), series);
    bool is_out_of_reach = series->newest.time + how.reach_ms <= look->wall_ms && !selector->counts;
    // The verdict counts a hold from the reading's arrival, and a window from its time. A step of the clock parts them.
    uint64_t hold_ms = sk_minus(verdict->until_ms, verdict->since_ms);
    bool holds_in = verdict->holds_on || hold_ms > sk_minus(look->wall_ms, series->newest.time + how.reach_ms);
    bool lacks_samples = verdict->knowledge != SK_KNOWN ||
                         (is_out_of_reach && (input->for_sensors ? !verdict->holds || !holds_in : !verdict->holds_on));
    input->is_missing = input->is_unknown || (selector->reads_present ? !verdict->holds : lacks_samples);
    if (self->is_woken) return;
    sk_input_follow_sight(&self->values.gaps, look, input, series->newest.time + how.reach_ms);
    // Time alone changes a window. An input that is not plainly there is judged at each look.
    bool is_plain = !input->is_missing && verdict->holds && series->newest.time <= look->wall_ms;
    uint64_t left_ms = is_plain ? sk_minus(series->newest.time + how.reach_ms, look->wall_ms) : 0;
    sk_ns due = self->began + sk_rule_later(sk_min(left_ms, SK_LATE_MAX_MS) * SK_MS, 1);
    sk_inputs_plan(self->inputs, input, sk_earlier(input->due, due));
}

// It counts as dead. If it counted as gone, its alarm would end and its cut-out be released.
static void judge_barred_input(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_watched_input *input)
{
    const sk_condition_selector *selector = &self->condition.selectors[input->selector];
    bool is_told = selector->is_input || (selector->has_veto && self->values.gaps.tells_vetoes);
    if (!input->is_missing) input->turned_in = self->values.gaps.looks + 1;
    if (!input->verdict.since_ms) { // this leader has never read it
        input->verdict.since_ms = look->wall_ms;
        input->verdict.reading.value = input->last_value = NAN;
    }
    input->is_missing = true;
    input->is_stale = input->is_old = false;
    input->is_unknown = is_told && sk_rule_tells_unknown(rule);
    if (is_told) sk_look_note_barred(look, rule, input->key);
    sk_look_needs(look, SK_SURVEY_SOON);
    sk_inputs_plan(self->inputs, input, SK_NEVER);
}

// Those that came behind a newer one are found by their late runs.
static void find_lost_readings(sk_rule_query *self, const sk_look *look, sk_watched_input *input,
                               const sk_series *series, sk_watched_input before)
{
    if (before.is_idle) {
        before.memory.newest = before.idle_to;
        before.verdict.reading.time = sk_minus(before.idle_to, 1);
    }
    if (self->is_woken && sk_moments_are_spared(self->inputs, input) && !sk_moments_has_toggle(&before, series)) return;
    sk_backlog_find(&self->replay, &self->condition, input, series, &before, look);
}

// Only a space with rules marks its outranked samples. Elsewhere the leader watches those of a wrong date go by. At its
// first look it takes one that is near for a sign that others have.
static sk_outranked follow_strays(const sk_keyspace *keyspace, sk_watched_input *input, const sk_watched_input *before)
{
    const sk_series_memory *memory = before->wall_ms ? &before->memory : &input->memory;
    uint64_t until = input->wall_ms + (before->wall_ms ? SK_PRESENT_SLACK_MS : SK_STALE_AGE_MS);
    bool has_strays = memory->future.present || memory->stranding.is_stranded;
    bool mixes = memory->future.present && memory->future.is_clocks && input->verdict.reason == SK_IS_AHEAD;
    if (mixes || (has_strays && memory->future.next && memory->future.next <= until)) input->stray_ms = input->wall_ms;
    sk_outranked marks = keyspace ? sk_outranked_of(keyspace, input->key) : (sk_outranked){0};
    return marks.newest ? marks : (sk_outranked){.passed = input->stray_ms};
}

// `series` is NULL if it has gone. True: the query may give something else now.
static bool judge_input(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_watched_input *input,
                        const sk_series *series)
{
    const sk_keyspace *keyspace =
        series ? sk_keyspace_of(sk_spaces_find(look->space->all, input->space)->machine) : NULL;
    const sk_watched_input before = *input;
    const sk_condition_selector *selector = &self->condition.selectors[input->selector];
    uint64_t retired_ms = keyspace ? sk_series_retired_since(keyspace, input->key, series) : 0;
    // An empty series counts only if its sensor sends errors.
    bool is_empty = !series || (!series->filled && !(keyspace && sk_series_unread_since(keyspace, input->key, series)));
    bool is_barred = series && sk_look_is_barred(look, input);
    input->was_just_retired = retired_ms && retired_ms + 2 * rule->every_ms + RETIRED_LATELY_MS > look->wall_ms;
    sk_finding_name_of(input->labels, &self->name);
    input->pauses = (sk_pauses){0};
    if (series) sk_stamping_follow(look->space, input, keyspace, series, !self->is_woken);
    sk_look_shift(look, -input->lag_ms);
    if (retired_ms || is_empty || (is_barred && input->is_idle)) {
        sk_look_past_input(look, input);
        input->idle_to = is_empty ? 0 : series->newest.time + 1;
        // The reading that revives it must not make a backlog of its past.
        if (!is_empty && input->space != look->space->id) {
            input->verdict.reading.time = sk_min(series->newest.time, look->wall_ms);
            input->memory.newest = series->newest.time + 1;
        }
    } else if (is_barred) {
        judge_barred_input(self, look, rule, input);
    } else {
        sk_look_note_readable(look, input->key);
        judge_live_input(self, look, rule, input, series);
        if (input->space != look->space->id && before.wall_ms)
            sk_backlog_find(&self->replay, &self->condition, input, series, &before, look);
        else if (sk_input_lacks_news(self->inputs, &before)) find_lost_readings(self, look, input, series, before);
        if (keyspace) sk_backlog_follow_guess(&self->replay, input, &before, keyspace, series, look);
        if (keyspace && self->values.gaps.protects) sk_trust_follow_stamped(keyspace, rule, input, series);
        sk_trust_follow_staleness(look, rule, input, &before, series);
        follow_old_reading(self, look, rule, input, &before, series);
        sk_ns settles = look->space->env->now + input->guess.settles_in_ms * SK_MS;
        if (input->guess.settles_in_ms) sk_inputs_plan(self->inputs, input, sk_earlier(input->due, settles));
        sk_look_at_staleness(look, rule, input, sk_buffer_slice(&self->name));
        if (selector->is_input) sk_look_at_outdating(look, rule, input, sk_buffer_slice(&self->name), series, false);
        if (self->results.held.tree.count || !self->knows_results)
            sk_bridges_follow_pauses(&self->values.gaps, look, rule, series, input);
        sk_gaps_follow_input(&self->values.gaps, rule, selector, series, &before, input);
        if (self->values.gaps.switches && selector->is_evidence && selector->look_back_ms) {
            uint64_t online_ms = sk_series_online_since(&look->hearing, series);
            sk_gaps_weigh_input(&self->values.gaps, sk_keyspace_of(look->space->machine), rule, selector, series,
                                follow_strays(keyspace, input, &before), online_ms, input);
            sk_bridges_await_window(&self->values.gaps, look, series, online_ms, input);
        }
    }
    sk_deletions_follow(&self->values.gaps, look, rule, retired_ms ? NULL : keyspace, series, input);
    sk_input_rows_keep(look, rule, &self->condition, self->selection, input, &before, series);
    if (keyspace && !is_barred) sk_backlog_follow_runs(&self->replay, &self->condition, input, keyspace, look);
    else if (series && !is_barred) sk_backlog_follow_holes(&self->replay, &self->condition, input, series, look);
    input->losses = self->inputs->losses;
    sk_look_shift(look, input->lag_ms);
    input->renewed_ms = is_empty || !keyspace ? 0 : sk_stamp_renewed_ms(keyspace, input->key, series);
    if (!input->renewed_ms && !is_empty && !is_barred && rule->extras.until_ack && selector->look_back_ms)
        input->renewed_ms = sk_last_press_ms(keyspace, input, series, look->wall_ms);
    if (input->renewed_ms != before.renewed_ms) // one that lies ahead is from before the clock was set back
        input->renewal =
            input->renewed_ms && input->renewed_ms <= look->wall_ms + SK_STAMP_AHEAD_MS ? look->clock_ms : 0;
    sk_rule_results_follow_input(&self->results, &self->values.gaps, self->knows_results, &before, input);
    if (input->space != look->space->id) sk_inputs_plan(self->inputs, input, SK_NEVER);
    // What a missing or old value keeps from holding is not known to be false. But a rule that never goes blind
    // would leave its device running for ever and untold, so it comes to rest if that stops the device.
    bool may_rest = !sk_rule_tells_unknown(rule) && self->values.gaps.only_starts &&
                    sk_gaps_can_fill(&self->values.gaps, input) && sk_rule_rests_stopped(rule);
    bool is_needed = sk_gaps_matter(&self->values.gaps, rule, selector) && !may_rest;
    bool is_pending = input->is_idle ? input->was_just_retired && !look->is_survey
                                     : input->is_stale || (input->is_missing && is_needed) ||
                                           withholds_release(self, look, rule, input);
    sk_finding stale = {true, sk_buffer_slice(&self->name), .kind = SK_FOUND_STALE};
    if (is_pending && sk_rule_keeps_truth(rule, look->space->env->level))
        (void)sk_findings_add(look->findings, sk_keyspace_of(look->space->machine), &stale);
    return !before.wall_ms || input->is_idle != before.is_idle || input->is_missing != before.is_missing ||
           sk_bits_of(input->verdict.reading.value) != sk_bits_of(before.verdict.reading.value);
}

// Outside of the search, whose findings about the input must not be doubled.
static bool judge_alone(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_watched_input *input)
{
    sk_series series;
    bool is_survey = look->is_survey, exists = sk_series_get(&look->store, input->key, &series);
    look->is_survey = false;
    bool has_changed = judge_input(self, look, rule, input, exists ? &series : NULL);
    look->is_survey = is_survey;
    return has_changed;
}

// The journal tells nothing of a series that is new to the rule, and may have gaps.
static void recover_readings(sk_rule_query *self, const sk_look *look, sk_watched_input *input, const sk_series *series)
{
    uint64_t from = sk_rule_later(input->memory.newest, sk_minus(look->wall_ms, 2 * SK_RULE_QUERY_EVERY_MS));
    if (!self->is_woken || !self->knows_results || input->space != look->space->id || input->unjudged_to ||
        input->due <= look->space->env->now || !series->filled || series->newest.time < from ||
        sk_moments_are_spared(self->inputs, input) || sk_input_lacks_news(self->inputs, input))
        return;
    sk_series_reader reader;
    sk_sample first;
    sk_series_reader_init(&reader, series);
    if (sk_series_first_from(&reader, from, &first))
        sk_moments_add(&self->moments, input, first.time, series->newest.time, false);
}

// The search misses those whose device the user may no longer know, and those for whose row there was no room.
static void keep_barred_inputs(sk_rule_query *self, sk_look *look, const sk_rule *rule)
{
    sk_rule_inputs *inputs = self->inputs;
    sk_ordered_key at = {0};
    sk_series_store room;
    sk_series series;
    for (sk_watched_input *input;
         inputs->by_group.tree.count > inputs->found && (input = sk_inputs_next(&inputs->by_group, &at));) {
        if (input->survey == inputs->survey || input->is_idle || !sk_look_series(look, input, &room, &series) ||
            !sk_look_is_barred(look, input))
            continue;
        if (judge_input(self, look, rule, sk_inputs_take(inputs, input), &series))
            sk_moments_add_present(&self->moments, input->group);
    }
}

static void end_search(sk_rule_query *self, sk_look *look, const sk_rule *rule)
{
    keep_barred_inputs(self, look, rule);
    self->results.has_lost_input |=
        self->inputs->by_group.tree.count > self->inputs->found && sk_rule_keeps_truth(rule, look->space->env->level);
    if (self->knows_results) {
        sk_departures_note(&self->results.departures, look, &self->condition);
    } else {
        sk_rule_results_load(&self->results, sk_keyspace_of(look->space->machine), rule->id, &self->condition.group,
                             sk_start_waits(sk_look_site(look), rule, true, UINT64_MAX));
        sk_departures_recall(&self->results.departures, look, &self->condition, self->selection);
        sk_moments_add_present(&self->moments, 0);
    }
    sk_inputs_remove_unfound(self->inputs, sk_moments_add_present, &self->moments);
    sk_partners_follow(look, rule, &self->condition);
    sk_left_alarms_follow_inputs(look, rule, &self->condition);
    self->knows_results = true;
    sk_rule_results_wake(&self->results, &self->moments);
    for (sk_ordered_key at = {0}; sk_ordered_from(&self->troubled, &at, NULL, 0); at = sk_ordered_after(at))
        sk_moments_add_present(&self->moments, at.first);
    sk_ordered_clear(&self->troubled);
}

// One step. False: the inputs are up to date.
static bool update_inputs(sk_rule_query *self, sk_look *look, const sk_rule *rule)
{
    sk_watched_input *input;
    sk_surveyed found;
    if (!look->is_survey) {
        input = sk_inputs_earliest(self->inputs);
        if (!input || input->due > self->began) return false;
        if (judge_alone(self, look, rule, input)) sk_moments_add_present(&self->moments, input->group);
        return true;
    }
    enum sk_input_survey_step step = sk_input_survey_step(self->survey, rule, &found);
    if (step == SK_SURVEY_ENDS) end_search(self, look, rule);
    if (step != SK_SURVEY_FINDS) return step != SK_SURVEY_ENDS;
    input = sk_inputs_take(self->inputs, &found.input);
    recover_readings(self, look, input, &found.series);
    if (judge_input(self, look, rule, input, &found.series) || !self->knows_results)
        sk_moments_add_present(&self->moments, input->group);
    sk_input_survey_note(self->survey, input);
    bool has_result =
        self->unjudged.to && (!self->knows_results || sk_ordered_count(&self->results.held, input->group));
    sk_unjudged_follow(self->unjudged, look, input, has_result, &self->moments);
    return true;
}

// ---- One evaluation ----

// Of the group's values at `time`. False: `why` has gained a sentence.
static bool open_evaluation(sk_rule_query *self, sk_look *look, const sk_rule *rule, uint64_t time, sk_buffer *why)
{
    sk_moment moment = {self->comparison.moment.group, .time = time};
    self->values.trial = SK_TRIAL_NONE;
    self->values.has_results = sk_ordered_count(&self->results.held, moment.group) > 0;
    sk_rule_results_tell_rests(&self->results, moment.group, &self->values);
    sk_rule_values_gather(&self->values, look, rule, moment, self->survey);
    unsigned left = self->values.trials & ~self->tried;
    self->values.trial = (enum sk_values_trial)(left & -left);
    if (left) sk_rule_values_gather(&self->values, look, rule, moment, self->survey);
    int64_t at = (int64_t)(self->values.replays ? time : look->wall_ms);
    sk_promql_request request = {.texts = &rule->when,
                                 .text_count = 1,
                                 .start = at,
                                 .end = at,
                                 .lookback_ms = self->compares_newest ? SK_PROMQL_DURATION_MAX : 0,
                                 .clashes = &self->comparison.clashes,
                                 .memory_max = look->space->env->config.reply_size_max};
    look->work += EVALUATION_WORK;
    self->promql = sk_promql_open_parsed(&request, self->values.condition->expr, &self->values.base, why);
    return self->promql != NULL;
}

// The query may have dropped the label that tells the group's site. The result is valid until the next call.
static sk_slice with_site(sk_rule_query *self, sk_slice set)
{
    if (!self->values.site.size) return set;
    sk_buffer_set(&self->labels, set);
    sk_label_set_put(&self->labels, SK_ORIGIN_LABEL, self->values.site);
    return sk_buffer_slice(&self->labels);
}

static void take_result(sk_rule_query *self, const sk_rule *rule, sk_slice set, double value)
{
    if (self->values.is_abandoned) return;
    set = with_site(self, set);
    sk_ordered_key key = SK_ORDERED_KEY(sk_hash64(0, set.data, set.size), 0, 0);
    bool is_beyond = !rule->clears_query || sk_when_holds(&self->limits, value);
    if (self->values.trial) sk_result_diff_add_tried(&self->comparison, set, value, is_beyond);
    else if (!self->looks_before)
        sk_result_diff_add(&self->comparison, set, value,
                           is_beyond && !sk_ordered_get(&self->held_before, key, NULL, 0));
    else if (is_beyond) sk_ordered_put(&self->held_before, key, NULL, 0);
}

// The alarms of results whose labels clash stay as they are.
static void report_clashes(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    for (sk_slice rest = sk_buffer_slice(&self->comparison.clashes), group; sk_clashes_next(&rest, &group);) {
        sk_finding_name_of(with_site(self, group), &self->name);
        sk_slice name = sk_buffer_slice(&self->name);
        sk_look_complain(look, rule, name, "finds duplicate series, of which all but one must be retired, for ", name);
        if (!sk_rule_tells_unknown(rule) && !why->size)
            sk_buffer_printf(why, "it finds duplicate series for %.*s", (int)name.size, (const char *)name.data);
    }
}

// False: `why` has gained a sentence.
static bool end_evaluation(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    sk_result_diff *comparison = &self->comparison;
    if (self->looks_before) {
        self->looks_before = false;
        if (self->values.replays) self->tried = TRIED_BY_STEP;
        close_evaluation(self);
        return open_evaluation(self, look, rule, comparison->moment.time, why);
    }
    if (self->values.trial) {
        self->tried |= self->values.trial;
        if (!comparison->clashes.size) comparison->trials |= self->values.trial;
        close_evaluation(self);
        return open_evaluation(self, look, rule, self->time, why);
    }
    if (!self->values.replays) sk_meters_follow_notes(self->promql, &self->values, look, rule);
    sk_result_diff_end(comparison);
    if (look->is_survey) report_clashes(self, look, rule, why);
    if (comparison->is_cut || comparison->clashes.size) {
        sk_ordered_put(&self->troubled, SK_ORDERED_KEY(comparison->moment.group, 0, 0), NULL, 0);
        sk_look_needs(look, SK_SURVEY_SOON);
    }
    self->is_cut |= comparison->is_cut;
    sk_ordered_clear(&self->held_before);
    close_evaluation(self);
    return true;
}

static enum sk_rule_query_state evaluate(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    sk_promql_piece piece;
    enum sk_promql_state state = sk_promql_next(self->promql, &look->work, SK_LOOK_SLICE_WORK, &piece);
    if (state == SK_PROMQL_PIECE) take_result(self, rule, piece.text, piece.samples[0].value);
    if (state == SK_PROMQL_PAUSED) look->work = SK_LOOK_SLICE_WORK;
    if (state == SK_PROMQL_FAILED) sk_buffer_set(why, sk_promql_failure(self->promql));
    if (state == SK_PROMQL_FAILED || (state == SK_PROMQL_ENDED && !end_evaluation(self, look, rule, why)))
        return SK_QUERY_FAILED;
    return state == SK_PROMQL_WAITING ? SK_QUERY_WAITS : SK_QUERY_GOES_ON;
}

// ---- Moments ----

static bool has_moment(const sk_rule_query *self, sk_moment *out)
{
    return sk_moments_peek(&self->moments, self->group, out) && out->group == self->group;
}

// Moves on to the group that is to be evaluated next. False: the look has been through all.
static bool find_group(sk_rule_query *self)
{
    sk_moment next;
    if (self->taken >= MOMENTS_OF_LOOK) {
        self->is_behind = true;
        self->backlog += self->taken;
        self->taken = 0;
        if (!++self->group) return false;
    }
    if (!sk_moments_peek(&self->moments, self->group, &next)) return false;
    if (next.group != self->group) self->taken = 0;
    self->group = next.group;
    return true;
}

// Takes all readings of the group's earliest time, since those of one message belong together.
static sk_moment take_moment(sk_rule_query *self, sk_look *look, const sk_rule *rule)
{
    sk_moment moment, next;
    bool is_own;
    do {
        moment = sk_moments_take(&self->moments, self->group, look);
        // An input of another space is judged only by surveys, which find its readings.
        is_own = moment.input && moment.input->space == look->space->id;
        if (is_own && judge_alone(self, look, rule, moment.input) && moment.is_late)
            sk_moments_add_present(&self->moments, self->group);
    } while (has_moment(self, &next) && next.time == moment.time);
    self->taken++;
    uint64_t own_ms = moment.time;
    if (moment.input) moment.time = sk_input_site_time(moment.input, own_ms);
    // A reading from the future has its turn when its input is due.
    if (moment.time > look->wall_ms + SK_PRESENT_SLACK_MS)
        return (sk_moment){moment.group, .time = SK_MOMENT_PRESENT, .is_early = own_ms != SK_MOMENT_PRESENT};
    // Behind a stray from the future, each reading only seems late. Behind a clock that is ahead, the present hides it,
    // and so it does one that has run out.
    if (is_own && own_ms >= moment.input->verdict.reading.time && moment.input->verdict.reason != SK_IS_AHEAD &&
        !moment.input->is_missing)
        moment.is_late = false;
    return moment;
}

// The last reading of a backlog that came before this leader has run out unjudged, so the present does not show it.
static bool has_run_out(const sk_rule_query *self, sk_moment moment)
{
    const sk_watched_input *input = moment.input;
    return input && input->backlog_to && input->is_missing && !self->values.gaps.switches &&
           sk_minus(input->memory.heard_ms, sk_input_own_time(input, moment.time)) < SK_STALE_AGE_MS;
}

// Of a moment that a later one follows. A latch is meant to outlast its cause.
static bool is_of_past(const sk_rule_query *self, const sk_look *look, const sk_rule *rule, uint64_t time)
{
    if (time < sk_minus(look->wall_ms, SK_STALE_AGE_MS)) return true;
    return self->values.gaps.switches && !sk_rule_latches(rule) && time != SK_MOMENT_PRESENT &&
           sk_reading_is_delayed(sk_keyspace_of(look->space->machine), time, look->wall_ms);
}

static bool begin_evaluation(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    self->values.replays = look->space->env->now < self->began + replay_max &&
                           sk_backlog_take(&self->replay, self->inputs, self->group, look->wall_ms, &self->time);
    if (self->values.replays) {
        sk_moment step = {self->group, .time = self->time, .is_late = true};
        self->comparison = (sk_result_diff){&self->results, &self->values, look, step, .is_past = true};
        self->looks_before = false;
        self->tried = TRIED_BY_STEP;
        return open_evaluation(self, look, rule, self->time, why);
    }
    sk_moment moment = take_moment(self, look, rule), next;
    bool is_last =
        !moment.is_late && !has_run_out(self, moment) && (!has_moment(self, &next) || next.time == SK_MOMENT_PRESENT);
    bool is_past = !is_last && (moment.is_late || is_of_past(self, look, rule, moment.time));
    if (!is_last && !moment.is_late) sk_moments_add_present(&self->moments, self->group);
    self->comparison = (sk_result_diff){&self->results, &self->values, look, moment, .is_past = is_past};
    self->looks_before = moment.is_late && moment.time;
    self->tried = moment.is_late ? SK_TRIALS_ALL : 0;
    self->time = is_last ? SK_MOMENT_PRESENT : moment.time - self->looks_before;
    return open_evaluation(self, look, rule, self->time, why);
}

// One evaluation meets a FOR below the period. What has lasted for a longer one has been seen, and its alarm waits.
static bool find_last_step(sk_rule_query *self, const sk_look *look, const sk_rule *rule)
{
    if (self->phase != LOOKS_BACK) self->last_step = (sk_last_step){0};
    self->phase = LOOKS_BACK;
    return self->replay.takes_over && self->replay.step_ms && self->replay.for_ms < self->period_ms &&
           sk_unjudged_next_step(look, rule, &self->values.gaps, self->period_ms, &self->last_step);
}

static bool begin_last_step(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    sk_moment step = {self->last_step.group, .time = self->last_step.time, .is_late = true};
    self->comparison =
        (sk_result_diff){&self->results, &self->values, look, step, .is_past = true, .is_last_step = true};
    self->values.replays = self->looks_before = true;
    self->time = step.time;
    self->tried = SK_TRIALS_ALL;
    return open_evaluation(self, look, rule, self->last_step.judged_ms, why);
}

// ---- A look ----

// Of a query that is not momentary. It has one group for each site.
static void wake_groups(sk_rule_query *self)
{
    sk_moments_add_present(&self->moments, 0);
    for (sk_ordered_key at = SK_ORDERED_KEY(1, 0, 0);
         at.first &&
         sk_ordered_from(&self->inputs->by_group, &at, &(sk_watched_input *){0}, sizeof(sk_watched_input *));
         at = SK_ORDERED_KEY(at.first + 1, 0, 0))
        sk_moments_add_present(&self->moments, at.first);
}

static bool begin_look(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    SK_ASSERT(look->is_survey || self->knows_results);
    self->phase = SEARCHES;
    self->replay.looks++;
    self->replay.takes_over = !self->knows_results;
    self->began = look->space->env->now;
    self->began_ms = look->clock_ms;
    self->group = self->taken = 0;
    self->is_cut = self->is_behind = false;
    // What is called silent may be a set-point. A rule with a safe word has said what to do without its value.
    self->values.is_lasting = self->compares_newest && !rule->extras.safe.size;
    if (!look->is_survey && self->condition.is_momentary) return true;
    if (!self->condition.expr) sk_buffer_set(why, sk_buffer_slice(&self->name));
    else self->survey = sk_input_survey_open(look, &self->condition, why);
    if (!self->survey) return false;
    if (!look->is_survey) sk_input_survey_end(self->survey, rule);
    if (!self->condition.is_momentary) wake_groups(self);
    return true;
}

static void skip_backlog(sk_rule_query *self)
{
    sk_ordered_key at = {0};
    sk_ordered_clear(&self->moments);
    for (sk_watched_input *input; (input = sk_inputs_next(&self->inputs->by_group, &at));) {
        if (input->unjudged_to) sk_inputs_plan(self->inputs, input, 0);
        input->unjudged_to = 0;
        sk_moments_add_present(&self->moments, input->group);
    }
    self->has_skipped = true;
    self->backlog = 0;
}

static void end_survey(sk_rule_query *self, sk_look *look, sk_buffer *why)
{
    const char *fault = self->is_cut || self->results.held.tree.count > SK_FINDINGS_MAX
                            ? "it holds for more than 10,000 series: count() them, or see skein device costs"
                        : self->has_skipped ? "its readings come faster than they can be judged: give it a longer EVERY"
                                            : NULL;
    if (fault) sk_buffer_set(why, sk_slice_text(fault));
    self->has_skipped = false;
    if (self->is_woken) self->unjudged = sk_unjudged_after(look, self->replay.takes_over);
    sk_findings_end(look->findings, sk_keyspace_of(look->space->machine), SK_FOUND_INPUT);
    sk_findings_end(look->findings, sk_keyspace_of(look->space->machine), SK_FOUND_SENSOR);
    // A result that has ended in the past is not seen again, and its mark must last until the present has had its turn.
    if (self->is_behind) sk_look_needs(look, SK_SURVEY_SOON);
    else sk_findings_end(look->findings, sk_keyspace_of(look->space->machine), SK_FOUND_STALE);
}

static enum sk_rule_query_state end_look(sk_rule_query *self, sk_look *look, sk_buffer *why)
{
    self->results.has_gained_input = self->results.has_regained_input = self->results.has_lost_input = false;
    if (!self->is_behind) sk_ordered_clear(&self->results.departures);
    sk_ordered_clear(&self->results.ended);
    self->values.gaps.looks++;
    if (!self->is_behind) self->backlog = 0;
    if (self->backlog > SK_QUERY_BACKLOG_MAX) skip_backlog(self);
    // Surveys also bring the values up to date that reminders will quote.
    if (self->has_skipped || self->results.held.tree.count || sk_input_survey_has_other_spaces(look->space))
        sk_look_needs(look, SK_SURVEY_SOON);
    sk_backlog_end_look(&self->replay, look);
    if (look->is_survey) end_survey(self, look, why);
    else if (self->is_cut && !self->is_woken) sk_look_needs(look, SK_SURVEY_NOW);
    if (!self->is_woken) self->inputs->polled_ms = self->began_ms;
    rest(self);
    return SK_QUERY_ENDED;
}

static enum sk_rule_query_state try_uploads(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    self->phase = TRIES_UPLOADS;
    enum sk_upload_step step = sk_upload_search_step(&self->uploads, look, rule, self->survey);
    if (step == SK_UPLOAD_RESTS) return end_look(self, look, why);
    return step == SK_UPLOAD_WAITS ? SK_QUERY_WAITS : SK_QUERY_GOES_ON;
}

// A polled query that has something to tell of its inputs leaves the evaluation to the survey, which then follows at once.
static enum sk_rule_query_state end_update(sk_rule_query *self, sk_look *look)
{
    self->phase = EVALUATES;
    if (self->results.has_regained_input && sk_rule_is_in_doubt(sk_keyspace_of(look->space->machine), look->rule->id))
        self->results.has_gained_input = true;
    if (self->is_woken || look->is_survey || !look->needs) return SK_QUERY_GOES_ON;
    sk_look_needs(look, SK_SURVEY_NOW);
    rest(self);
    return SK_QUERY_ENDED;
}

enum sk_rule_query_state sk_rule_query_slice(sk_rule_query *self, sk_look *look, const sk_rule *rule, sk_buffer *why)
{
    enum sk_rule_query_state state = SK_QUERY_GOES_ON;
    self->replay.is_current = self->phase == RESTS;
    if (self->phase == RESTS && !begin_look(self, look, rule, why)) return SK_QUERY_FAILED;
    if (look->space->env->now > self->began + time_max) {
        sk_buffer_set(why, sk_slice_text("it takes more than a minute"));
        return SK_QUERY_FAILED;
    }
    while (state == SK_QUERY_GOES_ON && look->work < SK_LOOK_SLICE_WORK) {
        if (self->phase == SEARCHES) state = update_inputs(self, look, rule) ? state : end_update(self, look);
        else if (self->phase == TRIES_UPLOADS) state = try_uploads(self, look, rule, why);
        else if (self->promql) state = evaluate(self, look, rule, why);
        else if (self->phase == EVALUATES && find_group(self))
            state = begin_evaluation(self, look, rule, why) ? state : SK_QUERY_FAILED;
        else if (!find_last_step(self, look, rule)) state = try_uploads(self, look, rule, why);
        else if (!begin_last_step(self, look, rule, why)) state = SK_QUERY_FAILED;
    }
    return state;
}
