#include "site/rules/node/downtime.h"

#include <math.h>
#include "base/numbers.h"
#include "site/rules/state/listening.h"
#include "site/series/format/description.h"

enum {
    CONNECT_MS = 5 * 60 * 1000,        // a device may take so long to connect, as when its router starts too
    WAIT_MS_MIN = 60 * 1000,           // after each outage, a silent series is waited for at least so long
    SILENT_MS_MAX = 30 * 60 * 1000,    // after so much uptime without a reading, it no longer gets that minute
    AGE_SPAN_MS = 24 * 60 * 60 * 1000, // timestamp() has no window, and heeds the outages of this time
    SPAN_PARTS = 100,                  // an outage that takes less than one such part of a time is negligible in it
    PAUSES_MAX = 8,                    // a series' pauses are measured around so many of the last outages
    EDGE_MS = 10 * 1000,               // by so much the ends of a recorded outage may be off
    HEARTBEAT_MS = 30 * 1000,          // the next outage takes at most this much from a wait
    SENSOR_HOLD_MS = 50 * 60 * 1000,   // that of a reading every 20 minutes; what comes less often may be a flag
};

// ---- The site's outages ----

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
static sk_listening site_listening(const sk_look *look, uint64_t from_ms, uint64_t to_ms, uint64_t uptime_ms_max)
{
    const sk_keyspace *site = look->hearing.registry;
    sk_listening_question question = {{from_ms, to_ms}, .uptime_ms_max = uptime_ms_max};
    sk_listening sum = listening_in(look, look->hearing.own, question);
    if (!site) return sum;
    if (site != look->hearing.own) merge(&sum, listening_in(look, site, question));
    // When a guess is confirmed, another space moves its readings a little later, and a mergeable one never does.
    sk_outage latest = sk_outage_latest(site);
    uint64_t start_ms = uptime_ms_max ? sk_minus(to_ms, uptime_ms_max) : from_ms;
    if (latest.moves_readings && latest.now_ms > start_ms && latest.now_ms <= to_ms + SK_PRESENT_SLACK_MS &&
        sk_input_survey_has_other_spaces(look->space))
        merge(&sum, (sk_listening){latest.now_ms, .first_ms = sk_minus(latest.dark.from_ms, from_ms),
                                   .down_ms = sk_minus(latest.now_ms, sk_rule_later(latest.dark.from_ms, from_ms))});
    return sum;
}

// While the time is a guess, the outage may have had any length.
static bool is_negligible(const sk_look *look, sk_listening listening, uint64_t length_ms)
{
    return listening.down_ms + CONNECT_MS <= length_ms / SPAN_PARTS && sk_site_time_is_sure(look->hearing.own);
}

sk_downtime sk_downtime_of(const sk_look *look, const sk_condition_selector *selector, uint64_t time)
{
    if (!selector->lack || !look->hearing.is_level_6) return (sk_downtime){0};
    uint64_t span_ms = (uint64_t)selector->expr->range_ms + selector->extra_reach_ms;
    sk_downtime self = {look, selector, sk_minus(time, selector->look_back_ms - span_ms), .span_ms = span_ms};
    if (!selector->expr->range_ms)
        self.span_ms += selector->lack == SK_LACK_OF_RECENT ? AGE_SPAN_MS : look->lookback_ms;
    // An amount lacks its readings until the longest excused pause has left its window.
    bool is_amount = selector->lack == SK_LACK_IN_AMOUNT || selector->lack == SK_LACK_ON_ONE_SIDE;
    uint64_t reach_ms = self.span_ms + CONNECT_MS + (is_amount ? self.span_ms : 0);
    sk_listening listening = site_listening(look, 0, self.end_ms, reach_ms);
    self.back_ms = listening.back_ms;
    bool counts = selector->lack == SK_LACK_OF_RECENT || !is_negligible(look, listening, self.span_ms);
    return listening.down_ms && counts ? self : (sk_downtime){0};
}

bool sk_downtime_is_unmeasured(const sk_look *look)
{
    // Like any wait, it lapses if restarts keep coming.
    return look->hearing.is_level_6 && sk_listening_awaits_record(look->hearing.own, look->wall_ms) &&
           sk_hearing_wait_left_ms(&look->hearing, NULL, 0, 1);
}

// ---- A series' chance to report ----

// Whether the series was not being reported regularly when the site went dark. It will not connect, and may be meant to
// run out.
static bool is_flag(const sk_condition_selector *selector, const sk_series *series, sk_listening silence)
{
    if (!sk_lacks_may_be_flag(selector->join, selector->expr)) return false;
    uint64_t hold_ms = sk_series_usual_pace_ms(series, series->newest.time);
    return hold_ms > SENSOR_HOLD_MS || silence.first_ms > hold_ms;
}

// No event is ever due, so only the time in which the series could not be heard is excused.
static bool tells_events(const sk_downtime *self, const sk_series *series)
{
    return self->selector->lack == SK_LACK_IN_AMOUNT && sk_series_has_only_events(self->look->rule, series);
}

// The reading that was due may have been lost, or the device's timer has begun anew. One that was overdue has had its turn.
static uint64_t owed_interval_ms(const sk_downtime *self, const sk_series *series, sk_listening silence)
{
    if (tells_events(self, series)) return 0;
    uint64_t interval_ms = sk_min(sk_usual_interval_ms(self->look->rule, series), self->span_ms);
    bool was_overdue = silence.first_ms > interval_ms + interval_ms / 2;
    return was_overdue || is_negligible(self->look, silence, interval_ms) ? 0 : interval_ms;
}

// The uptime that the series gets to connect. A connection of its own device ends that wait, a minute later.
static uint64_t connect_ms_of(const sk_look *look, const sk_series *series, sk_listening silence)
{
    sk_reading_route route = sk_reading_route_of_series(&look->hearing, series);
    if (route.presence.state != SK_PRESENCE_ONLINE || !route.presence.attachment) return CONNECT_MS;
    // A step of the site's time leaves that of a connection as it was.
    uint64_t since_ms = sk_rule_later(route.since_ms, sk_outage_latest(look->hearing.registry).now_ms);
    return sk_min(CONNECT_MS, silence.between_ms + sk_minus(since_ms, silence.back_ms) + WAIT_MS_MIN);
}

// H6: whether a pause of the series, with an outage in it, has stayed within its chance.
static bool is_excused(const sk_downtime *self, const sk_series *series, sk_time_period pause)
{
    sk_listening silence = site_listening(self->look, pause.from_ms, pause.to_ms, 0);
    if (silence.first_ms >= self->span_ms || is_flag(self->selector, series, silence)) return false;
    uint64_t run_ms = sk_minus(pause.to_ms, silence.back_ms);
    if (run_ms < WAIT_MS_MIN && silence.between_ms < SILENT_MS_MAX) return true; // H3
    enum sk_lack lack = self->selector->lack;
    // A query that asks for silence has said itself how much of that is too much.
    if (lack == SK_LACK_OF_ANY && run_ms >= sk_minus(self->span_ms, silence.between_ms)) return false;
    uint64_t connect_ms = connect_ms_of(self->look, series, silence);
    if (lack != SK_LACK_OF_RECENT && run_ms < sk_minus(connect_ms, silence.between_ms)) return true;
    uint64_t interval_ms = owed_interval_ms(self, series, silence);
    // The limit of an age is not known here, so a fast sensor must not get five minutes.
    if (lack == SK_LACK_OF_RECENT) connect_ms = sk_min(connect_ms, interval_ms);
    return run_ms < sk_minus(connect_ms + interval_ms, silence.between_ms);
}

static uint64_t shifted(uint64_t time, int64_t by_ms)
{
    return by_ms < 0 ? sk_minus(time, (uint64_t)-by_ms) : time + (uint64_t)by_ms;
}

// From the series' last sample before `time`, or else 0, to its next one, or else UINT64_MAX. All are the site's times.
static sk_time_period pause_at(const sk_series *series, int64_t lag_ms, uint64_t time)
{
    sk_time_period pause = {0, UINT64_MAX};
    sk_series_reader reader;
    sk_sample sample;
    uint64_t own_ms = shifted(time, -lag_ms);
    sk_series_reader_init(&reader, series);
    if (own_ms && sk_series_last_until(&reader, own_ms - 1, &sample)) pause.from_ms = shifted(sample.time, lag_ms);
    if (sk_series_first_from(&reader, own_ms, &sample)) pause.to_ms = shifted(sample.time, lag_ms);
    return pause;
}

static uint64_t uptime_ms(const sk_look *look, uint64_t from_ms, uint64_t to_ms)
{
    return sk_minus(to_ms, from_ms + site_listening(look, from_ms, to_ms, 0).down_ms);
}

// The site's last return before `time`, other than the one at `back_ms`. 0: there is none.
static uint64_t return_before(const sk_look *look, uint64_t time, uint64_t back_ms)
{
    uint64_t earlier_ms = site_listening(look, 0, sk_min(time, sk_minus(back_ms, EDGE_MS)), 1).back_ms;
    return earlier_ms < back_ms ? earlier_ms : 0;
}

// The uptime in the series' excused pauses, as far back as its longer window reaches.
static uint64_t excused_ms(const sk_downtime *self, const sk_series *series, int64_t lag_ms)
{
    uint64_t sum_ms = 0, back_ms = self->back_ms;
    for (int i = 0; i < PAUSES_MAX && back_ms; i++) {
        sk_time_period pause = pause_at(series, lag_ms, back_ms);
        pause.to_ms = sk_min(pause.to_ms, self->end_ms);
        if (!pause.from_ms || uptime_ms(self->look, pause.to_ms, self->end_ms) >= self->span_ms + sum_ms) break;
        if (is_excused(self, series, pause)) {
            uint64_t heard_ms =
                tells_events(self, series) ? site_listening(self->look, pause.from_ms, pause.to_ms, 0).first_ms : 0;
            sum_ms += sk_minus(uptime_ms(self->look, pause.from_ms, pause.to_ms), heard_ms);
        }
        back_ms = return_before(self->look, pause.from_ms, back_ms);
    }
    return sum_ms;
}

// By how much the series' window grows if the downtime and its excused pauses are left out.
static uint64_t skipped_ms(const sk_downtime *self, const sk_series *series, int64_t lag_ms)
{
    // Without a window or a subquery, the lag does it all.
    if (self->selector->lack == SK_LACK_OF_RECENT || !self->selector->look_back_ms) return 0;
    uint64_t pauses_ms = self->selector->lack == SK_LACK_IN_AMOUNT ? excused_ms(self, series, lag_ms) : 0;
    return site_listening(self->look, 0, self->end_ms, self->span_ms + pauses_ms).down_ms + pauses_ms;
}

// H5. The upper bound keeps later outages from telling the same death for ever, and outlasts the wait of H3.
static bool has_died(const sk_downtime *self, const sk_series *series, int64_t lag_ms, uint64_t newest_ms)
{
    const sk_condition_selector *selector = self->selector;
    if (selector->lack != SK_LACK_IN_AMOUNT || !selector->is_input || selector->may_be_missing) return false;
    if (newest_ms + self->span_ms > self->end_ms) return false;
    if (newest_ms >= self->back_ms) { // a count needs one reading, and a difference two
        uint64_t before_ms = pause_at(series, lag_ms, newest_ms).from_ms;
        if (!selector->counts) before_ms = pause_at(series, lag_ms, before_ms).from_ms;
        return before_ms && before_ms < self->back_ms;
    }
    sk_listening silence = site_listening(self->look, newest_ms, self->end_ms, 0);
    return silence.first_ms < self->span_ms && silence.between_ms < self->span_ms + 2 * (uint64_t)SILENT_MS_MAX &&
           !is_excused(self, series, (sk_time_period){newest_ms, self->end_ms});
}

bool sk_downtime_has_died(const sk_downtime *self, const sk_watched_input *input)
{
    sk_series_store room;
    sk_series series;
    return self->back_ms && !input->is_idle && sk_look_series(self->look, input, &room, &series) &&
           has_died(self, &series, input->lag_ms, sk_input_site_time(input, sk_minus(input->memory.newest, 1)));
}

// H5. With sensors' arithmetic a meter's value holds on. Any other window stays as it was just before it ceased to give a
// value: a count with one reading, and a difference with two.
static void keep_last_readings(const sk_downtime *self, const sk_series *series, int64_t newest,
                               sk_promql_stored *stored)
{
    if (stored->for_sensors && !self->selector->counts) {
        stored->lasts_from = newest;
        sk_promql_stored_carry(stored);
        return;
    }
    sk_series_reader reader;
    sk_sample first;
    if (newest <= 0) return;
    sk_series_reader_init(&reader, series);
    if (!sk_series_last_until(&reader, (uint64_t)newest - !self->selector->counts, &first)) return;
    bool is_alone = first.time + self->span_ms <= (uint64_t)newest; // the newest has never made a difference
    if (is_alone && !sk_series_last_until(&reader, sk_minus(first.time, 1), &first)) return;
    stored->read_from = (int64_t)first.time;
    stored->lag_ms = (int64_t)self->end_ms - (int64_t)(first.time + self->span_ms - 1);
}

// H8
static bool has_recorded_outage(const sk_downtime *self, const sk_series *series, int64_t lag_ms)
{
    sk_time_period outage;
    uint64_t end_ms = self->end_ms, start_ms = sk_minus(end_ms, self->span_ms);
    if (!self->is_of_past || !find_outage(self->look->hearing.own, start_ms, end_ms, &outage)) return false;
    // Another space may have gone on for long after the last entry of this one, so early samples prove nothing.
    uint64_t from_ms = sk_rule_later(outage.from_ms + EDGE_MS, end_ms < outage.to_ms ? end_ms : start_ms);
    return pause_at(series, lag_ms, from_ms).to_ms < sk_minus(outage.to_ms, EDGE_MS);
}

// ---- Meters that are weighed against each other (H9) ----

// A pause that ends at such a time may have had any length.
static bool is_guessed(const sk_look *look, uint64_t time)
{
    sk_time_period guess;
    return sk_time_period_after(sk_time_record(look->hearing.own), SK_PERIOD_GUESSED, time, &guess) &&
           guess.from_ms <= time;
}

// Whether `time` lies in an excused pause of the series that is longer than usual. That is then `out`, up to the end of
// the window.
static bool find_excused_pause(const sk_downtime *self, const sk_series *series, int64_t lag_ms, uint64_t time,
                               sk_time_period *out)
{
    *out = pause_at(series, lag_ms, time + 1);
    out->to_ms = sk_min(out->to_ms, self->end_ms);
    if (!out->from_ms || !site_listening(self->look, out->from_ms, out->to_ms, 0).down_ms) return false;
    uint64_t usual_ms = sk_usual_interval_ms(self->look->rule, series);
    bool is_usual = out->to_ms <= out->from_ms + usual_ms + usual_ms / SK_LOOK_BACK_PARTS;
    return (!is_usual || is_guessed(self->look, out->to_ms)) && is_excused(self, series, *out);
}

static bool is_connecting(const sk_downtime *self, sk_time_period pause)
{
    sk_listening silence = site_listening(self->look, pause.from_ms, pause.to_ms, 0);
    return silence.between_ms + sk_minus(pause.to_ms, silence.back_ms) < CONNECT_MS;
}

// A meter's next reading brings all the use of a pause. So a pause matters only at the edges of the window, or if G8 of
// gaps.h leaves its use out.
bool sk_downtime_weigh_meter(const sk_downtime *self, const sk_watched_input *input, sk_time_period first,
                             sk_time_period *gap)
{
    sk_series_store room;
    sk_series series;
    sk_time_period pause;
    int64_t lag_ms = input->lag_ms;
    uint64_t start_ms = sk_minus(self->end_ms, self->span_ms), time = first.to_ms;
    if (input->is_idle || !sk_look_series(self->look, input, &room, &series) ||
        has_recorded_outage(self, &series, lag_ms))
        return false;
    if (!time && input->gap.counts_from && !self->is_of_past) time = shifted(input->gap.counts_from - 1, lag_ms);
    // If this meter has no step left before the gap, no other may have one, or their rates would span different times.
    if (first.from_ms > start_ms && pause_at(&series, lag_ms, first.from_ms + 1).from_ms <= start_ms)
        gap->from_ms = sk_min(gap->from_ms, start_ms);
    // A leak within the gap is watered down, so a cut-out's gap does not grow for a meter that it has not waited for.
    if (find_excused_pause(self, &series, lag_ms, sk_rule_later(time, start_ms), &pause) &&
        pause.to_ms < self->end_ms && (!sk_rule_cuts_out(self->look->rule) || is_connecting(self, pause))) {
        if (!gap->to_ms || pause.from_ms < gap->from_ms) gap->from_ms = pause.from_ms;
        gap->to_ms = sk_rule_later(gap->to_ms, pause.to_ms);
    }
    if (!find_excused_pause(self, &series, lag_ms, self->end_ms, &pause)) return false;
    // The wait takes no account of a leak's size, so a cut-out or a critical rule only lets the meter connect.
    return sk_rule_only_starts(self->look->rule) || is_connecting(self, pause);
}

bool sk_downtime_is_too_soon(const sk_downtime *self, const sk_watched_input *input, sk_time_period gap, bool switches)
{
    sk_series_store room;
    sk_series series;
    uint64_t start_ms = sk_minus(self->end_ms, self->span_ms);
    // The share of an outage may be next to nothing, and one step then makes any ratio.
    bool is_ratio = !switches && input->for_sensors && self->selector->divisor == SK_DIVIDED_BY_METER;
    bool counts_all = input->for_sensors && !input->gap.counts_from && !is_guessed(self->look, gap.to_ms);
    if (gap.to_ms <= start_ms || (!is_ratio && (counts_all || !sk_rule_only_starts(self->look->rule)))) return false;
    if (input->is_idle || !sk_look_series(self->look, input, &room, &series)) return false;
    uint64_t skew_ms = sk_usual_interval_ms(self->look->rule, &series) / 2;
    if (switches) skew_ms += sk_minus(gap.to_ms, pause_at(&series, input->lag_ms, gap.from_ms + 1).to_ms);
    return self->end_ms - gap.to_ms < SK_LOOK_BACK_PARTS * skew_ms;
}

void sk_downtime_share_gap(const sk_downtime *self, const sk_input_survey *survey, sk_time_period gap, bool takes_share,
                           sk_promql_stored *stored)
{
    sk_series series;
    sk_time_period outage;
    uint64_t start_ms = sk_minus(self->end_ms, self->span_ms);
    if (!stored->for_sensors) { // it extrapolates to the window's edge, so all meters begin at the very same time
        stored->skipped_ms = -(int64_t)sk_minus(gap.to_ms, start_ms + 1);
        return;
    }
    // While the gap's first outage lies in the window, all meters count from before it.
    if (!takes_share && find_outage(self->look->hearing.own, gap.from_ms, gap.to_ms, &outage) &&
        outage.to_ms > start_ms + EDGE_MS)
        return;
    if (!sk_input_survey_series(survey, stored, &series)) return;
    uint64_t before_ms = pause_at(&series, stored->lag_ms, gap.from_ms + 1).from_ms;
    uint64_t after_ms = pause_at(&series, stored->lag_ms, gap.to_ms + 1).from_ms;
    if (!before_ms || after_ms == before_ms) return;
    stored->lasts_from = (int64_t)before_ms - stored->lag_ms;
    stored->read_from = (int64_t)after_ms - stored->lag_ms;
    stored->counts_from = is_guessed(self->look, gap.to_ms) ? stored->read_from : (int64_t)start_ms - stored->lag_ms;
}

// ---- A single meter's share ----

uint64_t sk_downtime_share_from(const sk_look *look, uint64_t span_ms, const sk_watched_input *input)
{
    sk_series_store room;
    sk_series series;
    uint64_t start_ms = sk_minus(look->wall_ms, span_ms);
    if (!look->hearing.is_level_6 || !site_listening(look, 0, look->wall_ms, 2 * span_ms + CONNECT_MS).down_ms ||
        input->is_idle || !sk_look_series(look, input, &room, &series))
        return 0;
    sk_time_period pause = pause_at(&series, input->lag_ms, start_ms + 1);
    bool has_outage = pause.to_ms <= look->wall_ms && site_listening(look, pause.from_ms, pause.to_ms, 0).down_ms;
    return pause.from_ms && has_outage ? sk_input_own_time(input, start_ms) : 0;
}

// ---- Results that rest on an amount (B6 of bridges.h) ----

// A meter's mean use per millisecond in the time before `last`. Not above 0, or NaN: it shows none.
static double flow_before(sk_series_reader *reader, sk_sample last, uint64_t reach_ms)
{
    sk_sample first;
    if (!sk_series_first_from(reader, sk_minus(last.time, reach_ms), &first)) return 0;
    return (last.value - first.value) / (double)(last.time - first.time);
}

// For how long a meter's step across a pause would have lasted at its flow before. That is the whole pause if it has
// counted on, and next to nothing if it has stood still or begun anew. An earlier outage or restart lowers the window's
// mean flow, so that of its last part, or last step, counts if it is higher. A window with one reading shows no flow.
static uint64_t stepped_ms(const sk_downtime *self, const sk_series *series, int64_t lag_ms, sk_time_period pause)
{
    sk_series_reader reader;
    sk_sample earlier, before, after;
    uint64_t from_ms = shifted(pause.from_ms, -lag_ms);
    sk_series_reader_init(&reader, series);
    if (pause.to_ms > self->end_ms || !sk_series_last_until(&reader, from_ms, &before) ||
        !sk_series_first_from(&reader, from_ms + 1, &after) ||
        !sk_series_last_until(&reader, sk_minus(before.time, 1), &earlier))
        return 0;
    double mean = flow_before(&reader, before, self->span_ms);
    uint64_t part_ms = sk_rule_later(self->span_ms / SK_LOOK_BACK_PARTS, before.time - earlier.time);
    double flow = fmax(mean, flow_before(&reader, before, part_ms));
    double ms = (after.value - before.value) / flow;
    return mean > 0 && ms > 0 ? (uint64_t)fmin(ms, (double)(after.time - before.time)) : 0;
}

// How much of a pause the amount has all the same. An area has a hold that is not declared, which no outage cuts short.
static uint64_t covered_ms(const sk_downtime *self, const sk_series *series, int64_t lag_ms, sk_time_period pause)
{
    if (self->selector->window_measure == SK_MEASURE_DIFFERENCE) return stepped_ms(self, series, lag_ms, pause);
    sk_description description = sk_description_of(series->description);
    if (self->selector->counts || sk_description_hold_ms(&description) != SK_HOLD_OBSERVED) return 0;
    uint64_t hold_ms = sk_series_usual_pace_ms(series, shifted(pause.from_ms, -lag_ms));
    return hold_ms == UINT64_MAX ? 0 : sk_rule_later(hold_ms, self->look->lookback_ms);
}

// How much the window that ends at `end_ms` lacks by the meter's pauses around outages. The last return was at `back_ms`.
// Of a pause that goes on, or has more uptime than `patience_ms`, only the downtime counts.
static uint64_t lacking_ms(const sk_downtime *self, const sk_series *series, const sk_watched_input *input,
                           uint64_t usual_ms, uint64_t patience_ms)
{
    // A share of a step covers nothing. A rule that protects judges by the whole pause whether it needs the trial.
    bool takes_whole =
        self->selector->divisor || self->selector->lack || input->gap.counts_from || sk_rule_protects(self->look->rule);
    int64_t lag_ms = input->lag_ms;
    uint64_t sum_ms = 0, back_ms = self->back_ms;
    for (int i = 0; i < PAUSES_MAX && back_ms; i++) {
        sk_time_period pause = pause_at(series, lag_ms, back_ms);
        if (!pause.from_ms) break;
        uint64_t length_ms = sk_minus(sk_min(pause.to_ms, self->end_ms), pause.from_ms);
        uint64_t down_ms = site_listening(self->look, pause.from_ms, pause.from_ms + length_ms, 0).down_ms;
        bool is_left_out = pause.to_ms <= self->end_ms && sk_minus(length_ms, down_ms) <= patience_ms;
        if (sk_minus(self->end_ms, is_left_out ? pause.to_ms : back_ms) >= self->span_ms + sum_ms) break;
        uint64_t lost_ms = sk_rule_later(down_ms, is_left_out ? sk_minus(length_ms, usual_ms) : 0);
        // Only a window that has the reading before the pause is sure to have what covers it. One that grew by more
        // would reach into the outage before, and so on.
        uint64_t short_ms = sk_minus(self->end_ms + 1, pause.from_ms + self->span_ms + sum_ms);
        uint64_t uncovered_ms = sk_minus(length_ms, covered_ms(self, series, lag_ms, pause));
        if (is_left_out && is_guessed(self->look, pause.to_ms)) lost_ms = sk_rule_later(lost_ms, short_ms);
        sum_ms += short_ms && (takes_whole || length_ms >= self->span_ms) ? lost_ms
                                                                          : sk_min(lost_ms, short_ms + uncovered_ms);
        back_ms = return_before(self->look, pause.from_ms, back_ms);
    }
    return sum_ms;
}

bool sk_downtime_bridge_meter(const sk_look *look, const sk_condition_selector *selector, const sk_watched_input *input,
                              sk_meter_bridge *out)
{
    sk_series_store room;
    sk_series series;
    if (selector->window_measure == SK_MEASURE_LEVEL || selector->lack > SK_LACK_ON_ONE_SIDE || selector->expr->at ||
        !look->hearing.is_level_6)
        return false;
    uint64_t span_ms = (uint64_t)selector->expr->range_ms + selector->extra_reach_ms;
    uint64_t offset_ms = selector->look_back_ms - span_ms, now_ms = sk_minus(look->wall_ms, offset_ms);
    sk_listening listening = site_listening(look, 0, now_ms, span_ms + CONNECT_MS + 2 * (uint64_t)SENSOR_HOLD_MS);
    bool is_unmeasured = !offset_ms && sk_downtime_is_unmeasured(look); // H4
    if (!is_unmeasured && !listening.down_ms) return false;
    if (!sk_look_series(look, input, &room, &series) ||
        sk_series_tells_events(look->rule, &series, series.newest.time, selector->counts))
        return false;

    sk_downtime window = {look, selector, now_ms, span_ms, .back_ms = listening.back_ms};
    if (is_unmeasured) window.back_ms = look->hearing.since_ms;
    sk_time_period pause = pause_at(&series, input->lag_ms, window.back_ms);
    if (!pause.from_ms) return false;
    uint64_t usual_ms = sk_usual_interval_ms(look->rule, &series), hold_ms = sk_min(usual_ms / 2 * 5, SENSOR_HOLD_MS);
    sk_listening silence = site_listening(look, pause.from_ms, sk_min(pause.to_ms, now_ms), 0);
    bool is_awaited;
    if (pause.to_ms > now_ms) {
        uint64_t silent_ms = silence.first_ms + sk_min(silence.between_ms, now_ms) + sk_minus(now_ms, window.back_ms);
        is_awaited = silent_ms < CONNECT_MS + hold_ms;
    } else { // a short window has only the step across the outage, until the second reading
        bool is_spoilt = silence.down_ms > usual_ms / SK_LOOK_BACK_PARTS || is_guessed(look, pause.to_ms);
        is_awaited = is_spoilt && span_ms <= hold_ms && now_ms < pause.to_ms + hold_ms &&
                     pause_at(&series, input->lag_ms, pause.to_ms + 1).to_ms > now_ms;
    }
    // A subquery has many windows, and no one length suits them all. So it is awaited until it has left the gap.
    uint64_t each_ms = selector->expr->range_ms ? (uint64_t)selector->expr->range_ms : span_ms;
    if (selector->extra_reach_ms && pause.to_ms <= now_ms)
        is_awaited |= now_ms < pause.to_ms + span_ms &&
                      (is_guessed(look, pause.to_ms) || silence.down_ms > each_ms / SK_LOOK_BACK_PARTS);
    if (is_awaited || is_unmeasured) {
        window.end_ms = pause.from_ms;
        window.back_ms = return_before(look, pause.from_ms, window.back_ms);
    }
    uint64_t patience_ms = input->verdict.holds_on ? CONNECT_MS + hold_ms : UINT64_MAX; // it may have rested
    *out = (sk_meter_bridge){.lag_ms = sk_minus(now_ms, window.end_ms)};
    if (!selector->extra_reach_ms) out->skipped_ms = lacking_ms(&window, &series, input, usual_ms, patience_ms);
    return out->lag_ms || out->skipped_ms;
}

// ---- Other windows ----

void sk_downtime_adjust(const sk_downtime *self, const sk_input_survey *survey, int64_t newest,
                        sk_promql_stored *stored)
{
    sk_series series;
    if (!self->back_ms) return;
    if (!sk_input_survey_series(survey, stored, &series) || has_recorded_outage(self, &series, stored->lag_ms)) return;
    enum sk_lack lack = self->selector->lack;
    uint64_t newest_ms = newest + stored->lag_ms > 0 ? (uint64_t)(newest + stored->lag_ms) : 0;
    sk_listening silence = site_listening(self->look, newest_ms, self->end_ms, 0);
    uint64_t silent_ms = silence.first_ms + silence.between_ms + sk_minus(self->end_ms, self->back_ms);
    bool is_unheard = newest_ms < sk_min(self->back_ms, self->end_ms);
    bool is_awaited = is_unheard && is_excused(self, &series, (sk_time_period){newest_ms, self->end_ms});
    sk_downtime window = *self;
    if (is_awaited) { // it is read as it was then
        window.end_ms = newest_ms;
        window.back_ms = return_before(self->look, newest_ms, self->back_ms);
    }
    stored->skipped_ms = (int64_t)skipped_ms(&window, &series, stored->lag_ms);
    if (is_awaited) {
        uint64_t age_ms = lack == SK_LACK_OF_RECENT ? silence.first_ms : 0; // it was so old before the outage
        stored->lag_ms += (int64_t)sk_minus(self->end_ms - newest_ms, age_ms);
    } else if (is_unheard && lack == SK_LACK_OF_RECENT) {
        stored->lag_ms += (int64_t)silence.down_ms;
    } else if (silent_ms >= self->span_ms && has_died(self, &series, stored->lag_ms, newest_ms)) {
        keep_last_readings(self, &series, newest, stored); // after a shorter silence, the longer window still has some
    }
}

// ---- Idle sites ----

void sk_downtime_heartbeat(const sk_look *look)
{
    sk_space *space = sk_spaces_find(look->space->all, look->space->id);
    if (look->hearing.own->clock_ms + HEARTBEAT_MS > look->clock_ms) return;
    space->clock.entry_wanted = true;
    sk_space_touch(space);
}
