#include "site/rules/node/passed_over.h"

#include <math.h>
#include <stdlib.h>
#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "promql/request.h"
#include "promql/syntax.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/node/samples_ahead_warning.h"
#include "site/rules/state/mixed.h"
#include "site/rules/state/old_reading.h"
#include "site/rules/state/outranked.h"
#include "site/rules/state/progress.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/rules/state/stuck_clock.h"
#include "site/rules/state/truth.h"
#include "site/series/format/description.h"

enum { MINUTE_MS = 60 * 1000, WARNS_MS = 24 * 60 * MINUTE_MS };
enum { BLIND_LOOK_MS = 5000 }; // neither the alarm nor the deletion of an old sample wakes an input
// In samples. Without a window, a week of readings every five seconds fits.
enum { WORK_MAX = 512 * 1024, WINDOW_WORK = 2 };

typedef struct clock_warning {
    const char *complaint; // between the names of the rule and the series; NULL: there is no warning
    uint64_t time;         // where an upload may have hidden an alarm; else 0
    uint64_t next_ms;      // the wall time at which to ask again
    uint64_t work;
    bool blinds; // the rule is to say its safe word meanwhile
} clock_warning;

// A rule at one input.
typedef struct rule_trial {
    uint64_t wall_ms, clock_ms, work;
    const sk_rule *rule;
    const sk_keyspace *own; // the rule's space
    sk_watched_input *input;
    const sk_rule_input *how;
    const sk_rule *plain; // the rule or its stand-in; NULL: it has none
    sk_rule stand_in;
    sk_rule_readings readings;
    sk_series_reader reader;
    sk_rule_track track; // zeroed
    sk_rule_view view;   // of `plain`
} rule_trial;

// ---- Stand-ins ----

// False: what the call gives is not to be compared with the limit of a single series.
static bool take_call(sk_rule *plain, const sk_expr *call)
{
    switch (call->function->code) {
    case SK_FN_MIN:
    case SK_FN_MAX: return true;
    case SK_FN_AVG_OVER_TIME: plain->aggregator = SK_AGGREGATE_AVG; break;
    case SK_FN_SUM_OVER_TIME: plain->aggregator = SK_AGGREGATE_SUM; break;
    case SK_FN_MIN_OVER_TIME: plain->aggregator = SK_AGGREGATE_MIN; break;
    case SK_FN_MAX_OVER_TIME: plain->aggregator = SK_AGGREGATE_MAX; break;
    case SK_FN_LAST_OVER_TIME: plain->aggregator = SK_AGGREGATE_LAST; break;
    case SK_FN_INCREASE:
    case SK_FN_DELTA:
        plain->aggregator = SK_AGGREGATE_LAST;
        plain->of_change = true;
        break;
    default: return false;
    }
    plain->window_ms = (uint64_t)call->arguments[0]->range_ms;
    plain->every_ms = sk_rule_span_step(plain->window_ms);
    return true;
}

static void take_limit(sk_rule *plain, enum sk_binary binary, double limit, bool is_mirrored)
{
    bool is_above = (binary >= SK_BINARY_GREATER) != is_mirrored;
    if (binary == SK_BINARY_AT_LEAST || binary == SK_BINARY_AT_MOST)
        limit = nextafter(limit, is_above ? -INFINITY : INFINITY);
    plain->limit = plain->clear = plain->low = plain->low_clear = limit;
    plain->threshold = binary == SK_BINARY_EQUAL     ? SK_RULE_EQUAL
                       : binary == SK_BINARY_UNEQUAL ? SK_RULE_OUTSIDE
                       : is_above                    ? SK_RULE_ABOVE
                                                     : SK_RULE_BELOW;
}

// One series can take the greatest of many above a limit, but not below it.
static bool decides_alone(const sk_rule *plain, const sk_expr *compared)
{
    for (; compared->kind == SK_EXPR_CALL; compared = compared->arguments[0]) {
        if (plain->threshold == SK_RULE_EQUAL) break;
        if (compared->function->code == SK_FN_MAX && plain->threshold != SK_RULE_ABOVE) return false;
        if (compared->function->code == SK_FN_MIN && plain->threshold != SK_RULE_BELOW) return false;
    }
    return true;
}

// Whether the selector is in `expr`, and each step from it up to there fits a plain rule.
// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static bool take_path(sk_rule *plain, const sk_expr *expr, const sk_expr *selector)
{
    if (expr == selector) return true;
    size_t i = 0;
    while (i < expr->argument_count && !take_path(plain, expr->arguments[i], selector)) i++;
    if (i == expr->argument_count) return false;
    // Anything else may hold the result back, as a defrost flag does.
    if (plain->threshold) return expr->kind == SK_EXPR_BINARY && expr->binary == SK_BINARY_OR;
    if (expr->kind == SK_EXPR_CALL) return take_call(plain, expr);
    if (expr->kind != SK_EXPR_BINARY || !sk_binary_compares(expr->binary) || expr->gives_bool ||
        expr->arguments[1 - i]->kind != SK_EXPR_NUMBER)
        return false;
    take_limit(plain, expr->binary, expr->arguments[1 - i]->number, i == 1);
    return decides_alone(plain, expr->arguments[i]);
}

static void begin_trial(rule_trial *self)
{
    const sk_rule *rule = self->plain = self->rule;
    if (!sk_rule_is_of_series(rule)) {
        self->stand_in = (sk_rule){.for_ms = rule->for_ms,
                                   .has_range = rule->has_range,
                                   .valid_low = rule->valid_low,
                                   .valid_high = rule->valid_high,
                                   .word = sk_label_set_get(self->input->labels, SK_STATE_LABEL)};
        self->plain = take_path(&self->stand_in, self->how->query, self->how->selector) ? &self->stand_in : rule;
    }
    sk_series_reader_init(&self->reader, sk_rule_readings_of(&self->readings, self->plain, self->how->series));
    self->track = (sk_rule_track){0};
    self->view = (sk_rule_view){self->plain,    &self->track, &self->reader,       self->wall_ms,
                                self->clock_ms, SK_LEVEL_6,   self->how->keyspace, self->input->key};
    if (!self->plain->threshold) self->plain = NULL;
}

// ---- Would it have fired? ----

// Returns the beginning of the first excursion that samples of this period are part of, and that lasts for FOR. 0: none.
// The search ends at WORK_MAX, and an excursion that is under way then counts.
static uint64_t find_excursion(rule_trial *self, uint64_t from, uint64_t to)
{
    const sk_rule *plain = self->plain;
    const sk_rule_view *view = &self->view;
    uint64_t began = 0, work = 0, last = to + sk_rule_later(plain->window_ms, 1), now_ms = self->wall_ms;
    for (uint64_t end = sk_rule_first_end(plain, from);; end += sk_rule_every(plain), work += WINDOW_WORK) {
        double value = NAN;
        end = sk_min(sk_rule_pending(view, end), now_ms);
        if (began && end - began > plain->for_ms) break;
        if (!began && end > last) break;
        if (end == now_ms) {
            began = 0;
            break;
        }
        if (work > WORK_MAX || sk_rule_judge(view, end, WORK_MAX, &value, &work) == SK_RULE_TOO_LARGE) break;
        if (sk_rule_crosses(view, began, value)) began = began ? 0 : end;
        if (began && !plain->for_ms) break;
    }
    self->work += work / SK_SERIES_WORK_SAMPLES;
    return began;
}

// ---- Strays ----

// Its owner has said that the device is safe when it stands.
static bool stops_in_doubt(const sk_rule *rule)
{
    return sk_rule_has_safe_stop(rule) && sk_rule_only_stops(rule) && sk_rule_stops_urgently(rule);
}

// Whether the rule's verdict would be another if the stray were the present value. For a query it only has to differ.
static bool changes_verdict(rule_trial *self, sk_sample stray)
{
    const sk_rule *rule = self->rule;
    sk_rule_track track;
    sk_sample seen;
    if (!sk_rule_is_of_series(rule)) return stray.value != self->input->verdict.reading.value;
    if (!rule->threshold || !sk_rule_track_get(self->own, rule->id, self->input->key, &track)) return false;
    if (rule->window_ms && sk_rule_measure(rule) != SK_MEASURE_LEVEL)
        return sk_series_last_until(&self->reader, track.seen, &seen) && stray.value != seen.value;
    bool only_tells = (track.flags & SK_TRACK_RAISED_LATE) && stops_in_doubt(rule);
    return sk_rule_crosses(&self->view, (track.flags & SK_TRACK_FIRING) && !only_tells, stray.value);
}

// A second gateway may bring a change that the first has told already, dated by its own clock.
static bool has_twin(rule_trial *self, sk_sample stray)
{
    sk_sample other;
    if (sk_series_last_until(&self->reader, stray.time - 1, &other) && other.value == stray.value &&
        stray.time - other.time <= SK_RULE_NEAR_MS)
        return true;
    return sk_series_first_from(&self->reader, stray.time + 1, &other) && other.value == stray.value &&
           other.time - stray.time <= SK_RULE_NEAR_MS;
}

static bool misses_stray(rule_trial *self, sk_stuck_clock stuck)
{
    sk_sample stray;
    begin_trial(self);
    if (!sk_series_last_until(&self->reader, stuck.end - 1, &stray) || stray.time != stuck.end - 1 ||
        !sk_rule_is_valid(self->rule, stray.value) || !changes_verdict(self, stray))
        return false;
    if (stray.time > stuck.since_ms || stray.time + SK_LATE_MAX_MS < stuck.since_ms) return true;
    // It may well be an earlier reading. So it must be beyond the limit, and have raised no alarm as such.
    // That alarm stops nothing, so it is not enough for a cut-out.
    const sk_rule *plain = self->plain;
    if (!plain || (plain->window_ms && sk_rule_measure(plain) != SK_MEASURE_LEVEL) ||
        !sk_rule_crosses(&self->view, false, stray.value) ||
        sk_rule_crosses(&self->view, false, self->input->verdict.reading.value))
        return false;
    if (has_twin(self, stray)) return false;
    return self->rule->window_ms || stops_in_doubt(self->rule) || !find_excursion(self, stray.time, stray.time);
}

static bool may_miss_trip(rule_trial *self, sk_stuck_clock stuck)
{
    sk_sample suspect;
    if (!stops_in_doubt(self->rule)) return false;
    begin_trial(self);
    return self->plain && sk_rule_measure(self->plain) == SK_MEASURE_LEVEL &&
           sk_series_last_until(&self->reader, stuck.end - 1, &suspect) && suspect.time == stuck.end - 1 &&
           sk_rule_crosses(&self->view, false, suspect.value);
}

static clock_warning ask_of_clock(rule_trial *self)
{
    const sk_watched_input *input = self->input;
    uint64_t wall_ms = self->wall_ms, delay_ms = self->rule->unknown_ms;
    // Any other sensor falls silent.
    if (!input->verdict.holds_on) return (clock_warning){.next_ms = SK_RULE_NEVER};
    sk_stuck_clock stuck = sk_stuck_clock_of(self->how->keyspace, input->key, self->how->series);
    // A stray may be the beginning of an upload.
    uint64_t wait_ms = sk_rule_later(delay_ms, stuck.is_stray ? SK_STALE_SETTLES_MS : 0);
    uint64_t from_ms = stuck.since_ms + sk_minus(wait_ms, stuck.lasted_ms);
    uint64_t until_ms = stuck.until_ms + delay_ms;
    bool is_suspect = stuck.until_ms && wall_ms < until_ms;
    bool warns = is_suspect && (from_ms <= wall_ms || input->warns_of_clock);
    if (warns && stuck.is_stray) warns = input->verdict.knowledge == SK_KNOWN && misses_stray(self, stuck);
    if (warns)
        return (clock_warning){sk_stuck_clock_complaint(stuck), .next_ms = until_ms,
                               .blinds = may_miss_trip(self, stuck)};
    return (clock_warning){.next_ms = is_suspect && wall_ms < from_ms ? from_ms : SK_RULE_NEVER};
}

// ---- Windows after a step back ----

static bool can_be_mixed(const sk_rule *rule)
{
    return sk_rule_is_of_series(rule) && rule->window_ms && rule->threshold;
}

// Calm samples hide no peak from such a window.
static bool takes_worst(const sk_rule *rule)
{
    return (rule->aggregator == SK_AGGREGATE_MAX && rule->threshold == SK_RULE_ABOVE) ||
           (rule->aggregator == SK_AGGREGATE_MIN && rule->threshold == SK_RULE_BELOW);
}

// What a window's level may be by its new samples alone.
typedef struct new_level {
    bool is_in_doubt; // the rule's verdict depends on which samples those are
    bool may_be_beyond;
} new_level;

static int compare_values(const void *one, const void *other)
{
    double left = *(const double *)one, right = *(const double *)other;
    return (left > right) - (left < right);
}

// Nothing stored tells new samples from old ones, but about half are new, and seldom less than a third. So their level
// lies between that of the window's lowest third and that of its highest. The window ends with `time`.
static new_level judge_thirds(rule_trial *self, uint64_t time, bool is_firing)
{
    enum { SAMPLES_MAX = 256 }; // the newest stand for a longer window
    const sk_rule_view *view = &self->view;
    double values[SAMPLES_MAX];
    size_t seen = 0, count = 0;
    sk_sample sample = {.time = time + 1};
    while (seen < SAMPLES_MAX && sample.time && sk_series_last_until(&self->reader, sample.time - 1, &sample) &&
           time - sample.time < self->plain->window_ms) {
        seen++;
        if (sk_rule_is_valid(self->rule, sample.value)) values[count++] = sample.value;
    }
    self->work += seen / SK_SERIES_WORK_SAMPLES;
    qsort(values, count, sizeof *values, compare_values);
    sk_aggregate lower = {0}, upper = {0};
    // From the middle outward, so that the `last` of each third is its extreme.
    for (size_t left = (count + 2) / 3; left; left--) {
        sk_aggregate_add(&lower, &(sk_sample){lower.count, values[left - 1]}, 1);
        sk_aggregate_add(&upper, &(sk_sample){upper.count, values[count - left]}, 1);
    }
    enum sk_aggregator how = self->plain->aggregator == SK_AGGREGATE_TWA ? SK_AGGREGATE_AVG : self->plain->aggregator;
    double low = sk_aggregate_value(&lower, how), high = sk_aggregate_value(&upper, how);
    return (new_level){sk_rule_crosses(view, is_firing, low) != sk_rule_crosses(view, is_firing, high),
                       sk_rule_crosses(view, false, low) || sk_rule_crosses(view, false, high)};
}

// A peak may be over before the rule follows the clock, or before the next look. So a few earlier windows count too.
static new_level judge_recent_thirds(rule_trial *self, const sk_rule_track *track)
{
    enum { WINDOWS = 5, PER_LENGTH = 4 };
    bool is_firing = track->flags & SK_TRACK_FIRING;
    new_level all = judge_thirds(self, track->seen, is_firing);
    sk_sample end = {.time = track->seen};
    for (int i = 1; i < WINDOWS && track->old.first.came_at && end.time > track->old.first.time; i++) {
        uint64_t until = sk_minus(end.time, self->plain->window_ms / PER_LENGTH + 1);
        if (!sk_series_last_until(&self->reader, sk_rule_later(until, track->old.first.time), &end)) break;
        new_level one = judge_thirds(self, end.time, is_firing);
        all.is_in_doubt |= one.is_in_doubt;
        all.may_be_beyond |= one.may_be_beyond;
    }
    return all;
}

// A step of the site's own time concerns all rules at once, and the samples ahead of a query may be a schedule.
static bool blames_sensor(const rule_trial *self)
{
    const sk_keyspace *keyspace = self->how->keyspace;
    return sk_rule_is_of_series(self->rule) && sk_site_time_is_sure(keyspace) &&
           !sk_is_wrong_date(keyspace, self->how->series->newest.time);
}

// A rule does not follow a clock that falls back within its open windows. But the writes show that step too.
static bool is_back_in_open_windows(const sk_rule_track *track)
{
    return track->written < track->seen && sk_old_writes_keep_pace(track);
}

// Counts the samples beyond the limit in the `span_ms` that end with `time`, and before `*until`. That moves to the
// earliest one read, so that periods which overlap count none twice.
static size_t count_beyond(rule_trial *self, uint64_t time, uint64_t span_ms, uint64_t *until)
{
    enum { SAMPLES_MAX = 4096 };
    size_t seen = 0, count = 0;
    sk_sample sample;
    for (*until = sk_min(*until, time + 1);
         seen < SAMPLES_MAX && *until && sk_series_last_until(&self->reader, *until - 1, &sample) &&
         time - sample.time < span_ms;
         *until = sample.time, seen++)
        count += sk_rule_crosses(&self->view, false, sample.value);
    self->work += seen / SK_SERIES_WORK_SAMPLES;
    return count;
}

// Whether a sample beyond the limit lies in a window that the step has spoilt for a rule on a level. There are three kinds:
//   1. Those that were open at the step close only when the clock is back there, and are mixed by then.
//   2. Those that the clock has just passed are mixed, if it is among old samples.
//   3. That of the first reading after the step may never be judged, since the rule follows the clock from the second.
static bool may_hide_peak(rule_trial *self, const sk_rule_track *track)
{
    enum { WRITES_TO_FOLLOW = 4 };
    const sk_rule *rule = self->rule;
    bool is_followed = track->flags & SK_TRACK_SET_BACK;
    uint64_t left_at = is_followed ? self->how->series->newest.time : track->seen;
    uint64_t place = is_followed ? track->seen : track->written;
    uint64_t first = track->old.first.came_at ? sk_min(track->old.first.time, place) : place;
    uint64_t open_ms = rule->window_ms + rule->late_ms + rule->for_ms;
    if (!blames_sensor(self) || sk_step_is_small(sk_minus(left_at, first), self->plain->window_ms)) return false;
    if (is_followed && left_at <= place)
        return false; // the old samples have moved with the site's time, or are deleted
    if (place + sk_minus(self->clock_ms, track->written_at) > left_at + open_ms) return false; // it has fallen silent
    bool is_mixed = sk_rule_is_among_old(rule, track, &self->reader, &(sk_sample){0});
    // A clock in a gap may not reach the old samples for years, so there the step is news only for a while.
    if (is_followed && !is_mixed &&
        (!track->old.first.came_at || (place - first > open_ms + 2 * MINUTE_MS &&
                                       sk_series_count(self->how->series, first, place) > WRITES_TO_FOLLOW)))
        return false;
    bool dilutes = !takes_worst(rule);
    uint64_t until = UINT64_MAX;
    size_t count = 0;
    // Within the open windows, the step also shortens a peak that FOR waits for.
    if (is_followed || dilutes || rule->for_ms) count += count_beyond(self, left_at, open_ms, &until);
    if (dilutes && (is_mixed || !is_followed)) count += count_beyond(self, place, rule->window_ms + open_ms, &until);
    // A reading that holds on, and has long been the only one, has had its warning as a stray.
    bool was_stray = !is_mixed && self->input->verdict.holds_on &&
                     track->written_at >= track->old.first.came_at + rule->unknown_ms + SK_STALE_SETTLES_MS;
    if (!was_stray && (is_followed || first < sk_rule_window(rule, track->next).from))
        count += count_beyond(self, first, rule->window_ms, &until);
    return count > (rule->for_ms > rule->window_ms); // a lone sample leaves the windows before such a FOR is over
}

// Whether a window of kind 1 or 3 would fire as it stands. Unlike a mere peak, that is told even if the old writes may be
// a backlog, since the rule has left those windows for it all the same.
static bool has_skipped_alarm(rule_trial *self, const sk_rule_track *track)
{
    enum { SAMPLES_MAX = 4096 };
    uint64_t work = 0, newest = self->how->series->newest.time;
    const uint64_t times[] = {newest, sk_minus(newest, self->rule->late_ms), track->old.first.time};
    bool fires = false;
    if (track->flags & SK_TRACK_FIRING) return false;
    for (size_t i = 0; !fires && i < sizeof times / sizeof *times; i++)
        fires = times[i] && sk_rule_judge(&self->view, times[i] + 1, SAMPLES_MAX, &(double){0}, &work) == SK_RULE_EVENT;
    self->work += work / SK_SERIES_WORK_SAMPLES;
    return fires;
}

// Whether old samples may have changed the rule's verdict. One reading says nothing of a total or a change, so there any
// may have. Unless the sensor is to blame, only rules in danger speak.
static bool mix_matters(rule_trial *self, const sk_rule_track *track, bool is_in_doubt, bool is_in_danger)
{
    const sk_rule *rule = self->rule;
    uint64_t newest = self->how->series->newest.time;
    uint64_t first = track->old.first.came_at ? sk_min(track->old.first.time, track->seen) : track->seen;
    if (sk_step_is_small(sk_minus(newest, first), self->plain->window_ms)) return false;
    // A single sample ahead is a stray, and shows no clock.
    if (!sk_rule_is_of_series(rule) && sk_series_count(self->how->series, track->seen + 1, newest) < 2) return false;
    if (!blames_sensor(self)) return is_in_doubt && is_in_danger && !sk_rule_only_starts(rule);
    if (sk_rule_measure(rule) != SK_MEASURE_LEVEL || has_skipped_alarm(self, track)) return true;
    return is_in_doubt && (!takes_worst(rule) || (sk_rule_keeps_truth(rule, SK_LEVEL_6) && !sk_rule_protects(rule)));
}

// A query has no track, and cannot tell a clock that has fallen behind from a backlog. But one that was ahead, and is back
// at the present, has left outranked samples.
static bool find_track(const rule_trial *self, bool warns, sk_rule_track *out)
{
    const sk_rule *rule = self->rule;
    if (sk_rule_is_of_series(rule))
        return can_be_mixed(rule) && sk_rule_track_get(self->own, rule->id, self->input->key, out);
    uint64_t seen = self->how->series->newest.time;
    if (seen <= self->wall_ms && !warns) return false;
    sk_outranked outranked = sk_outranked_of(self->how->keyspace, self->input->key);
    bool is_set_back = sk_is_outranked(&outranked, seen);
    if (is_set_back) seen = outranked.present;
    *out = (sk_rule_track){.flags = is_set_back ? SK_TRACK_SET_BACK : 0,
                           .seen = seen,
                           .written_at = sk_minus(self->clock_ms, sk_minus(self->wall_ms, seen))};
    return true;
}

static uint64_t minutes_to_warn(const rule_trial *self)
{
    const sk_rule *rule = self->plain;
    return (rule->window_ms + rule->every_ms + rule->late_ms + rule->for_ms + self->rule->unknown_ms) / MINUTE_MS + 2;
}

// Returns for how many more minutes the mixed windows deserve a warning, of which `left` remain.
static uint64_t ask_of_mix(rule_trial *self, const sk_rule_track *track, uint64_t left, bool is_inherited, bool *blinds)
{
    const sk_rule *rule = self->plain;
    sk_sample next, last;
    bool is_mixed = sk_rule_is_among_old(rule, track, &self->reader, &next);
    // The inherited warning may be of another kind, such as that of an upload, so it must begin no blindness.
    bool was_blind =
        is_inherited && sk_rule_row_exists(self->own, SK_RULE_ROW(UNSEEN, .id = rule->id, .name = self->input->key));
    if (!is_mixed && !left && !was_blind) return 0;
    new_level level = sk_rule_measure(rule) == SK_MEASURE_LEVEL ? judge_recent_thirds(self, track) : (new_level){0};
    uint64_t silent_ms = sk_minus(self->clock_ms, track->written_at);
    bool is_last_beyond =
        sk_rule_last_valid(&self->reader, rule, track->seen, &last) && sk_rule_crosses(&self->view, false, last.value);
    // Samples beyond the limit are no evidence if they may as well be the old ones, or if calm has followed long ago.
    bool are_old_beyond = is_mixed && sk_rule_crosses(&self->view, false, next.value);
    bool is_in_danger = level.may_be_beyond && !takes_worst(rule) &&
                        (is_last_beyond || (!are_old_beyond && silent_ms <= rule->window_ms));
    // A silent sensor's clock passes the old samples too.
    is_mixed &= is_in_danger || track->seen + silent_ms <= self->how->series->newest.time;
    if (is_mixed ? left || is_inherited || mix_matters(self, track, level.is_in_doubt, is_in_danger)
                 : was_blind && is_in_danger)
        left = minutes_to_warn(self);
    *blinds = left && is_in_danger;
    return left;
}

#define HAS_FALLEN_BACK                                                                                             \
    "may miss an alarm or raise a false one, since a clock seems to have fallen back, and older samples share its " \
    "windows. "
#define WORD_MAY_WAIT HAS_FALLEN_BACK "A start or a release may wait meanwhile. Check "

// The warning lasts until the old samples have left the rule's windows and its FOR, or a level has fired beyond them.
// Late writes wake the input, and so does any while it warns.
static clock_warning ask_of_step_back(rule_trial *self, bool is_inherited)
{
    enum { ONLY_PEAK = 1 << 15 }; // in `mixed_minutes`: the warning rests on may_hide_peak alone, and blinds nothing
    enum { REPLAY_LOOK_MS = 5000 };
    sk_watched_input *input = self->input;
    clock_warning warning = {.next_ms = SK_RULE_NEVER};
    sk_rule_track track;
    bool is_of_peak = input->mixed_minutes & ONLY_PEAK;
    uint64_t left =
        sk_minus(input->mixed_minutes % ONLY_PEAK, sk_minus(self->clock_ms / MINUTE_MS, input->clock_ms / MINUTE_MS));
    input->mixed_minutes = 0;
    if (!find_track(self, left, &track)) return warning;
    bool is_set_back = track.flags & SK_TRACK_SET_BACK, is_firing = track.flags & SK_TRACK_FIRING;
    bool has_stepped = is_set_back || is_back_in_open_windows(&track);
    bool waits = sk_mixed_holds_back(&track);
    if (!has_stepped && !left && !is_inherited && !track.mixed_to && !waits) return warning;
    begin_trial(self);
    if (!self->plain || !self->plain->window_ms) return warning;
    bool is_level = sk_rule_measure(self->plain) == SK_MEASURE_LEVEL;
    // A window that fires has told nothing yet if FOR is still waiting, and the step may have shortened the peak.
    if (!waits && !is_set_back && is_level && is_firing && !(is_of_peak && self->plain->for_ms)) return warning;

    uint64_t mix_left = ask_of_mix(self, &track, is_of_peak ? 0 : left, is_inherited, &warning.blinds);
    // If the old writes are a backlog, the live sensor's next reading ends the matter.
    sk_rule_view view = self->view;
    view.track = &track;
    bool may_be_replay = !left && sk_old_writes_may_be_replay(&view);
    if (!mix_left && (waits || (!is_level && track.mixed_to))) { // M4 of mixed.h
        if (may_be_replay) warning.next_ms = self->wall_ms + REPLAY_LOOK_MS;
        else if (waits) mix_left = minutes_to_warn(self);
        else if (self->clock_ms - track.written_at <= minutes_to_warn(self) * MINUTE_MS) mix_left = 2;
    }
    if (mix_left) {
        left = mix_left;
    } else if (has_stepped && is_level && (left || !is_firing) && may_hide_peak(self, &track)) {
        if (may_be_replay) warning.next_ms = self->wall_ms + REPLAY_LOOK_MS;
        else left = minutes_to_warn(self);
    }
    if (!left) return warning;
    input->mixed_minutes = (uint16_t)(sk_min(left, ONLY_PEAK - 1) | (mix_left ? 0 : ONLY_PEAK));
    warning.complaint = sk_rule_keeps_truth(self->rule, SK_LEVEL_6) ? WORD_MAY_WAIT : HAS_FALLEN_BACK "Check ";
    warning.next_ms = self->wall_ms + MINUTE_MS;
    return warning;
}

// The next two return the wall time until which a query's look-back holds samples that a clock has left ahead, or 0.
static uint64_t mixed_until_by_marks(rule_trial *self, uint64_t offset_ms, uint64_t reach_ms)
{
    const sk_rule_input *how = self->how;
    sk_outranked marks = how->keyspace ? sk_outranked_of(how->keyspace, self->input->key) : (sk_outranked){0};
    if (!marks.mixed_to || sk_step_is_small(marks.step_ms, (uint64_t)how->selector->range_ms)) return 0;
    uint64_t until = self->wall_ms + self->rule->every_ms + SK_RULE_NEAR_MS;
    reach_ms += offset_ms;
    if (marks.mixed_to <= until) // A long offset has yet to come to them.
        return marks.mixed_to + offset_ms <= until + marks.step_ms ? marks.mixed_to + reach_ms : 0;
    sk_series_reader reader;
    sk_sample last;
    sk_series_reader_init(&reader, how->series);
    if (sk_series_last_until(&reader, until, &last) && sk_is_outranked(&marks, last.time)) return last.time + reach_ms;
    return marks.passed ? marks.passed + reach_ms : 0;
}

// No marks tell of a clock that has lost only a part of its lead, or of any in a mergeable space.
static uint64_t mixed_until_by_memory(rule_trial *self, uint64_t reach_ms)
{
    enum { MINUTES_MAX = 0x7fff };
    sk_watched_input *input = self->input;
    const sk_series_future *future = &input->memory.future;
    const sk_series *series = self->how->series;
    uint64_t now_ms = self->wall_ms, newest = series->newest.time, range_ms = (uint64_t)self->how->selector->range_ms;
    uint64_t left = sk_minus(input->mix_left, sk_minus(self->clock_ms / MINUTE_MS, input->clock_ms / MINUTE_MS));
    if (future->is_clocks && (future->present || future->has_lost_track)) {
        sk_series_reader reader;
        sk_sample old;
        sk_series_reader_init(&reader, series);
        uint64_t from = sk_rule_later(future->present, now_ms) + 1;
        bool is_slight =
            sk_step_is_small(sk_minus(newest, from), range_ms) || sk_series_count(series, from, newest) < 2;
        if ((left || !is_slight) && sk_series_first_from(&reader, from, &old) && old.time <= now_ms + reach_ms)
            left = (old.time - now_ms + reach_ms) / MINUTE_MS + 1;
    }
    input->mix_left = sk_min(left, MINUTES_MAX) & MINUTES_MAX;
    return left ? now_ms + left * MINUTE_MS : 0;
}

// M1 of mixed.h for a query, whether or not it gives warnings. One that protects waits for readings anyway (evidence.h).
static clock_warning hold_start(rule_trial *self)
{
    const sk_rule *rule = self->rule;
    const sk_rule_input *how = self->how;
    clock_warning none = {.next_ms = SK_RULE_NEVER};
    if (!how->selector || !how->selector->range_ms || !sk_rule_keeps_truth(rule, SK_LEVEL_6) || sk_rule_protects(rule))
        return none;
    // A clean look must have ended the state that a mixed one has begun.
    uint64_t reach_ms = how->reach_ms + rule->every_ms + MINUTE_MS;
    uint64_t offset_ms = how->selector->offset_ms > 0 ? (uint64_t)how->selector->offset_ms : 0;
    uint64_t until_ms = sk_rule_later(mixed_until_by_marks(self, offset_ms, reach_ms),
                                      mixed_until_by_memory(self, reach_ms + sk_min(offset_ms, reach_ms)));
    if (until_ms <= self->wall_ms || !sk_start_waits(self->own, rule, true, 0)) return none;
    begin_trial(self);
    double last = self->input->verdict.reading.value;
    self->input->is_mixed =
        !self->plain || sk_rule_measure(self->plain) != SK_MEASURE_LEVEL || !sk_rule_crosses(&self->view, false, last);
    return (clock_warning){WORD_MAY_WAIT, .next_ms = sk_min(until_ms, self->wall_ms + MINUTE_MS)};
}

// ---- Uploads ----

enum { BACKLOGS = SK_BACKLOG_BEHIND | SK_BACKLOG_IN_ORDER };

static unsigned kinds_of_rule(const rule_trial *self)
{
    const sk_rule *rule = self->rule;
    if (sk_rule_is_of_series(rule))
        return !rule->threshold ? 0 : rule->window_ms ? SK_PASSED_BY_WINDOWS : SK_PASSED_BY_PLAIN;
    return (self->how->hears_each ? SK_PASSED_BY_WOKEN : SK_PASSED_BY_POLLED) |
           (self->how->skips_backlog ? BACKLOGS : 0);
}

// Whether a present reading has followed the run so soon that the rule may not have seen the run's last one.
static bool was_overtaken(const sk_late_run *run, const sk_series *series, const sk_rule *rule)
{
    sk_series_reader reader;
    sk_sample next;
    sk_series_reader_init(&reader, series);
    return sk_series_first_from(&reader, run->to + 1, &next) && next.time + SK_SERIES_OLD_MS >= run->number &&
           next.time <= run->number + rule->every_ms + rule->for_ms;
}

// Readings in order may be those of a slow clock, which the rule has seen one by one. Such a clock does not catch up, and
// its readings span no more time than they take to come.
static unsigned kind_of_run(const sk_late_runs *runs, const sk_late_run *run, const sk_series *series,
                            const sk_rule *rule)
{
    if (run->is_behind) return SK_BACKLOG_BEHIND;
    bool has_caught_up = series->newest.time > runs->list[runs->count - 1].to;
    if (run->to - run->from <= MINUTE_MS + (has_caught_up ? 0 : SK_LATE_RUN_OPEN_MS)) return 0;
    return was_overtaken(run, series, rule) ? SK_BACKLOG_BEHIND : SK_BACKLOG_IN_ORDER;
}

// An upload is not searched anew for each of its writes. False: it is too young or too old for that.
// One that seems to settle far in the future is from before the clock was set back.
static bool is_ripe(sk_upload_periods *out, const sk_rule *rule, uint64_t came_ms, uint64_t from_ms, uint64_t wall_ms)
{
    uint64_t until_ms = came_ms + WARNS_MS + rule->unknown_ms;
    if (wall_ms >= until_ms) return false;
    bool waits = wall_ms < from_ms && from_ms <= wall_ms + SK_STALE_AGE_MS + SK_STALE_SETTLES_MS;
    if (waits) out->ripe_ms = sk_min(out->ripe_ms, from_ms);
    else out->until_ms = sk_min(out->until_ms, until_ms);
    return !waits;
}

// A run keeps its number when the clock is set back, and later runs get still greater ones. It must not seem young again
// when that time comes.
static bool is_run_ripe(sk_upload_periods *out, const sk_rule *rule, const sk_keyspace *keyspace,
                        const sk_late_run *run, uint64_t wall_ms)
{
    sk_outage latest = sk_outage_latest(keyspace);
    bool precedes_step =
        latest.step_ms < 0 && run->from < latest.now_ms && run->number <= latest.now_ms - (uint64_t)latest.step_ms;
    return is_ripe(out, rule, sk_min(run->number, run->to + SK_LATE_MAX_MS),
                   precedes_step ? 0 : run->number + SK_STALE_SETTLES_MS, wall_ms);
}

sk_upload_periods sk_passed_over_periods(const sk_hearing *hearing, const sk_rule *rule, const sk_keyspace *keyspace,
                                         sk_slice key, const sk_series *series, unsigned kinds)
{
    sk_upload_periods out = {.ripe_ms = SK_RULE_NEVER, .until_ms = SK_RULE_NEVER};
    sk_old_upload upload = sk_old_upload_of(keyspace, key);
    if (upload.count && is_ripe(&out, rule, upload.came_ms, upload.came_ms + SK_STALE_SETTLES_MS, hearing->now_ms)) {
        for (size_t i = 0; i < upload.count; i++) out.list[out.count++] = upload.periods[i];
    }
    out.is_coming = out.ripe_ms != SK_RULE_NEVER;
    if (kinds & BACKLOGS) {
        sk_late_runs runs = sk_late_runs_of(keyspace, key, keyspace->clock_ms);
        for (const sk_late_run *run = runs.list; run < runs.list + runs.count; run++) {
            sk_old_period period = {run->from, run->to, (uint8_t)kind_of_run(&runs, run, series, rule)};
            if (period.passed_by && is_run_ripe(&out, rule, keyspace, run, hearing->now_ms))
                out.list[out.count++] = period;
        }
    }
    if (!out.count) return out;
    uint64_t limited_ms = sk_rule_row_number(hearing->own, SK_RULE_ROW(LIMITED, .id = rule->id));
    if (limited_ms > hearing->now_ms + SK_RULE_NEAR_MS) limited_ms = 0; // the date was ahead
    size_t count = 0;
    for (size_t i = 0; i < out.count; i++) {
        sk_old_period period = out.list[i];
        period.from = sk_rule_later(period.from, limited_ms);
        if (period.from <= period.to && (period.passed_by & kinds)) out.list[count++] = period;
    }
    out.count = count;
    return out;
}

// Notes in the input where the rule may have missed an alarm. That stands until the periods gain or lose samples.
static void search_periods(rule_trial *self, const sk_upload_periods *periods)
{
    sk_input_upload *known = &self->input->upload;
    uint64_t hash = periods->until_ms, samples = 0;
    for (const sk_old_period *period = periods->list; period < periods->list + periods->count; period++) {
        samples += sk_series_count(self->how->series, period->from, period->to);
        hash = sk_hash64(hash + period->from, &samples, sizeof samples);
    }
    hash |= 1; // a zeroed input has not been searched
    if (known->hash == (hash & SK_UPLOAD_HASH_MASK)) return;
    *known = (sk_input_upload){.hash = hash & SK_UPLOAD_HASH_MASK};
    if (!samples) return;
    begin_trial(self);
    for (const sk_old_period *period = periods->list; !known->missed && period < periods->list + periods->count;
         period++) {
        if (self->plain && !(period->passed_by & BACKLOGS))
            known->missed = (uint32_t)(find_excursion(self, period->from, period->to) / MINUTE_MS);
        else known->kinds |= (uint8_t)(period->passed_by & kinds_of_rule(self));
    }
    if (known->missed) known->kinds = 0;
}

static clock_warning ask_of_upload(rule_trial *self, const sk_hearing *hearing)
{
    sk_watched_input *input = self->input;
    sk_upload_periods periods = sk_passed_over_periods(hearing, self->rule, self->how->keyspace, input->key,
                                                       self->how->series, kinds_of_rule(self));
    bool is_told = input->is_unknown && input->verdict.reason == SK_IS_LAGGING;
    if (is_told || (!periods.count && !periods.is_coming)) input->upload = (sk_input_upload){0};
    else if (!periods.is_coming) search_periods(self, &periods);
    uint64_t time = (uint64_t)input->upload.missed * MINUTE_MS;
    const char *complaint = kinds_of_rule(self) & BACKLOGS
                                ? "has not judged readings that came late. Check "
                                : "has not judged readings that came over a day late. Check ";
    return (clock_warning){time ? complaint : NULL, .time = time,
                           .next_ms = sk_min(periods.ripe_ms, time ? periods.until_ms : SK_RULE_NEVER)};
}

// ---- The warning ----

static clock_warning ask(rule_trial *self, const sk_hearing *hearing, bool is_needed, bool is_inherited)
{
    bool has_clock = is_needed && !sk_description_is_forecast(self->how->series->description);
    clock_warning clock = has_clock ? ask_of_clock(self) : (clock_warning){.next_ms = SK_RULE_NEVER};
    clock_warning back = is_needed ? ask_of_step_back(self, is_inherited) : clock;
    if (!clock.complaint) clock.complaint = back.complaint;
    clock.next_ms = sk_min(clock.next_ms, back.next_ms);
    clock.blinds |= back.blinds;
    clock_warning upload = ask_of_upload(self, hearing), first = clock.complaint ? clock : upload;
    first.next_ms = sk_min(clock.next_ms, upload.next_ms);
    first.work = self->work;
    first.blinds = clock.blinds;
    return first;
}

sk_slice sk_look_name_clock_alarm(sk_look *look, sk_slice key)
{
    sk_buffer_set(&look->text, sk_slice_text(SK_SUBJECT_CLOCK));
    sk_buffer_append_slice(&look->text, key);
    return sk_buffer_slice(&look->text);
}

// The alarm comes first, so that no device stops untold.
static void follow_blindness(sk_look *look, const sk_watched_input *input, sk_slice subject, bool may_be_blind)
{
    const sk_keyspace *own = look->hearing.own;
    bool is_blind =
        may_be_blind && sk_rule_has_told_unknown(own, look->rule, sk_look_name_clock_alarm(look, input->key));
    if (look->is_survey && is_blind) sk_look_note_unseen(look, input, subject);
    if (!look->is_survey &&
        is_blind != sk_rule_row_exists(own, SK_RULE_ROW(UNSEEN, .id = look->rule->id, .name = subject)))
        sk_look_needs(look, SK_SURVEY_SOON);
}

uint64_t sk_look_at_passed_over(sk_look *look, const sk_rule *rule, sk_watched_input *input, const sk_rule_input *how,
                                bool may_tell, sk_slice subject)
{
    clock_warning warning = {.next_ms = SK_RULE_NEVER};
    rule_trial self; // most of it is large, and seldom needed
    self.wall_ms = look->hearing.now_ms;
    self.clock_ms = look->clock_ms;
    self.work = 0;
    self.rule = rule;
    self.own = look->hearing.own;
    self.input = input;
    self.how = how;
    input->is_mixed = false;
    // A new leader goes on with the warning of a step back.
    bool is_inherited = !input->wall_ms && can_be_mixed(rule) &&
                        sk_rule_has_told_unknown(look->hearing.own, rule, sk_look_name_clock_alarm(look, input->key));
    if (may_tell && how->keyspace) warning = ask(&self, &look->hearing, subject.size, is_inherited);
    else input->upload = (sk_input_upload){0};
    clock_warning held = hold_start(&self);
    if (may_tell && !warning.complaint) warning.complaint = held.complaint; // M4 of mixed.h
    warning.next_ms = sk_min(warning.next_ms, held.next_ms);
    uint8_t ahead_before = input->ahead_warning;
    const char *ahead = may_tell && subject.size ? sk_samples_ahead_warning(&look->hearing, rule, input, how) : NULL;
    if (ahead) warning.complaint = ahead, warning.time = 0;
    look->work += warning.work;
    bool warns = warning.complaint;
    bool is_undecided = input->upload.kinds; // an earlier warning stays until the search has ended
    if ((warns || is_undecided) && look->is_survey) {
        size_t size = sk_look_name_clock_alarm(look, input->key).size;
        if (warning.time) sk_buffer_append_text(&look->text, " around ");
        if (warning.time) sk_promql_append_date(&look->text, (int64_t)warning.time);
        sk_slice name = sk_slice_make(look->text.data, size);
        if (!warns) warns = sk_findings_keep(look->findings, look->hearing.own, SK_FOUND_UNKNOWN, name);
        else
            sk_look_complain(look, rule, name, warning.complaint,
                             sk_text_after(sk_buffer_slice(&look->text), sizeof SK_SUBJECT_CLOCK - 1));
    } else if (is_undecided) {
        warns |= input->warns_of_clock;
    }
    if (warns && subject.size && stops_in_doubt(rule)) {
        follow_blindness(look, input, subject, warning.blinds);
        warning.next_ms = sk_min(warning.next_ms, look->wall_ms + BLIND_LOOK_MS);
    }
    if (is_undecided || (input->ahead_warning != ahead_before && !look->is_survey)) sk_look_needs(look, SK_SURVEY_SOON);
    if (warns != input->warns_of_clock && !look->is_survey) sk_look_needs(look, SK_SURVEY_NOW);
    input->warns_of_clock = warns;
    return warning.next_ms;
}
