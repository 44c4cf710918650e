#include "site/series/state/value.h"

#include <math.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/numbers.h"
#include "promql/instant.h"
#include "promql/promql.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/calibrated.h"
#include "site/series/state/presence.h"
#include "site/series/state/timeline.h"

enum { FLOOD_SAMPLES_MAX = 4096 };
static const int64_t time_max = INT64_MAX - 1;

// One series as a query's source. Unlike promql_source.h it holds no snapshot, and so is cheap enough for each reading.
typedef struct one_series {
    sk_promql_source base; // first
    const sk_value_setup *setup;
    const sk_series *tracks[SK_TRACKS];
    sk_timeline *timelines[SK_TRACKS]; // Each is opened on first use.
    sk_promql_sample newest[SK_TRACKS];
    const sk_series_absences *outages; // for learning its pace
    bool is_calibrated;
    sk_buffer calibrated;
    // The rest is not cleared.
    sk_series presence;
    sk_calibration calibration;
    sk_evaluation evaluation;
    sk_sample_cursor cursor;
    sk_sample_hold hold;
} one_series;

// What cannot be read is taken to be absent.
static sk_promql_block read_stored(one_series *self, enum sk_promql_track track, int64_t time, bool back)
{
    const sk_series *series = self->tracks[track];
    sk_promql_sample *newest = &self->newest[track];
    *newest = (sk_promql_sample){(int64_t)series->newest.time, series->newest.value};
    if (series->filled && time >= newest->time) return (sk_promql_block){newest, .count = back || time == newest->time};
    if (!self->timelines[track]) {
        self->timelines[track] = sk_alloc(sizeof(sk_timeline));
        sk_timeline_open(self->timelines[track], NULL, (sk_slice){0}, series);
    }
    sk_pieces pieces;
    if (sk_timeline_read(self->timelines[track], time, back, false, &pieces) != SK_PROMQL_READ)
        return (sk_promql_block){0};
    return sk_pieces_block(&pieces);
}

static enum sk_promql_read read_block(sk_promql_source *base, enum sk_promql_track track, int64_t time, bool back,
                                      sk_promql_block *out, uint64_t *work, sk_buffer *why)
{
    one_series *self = (one_series *)base;
    *out = read_stored(self, track, time, back);
    if (track == SK_TRACK_VALUES && self->is_calibrated)
        sk_calibrate_block(&self->calibration, &(sk_promql_stored){.marks_invalid = true}, out, &self->calibrated);
    return SK_PROMQL_READ;
}

static sk_reception find_reception(sk_promql_source *base, int64_t time, double *scale)
{
    const one_series *self = (one_series *)base;
    const sk_value_setup *setup = self->setup;
    int64_t now_ms = (int64_t)setup->now_ms > time ? (int64_t)setup->now_ms : time;
    sk_absence_records records = sk_absence_records_of(setup->site, setup->own, now_ms);
    sk_series_absences absences;
    sk_series_absences_init(&absences, &records, setup->key, self->tracks[SK_TRACK_VALUES],
                            self->hold.pace.declared_ms);
    return sk_series_reception(&absences, time);
}

static bool find_presence(one_series *self)
{
    sk_series_store store = sk_series_store_of(self->setup->site);
    return sk_presence_find(&store, self->tracks[SK_TRACK_VALUES]->labels, &self->presence);
}

static void open_series(one_series *self, const sk_value_setup *setup, const sk_series *series)
{
    memset(self, 0, offsetof(one_series, presence));
    self->base = (sk_promql_source){.read = read_block, .reception = find_reception};
    self->setup = setup;
    self->tracks[SK_TRACK_VALUES] = series;
    self->tracks[SK_TRACK_PRESENCE] = &self->presence;
    self->is_calibrated = sk_calibration_read(series->description, &self->calibration);

    sk_evaluation_init(&self->evaluation, &self->base, &(sk_promql_request){.memory_max = SIZE_MAX});
    self->evaluation.work_max = UINT64_MAX;
    self->cursor = (sk_sample_cursor){.shows_ends = true};
    sk_sample_cursor_open(&self->cursor, &self->evaluation, SK_TRACK_VALUES);

    sk_description description = sk_description_of(series->description);
    int64_t hold_ms =
        setup->hold_ms ? (int64_t)sk_min(setup->hold_ms, INT64_MAX) : sk_description_hold_ms(&description);
    int64_t lookback_ms = setup->lookback_ms ? (int64_t)setup->lookback_ms : SK_PROMQL_LOOKBACK_MS;
    memset(&self->hold, 0, offsetof(sk_sample_hold, lesson));
    sk_sample_hold_open(&self->hold, &self->evaluation, hold_ms, lookback_ms,
                        setup->site && sk_presence_ends_value(series->labels, hold_ms) && find_presence(self));
    self->hold.pace.for_sensors = self->hold.pace.holds_on = true;
}

static void close_series(one_series *self)
{
    sk_evaluation_deinit(&self->evaluation);
    sk_buffer_deinit(&self->calibrated);
    for (size_t track = 0; track < SK_TRACKS; track++) sk_free(self->timelines[track]);
}

// A branch's backlog arrives after the absence that has ended its last reading. Only their times show the order.
static int64_t arrival_of(const one_series *self, int64_t time)
{
    uint64_t heard_ms = self->setup->heard_ms;
    if (!self->hold.has_presence || !sk_labels_are_of_copy(self->presence.labels)) return (int64_t)heard_ms;
    sk_sample last = self->presence.newest;
    return (int64_t)(last.value == 0 && (int64_t)last.time >= time ? sk_min(heard_ms, last.time) : heard_ms);
}

sk_series_value sk_series_value_at(const sk_value_setup *setup, const sk_series *series, uint64_t at_ms)
{
    one_series one;
    open_series(&one, setup, series);
    sk_instant instant = {
        .setup = {SK_FN_LAST_OVER_TIME, &one.cursor, &one.hold, one.hold.pace.least_ms, time_max, .ends_at_nan = true}};
    int64_t time = (int64_t)sk_min(at_ms, time_max - 1);
    bool by_arrival = setup->heard_ms && setup->heard_ms <= (uint64_t)time;

    // Nothing pauses, since the source does not and the work has no limit.
    int64_t last = setup->heard_time ? (int64_t)setup->heard_time : INT64_MAX;
    bool is_done = sk_instant_seek(&instant, by_arrival ? last : time);
    double *reading = &instant.last.value;
    if (by_arrival) instant.heard = arrival_of(&one, instant.last.time);
    if (by_arrival && setup->heard_time) instant.last_until = INT64_MAX; // the samples behind it do not replace it
    if (setup->has_range && !(*reading >= setup->low && *reading <= setup->high)) *reading = NAN;
    is_done = is_done && sk_instant_judge(&instant, time);
    SK_ASSERT(is_done);
    close_series(&one);

    sk_series_value value = {instant.state, NAN,
                             .until_ms = instant.until == INT64_MAX ? UINT64_MAX : (uint64_t)instant.until};
    if (value.state == SK_VALUE_NONE) return value;
    value.value = *reading;
    value.time = (uint64_t)instant.last.time;
    if (!sk_series_value_holds(&value)) value.since_ms = (uint64_t)instant.since;
    return value;
}

// For how long the site was dark or a gateway lost. The device's own absences are left in, since it may sleep or be
// switched off between its uses.
static int64_t unheard_ms_between(const sk_promql_source *base, int64_t from, int64_t to)
{
    int64_t sum_ms = 0;
    for (int64_t time = from, end; time < to; time = end) {
        sk_reception reception = sk_series_reception(((const one_series *)base)->outages, time);
        end = reception.end < to ? reception.end : to;
        if (reception.since[SK_ABSENCE_DARK] != INT64_MIN || reception.since[SK_ABSENCE_LOST] >= from)
            sum_ms += end - time;
    }
    return sum_ms;
}

// `outages` are taken off the intervals, if not NULL. `first` gets a time before the samples that it has read.
static sk_held learn_hold(const sk_series *series, uint64_t time, uint64_t lookback_ms,
                          const sk_series_absences *outages, int64_t *first)
{
    one_series one;
    sk_value_setup setup = {.lookback_ms = lookback_ms};
    open_series(&one, &setup, series);
    one.hold.short_count_max = FLOOD_SAMPLES_MAX;
    one.outages = outages;
    if (outages) one.hold.unheard_ms = unheard_ms_between;
    if (one.hold.pace.declared_ms == SK_HOLD_OBSERVED)
        (void)sk_sample_hold_learn(&one.hold, &one.cursor, (int64_t)time);
    sk_held held = sk_pace_held(&one.hold.pace, INT64_MAX);
    *first = one.hold.back_at;
    close_series(&one);
    return held;
}

uint64_t sk_series_pace_ms(const sk_keyspace *site, const sk_series *series, uint64_t time, uint64_t lookback_ms)
{
    int64_t first;
    sk_held held = learn_hold(series, time, lookback_ms, NULL, &first);
    if (held.held_ms == INT64_MAX) return UINT64_MAX;
    if (!site || held.held_ms == held.sure_ms) return (uint64_t)held.held_ms;
    sk_absence_records records = sk_absence_records_of(site, NULL, (int64_t)time);
    sk_series_absences outages;
    sk_series_absences_init(&outages, &records, (sk_slice){0}, series, SK_HOLD_OBSERVED);
    memset(&outages.devices[0], 0, sizeof outages.devices[0]); // its own device
    if (sk_series_reception(&outages, first + 1).end > (int64_t)time) return (uint64_t)held.held_ms;
    // The usual interval counts whole: a daily sensor is no faster because the site is dark each night.
    sk_held heard = learn_hold(series, time, lookback_ms, &outages, &first);
    return sk_min((uint64_t)(heard.held_ms > held.sure_ms ? heard.held_ms : held.sure_ms), (uint64_t)held.held_ms);
}

uint64_t sk_series_usual_pace_ms(const sk_series *series, uint64_t time)
{
    sk_held held = learn_hold(series, time, 1, NULL, &(int64_t){0});
    return held.held_ms == INT64_MAX ? UINT64_MAX : (uint64_t)held.sure_ms;
}
