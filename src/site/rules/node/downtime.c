#include "site/rules/node/downtime.h"

#include "base/numbers.h"
#include "site/rules/state/listening.h"

enum {
    CONNECT_MS = 60 * 1000,            // after each outage, a silent series is waited for at least so long
    CONNECT_MS_MAX = 5 * 60 * 1000,    // a later first reading does not count as the end of its downtime
    SILENT_MS_MAX = 30 * 60 * 1000,    // after so much uptime without a reading, it gets no more time to connect
    AGE_SPAN_MS = 24 * 60 * 60 * 1000, // timestamp() has no window, and heeds the outages of this time
    SPAN_PARTS = 100,                  // less downtime than one such part of a window does not count
    EDGE_MS = 10 * 1000,               // by so much the ends of a recorded outage may be off
    HEARTBEAT_MS = 30 * 1000,          // the next outage takes at most this much from a wait
    SENSOR_HOLD_MS = 50 * 60 * 1000,   // that of a reading every 20 minutes; what comes less often may be a flag
};

static bool find_outage(const sk_keyspace *keyspace, uint64_t from_ms, uint64_t to_ms, sk_time_period *out)
{
    return sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, from_ms, out) && out->from_ms < to_ms;
}

// A window of the past may end within an outage.
static sk_listening listening_in(const sk_look *look, const sk_keyspace *keyspace, sk_listening_question question)
{
    sk_time_period outage;
    uint64_t end_ms = question.period.to_ms;
    if (end_ms < look->wall_ms && find_outage(keyspace, end_ms, end_ms, &outage)) question.period.to_ms = outage.to_ms;
    sk_listening listening = sk_listening_of(keyspace, &question);
    listening.down_ms = sk_minus(listening.down_ms, question.period.to_ms - end_ms);
    return listening;
}

static void merge(sk_listening *sum, sk_listening other)
{
    sum->back_ms = sk_rule_later(sum->back_ms, other.back_ms);
    sum->between_ms = sk_rule_later(sum->between_ms, other.between_ms);
    sum->down_ms = sk_rule_later(sum->down_ms, other.down_ms);
    sum->first_ms = sk_min(sum->first_ms, other.first_ms);
}

// Each record lacks something: the site's the restarts of another space, and both the times in which they were idle.
static sk_listening listening_since(const sk_downtime *self, uint64_t from_ms, uint64_t uptime_ms_max)
{
    const sk_look *look = self->look;
    const sk_keyspace *site = look->hearing.registry;
    sk_listening_question question = {{from_ms, self->end_ms}, .uptime_ms_max = uptime_ms_max};
    sk_listening sum = listening_in(look, look->hearing.own, question);
    if (!site) return sum;
    if (site != look->hearing.own) merge(&sum, listening_in(look, site, question));
    // When a guess is confirmed, another space moves its readings a little later, and a mergeable one never does.
    sk_outage latest = sk_outage_latest(site);
    uint64_t start_ms = uptime_ms_max ? sk_minus(self->end_ms, uptime_ms_max) : from_ms;
    if (latest.moves_readings && latest.now_ms > start_ms && latest.now_ms <= self->end_ms + SK_PRESENT_SLACK_MS &&
        sk_input_survey_has_other_spaces(look->space))
        merge(&sum, (sk_listening){latest.now_ms, .first_ms = sk_minus(latest.dark.from_ms, from_ms),
                                   .down_ms = sk_minus(latest.now_ms, sk_rule_later(latest.dark.from_ms, from_ms))});
    return sum;
}

sk_downtime sk_downtime_of(const sk_look *look, const sk_condition_selector *selector, uint64_t time)
{
    if (!selector->lack || !look->hearing.is_level_6) return (sk_downtime){0};
    uint64_t span_ms = (uint64_t)selector->expr->range_ms + selector->extra_reach_ms;
    sk_downtime self = {look, selector, sk_minus(time, selector->look_back_ms - span_ms), .span_ms = span_ms};
    if (!selector->expr->range_ms)
        self.span_ms += selector->lack == SK_LACK_OF_RECENT ? AGE_SPAN_MS : look->lookback_ms;
    sk_listening listening = listening_since(&self, 0, self.span_ms + CONNECT_MS_MAX);
    self.back_ms = self.resumed_ms = listening.back_ms;
    // The gaps of these series are not measured unless the rule watches them.
    if (selector->lack == SK_LACK_IN_AMOUNT && !selector->is_input) self.gap_ms = CONNECT_MS;
    bool counts = listening.down_ms > (selector->lack == SK_LACK_OF_RECENT ? 0 : self.span_ms / SPAN_PARTS);
    return counts ? self : (sk_downtime){0};
}

// Finds the times of the input's first sample from `time` on, and of the one before it, or else 0.
static bool find_gap(const sk_look *look, const sk_watched_input *input, uint64_t time, sk_time_period *out)
{
    sk_series_store room;
    sk_series series;
    sk_series_reader reader;
    sk_sample sample;
    if (!sk_look_series(look, input, &room, &series)) return false;
    sk_series_reader_init(&reader, &series);
    if (!sk_series_first_from(&reader, sk_input_own_time(input, time), &sample)) return false;
    *out = (sk_time_period){0, sk_input_site_time(input, sample.time)};
    if (sample.time && sk_series_last_until(&reader, sample.time - 1, &sample))
        out->from_ms = sk_input_site_time(input, sample.time);
    return true;
}

void sk_downtime_add_input(sk_downtime *self, const sk_watched_input *input)
{
    sk_time_period gap;
    if (!self->back_ms || self->selector->lack != SK_LACK_IN_AMOUNT ||
        !find_gap(self->look, input, self->back_ms, &gap))
        return;
    if (gap.to_ms > self->back_ms + CONNECT_MS_MAX) return;
    uint64_t gap_ms = sk_minus(gap.to_ms, gap.from_ms + listening_since(self, gap.from_ms, 0).down_ms);
    self->gap_ms = sk_rule_later(self->gap_ms, sk_min(gap_ms, CONNECT_MS_MAX));
    self->resumed_ms = sk_rule_later(self->resumed_ms, gap.to_ms);
}

bool sk_downtime_is_unmeasured(const sk_look *look)
{
    // Like any wait, it lapses if restarts keep coming.
    return look->hearing.is_level_6 && sk_listening_awaits_record(look->hearing.own, look->wall_ms) &&
           sk_hearing_wait_left_ms(&look->hearing, NULL, 0, 1);
}

// For how long after the last outage a series is waited for. `silence` is the time since its last reading.
static uint64_t wait_ms(const sk_downtime *self, sk_listening silence)
{
    if (silence.first_ms >= self->span_ms) return 0; // it was absent before
    // A slow sensor's one reading may have fallen into the outage, so it gets its whole window again.
    bool begins_anew = self->selector->lack == SK_LACK_OF_ANY && silence.down_ms > self->span_ms / SPAN_PARTS;
    uint64_t left_ms = begins_anew ? sk_minus(self->span_ms, silence.between_ms) : 0;
    return !left_ms && silence.between_ms >= SILENT_MS_MAX ? 0 : sk_rule_later(left_ms, CONNECT_MS);
}

// H5. The upper bound keeps later outages from telling the same death for ever, and outlasts the wait of H3.
static bool has_died(const sk_downtime *self, const sk_series *series, uint64_t newest_ms, sk_listening silence)
{
    const sk_condition_selector *selector = self->selector;
    if (selector->lack != SK_LACK_IN_AMOUNT || !selector->is_input || selector->may_be_missing) return false;
    if (newest_ms + self->span_ms > self->end_ms || silence.first_ms >= self->span_ms) return false;
    uint64_t left_ms = sk_rule_later(wait_ms(self, silence), sk_minus(CONNECT_MS_MAX, silence.between_ms));
    if (self->end_ms < self->back_ms + left_ms || silence.between_ms >= self->span_ms + 2 * (uint64_t)SILENT_MS_MAX)
        return false;
    // A slow sensor may be within its usual pause, which a restart can have begun anew.
    uint64_t uptime_ms = silence.between_ms + (self->end_ms - self->back_ms);
    return uptime_ms >= self->span_ms || uptime_ms >= sk_series_usual_pace_ms(series, series->newest.time);
}

bool sk_downtime_has_died(const sk_downtime *self, const sk_watched_input *input)
{
    uint64_t newest_ms = sk_input_site_time(input, sk_minus(input->memory.newest, 1));
    sk_series_store room;
    sk_series series;
    return !input->is_idle && newest_ms < self->back_ms && sk_look_series(self->look, input, &room, &series) &&
           has_died(self, &series, newest_ms, listening_since(self, newest_ms, 0));
}

// H5. With sensors' arithmetic a meter's value holds on. Any other window stays as it was just before it ceased to give a
// value: a count with one reading, and a difference with two.
static void keep_last_readings(const sk_downtime *self, const sk_series *series, int64_t newest,
                               sk_promql_stored *stored)
{
    if (stored->for_sensors && !self->selector->counts) {
        stored->lasts_from = newest;
        stored->hold_ms = SK_HOLD_CHANGE;
        return;
    }
    sk_series_reader reader;
    sk_sample first;
    if (newest <= 0) return;
    sk_series_reader_init(&reader, series);
    if (!sk_series_last_until(&reader, (uint64_t)newest - !self->selector->counts, &first)) return;
    stored->read_from = (int64_t)first.time;
    stored->lag_ms = (int64_t)self->end_ms - (int64_t)(first.time + self->span_ms - 1);
}

// Whether the series was not being reported regularly when the site went dark. It will not connect, and may be meant to
// run out.
static bool is_flag(const sk_condition_selector *selector, const sk_input_survey *survey,
                    const sk_promql_stored *stored, sk_listening silence)
{
    sk_series series;
    if (!sk_lacks_may_be_flag(selector->join, selector->expr) || !sk_input_survey_series(survey, stored, &series))
        return false;
    uint64_t hold_ms = sk_series_usual_pace_ms(&series, series.newest.time);
    return hold_ms > SENSOR_HOLD_MS || silence.first_ms > hold_ms;
}

void sk_downtime_adjust(const sk_downtime *self, const sk_input_survey *survey, int64_t newest,
                        sk_promql_stored *series)
{
    uint64_t newest_ms = newest + series->lag_ms > 0 ? (uint64_t)(newest + series->lag_ms) : 0;
    if (newest_ms >= sk_min(self->back_ms, self->end_ms)) return;
    const sk_condition_selector *selector = self->selector;
    sk_listening silence = listening_since(self, newest_ms, 0);
    if (selector->lack == SK_LACK_IN_AMOUNT && selector->counts && newest_ms + self->span_ms > self->end_ms) {
        // A low count gives no result once its window is empty. So it has no time to wait, nor for the others' gaps.
        uint64_t start_ms = sk_minus(self->end_ms, self->span_ms + listening_since(self, 0, self->span_ms).down_ms);
        series->read_from = (int64_t)start_ms - series->lag_ms;
    } else if (self->end_ms < self->back_ms + wait_ms(self, silence) && !is_flag(selector, survey, series, silence)) {
        uint64_t age_ms = selector->lack == SK_LACK_OF_RECENT ? silence.first_ms : 0; // it was so old before the outage
        series->lag_ms += (int64_t)sk_minus(self->end_ms - newest_ms, age_ms);
    } else if (selector->lack == SK_LACK_OF_RECENT) {
        series->lag_ms += (int64_t)silence.down_ms;
    } else {
        // After a shorter silence, the longer window still has readings.
        uint64_t silent_ms = silence.first_ms + silence.between_ms + sk_minus(self->end_ms, self->back_ms);
        sk_series dead;
        if (silent_ms >= self->span_ms && sk_input_survey_series(survey, series, &dead) &&
            has_died(self, &dead, newest_ms, silence))
            keep_last_readings(self, &dead, newest, series);
    }
}

// ---- Longer windows ----

// Returns a copy of `parent` with those arguments. `second` may be NULL.
static const sk_expr *make(sk_arena *arena, sk_expr parent, const sk_expr *first, const sk_expr *second)
{
    sk_expr *made = sk_arena_take(arena, sizeof *made);
    const sk_expr **arguments = sk_arena_take(arena, 2 * sizeof(const sk_expr *));
    arguments[0] = first;
    arguments[1] = second;
    *made = parent;
    made->arguments = arguments;
    made->argument_count = second ? 2 : first ? 1 : 0;
    return made;
}

static const sk_expr *extend_selector(sk_arena *arena, const sk_downtime *self, const sk_expr *expr)
{
    // Without a window or a subquery, the lag does it all.
    if (!self->back_ms || self->selector->lack == SK_LACK_OF_RECENT || !self->selector->look_back_ms) return expr;
    if (self->resumed_ms + self->span_ms <= self->end_ms) return expr;
    uint64_t down_ms = listening_since(self, 0, self->span_ms + self->gap_ms).down_ms;
    sk_expr longer = *expr;
    longer.type = SK_PROMQL_MATRIX;
    longer.range_ms = (int64_t)(self->span_ms - self->selector->extra_reach_ms + down_ms + self->gap_ms);
    const sk_expr *window = make(arena, longer, NULL, NULL);
    if (expr->range_ms) return window;
    const sk_promql_function *last = sk_promql_function_find(sk_slice_text("last_over_time"));
    return make(arena, (sk_expr){SK_EXPR_CALL, SK_PROMQL_VECTOR, .function = last}, window, NULL);
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static const sk_expr *extend(sk_arena *arena, const sk_condition *condition, const sk_downtime *downtimes,
                             const sk_expr *expr)
{
    for (size_t i = 0; i < condition->count; i++) {
        if (condition->selectors[i].expr == expr) return extend_selector(arena, &downtimes[i], expr);
    }
    sk_expr *copy = sk_arena_take(arena, sizeof *copy);
    const sk_expr **arguments = sk_arena_take(arena, (expr->argument_count + 1) * sizeof(const sk_expr *));
    *copy = *expr;
    copy->arguments = arguments;
    for (size_t i = 0; i < expr->argument_count; i++)
        arguments[i] = extend(arena, condition, downtimes, expr->arguments[i]);
    if (expr->kind != SK_EXPR_CALL || expr->function->code != SK_FN_RATE) return copy;
    // A rate is spread over the uptime alone.
    double factor = (double)arguments[0]->range_ms / (double)expr->arguments[0]->range_ms;
    return make(arena, (sk_expr){SK_EXPR_BINARY, expr->type, .binary = SK_BINARY_MULTIPLY}, copy,
                make(arena, (sk_expr){SK_EXPR_NUMBER, SK_PROMQL_SCALAR, .number = factor}, NULL, NULL));
}

const sk_expr *sk_downtime_extend(sk_arena *arena, const sk_condition *condition, const sk_downtime *downtimes)
{
    return extend(arena, condition, downtimes, condition->expr);
}

bool sk_downtime_has_samples(const sk_look *look, const sk_condition_selector *selector, const sk_watched_input *input,
                             uint64_t time)
{
    sk_time_period outage, gap;
    uint64_t start_ms = sk_minus(time, selector->look_back_ms);
    if (!find_outage(look->hearing.own, start_ms, time, &outage)) return false;
    // Another space may have gone on for long after the last entry of this one, so early samples prove nothing.
    uint64_t from_ms = sk_rule_later(outage.from_ms + EDGE_MS, time < outage.to_ms ? time : start_ms);
    return find_gap(look, input, from_ms, &gap) && gap.to_ms + EDGE_MS < outage.to_ms;
}

void sk_downtime_heartbeat(const sk_look *look)
{
    sk_space *space = sk_spaces_find(look->space->all, look->space->id);
    if (look->hearing.own->clock_ms + HEARTBEAT_MS > look->clock_ms) return;
    space->clock.entry_wanted = true;
    sk_space_touch(space);
}
