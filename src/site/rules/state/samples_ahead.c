#include "site/rules/state/samples_ahead.h"

#include "base/numbers.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/track.h"
#include "site/series/format/description.h"
#include "site/series/state/value.h"

enum { AHEAD_MS = SK_WINDOW_AHEAD_MS, NEAR_MS = SK_RULE_NEAR_MS };
enum { SLOT_MS = 60 * 1000 };
enum { TICK_MAX_MS = 6 * 60 * 1000 };        // samples that are further apart may well be a forecast's
enum { FAR_AHEAD_MS = 24 * 60 * 60 * 1000 }; // more than a wrong time zone explains

uint64_t sk_declared_hold_ms(const sk_series *series)
{
    sk_description description = sk_description_of(series->description);
    return sk_min((uint64_t)sk_description_hold_ms(&description), SK_FOR_EVER);
}

bool sk_has_slots(const sk_series *series)
{
    uint64_t newest = series->newest.time;
    return newest % SLOT_MS == 0 && sk_series_count(series, sk_minus(newest + 1, SLOT_MS), newest) == 1;
}

static uint64_t last_interval_ms(const sk_rule_input *input, sk_series_reader *reader)
{
    uint64_t newest = input->series->newest.time;
    sk_sample sample;
    return sk_series_last_until(reader, newest - 1, &sample) ? newest - sample.time : SK_FOR_EVER;
}

// Whether the samples ahead are known to be past readings, so that none counts again when its time comes. A value that
// holds until it changes is left to stuck_clock.h, since no silence would tell that the query has lost track.
static bool has_readings_ahead(const sk_rule_input *input)
{
    const sk_series_future *future = &input->memory->future;
    uint64_t hold_ms = sk_declared_hold_ms(input->series);
    double value = input->series->newest.value;
    bool falls_silent = hold_ms ? hold_ms < SK_FOR_EVER : value != 0 && value != 1;
    return input->reach_ms && future->is_clocks && future->count &&
           (falls_silent || future->lead_ms <= input->lookback_ms);
}

// A forecast goes on from the present. A clock that is ahead has left a gap, and then keeps its lead. A sample that
// leaps far beyond a known lead is a stray, and the present value stays.
static void note_newest(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader,
                        sk_sample before, sk_sample after)
{
    sk_series_future *future = &input->memory->future;
    uint64_t newest = input->series->newest.time, lead_ms = sk_minus(newest, hearing->now_ms);
    uint64_t step_ms = sk_minus(newest, future->newest), slack_ms = NEAR_MS + step_ms / 2;
    bool keeps_lead = future->lead_ms && lead_ms <= future->lead_ms + slack_ms && future->lead_ms <= lead_ms + slack_ms;
    bool has_gap = after.time < newest && after.time - before.time > 2 * (newest - after.time);
    sk_sample first;
    bool is_single = sk_series_first_from(reader, future->newest, &first) && first.time + AHEAD_MS > newest;
    bool goes_on = has_readings_ahead(input) && is_single;
    uint64_t present = goes_on ? (future->present ? future->present : future->newest - 1) : before.time;
    // While older samples lie ahead, the last one before now may be of those, and any new reading comes late.
    if (!goes_on && future->present && future->newest > before.time + 1)
        present = future->late_time > future->present && future->late_time <= before.time ? future->late_time
                                                                                          : future->present;
    bool is_stray =
        (goes_on || (future->present && !future->lead_ms)) && lead_ms > future->lead_ms + input->lookback_ms;
    bool is_clocks = goes_on || (keeps_lead && (future->is_clocks || has_gap));
    *future = (sk_series_future){newest + 1, lead_ms, .present = is_stray ? present : 0, .is_clocks = is_clocks};
}

// The newest sample is the same as at the last look. Others may have come since, which lie before it.
static void note_others(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader,
                        sk_sample before, sk_sample after, bool keeps_late_lead)
{
    sk_series_future *future = &input->memory->future;
    uint64_t newest = input->series->newest.time, now_ms = hearing->now_ms;
    if (future->count && sk_series_count(input->series, future->from, newest) <= future->count) return;
    bool are_readings = has_readings_ahead(input), is_late_ahead = future->late_time > now_ms + NEAR_MS;
    uint64_t interval_ms = last_interval_ms(input, reader);
    future->has_lost_track = false;
    // The clock has lost a part of its lead.
    bool can_follow = input->reads_present || (input->reach_ms && future->late_time <= now_ms + AHEAD_MS);
    if (keeps_late_lead && can_follow && (are_readings || interval_ms <= TICK_MAX_MS)) {
        future->present = future->late_time;
        future->lead_ms = future->late_time - now_ms;
        future->is_clocks = true;
        return;
    }
    // Without a count, it was a present reading until the site's time went back, and those before it may be older.
    uint64_t from = future->count ? future->from : input->memory->heard_ms;
    bool may_be_old =
        is_late_ahead || (are_readings && (future->late_time || after.time - before.time <= 2 * interval_ms));
    uint64_t time = future->count && !may_be_old ? before.time : 0;
    if (future->late_time >= from && !is_late_ahead) time = future->late_time;
    bool is_present = time >= from && time + input->lookback_ms >= now_ms;
    if (are_readings && !is_present) {
        future->has_lost_track = is_late_ahead || !future->late_time;
        // The sensor is not resting, so the gap that its clock's leap has left excuses no silence.
        input->memory->pace_ms = sk_min(sk_series_usual_pace_ms(input->series, newest), SK_FOR_EVER);
        return;
    }
    future->present = is_present ? time : 0;
    bool has_gone_back = !future->count && !future->present;
    future->is_clocks = has_gone_back || are_readings;
    if (has_gone_back) future->lead_ms = sk_minus(newest, input->memory->heard_ms);
    if (future->present) future->lead_ms = 0;
}

// Whether the last two late samples have come as far ahead as each other. Those of an upload run faster than time passes.
static bool note_late_lead(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader)
{
    sk_series_future *future = &input->memory->future;
    if (future->late_time <= hearing->now_ms + NEAR_MS) return false;
    uint64_t last_s = future->late_lead_s, lead_s = sk_min((future->late_time - hearing->now_ms) / 1000, UINT32_MAX);
    uint64_t slack_s = (NEAR_MS + sk_min(last_interval_ms(input, reader), input->lookback_ms) / 2) / 1000;
    future->late_lead_s = (uint32_t)lead_s;
    return last_s && lead_s <= last_s + slack_s && last_s <= lead_s + slack_s;
}

// The newest sample is outranked. A stray may also lie before it, and `from` then notes its time.
static uint64_t note_outranking(const sk_hearing *hearing, const sk_rule_input *input)
{
    sk_series_future *future = &input->memory->future;
    uint64_t time = input->present_time, now_ms = hearing->now_ms;
    bool is_ahead = time > now_ms + NEAR_MS;
    bool is_stray = future->from ? future->from == time : time > now_ms + input->lookback_ms;
    if (future->present && is_ahead && is_stray) {
        future->from = time;
        return future->present;
    }
    *future = (sk_series_future){input->series->newest.time + 1, .present = is_ahead ? 0 : time};
    return time;
}

// Whether a window is taking in both the present readings and those that the clock had left ahead.
static bool mixes_readings(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader)
{
    const sk_series_future *future = &input->memory->future;
    sk_sample old;
    return !input->reads_present && future->present && has_readings_ahead(input) &&
           sk_series_first_from(reader, sk_rule_later(future->present, hearing->now_ms) + 1, &old) &&
           old.time <= hearing->now_ms + sk_rule_later(last_interval_ms(input, reader), AHEAD_MS);
}

// A forecast's last sample counts from its time like the others, and not from its arrival long ago.
static void note_end_of_forecast(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader)
{
    sk_series_memory *memory = input->memory;
    uint64_t newest = input->series->newest.time;
    if (!memory->future.count || memory->future.is_clocks || newest > hearing->now_ms + AHEAD_MS) return;
    if (!input->reach_ms || input->was_unknown) return;
    uint64_t interval_ms = last_interval_ms(input, reader);
    if (interval_ms <= sk_declared_hold_ms(input->series) && memory->heard_ms + AHEAD_MS + interval_ms < newest)
        memory->heard_ms = sk_min(newest, hearing->now_ms);
}

// Each sample of a declared forecast counts from its time. Until the first one's has come, it counts from its arrival.
static uint64_t read_forecast(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader)
{
    sk_series_memory *memory = input->memory;
    uint64_t newest = input->series->newest.time;
    sk_sample present;
    memory->future = (sk_series_future){.newest = newest + 1};
    if (!sk_series_last_until(reader, hearing->now_ms + NEAR_MS, &present)) return newest;
    memory->heard_ms = sk_rule_later(memory->heard_ms, sk_min(present.time, hearing->now_ms));
    return present.time;
}

// The last sample to have arrived counts, however far others lie in the future. But a forecast is read by its times, one
// stray sample disturbs no query, and a window cannot follow a clock that is ahead.
uint64_t sk_newest_that_counts(const sk_hearing *hearing, const sk_rule_input *input, sk_series_reader *reader,
                               sk_newest_standing *standing)
{
    sk_series_future *future = &input->memory->future;
    uint64_t newest = input->series->newest.time, now_ms = hearing->now_ms, near_ms = now_ms + NEAR_MS;
    bool is_same = future->newest == newest + 1;
    standing->is_by_arrival = input->present_time;
    if (input->present_time) return input->present_time == newest ? newest : note_outranking(hearing, input);
    bool came_early = newest > sk_min(input->memory->heard_ms, now_ms) + NEAR_MS;
    if (came_early && sk_description_is_forecast(input->series->description))
        return read_forecast(hearing, input, reader);
    if (is_same) note_end_of_forecast(hearing, input, reader);
    if (newest <= near_ms && !(is_same && future->present && (!future->lead_ms || future->is_clocks))) {
        // What has been the present value stays so, though the site's time has gone back.
        bool is_due = newest <= now_ms + SK_PRESENT_SLACK_MS;
        bool is_clocks = is_due || (is_same ? future->is_clocks : future->present != 0);
        bool is_inherited = is_same && future->is_inherited;
        *future = (sk_series_future){.newest = newest + 1, .is_clocks = is_clocks, .is_inherited = is_inherited};
        standing->is_by_arrival = !is_due && future->is_clocks && input->reads_present;
        return newest;
    }
    sk_sample before = {0}, after = input->series->newest;
    bool has_before = sk_series_last_until(reader, sk_min(near_ms, newest - 1), &before);
    if (!has_before) before.time = 0;
    if (newest > near_ms && !sk_series_first_from(reader, near_ms + 1, &after)) after = input->series->newest;
    // A mergeable space marks no sample as outranked, so only memory tells a new reading from one whose date has come.
    bool is_unmarked = !input->keyspace && sk_hearing_is_wrong_date(hearing, NULL, newest);
    sk_sample other;
    bool was_there = is_unmarked && before.time && before.time == future->next &&
                     sk_series_last_until(reader, before.time - 1, &other);
    bool keeps_late_lead = note_late_lead(hearing, input, reader);
    if (is_same) note_others(hearing, input, reader, was_there ? other : before, after, keeps_late_lead);
    else note_newest(hearing, input, reader, before, after);
    future->from = sk_rule_later(future->present, sk_min(before.time, now_ms - 1)) + 1;
    future->count = sk_series_count(input->series, future->from, newest);
    future->late_time = 0;

    // A window that is a few minutes late is better than none.
    bool are_readings = has_readings_ahead(input) && (future->present || future->lead_ms > 2 * input->lookback_ms) &&
                        last_interval_ms(input, reader) <= TICK_MAX_MS;
    bool is_forecast = has_before && input->reach_ms && sk_declared_hold_ms(input->series) && !are_readings;
    standing->is_by_arrival =
        (future->is_clocks && input->reads_present) || (future->present && (!is_forecast || is_unmarked));
    if (!is_forecast && mixes_readings(hearing, input, reader)) {
        standing->is_by_arrival = false;
        standing->is_ahead = true;
        return newest;
    }
    if (standing->is_by_arrival) return future->present ? future->present : newest;
    if (newest <= now_ms + (input->reach_ms ? AHEAD_MS : FAR_AHEAD_MS)) return newest;
    // A new leader has seen nothing arrive.
    if (has_before && after.time > now_ms + FAR_AHEAD_MS && before.time + AHEAD_MS >= input->memory->heard_ms)
        return before.time;
    if (!input->reach_ms) return newest;
    bool is_stray = has_before && !are_readings && after.time == newest && newest > now_ms + input->lookback_ms;
    standing->is_ahead = !is_stray && !is_forecast;
    return standing->is_ahead ? newest : before.time;
}
