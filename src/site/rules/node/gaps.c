#include "site/rules/node/gaps.h"

#include <math.h>
#include "base/numbers.h"
#include "promql/request.h"
#include "promql/walk.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/seam.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/series/format/description.h"

// These bound how long a start may wait for a veto before anybody is told.
enum { SHORT_MS = 15 * 60 * 1000, SHORT_PAUSES = 4, SHORT_DECLARED_MS = 60 * 60 * 1000 };

sk_rule_gaps sk_rule_gaps_of(const sk_rule *rule, const sk_condition *condition, unsigned level)
{
    sk_rule_gaps gaps = {condition, sk_rule_keeps_truth(rule, level), .protects = sk_rule_protects(rule),
                         .only_starts = sk_rule_only_starts(rule), .grace_ms = rule->unknown_ms};
    gaps.releases = sk_rule_releases(rule);
    gaps.keeps_stops = gaps.switches && !gaps.protects && !rule->extras.until_ack;
    gaps.tells_vetoes = gaps.switches && !sk_rule_cuts_out(rule) && !gaps.protects && sk_rule_tells_unknown(rule);
    // Such a contact must not start the device that it has kept off. From level 6 on, it keeps no siren silent.
    gaps.outlasts_null = rule->texts[SK_RULE_DEVICE].size &&
                         (gaps.switches ? gaps.only_starts && !rule->extras.until_ack : !sk_rule_cuts_out(rule));
    return gaps;
}

bool sk_gaps_is_rule_new(const sk_keyspace *keyspace, const sk_rule *rule)
{
    return sk_rule_wishing_get(keyspace, rule->id).cause && !sk_rule_is_judged(keyspace, rule);
}

static bool may_run_out(const sk_rule_gaps *gaps, const sk_condition_selector *selector)
{
    return !gaps->switches || (selector->counts && !gaps->protects);
}

bool sk_gaps_matter(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector)
{
    if (gaps->switches && selector->reads_present) return true; // also behind `unless`
    return selector->is_input && (sk_rule_tells_unknown(rule) || !may_run_out(gaps, selector));
}

bool sk_gaps_can_fill(const sk_rule_gaps *gaps, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    return selector->reads_present && !input->is_idle && !input->verdict.is_bygone && !isnan(input->last_value);
}

bool sk_gaps_give_veto(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector,
                       const sk_series *series, uint64_t now_ms)
{
    return gaps->tells_vetoes && selector->has_veto &&
           !sk_series_tells_events(rule, series, now_ms + SK_PRESENT_SLACK_MS, selector->counts);
}

static bool is_short_amount(const sk_condition_selector *selector)
{
    return selector->measure != SK_MEASURE_LEVEL && selector->look_back_ms <= SHORT_MS;
}

uint64_t sk_gaps_vetoed_ms(const sk_rule_gaps *gaps, const sk_watched_input *input)
{
    const sk_condition_selector *selector = &gaps->condition->selectors[input->selector];
    return input->has_veto && is_short_amount(selector) ? selector->look_back_ms : 0;
}

uint64_t sk_gaps_last_whole(const sk_condition_selector *selector, const sk_watched_input *input, uint64_t wall_ms)
{
    const sk_evidence *evidence = &input->evidence;
    uint64_t now_ms = sk_input_own_time(input, wall_ms);
    bool is_lost = input->verdict.knowledge != SK_KNOWN || input->is_unknown;
    // At its last reading, the look-back of a steady input shows the time before its last change. Its level goes on to
    // the present, unless it cycles as an oven does. Anything else ends with its hold, since a value that went on would
    // make each difference zero.
    if (is_lost && input->is_steady && input->last_time) {
        if (selector->measure == SK_MEASURE_LEVEL && !input->is_cycling) return now_ms;
        if (input->verdict.holds_on) return sk_rule_later(input->last_time, input->verdict.ended_ms);
    }
    if (is_lost) return input->last_time;
    if (!input->is_awaited) return 0;
    if (is_short_amount(selector) && now_ms < evidence->whole_ms && evidence->last_gap_ms) return evidence->last_gap_ms;
    return now_ms > evidence->expected_ms || now_ms > evidence->due_ms ? input->last_time : 0;
}

// Returns NaN if there is no valid value.
static double last_valid_value(const sk_rule *rule, const sk_series *series, uint64_t until)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample sample;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    return sk_rule_last_valid(&reader, rule, until, &sample) ? sample.value : NAN;
}

// The mark changes with the series' offset and scale.
static uint64_t mark_of_correction(const sk_series *series)
{
    const double probe = 1234.5678;
    sk_calibration calibration;
    if (!sk_calibration_read(series->description, &calibration)) return sk_bits_of(probe);
    return sk_bits_of(sk_corrected(sk_calibration_at(&calibration, (int64_t)series->newest.time), probe));
}

// Whether a function that `is_such` accepts takes this window, somewhere in `expr`.
// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static bool is_taken_by(const sk_expr *expr, const sk_expr *window, bool (*is_such)(enum sk_function_code))
{
    for (size_t i = 0; i < expr->argument_count; i++) {
        if (expr->arguments[i] == window) return expr->kind == SK_EXPR_CALL && is_such(expr->function->code);
        if (is_taken_by(expr->arguments[i], window, is_such)) return true;
    }
    return false;
}

// Returns 0 if there is no valid sample.
static uint64_t last_valid_time(sk_series_reader *reader, const sk_rule *rule, uint64_t until)
{
    sk_sample sample;
    return sk_rule_last_valid(reader, rule, until, &sample) ? sample.time : 0;
}

// G6. It goes by the samples alone, so it is the same in each kind of space.
static void follow_upload(const sk_rule *rule, const sk_series *series, uint64_t look_back_ms, sk_watched_input *input)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample next;
    sk_input_edge *edge = &input->edge;
    uint64_t now_ms = input->wall_ms, pause_ms = input->evidence.pause_ms;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    if (edge->start && last_valid_time(&reader, rule, edge->start) > edge->reading) edge->moved_ms = now_ms;
    edge->start = sk_minus(now_ms, look_back_ms);
    edge->reading = last_valid_time(&reader, rule, edge->start);
    edge->doubted_until = 0;
    if (edge->moved_ms > now_ms) edge->moved_ms = 0; // the clock has been set back
    bool is_in_gap = pause_ms && edge->reading + pause_ms < edge->start;
    if (is_in_gap && edge->moved_ms + SK_STALE_SETTLES_MS > now_ms && sk_series_first_from(&reader, edge->start, &next))
        edge->doubted_until = sk_min(edge->moved_ms + SK_STALE_SETTLES_MS, next.time + look_back_ms);
}

// Returns the time of the seam by the input's own clock.
static uint64_t seam_of(const sk_keyspace *site, uint64_t look_back_ms, const sk_watched_input *input)
{
    uint64_t seam_ms = sk_seam_of(site, look_back_ms, input->lag_ms < 0 ? (uint64_t)-input->lag_ms : 0);
    return input->lag_ms > 0 ? sk_input_own_time(input, seam_ms) : seam_ms;
}

// G7. A rate may rest on the two readings before its window, so a seam matters until both are from after it.
static uint64_t find_resumption(const sk_rule *rule, const sk_evidence_question *question, uint64_t now_ms)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample first;
    if (!question->seam_ms) return 0;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, question->series));
    uint64_t edge_ms = last_valid_time(&reader, rule, sk_minus(now_ms, question->look_back_ms));
    if (last_valid_time(&reader, rule, sk_minus(edge_ms, 1)) >= question->seam_ms) return 0;
    return sk_rule_first_valid(&reader, rule, question->seam_ms, &first) && first.time <= question->until ? first.time
                                                                                                          : 0;
}

static bool was_mostly_dark(const sk_keyspace *site, uint64_t from, uint64_t to)
{
    uint64_t middle = from + (to - from) / 2;
    sk_time_period dark;
    return sk_time_period_after(sk_time_record(site), SK_PERIOD_DARK, middle, &dark) && dark.from_ms <= middle &&
           dark.to_ms - dark.from_ms >= to - middle;
}

// G7 and G8, for the step with which a meter's look-back begins. Without a rhythm a pause may be a rest, whose use has
// all come at its end.
static sk_input_gap find_long_step(const sk_keyspace *site, const sk_rule *rule, const sk_evidence_question *question,
                                   const sk_watched_input *input)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample next;
    uint64_t pause_ms = input->evidence.pause_ms, span_ms = question->look_back_ms, from = input->edge.reading,
             to = from;
    if (!pause_ms || !from) return (sk_input_gap){0};
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, question->series));
    if (sk_rule_first_valid(&reader, rule, from + 1, &next) && next.time <= question->until) to = next.time;
    else from = last_valid_time(&reader, rule, to - 1); // a rate still rests on that step
    bool is_gap = from && to - from > sk_rule_later(pause_ms, span_ms / SK_LOOK_BACK_PARTS);
    if (!is_gap || (input->evidence.is_of_events && !was_mostly_dark(site, from, to))) return (sk_input_gap){0};
    // A usual step counts whole however short the look-back is, so a lost reading must not leave less.
    return (sk_input_gap){.resumed_ms = to - from > span_ms + 2 * pause_ms ? to : 0,
                          .counts_from = sk_min(input->edge.start, to - pause_ms)};
}

// G8: whether a stop gets no share of the use across a seam, whose length is not known.
static bool awaits_length(const sk_keyspace *site, uint64_t look_back_ms)
{
    sk_outage outage = sk_outage_last_return(site);
    return look_back_ms <= SK_GUESS_WAIT_MS || sk_outage_may_move_readings(&outage, site->clock_ms);
}

static bool changes_twice(sk_series_reader *reader, uint64_t from, uint64_t until)
{
    enum { SAMPLES_MAX = 64 };
    sk_sample at, before;
    int changes = 0;
    if (!sk_series_last_until(reader, until, &at)) return false;
    for (int i = 0; i < SAMPLES_MAX && at.time > from && sk_series_last_until(reader, at.time - 1, &before); i++) {
        if (before.value != at.value && ++changes == 2) return true;
        at = before;
    }
    return false;
}

// G9. A look-back feels a silence before the sensor's hold has ended. With a long hold that may be a rest, of which
// nobody is told.
static void follow_veto(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_evidence_question *question,
                        sk_watched_input *input)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_description description = sk_description_of(question->series->description);
    bool is_declared = sk_description_hold_ms(&description) != SK_HOLD_OBSERVED;
    uint64_t pause_ms = input->evidence.pause_ms;
    uint64_t short_ms = sk_rule_later(is_declared ? SHORT_DECLARED_MS : SHORT_MS, SHORT_PAUSES * pause_ms);
    input->is_awaited = pause_ms && input->verdict.next_ms <= input->verdict.since_ms + short_ms + gaps->grace_ms;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, question->series));
    input->last_time = last_valid_time(&reader, rule, question->until);
    bool is_lost = input->verdict.knowledge != SK_KNOWN || input->is_unknown;
    uint64_t from = sk_minus(input->verdict.ended_ms, question->look_back_ms);
    input->is_cycling = is_lost && !pause_ms && changes_twice(&reader, from, input->last_time);
}

static bool window_holds_values(const sk_rule_gaps *gaps, const sk_condition_selector *selector,
                                const sk_watched_input *input)
{
    return input->for_sensors && is_taken_by(gaps->condition->expr, selector->expr, sk_sample_walk_has);
}

bool sk_gaps_need_sample(const sk_rule_gaps *gaps, const sk_condition_selector *selector, const sk_watched_input *input)
{
    if (!selector->is_input || !selector->is_operand || !selector->is_evidence) return false;
    return selector->expr->range_ms ? !window_holds_values(gaps, selector, input) : !input->for_sensors;
}

void sk_gaps_weigh_input(const sk_rule_gaps *gaps, const sk_keyspace *site, const sk_rule *rule,
                         const sk_condition_selector *selector, const sk_series *series, sk_outranked outranked,
                         uint64_t online_ms, sk_watched_input *input)
{
    bool holds_values = !selector->expr->range_ms || window_holds_values(gaps, selector, input);
    sk_evidence_question question = {series,
                                     outranked,
                                     .until = input->wall_ms + SK_PRESENT_SLACK_MS,
                                     .look_back_ms = selector->look_back_ms,
                                     .every_ms = rule->every_ms,
                                     .heard_ms = input->verdict.since_ms,
                                     .online_ms = online_ms,
                                     .seam_ms = seam_of(site, selector->look_back_ms, input),
                                     .measure = selector->measure,
                                     .runs_empty = !holds_values && !selector->counts};
    input->evidence = sk_evidence_of(rule, &question);
    bool is_of_steps = is_taken_by(gaps->condition->expr, selector->expr, sk_sample_walk_is_for_meters);
    if (input->has_veto) follow_veto(gaps, rule, &question, input);
    input->is_steady = input->for_sensors && holds_values && !is_of_steps && !input->evidence.pause_ms;
    if (may_run_out(gaps, selector) && input->evidence.is_of_events) input->evidence = (sk_evidence){0};
    // A window that a lagging clock keeps empty has counted nothing.
    bool is_passed_by = input->verdict.reading.time + selector->look_back_ms <= input->verdict.since_ms;
    if (!holds_values && is_passed_by && input->evidence.pause_ms) input->evidence.due_ms = input->verdict.since_ms - 1;
    if (holds_values) follow_upload(rule, series, selector->look_back_ms, input);
    bool is_meter = holds_values && !selector->extra_reach_ms && is_of_steps;
    input->gap = is_meter ? find_long_step(site, rule, &question, input) : (sk_input_gap){0};
    uint64_t resumed_ms = find_resumption(rule, &question, input->wall_ms);
    if (gaps->only_starts) input->gap.resumed_ms = sk_rule_later(input->gap.resumed_ms, resumed_ms);
    else input->gap.resumed_ms = gaps->protects ? 0 : resumed_ms;
    if (is_meter && !gaps->only_starts && resumed_ms && awaits_length(site, selector->look_back_ms))
        input->gap.counts_from = resumed_ms;
    uint64_t lag_ms = sk_minus(input->verdict.since_ms, input->verdict.reading.time);
    // A longer lag is usually that of an upload, whose times are right.
    if (lag_ms <= SK_STALE_AGE_MS || lag_ms > SK_PROMQL_LOOKBACK_MS || input->is_missing) return;
    if (gaps->protects && gaps->condition->count == 1) // E9 of state/evidence.h
        input->evidence.lag_ms = (uint32_t)sk_min(lag_ms, selector->look_back_ms);
    else if (gaps->only_starts && !selector->counts) input->gap.lag_ms = input->lag_ms + (int64_t)lag_ms; // G7
}

void sk_gaps_follow_input(const sk_rule_gaps *gaps, const sk_rule *rule, const sk_condition_selector *selector,
                          const sk_series *series, const sk_watched_input *before, sk_watched_input *input)
{
    if (!gaps->switches || !(selector->is_input || selector->reads_present)) return;
    double value = input->verdict.reading.value;
    if (isnan(value)) value = last_valid_value(rule, series, sk_min(input->verdict.reading.time, input->wall_ms));
    // A step back of the date has left its last reading in the future.
    if (input->verdict.is_stranded) value = last_valid_value(rule, series, series->newest.time);
    if (!isnan(value) || !before->correction) input->last_value = value;
    bool is_heard = before->verdict.reading.time != input->verdict.reading.time && !isnan(input->verdict.reading.value);
    if (before->is_missing && (!input->is_missing || is_heard) && input->returned_in != (uint32_t)(gaps->looks + 1)) {
        input->returned_in = (uint32_t)(gaps->looks + 1);
        input->away_since_ms = before->verdict.ended_ms;
        input->away_value = before->last_value;
    }
    if (before->wall_ms && before->is_missing != input->is_missing) input->turned_in = gaps->looks + 1;
    if (!before->wall_ms || before->memory.newest != input->memory.newest || before->is_stale != input->is_stale)
        input->read_in = (uint32_t)(gaps->looks + 1);
    input->correction = mark_of_correction(series);
    if (before->correction && before->correction != input->correction) input->corrected_in = gaps->looks + 1;
    input->was_present |= !input->is_missing;
}
