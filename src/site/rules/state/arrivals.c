#include "site/rules/state/arrivals.h"

#include "base/assert.h"
#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/delay.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/forecast.h"
#include "site/rules/state/inherited.h"
#include "site/rules/state/index.h"
#include "site/rules/state/last_window.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/missed_window.h"
#include "site/rules/state/mixed.h"
#include "site/rules/state/old_reading.h"
#include "site/rules/state/outranked.h"
#include "site/rules/state/overtaken.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/revalued.h"
#include "site/rules/state/search.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/truth.h"
#include "site/rules/state/unknown.h"
#include "site/series/state/restamp.h"
#include "site/series/state/stamps.h"
#include "wire/codec.h"

// All of these decide outcomes.
enum {
    FIRST_SILENCE_MS = 10000, // see note_presence
    QUEUE_MAX = 10000,
    OWN_PLACES = 4,        // of each series in a full queue, from level 6 on: enough for an alarm's beginning and end
    LOOK_AHEAD_MAX = 1024, // samples within FOR
    RELEASE_SPAN_MS = 10 * 60 * 1000, // see believes_old
};
#define DAY_MS ((uint64_t)24 * 60 * 60 * 1000)

// The times before this have had their turn.
static uint64_t reached(const sk_rule_view *view)
{
    return view->track->next - sk_rule_every(view->rule);
}

static uint64_t late_count(const sk_rule_view *view, const sk_series_event *event)
{
    if (event->from >= reached(view)) return 0;
    if (event->to < reached(view)) return event->count;
    uint64_t count = sk_series_count(event->series, event->from, reached(view) - 1);
    return count < event->count ? count : event->count;
}

// ---- The queue ----

enum { IS_LATE = 1, RENEWS = 2, MAY_BE_PRESENT = 4 }; // the number of a row

bool sk_rule_arrival_first(const sk_keyspace *keyspace, uint64_t id, sk_slice *key, sk_rule_arrival *out)
{
    sk_value row;
    if (!sk_rule_row_at(keyspace, SK_RULE_ROW(QUEUE, .id = id), 0, key, &row)) return false;
    (void)sk_rule_take_number(key);
    sk_reader reader = sk_reader_make(row.bytes);
    out->sample.time = sk_read_u64(&reader);
    out->sample.value = sk_double_of(sk_read_u64(&reader));
    out->after = sk_read_u64(&reader);
    out->is_late = row.meta & IS_LATE;
    out->renews = row.meta & RENEWS;
    out->may_be_present = row.meta & MAY_BE_PRESENT;
    return true;
}

void sk_rule_arrival_remove_first(sk_rule_editor *editor, uint64_t id)
{
    sk_slice rest;
    if (sk_rule_row_at(editor->keyspace, SK_RULE_ROW(QUEUE, .id = id), 0, &rest, &(sk_value){0}))
        sk_rule_row_remove(editor, SK_RULE_ROW(QUEUE, .id = id, .name = rest));
}

// False: the queue is full.
static bool enqueue(sk_rule_editor *editor, const sk_rule_view *view, sk_slice key, sk_rule_arrival arrival)
{
    uint64_t id = view->rule->id;
    bool is_behind = view->track->queued || view->track->due <= view->wall_ms;          // so its flags may still change
    bool is_blind = !view->rule->window_ms && (view->track->flags & SK_TRACK_WITHHELD); // a quiet reading ends that too
    if (!is_behind && !is_blind && !arrival.renews && !sk_rule_arrival_makes_event(view, &arrival) &&
        !sk_rule_arrival_fires_again(view, &arrival) && !sk_rule_arrival_outdates_late(view, &arrival) &&
        !sk_rule_arrival_needs_note(view, &arrival) && !sk_rule_arrival_decides_trip(view, &arrival))
        return true;
    bool has_place = view->level >= SK_LEVEL_6 && view->track->queued < OWN_PLACES;
    if (!has_place && sk_rule_row_count(editor->keyspace, SK_RULE_ROW(QUEUE, .id = id)) >= QUEUE_MAX) return false;
    uint8_t bytes[24];
    sk_put_u64(sk_put_u64(sk_put_u64(bytes, arrival.sample.time), sk_bits_of(arrival.sample.value)), arrival.after);
    uint64_t number = sk_rule_next_serial(editor, 0);
    sk_rule_row_put(editor, SK_RULE_ROW(QUEUE, .id = id, .name = key, .count = 1, .numbers = {number}),
                    sk_slice_make(bytes, sizeof bytes),
                    (arrival.is_late ? IS_LATE : 0) | (arrival.renews ? RENEWS : 0) |
                        (arrival.may_be_present ? MAY_BE_PRESENT : 0));
    view->track->queued++;
    editor->keyspace->machine.work += 2;
    return true;
}

// ---- Single samples that are behind the rule ----

// The rule's place lies in the future, and this time does not. Under a guess, device_clock.h decides instead.
static bool is_behind_future(const sk_rule_view *view, uint64_t time)
{
    return view->level >= SK_LEVEL_6 && view->track->seen > view->wall_ms + SK_STALE_AGE_MS &&
           time <= view->wall_ms + SK_RULE_NEAR_MS && sk_site_time_is_sure(view->keyspace);
}

static bool is_too_old(const sk_rule_view *view, const sk_series_event *event, uint64_t time)
{
    return !event->has_arrival_times &&
           time + DAY_MS < (is_behind_future(view, time) ? view->wall_ms : view->track->seen);
}

// Only samples in the future come after it.
static bool may_be_present(const sk_rule_view *view, const sk_series_event *event, uint64_t time)
{
    sk_sample last;
    return view->rule->threshold && is_behind_future(view, time) && !is_too_old(view, event, time) &&
           sk_series_last_until(view->reader, view->wall_ms + SK_RULE_NEAR_MS, &last) && last.time == time;
}

// The end of an excursion may have come before its beginning.
static bool ends_within_for(const sk_rule_view *view, sk_sample at)
{
    uint64_t until = sk_min(at.time + view->rule->for_ms, reached(view) - 1);
    if (view->level < SK_LEVEL_6) return false;
    for (int i = 0; i < LOOK_AHEAD_MAX && at.time < until && sk_series_first_from(view->reader, at.time + 1, &at);
         i++) {
        if (sk_rule_crosses(view, true, at.value)) return at.time <= until;
    }
    return false;
}

// The site stamps a time that it has leapt over once its clock is back, which this space may not know yet. The readings
// that came between the two samples then lie beyond the leap, and may have ended an alarm.
static bool has_leap_between(const sk_rule_view *view, const sk_series_event *event, uint64_t before, uint64_t time)
{
    sk_time_period leap;
    return event->has_arrival_times &&
           sk_time_period_after(sk_time_record(view->keyspace), SK_PERIOD_LEAPT, time, &leap) && leap.from_ms <= time &&
           before <= leap.from_ms + SK_RULE_NEAR_MS;
}

// Not if it is too old, belongs to an alarm that the sample before it has had, or begins an excursion that is too short.
static bool late_one_counts(const sk_rule_view *view, const sk_series_event *event, sk_sample sample)
{
    sk_sample before;
    if (!view->rule->threshold || is_too_old(view, event, sample.time)) return false;
    if (!sk_rule_crosses(view, false, sample.value) || !sample.time) return true;
    bool begins = !sk_series_last_until(view->reader, sample.time - 1, &before) ||
                  !sk_rule_crosses(view, false, before.value) ||
                  (view->level >= SK_LEVEL_6 &&
                   (is_too_old(view, event, before.time) || has_leap_between(view, event, before.time, sample.time)));
    return begins && !ends_within_for(view, sample);
}

// The samples of one write on their way into the queue.
typedef struct sample_intake {
    const sk_series_event *event;
    uint64_t after;
    uint64_t taken; // how many were not late
    bool has_ended; // the last that was queued is late, and ends an alarm
} sample_intake;

// Of an upload only the beginnings and the first end after each can make an event. The rest would fill the queue.
static bool changes_nothing(const sk_rule_view *view, sample_intake *intake, double value)
{
    bool begins = sk_rule_crosses(view, false, value), ends = sk_rule_crosses(view, true, value);
    if (view->level < SK_LEVEL_6) return false;
    if (!begins && (!ends || intake->has_ended)) return true;
    intake->has_ended = !begins;
    return false;
}

static void take_sample(sk_rule_editor *editor, const sk_rule_view *view, sample_intake *intake, sk_sample sample)
{
    sk_rule_track *track = view->track;
    if (sample.time >= reached(view)) return;
    bool is_late = !(track->flags & SK_TRACK_SET_BACK) || sample.time <= track->seen;
    if (!is_late) track->seen = sample.time;
    sk_rule_arrival arrival = {sample, intake->after, .is_late = is_late,
                               .may_be_present = is_late && may_be_present(view, intake->event, sample.time)};
    if (is_late && !sk_rule_arrival_decides_trip(view, &arrival) &&
        (!late_one_counts(view, intake->event, sample) || changes_nothing(view, intake, sample.value)))
        return;
    intake->taken += enqueue(editor, view, intake->event->key, arrival) && !is_late;
}

// The present value has had its turn, but a sample with the same time has replaced it.
static void take_replacement(sk_rule_editor *editor, const sk_rule_view *view, sample_intake *intake)
{
    const sk_series_event *event = intake->event;
    sk_sample present;
    if (view->level < SK_LEVEL_6 || !view->rule->threshold || view->track->seen != intake->after) return;
    if (!sk_series_last_until(view->reader, intake->after, &present) || present.time >= reached(view)) return;
    // If it was deleted for its wrong date, an older sample only seems to be in its place.
    if (present.time < intake->after && sk_is_wrong_date(view->keyspace, intake->after)) return;
    if (present.time < event->from || present.time > event->to) return;
    sk_rule_arrival arrival = {present, intake->after, .is_late = sk_revalued_would_start(view, present.value)};
    if (arrival.is_late && !view->rule->severity) return; // it has no alarm, and would make the event twice
    intake->taken += enqueue(editor, view, event->key, arrival) && !arrival.is_late;
}

// A clock that was set back may stamp on the same grid as before. Its readings then replace old samples, and are not listed.
static void take_set_back_replacement(sk_rule_editor *editor, const sk_rule_view *view, sample_intake *intake)
{
    const sk_series_event *event = intake->event;
    sk_sample last;
    if (view->level < SK_LEVEL_6 || !(view->track->flags & SK_TRACK_SET_BACK) || event->kind != SK_SERIES_LATE) return;
    if (event->to > view->track->seen && sk_series_last_until(view->reader, event->to, &last) && last.time == event->to)
        take_sample(editor, view, intake, last);
}

// Returns how many are not late.
static uint64_t take_samples(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event,
                             uint64_t after, bool is_correction)
{
    sample_intake intake = {.event = event, .after = after};
    bool are_few = event->kind == SK_SERIES_LATE && event->listed < SK_SERIES_LISTED_MAX;
    if (are_few || sk_series_count(event->series, event->from, event->to) != event->count) {
        for (size_t i = 0; i < event->listed; i++)
            take_sample(editor, view, &intake, sk_rule_reading(view->reader->series, event->list[i]));
    } else {
        uint64_t to = event->to < reached(view) ? event->to : reached(view) - 1;
        for (sk_sample sample = {.time = event->from};
             sk_series_first_from(view->reader, sample.time, &sample) && sample.time <= to; sample.time++)
            take_sample(editor, view, &intake, sample);
    }
    take_replacement(editor, view, &intake);
    if (!is_correction) take_set_back_replacement(editor, view, &intake);
    return intake.taken;
}

// ---- Clocks ----

static bool keeps_pace(const sk_rule_view *view, uint64_t time)
{
    const sk_rule_track *track = view->track;
    return track->written_at && sk_rule_keeps_pace(track->written, time, view->clock_ms - track->written_at);
}

static bool holds_alarm(const sk_rule_track *track)
{
    return (track->flags & SK_TRACK_FIRING) && !(track->flags & SK_TRACK_RAISED_LATE);
}

static bool starts(const sk_rule_view *view)
{
    return sk_rule_keeps_truth(view->rule, view->level) && !sk_rule_protects(view->rule);
}

static enum sk_steadiness note_steadiness(const sk_rule_view *view, const sk_series_event *event, bool is_old)
{
    sk_rule_track *track = view->track;
    sk_device_write recent = {track->written, track->written_at}, write = {event->to, sk_rule_later(view->clock_ms, 1)};
    if (!is_old) track->old = (sk_old_writes){0};
    enum sk_steadiness steadiness = is_old ? sk_steadiness_of(&track->old, recent, write) : SK_UNSTEADY;
    bool may_start = starts(view) && (!holds_alarm(track) || (track->flags & SK_TRACK_DOUBTED));
    return steadiness == SK_LONG_STEADY && may_start && sk_old_writes_may_be_replay(view) ? SK_STEADY : steadiness;
}

// No stored sample lies between the rule's place and the write, as in a batch that is written one reading at a time.
static bool is_next(const sk_rule_view *view, const sk_series_event *event)
{
    sk_sample next;
    return sk_series_first_from(view->reader, view->track->seen + 1, &next) && next.time == event->from;
}

// Whether an old write is taken for a present reading. The more harm a mistake would do, the more evidence it takes. One
// that lists no sample has only replaced some, and may be a person's correction.
static bool believes_old(const sk_rule_view *view, const sk_series_event *event, enum sk_steadiness steadiness)
{
    const sk_rule *rule = view->rule;
    const sk_rule_track *track = view->track;
    sk_sample last;
    bool holds = holds_alarm(track), is_followed = track->flags & SK_TRACK_SET_BACK;
    bool is_paced = track->written_at >= track->old.first.came_at && keeps_pace(view, event->to);
    if (is_followed && is_next(view, event)) return true;
    if (!rule->threshold) return is_paced || steadiness != SK_UNSTEADY;
    if (holds && sk_rule_protects(rule) && !is_followed)
        return steadiness == SK_LONG_STEADY && event->listed &&
               view->clock_ms >= track->old.first.came_at + RELEASE_SPAN_MS;
    if (steadiness == SK_LONG_STEADY) return true;
    // Windows that have begun again would still start it when a sample in order has ended the doubt.
    if (rule->window_ms) return steadiness == SK_STEADY && !holds && !starts(view);
    bool is_beyond = sk_series_last_until(view->reader, event->to, &last) && sk_rule_crosses(view, false, last.value);
    if (holds) return steadiness == SK_STEADY && is_beyond && event->listed && !sk_rule_keeps_truth(rule, view->level);
    return steadiness == SK_STEADY || (is_beyond && (is_paced || is_followed));
}

// Samples that only waited for the leader's step, or a moment for their time, would now wait for the wrong time to come again.
static void queue_unjudged(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event)
{
    sk_rule_track *track = view->track;
    uint64_t until =
        (track->seen > sk_rule_series_now(view) ? track->seen : sk_rule_series_now(view)) + SK_RULE_NEAR_MS;
    sk_sample last;
    if (view->rule->window_ms || !sk_rule_has_windows(view->rule)) return;
    if (!sk_series_last_until(view->reader, until, &last) || last.time < reached(view)) return;
    for (sk_sample sample = {.time = reached(view)};
         sk_series_first_from(view->reader, sample.time, &sample) && sample.time <= last.time; sample.time++) {
        bool is_new = sample.time >= event->from && sample.time <= event->to;
        if (!is_new && !enqueue(editor, view, event->key, (sk_rule_arrival){.sample = sample})) break;
    }
    track->next = sk_rule_first_end(view->rule, last.time + 1);
}

// No reading will close the windows that were open under the site's wrong date. As after a power cut, the series' next one
// has them judged by what they hold. Their age is unknown, so they end no alarm, and switch only a cut-out.
static void queue_open_window(sk_rule_editor *editor, const sk_rule_view *view, sk_slice key)
{
    const sk_rule *rule = view->rule;
    const sk_rule_track *track = view->track;
    if (view->level < SK_LEVEL_6 || !rule->window_ms || !rule->threshold || (track->flags & SK_TRACK_FIRING)) return;
    sk_rule_arrival window = {.is_late = !sk_rule_cuts_out(rule)};
    uint64_t work = 0;
    if (sk_missed_window_at_wrong_date(view, &window.sample, &work)) (void)enqueue(editor, view, key, window);
    editor->keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
}

// A step back may show only with its second write. The earlier ones then counted as late, and could end no alarm.
static void queue_missed_end(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event)
{
    const sk_rule_track *track = view->track;
    sk_sample last;
    if (view->level < SK_LEVEL_6 || view->rule->window_ms || !view->rule->threshold || !event->from) return;
    if (!track->written_at || !sk_series_last_until(view->reader, event->from - 1, &last)) return;
    if (last.time >= track->written && last.time + SK_RULE_NEAR_MS > event->from &&
        sk_rule_crosses(view, true, last.value))
        (void)enqueue(editor, view, event->key, (sk_rule_arrival){.sample = last, .after = track->seen});
}

// A delayed reading may be the present one, though the rule has followed a clock into the future. Its windows begin again
// there only for an alarm, since they give up those that are open. The lead stays, as the clock may still be wrong.
static bool goes_back_for_delayed(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event)
{
    uint64_t work = 0;
    if (!view->rule->window_ms || (view->track->flags & SK_TRACK_FIRING)) return false;
    // The later samples close a window that is yet to be judged at once. After going back, it would wait for silence.
    if (sk_rule_first_end(view->rule, event->to) >= view->track->next) return false;
    if (!may_be_present(view, event, event->to)) return false;
    bool goes = !starts(view) && sk_missed_window_may_alarm(view, event->from, event->to, &work);
    sk_rule_arrival window = {.is_late = !sk_rule_cuts_out(view->rule)};
    if (!goes && sk_missed_window_of_delayed(view, event->from, event->to, &window.sample, &work))
        (void)enqueue(editor, view, event->key, window);
    editor->keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
    return goes;
}

// The windows that a clock jumps over on its way forward again have had their turn.
static void skip_old_windows(const sk_rule_view *view, uint64_t time)
{
    sk_rule_track *track = view->track;
    sk_sample old;
    uint64_t end = sk_rule_first_end(view->rule, time), passed = view->clock_ms - track->written_at;
    // The readings of a batch are further apart than their arrivals.
    bool may_be_batch = view->level >= SK_LEVEL_6 && time < view->reader->series->newest.time;
    uint64_t slack_ms = may_be_batch ? sk_rule_later(view->rule->window_ms, SK_STALE_AGE_MS) : SK_RULE_NEAR_MS;
    bool jumps = time > track->seen + 2 * passed + slack_ms;
    if (jumps && end > track->next && sk_series_first_from(view->reader, track->seen + 1, &old) && old.time < time)
        track->next = end;
}

// A reading with the site's wrong date may have been under way during the step back. A newer one may have overtaken it,
// so it must neither end an alarm nor start a device.
static bool follows_wrong_date(const sk_rule_view *view, const sk_series_event *event)
{
    if (view->level < SK_LEVEL_6 || !event->has_arrival_times || !view->rule->threshold) return false;
    if ((view->track->flags & SK_TRACK_FIRING) || starts(view)) return false;
    bool may_fire_first = view->track->queued || view->track->due <= view->wall_ms + SK_RULE_NEAR_MS;
    if (may_fire_first && !sk_rule_crosses(view, false, view->reader->series->newest.value)) return false;
    return sk_is_wrong_date(view->keyspace, event->to);
}

// The site has stamped the write by its right date, and the rule has seen samples that lie far ahead. Those have come first,
// so they must have their turn first, as they do if the leader's step falls between. In the order of their times they
// would end the write's alarm. A rule that switches takes outranked ones for the past anyway.
static bool comes_after_wrong_date(const sk_rule_view *view, const sk_series_event *event, uint64_t wall_ms)
{
    uint64_t near_ms = wall_ms + SK_RULE_NEAR_MS, seen = view->track->seen;
    if (view->level < SK_LEVEL_6 || !event->has_arrival_times || event->to > near_ms || seen <= near_ms) return false;
    sk_outranked outranked = sk_outranked_of(view->keyspace, event->key);
    return !sk_rule_keeps_truth(view->rule, view->level) || !sk_is_outranked(&outranked, seen);
}

// `device` is NULL unless the site's time is a guess, and the write brings its own times. False: the write is old, and
// is not believed.
static bool follow_clock(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event,
                         const sk_device_clock *device)
{
    sk_rule_track *track = view->track;
    uint64_t time = event->to, wall_ms = sk_present_for(time, view->wall_ms, editor->keyspace->lead_ms);
    if (device) wall_ms = sk_device_clock_now(device, wall_ms);
    bool single = !view->rule->window_ms, paced = keeps_pace(view, time);
    bool is_old = view->level >= SK_LEVEL_6 && time < event->series->newest.time && time >= 365 * DAY_MS;
    enum sk_steadiness steadiness = note_steadiness(view, event, is_old);
    bool is_believed = is_old ? believes_old(view, event, steadiness) : paced;
    bool is_present =
        time <= wall_ms + SK_RULE_NEAR_MS && wall_ms <= time + SK_RULE_NEAR_MS &&
        !(device && (sk_device_clock_awaits_later(device, time) || (is_old && sk_device_clock_ends_nothing(device))));
    bool is_forecast = sk_forecast_stops_following(view, event, wall_ms);
    bool is_ahead = !is_forecast && time > sk_rule_series_now(view) + SK_RULE_NEAR_MS;
    bool follows = is_ahead && ((paced && !sk_may_renew_forecast(view, event)) ||
                                (single && (time > wall_ms + 31 * DAY_MS || follows_wrong_date(view, event))));
    if (time < track->seen && (time < reached(view) || track->seen > wall_ms + SK_RULE_NEAR_MS)) {
        bool in_1970 = single && time < 365 * DAY_MS && track->seen > 10 * 365 * DAY_MS;
        follows = is_present ? track->seen > wall_ms : in_1970 || (is_believed && time + SK_RULE_NEAR_MS < track->seen);
        if (follows || comes_after_wrong_date(view, event, wall_ms)) queue_unjudged(editor, view, event);
        bool goes_back = follows || goes_back_for_delayed(editor, view, event);
        if (goes_back) queue_open_window(editor, view, event->key);
        if (follows) queue_missed_end(editor, view, event);
        if (goes_back) sk_rule_set_back(view, event->from);
        is_believed |= goes_back;
        if (follows && !holds_alarm(track) && starts(view)) track->flags |= SK_TRACK_DOUBTED;
    } else if (track->flags & SK_TRACK_SET_BACK) {
        if (!single) skip_old_windows(view, event->from);
        // Beyond all that was there, the series is in order again.
        if (time >= reached(view) && (single || event->kind == SK_SERIES_ADDED))
            track->flags &= ~(uint64_t)SK_TRACK_SET_BACK;
    } else if (view->level >= SK_LEVEL_6 && single && is_present && reached(view) > wall_ms + SK_RULE_NEAR_MS) {
        if (view->rule->threshold) track->flags |= SK_TRACK_SET_BACK; // only a stray had gone beyond
    }
    if (!is_old || is_present || steadiness == SK_LONG_STEADY) track->flags &= ~(uint64_t)SK_TRACK_DOUBTED;
    if (device) track->ahead = sk_device_clock_lead(device);
    else if (follows || is_present) track->ahead = time > wall_ms && !is_present ? time - wall_ms : 0;
    if (!track->written_at || time <= track->written || view->clock_ms - track->written_at >= SK_RULE_PACE_MS) {
        track->written = time;
        track->written_at = view->clock_ms ? view->clock_ms : 1;
    }
    return !is_old || is_believed || is_present || follows;
}

static sk_device_clock device_clock(const sk_keyspace *keyspace, sk_slice key, const sk_rule_view *view)
{
    return sk_device_clock_of(keyspace, key, view->reader->series->newest.time, view->clock_ms);
}

bool sk_rule_follow_settling(sk_rule_editor *editor, sk_slice key, const sk_rule_view *view)
{
    sk_rule_track *track = view->track;
    const sk_rule_track before = *track;
    sk_device_clock device = device_clock(editor->keyspace, key, view);
    if (!(device.flags & SK_DEVICE_CLOCK_SETTLED)) return false;
    if (holds_alarm(track) && sk_device_clock_ends_nothing(&device)) return false;
    track->ahead = sk_device_clock_lead(&device);
    sk_sample present;
    if (device.present < track->seen && sk_series_last_until(view->reader, device.present, &present)) {
        sk_rule_set_back(view, device.present);
        track->seen = device.present;
        if (!view->rule->window_ms && view->rule->threshold)
            (void)enqueue(editor, view, key, (sk_rule_arrival){.sample = present, .after = before.seen});
    }
    return track->ahead != before.ahead || track->seen != before.seen;
}

// A cut-out must trip by such a reading, and any rule may stop its device.
static bool may_start_by_unordered(const sk_keyspace *keyspace, sk_slice key, const sk_rule_view *view)
{
    sk_sample newest = view->reader->series->newest;
    if (!sk_restamp_is_unordered(keyspace, key, newest.time) || !starts(view)) return false;
    return !sk_rule_rests_stopped(view->rule) || (view->track->flags & SK_TRACK_FIRING);
}

void sk_rule_await_settling(const sk_keyspace *keyspace, sk_slice key, const sk_rule_view *view)
{
    sk_rule_track *track = view->track;
    sk_device_clock device = device_clock(keyspace, key, view);
    bool is_stale = sk_device_clock_is_stale(&device) || (track->flags & SK_TRACK_DOUBTED) ||
                    may_start_by_unordered(keyspace, key, view);
    if (is_stale && sk_rule_keeps_truth(view->rule, view->level)) track->flags |= SK_TRACK_STALE;
    if (device.settles_at && (!track->timer || device.settles_at < track->timer)) track->timer = device.settles_at;
}

// A series that begins with old samples is a dead sensor's, unless more follow soon.
static void note_presence(const sk_rule_view *view, const sk_series_event *event)
{
    uint64_t patience = sk_rule_patience(view);
    const sk_sample *sample = event->kind == SK_SERIES_ADDED ? &event->series->newest
                              : event->listed                ? event->list
                                                             : NULL;
    bool is_invalid = sample && event->count == 1 &&
                      !sk_rule_is_valid(view->rule, sk_rule_reading(view->reader->series, *sample).value);
    if (!patience || (is_invalid && sk_rule_tells_unknown(view->rule))) return;
    SK_ASSERT(event->series);
    bool begins_old = event->series->stored == event->count && event->to + patience <= view->wall_ms;
    view->track->silent_at = view->clock_ms + (begins_old && patience > FIRST_SILENCE_MS ? FIRST_SILENCE_MS : patience);
}

// An empty series counts as seen when the rule finds it, so that its silence has a beginning. If that time outlasted
// the first readings of a clock that is behind, they would never be stale, and a late one would look like a step back.
static void forget_empty_start(const sk_rule_view *view, const sk_series_event *event)
{
    sk_rule_track *track = view->track;
    uint64_t newest = event->series->newest.time;
    bool counts_silence = view->rule->idle_ms && !track->silent_at;
    if (view->level >= SK_LEVEL_6 && !counts_silence && reached(view) <= newest)
        track->seen = sk_min(track->seen, newest);
}

// The rule moves past it, unless earlier samples still wait for their event.
static void skip_history(const sk_rule_view *view, const sk_series_event *event)
{
    sk_sample waiting;
    uint64_t from = sk_rule_window(view->rule, view->track->next).from;
    uint64_t last = event->to + (view->rule->window_ms ? view->rule->window_ms : 1); // of the windows that hold it
    if (sk_last_window_held_end(view)) last += sk_rule_every(view->rule);
    uint64_t next = sk_rule_first_end(view->rule, last < view->wall_ms ? last : view->wall_ms);
    bool waits = view->track->due <= view->wall_ms && sk_series_first_from(view->reader, from, &waiting) &&
                 waiting.time < event->from;
    if (!waits && event->kind == SK_SERIES_ADDED && next > view->track->next) view->track->next = next;
}

// A delayed reading may stop a device at once. Whether a window will trip a cut-out is not known yet.
static bool may_stop(const sk_rule_view *view, const sk_rule_track *before)
{
    bool protects = sk_rule_protects(view->rule);
    if (view->rule->window_ms) return protects && !(before->flags & (SK_TRACK_FIRING | SK_TRACK_STALE));
    return (protects || sk_rule_rests_stopped(view->rule)) &&
           sk_rule_crosses(view, !protects, view->reader->series->newest.value);
}

// The site has chosen its time, so its age is known. Only a node whose clock is behind gives each reading the same one.
static void note_delay(const sk_keyspace *keyspace, const sk_rule_view *view, const sk_series_event *event,
                       const sk_rule_track *before, uint64_t now_ms)
{
    if (event->to < view->track->seen) return;
    view->track->flags &= ~(uint64_t)(SK_TRACK_STALE | SK_TRACK_RESENT);
    if (!sk_reading_is_delayed(keyspace, event->to, now_ms) || !sk_rule_keeps_truth(view->rule, view->level)) return;
    uint64_t moved_ms = sk_minus(event->to, before->written), passed_ms = view->clock_ms - before->written_at;
    uint64_t drift_ms = moved_ms > passed_ms ? moved_ms - passed_ms : passed_ms - moved_ms;
    bool keeps_pace = passed_ms >= SK_RULE_PACE_MS && drift_ms < sk_min(passed_ms, SK_DELAY_MS) / 2;
    if (!keeps_pace && !may_stop(view, before)) view->track->flags |= SK_TRACK_STALE;
}

// `before` is the track as the write has found it.
static void note_staleness(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before,
                           uint64_t now_ms)
{
    if (event->to < view->track->seen) return;
    uint64_t age_ms = sk_minus(now_ms, event->to);
    uint64_t moved_ms = sk_minus(event->to, before->written);
    uint64_t passed_ms = before->written_at ? view->clock_ms - before->written_at : 0;
    // A write that was late, or was sent again, shows no clock, so nothing keeps pace with it.
    bool has_no_pace =
        (before->flags & SK_TRACK_RESENT) || (before->old.first.came_at && !(before->flags & SK_TRACK_SET_BACK));
    // A batch keeps pace by its first write.
    bool is_in_batch = before->written_at && passed_ms < SK_RULE_PACE_MS && moved_ms <= SK_STALE_AGE_MS;
    if (is_in_batch && !has_no_pace && !(before->flags & SK_TRACK_STALE)) return;
    view->track->flags &= ~(uint64_t)(SK_TRACK_STALE | SK_TRACK_RESENT);
    if (!sk_rule_keeps_truth(view->rule, view->level) || age_ms <= SK_STALE_AGE_MS) return;
    if (has_no_pace || sk_reading_is_stale(age_ms, moved_ms, passed_ms)) view->track->flags |= SK_TRACK_STALE;
    if (event->to == view->track->seen && (has_no_pace || passed_ms > SK_STALE_SETTLES_MS))
        view->track->flags |= SK_TRACK_RESENT;
}

// A write that ends with an error code shows a slow clock too, if a valid reading has come with it or the write before.
static bool has_slow_clock(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before,
                           uint64_t now_ms)
{
    sk_sample valid;
    uint64_t age_ms = sk_minus(now_ms, event->to), passed_ms = view->clock_ms - before->written_at;
    return age_ms > SK_STALE_AGE_MS && !sk_reading_is_stale(age_ms, sk_minus(event->to, before->written), passed_ms) &&
           sk_rule_last_valid(view->reader, view->rule, event->to, &valid) && valid.time > before->written;
}

// A write that ends with a reading which is ahead or not valid leaves the rule with an earlier one. Planning decides
// when that counts.
static void note_old_reading(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before,
                             uint64_t now_ms)
{
    sk_rule_track *track = view->track;
    sk_sample last;
    if (event->to < track->seen || !view->rule->threshold || !sk_rule_keeps_truth(view->rule, view->level)) return;
    uint64_t passed_ms = before->written_at ? view->clock_ms - before->written_at : 0;
    bool is_usable = event->to <= sk_rule_series_now(view) && sk_series_last_until(view->reader, event->to, &last) &&
                     sk_rule_is_valid(view->rule, last.value);
    uint64_t time = is_usable ? event->to : event->from;
    bool is_old = sk_reading_falls_behind(sk_minus(now_ms, time), sk_minus(time, before->written), passed_ms) ||
                  time + SK_STALE_FOR_GOOD_MS <= event->to;
    if (is_old || (track->flags & SK_TRACK_STALE)) track->flags |= SK_TRACK_OLD;
    else if (passed_ms >= SK_RULE_PACE_MS && (is_usable || has_slow_clock(view, event, before, now_ms)))
        track->flags &= ~(uint64_t)SK_TRACK_OLD; // it keeps pace
}

// Until a reading that is a moment ahead has its turn, the rule's state is still that of the stale one before it.
static void stay_stale(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before)
{
    uint64_t now_ms = sk_rule_series_now(view);
    if (view->rule->window_ms || !(before->flags & ~view->track->flags & SK_TRACK_STALE)) return;
    if (event->to > now_ms && event->to <= now_ms + SK_RULE_NEAR_MS)
        view->track->flags |= SK_TRACK_STALE | SK_TRACK_CATCHES_UP;
}

static void queue_renewal(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event,
                          uint64_t after)
{
    if (!(view->track->flags & SK_TRACK_FIRING) || view->level < SK_LEVEL_6) return;
    sk_sample newest = sk_rule_reading(view->reader->series, event->series->newest);
    if (newest.time == event->to && sk_rule_is_valid(view->rule, newest.value) &&
        (sk_alarm_is_inherited(editor->keyspace, view->rule->id, event->key) ||
         sk_rule_write_renews_late(view, event))) {
        // The reading is judged first, since it may end the alarm.
        (void)enqueue(editor, view, event->key, (sk_rule_arrival){newest, newest.time, .renews = true});
        return;
    }
    if (!event->has_arrival_times) return;
    sk_sample sample = {sk_stamp_renewed_ms(editor->keyspace, event->key, event->series), .value = 1};
    if (sample.time && sample.time >= event->from)
        (void)enqueue(editor, view, event->key, (sk_rule_arrival){sample, after, .renews = true});
}

// Quiet readings that were stamped a moment ahead wait for the next write to pass them (progress.h). That must come
// first if the write lies before them, or it would count as live and switch.
static void pass_waiting(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event)
{
    const sk_rule *rule = view->rule;
    sk_rule_track *track = view->track;
    sk_sample last;
    if (event->kind != SK_SERIES_LATE || rule->window_ms || !rule->threshold || !sk_rule_keeps_truth(rule, view->level))
        return;
    if (track->queued || track->due <= view->wall_ms || (track->flags & (SK_TRACK_FRESH | SK_TRACK_SET_BACK))) return;
    // A recent write may be the live one, and the other a stray. A cut-out that latches trips in doubt.
    bool may_trip = sk_rule_latches(rule) && !sk_rule_only_starts(rule) && !(track->flags & SK_TRACK_FIRING);
    if (may_trip && event->to + SK_STALE_AGE_MS >= sk_rule_series_now(view)) return;
    if (!sk_series_last_until(view->reader, sk_rule_series_now(view), &last) || last.time <= event->to ||
        last.time < reached(view))
        return;
    uint64_t end = sk_rule_first_end(rule, last.time);
    sk_outranked outranked = sk_outranked_of(editor->keyspace, event->key);
    if (sk_rule_closes(view, end) > view->wall_ms || sk_is_outranked(&outranked, last.time) ||
        !sk_rule_is_valid(rule, last.value))
        return;
    uint64_t unjudged = sk_series_count(event->series, reached(view), last.time);
    sk_rule_count_inputs(editor->keyspace, rule, sk_minus(unjudged, event->count - late_count(view, event)));
    track->next = end + sk_rule_every(rule);
    (void)sk_rule_look(view);
}

// A clock that has fallen back and stands still overwrites one old sample again and again. The rule learns nothing of
// the present from that, so it is no sign of life.
static bool rewrites_old_sample(const sk_rule_view *view, const sk_series_event *event)
{
    const sk_rule_track *track = view->track;
    return view->level >= SK_LEVEL_6 && event->kind == SK_SERIES_LATE && !event->listed && !event->has_arrival_times &&
           event->to == track->written && event->to < sk_min(track->seen, event->series->newest.time);
}

void sk_rule_arrive(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event)
{
    sk_rule_track *track = view->track;
    pass_waiting(editor, view, event);
    if (track->flags & SK_TRACK_FRESH) {
        (void)sk_rule_look(view);
        track->due = SK_RULE_NEVER;
    }
    if (event->is_history) {
        skip_history(view, event);
        return;
    }
    if (rewrites_old_sample(view, event)) {
        sk_rule_count_add(editor, view->rule->name, SK_RULE_LATE, event->count);
        return;
    }
    uint64_t after = track->seen;
    bool is_bygone = sk_rule_precedes_silence(view, event);
    if (!is_bygone) note_presence(view, event);
    forget_empty_start(view, event);
    const sk_rule_track before = *track;
    const sk_keyspace *keyspace = editor->keyspace;
    sk_device_clock device = event->has_arrival_times ? (sk_device_clock){0} : device_clock(keyspace, event->key, view);
    bool is_believed = follow_clock(editor, view, event, device.newest ? &device : NULL);
    if (is_bygone && (track->flags & SK_TRACK_SET_BACK)) note_presence(view, event);
    bool is_correction = !is_believed && !event->listed;
    uint64_t now_ms = sk_minus(sk_device_clock_now(&device, view->wall_ms), keyspace->lead_ms);
    if (event->has_arrival_times) note_delay(keyspace, view, event, &before, now_ms);
    else note_staleness(view, event, &before, now_ms);
    note_old_reading(view, event, &before, now_ms);
    sk_old_window_note(view, event->from, event->to, now_ms);
    stay_stale(view, event, &before);
    sk_rule_note_late_fill(view, event);
    queue_renewal(editor, view, event, after);
    uint64_t late = sk_rule_has_windows(view->rule) ? late_count(view, event) : 0;
    uint64_t taken = late && !view->rule->window_ms ? take_samples(editor, view, event, after, is_correction) : 0;
    sk_rule_count_add(editor, view->rule->name, SK_RULE_INPUTS, taken);
    sk_rule_count_add(editor, view->rule->name, SK_RULE_LATE, late > taken ? late - taken : 0);
    bool is_stray = event->to > sk_rule_series_now(view) + SK_RULE_NEAR_MS;
    if ((track->flags & SK_TRACK_SET_BACK) && event->to > track->seen && !is_stray && !is_correction)
        track->seen = event->to;
    // A reading that is a moment ahead takes the rule to the present, where queue_open_window looks after a step back.
    if (view->level >= SK_LEVEL_6 && view->rule->window_ms && !is_stray && event->to > sk_rule_series_now(view))
        track->seen = sk_rule_later(track->seen, sk_rule_series_now(view));
    sk_mixed_note(view, event, &before);
}

// ---- Samples that move ----

static uint64_t moved(const sk_series_event *event, uint64_t time)
{
    return time >= event->from ? time + (uint64_t)event->step_ms : sk_min(time, event->from + (uint64_t)event->step_ms);
}

// The last sample that has had its turn, and stays where it is. 0: there is none.
static uint64_t last_unmoved(const sk_rule_view *view, const sk_series_event *event)
{
    sk_sample last;
    if (!reached(view) || !sk_series_last_until(view->reader, reached(view) - 1, &last)) return 0;
    if (last.time < event->from || last.time > event->to) return last.time;
    return event->from && sk_series_last_until(view->reader, event->from - 1, &last) ? last.time : 0;
}

// A space may follow the clocks back a moment before it learns of the step. The rule has then taken a stamp that was
// under way for a clock that is ahead, or a right one for a clock that was set back.
static void move_place(const sk_rule_view *view, const sk_series_event *event)
{
    sk_rule_track *track = view->track;
    bool goes_back = event->step_ms < 0;
    // Only the site's own stamps move, so a lead that was taken from one (restamp.h) is no device's, and ends here.
    if (track->seen >= event->from && track->seen <= event->to) track->ahead = 0;
    if (track->mixed_to >= event->from && track->mixed_to <= event->to) track->mixed_to = 0;
    if (track->ahead) return; // it goes by its device's clock
    bool is_back = goes_back && (track->flags & SK_TRACK_SET_BACK) && track->seen < event->from;
    if (is_back && view->rule->window_ms) return;
    uint64_t place = moved(event, sk_minus(track->next, sk_rule_every(view->rule)));
    uint64_t stays = goes_back && !view->rule->window_ms && track->next ? last_unmoved(view, event) : 0;
    if (stays && stays >= place) {
        place = stays + 1;
        is_back = track->seen < event->from;
        if (stays > moved(event, event->to)) track->flags |= SK_TRACK_SET_BACK;
    }
    track->next = sk_rule_first_end(view->rule, place);
    if (is_back) return;
    track->seen = moved(event, track->seen);
    track->written = moved(event, track->written);
}

// Readings that got the wrong date before the site leapt to it do not move, so those that have not had their turn
// would wait for that date. They count as late, since a newer one may have overtaken them. They are too few for a FOR.
static void queue_left_behind(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event)
{
    const sk_rule *rule = view->rule;
    uint64_t seen = view->track->seen, first = sk_rule_later(reached(view), moved(event, event->to) + SK_RULE_NEAR_MS);
    if (event->step_ms > 0 || seen < event->from || seen > event->to) return;
    if (!rule->threshold || rule->window_ms || rule->for_ms) return;
    sample_intake intake = {.has_ended = true};
    for (sk_sample sample = {.time = first};
         sk_series_first_from(view->reader, sample.time, &sample) && sample.time < event->from; sample.time++) {
        sk_rule_arrival arrival = {sample, sk_minus(moved(event, event->from), 1), .is_late = true};
        if (!changes_nothing(view, &intake, sample.value) && !enqueue(editor, view, event->key, arrival)) return;
    }
}

// The samples from `first` on have not had their turn, but may land behind the rule's place.
static void queue_passed(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event, uint64_t first)
{
    sk_rule_track *track = view->track;
    if (event->step_ms > 0 || view->rule->window_ms || !sk_rule_has_windows(view->rule)) return;
    for (sk_sample sample = {.time = sk_rule_later(first, event->from)};
         sk_series_first_from(view->reader, sample.time, &sample) && sample.time <= event->to; sample.time++) {
        uint64_t time = moved(event, sample.time);
        sk_rule_arrival arrival = {{time, sample.value},
                                   .is_late = time < track->seen && track->seen > moved(event, event->to)};
        if (time + sk_rule_every(view->rule) >= track->next || !enqueue(editor, view, event->key, arrival)) return;
        track->seen = sk_rule_later(track->seen, time);
    }
}

// The successor (restamp.h) is the present value from now on. It has passed for late, or even for too old to count.
static void queue_successor(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event)
{
    sk_rule_track *track = view->track;
    uint64_t time = sk_restamp_successor(editor->keyspace, event).time;
    sk_sample last;
    if (!view->rule->threshold || view->rule->window_ms || track->ahead || !time) return;
    bool has_null = sk_series_unread_since(editor->keyspace, event->key, event->series);
    if (has_null && !sk_restamp_end_of_unread(editor->keyspace, event)) return; // its value has ended
    if (time <= track->seen || time >= reached(view) || time > event->wall_ms + SK_RULE_NEAR_MS) return;
    if (!sk_series_last_until(view->reader, time, &last) || last.time != time) return;
    if (enqueue(editor, view, event->key, (sk_rule_arrival){.sample = last, .after = track->seen}))
        track->seen = last.time;
}

void sk_rules_follow_move(sk_rule_editor *editor, const sk_series_event *event)
{
    sk_rule_search search;
    for (sk_rule_search_begin(&search, editor->keyspace, event->key, false); sk_rule_search_next(&search);) {
        if (!search.has_track) continue;
        sk_rule_track *track = &search.track;
        sk_series_reader reader;
        sk_rule_readings room;
        sk_series_reader_init(&reader, sk_rule_readings_of(&room, search.rule, event->series));
        const sk_keyspace *keyspace = editor->keyspace;
        sk_rule_view view = {search.rule, track, &reader, 0, keyspace->clock_ms, SK_LEVEL_6, keyspace, event->key};
        uint64_t first = sk_minus(track->next, sk_rule_every(search.rule));
        track->due = 0;
        if (track->flags & SK_TRACK_FRESH) {
            track->next = moved(event, track->next);
        } else {
            queue_left_behind(editor, &view, event);
            move_place(&view, event);
            queue_passed(editor, &view, event, first);
            queue_successor(editor, &view, event);
        }
        track->pending = track->next;
        sk_rule_track_put(editor, search.rule->id, event->key, track);
        sk_rule_stamp_change(editor);
    }
    editor->keyspace->machine.work += search.work;
}

void sk_rules_judge_again(sk_rule_editor *editor, sk_slice key, uint64_t newest)
{
    sk_series_store store = sk_series_store_of(editor->keyspace);
    sk_series series;
    sk_rule_search search;
    if (!sk_series_get(&store, key, &series) || series.newest.time != newest) return;
    for (sk_rule_search_begin(&search, editor->keyspace, key, false); sk_rule_search_next(&search);) {
        sk_rule_track *track = &search.track;
        if (!search.has_track || !holds_alarm(track) || search.rule->window_ms || !search.rule->threshold) continue;
        sk_rule_view view = {search.rule, track, .level = SK_LEVEL_6, .keyspace = editor->keyspace, .key = key};
        if (!sk_rule_protects(search.rule) || reached(&view) <= newest) continue;
        sk_rule_arrival arrival = {sk_rule_reading(&series, series.newest), .after = newest};
        track->due = 0;
        (void)enqueue(editor, &view, key, arrival);
        sk_rule_track_put(editor, search.rule->id, key, track);
        sk_rule_stamp_change(editor);
    }
    editor->keyspace->machine.work += search.work;
}
