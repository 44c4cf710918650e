#include "site/series/state/value.h"

#include <math.h>

#include "base/alloc.h"
#include "base/numbers.h"
#include "promql/cursor.h"
#include "promql/promql.h"
#include "site/series/format/calibration.h"
#include "site/series/format/description.h"
#include "site/series/state/absences.h"
#include "site/series/state/presence.h"
#include "site/series/state/timeline.h"

enum { FLOOD_INTERVAL_MS = 250, FLOOD_SAMPLES_MAX = 4096 };

typedef struct history {
    const sk_series *series;
    sk_calibration calibration;
    sk_timeline *timeline; // once it is needed
} history;

// What cannot be read is taken to be absent.
static sk_pieces read_pieces(history *in, int64_t time, bool back)
{
    sk_pieces pieces;
    if (!in->timeline) {
        in->timeline = sk_alloc(sizeof *in->timeline);
        sk_timeline_open(in->timeline, NULL, (sk_slice){0}, in->series);
    }
    (void)sk_timeline_read(in->timeline, time, back, false, &pieces);
    return pieces;
}

// Returns its work.
static uint64_t close_history(history *in)
{
    uint64_t work = in->timeline ? in->timeline->work : 0;
    sk_free(in->timeline);
    return work;
}

// The number of the pieces that begin at or before the time.
static size_t count_until(const sk_pieces *pieces, int64_t time)
{
    size_t at = pieces->count ? sk_pieces_find(pieces, (uint64_t)time) : 0;
    return at + (at < pieces->count && sk_pieces_at(pieces, at).first.time <= time);
}

static sk_promql_sample calibrated(const history *in, sk_promql_sample sample)
{
    return (sk_promql_sample){sample.time, sk_calibrated(&in->calibration, (uint64_t)sample.time, sample.value)};
}

// The readings around a moment. Within a bucket they are its first and its last.
typedef struct neighbours {
    sk_promql_sample last; // with the time INT64_MIN there is none
    int64_t next;          // INT64_MAX: there is none
    bool is_in_bucket;
} neighbours;

static neighbours find_neighbours(history *in, int64_t time)
{
    const sk_series *series = in->series;
    neighbours found = {{INT64_MIN, NAN}, .next = INT64_MAX};
    if (series->filled && (int64_t)series->newest.time <= time) {
        found.last = (sk_promql_sample){(int64_t)series->newest.time, series->newest.value};
        return found;
    }
    sk_pieces pieces = read_pieces(in, time, true);
    size_t count = count_until(&pieces, time);
    if (count) {
        sk_rollup piece = sk_pieces_at(&pieces, count - 1);
        if (piece.last.time > time) return (neighbours){piece.first, piece.last.time, true};
        found.last = piece.last;
        int64_t end = piece.last.time + piece.ends_ms;
        if (end > time) return (neighbours){piece.last, end, false};
        if (piece.ends_ms) found.last = (sk_promql_sample){end, NAN};
    }
    if (time == INT64_MAX) return found;
    pieces = read_pieces(in, time + 1, false);
    count = count_until(&pieces, time);
    if (count < pieces.count) found.next = sk_pieces_at(&pieces, count).first.time;
    return found;
}

// `spare`: so many short intervals may be passed over, once they fill half of the lesson.
static void learn_pace(history *in, int64_t time, size_t spare, sk_pace *pace)
{
    sk_pace_lesson lesson;
    size_t flood = 0, at = 0;
    sk_pieces pieces = {0};
    for (sk_pace_lesson_begin(&lesson); lesson.count < SK_PACE_INTERVALS;) {
        if (!at) {
            pieces = read_pieces(in, time, true);
            at = count_until(&pieces, time);
        }
        if (!at) break;
        sk_rollup piece = sk_pieces_at(&pieces, --at);
        bool is_short = lesson.later.time != INT64_MIN && lesson.later.time - piece.last.time < FLOOD_INTERVAL_MS;
        flood += is_short;
        if (is_short && flood > SK_PACE_INTERVALS / 2 && flood <= spare) lesson.later.time = INT64_MIN;
        sk_pace_lesson_add(&lesson, calibrated(in, piece.last),
                           pieces.buckets && sk_bucket_closes(&piece) ? &piece : NULL);
        if (sk_bucket_opens(&piece) && lesson.count < SK_PACE_INTERVALS)
            sk_pace_lesson_add(&lesson, calibrated(in, piece.first), NULL);
        time = piece.first.time - 1;
    }
    pace->for_sensors = pace->holds_on = true;
    sk_pace_learn(pace, &lesson, false);
}

static void init_pace(sk_pace *pace, const sk_series *series, uint64_t hold_ms, uint64_t lookback_ms)
{
    sk_description description = sk_description_of(series->description);
    sk_pace_init(pace, hold_ms ? (int64_t)sk_min(hold_ms, INT64_MAX) : sk_description_hold_ms(&description),
                 lookback_ms ? (int64_t)lookback_ms : SK_PROMQL_LOOKBACK_MS);
}

// Level 5 has kept past losses only there.
static void add_presence_series(const sk_keyspace *site, const sk_series *series, int64_t time, sk_reception *reception)
{
    sk_series_store store = sk_series_store_of(site);
    sk_series presence;
    if (!sk_presence_find(&store, series->labels, &presence)) return;
    history in = {.series = &presence};
    neighbours found = find_neighbours(&in, time);
    if (found.last.value == 0) sk_reception_add(reception, SK_ABSENCE_LOST, found.last.time, true);
    sk_reception_limit(reception, found.next);
    (void)close_history(&in);
}

static sk_reception find_reception(const sk_value_setup *setup, const sk_series *series, int64_t declared_ms,
                                   int64_t time)
{
    int64_t now_ms = (int64_t)setup->now_ms > time ? (int64_t)setup->now_ms : time;
    sk_absence_records records = sk_absence_records_of(setup->site, setup->own, now_ms);
    sk_series_absences absences;
    sk_series_absences_init(&absences, &records, setup->key, series, declared_ms);
    sk_reception reception = sk_series_reception(&absences, time);
    if (setup->site && declared_ms == SK_HOLD_CHANGE) add_presence_series(setup->site, series, time, &reception);
    return reception;
}

static enum sk_value_state state_at(const sk_value_span *span, double value, int64_t time)
{
    static const enum sk_value_state reasons[SK_ABSENCE_KINDS] = {[SK_ABSENCE_NONE] = SK_VALUE_SILENT,
                                                                  [SK_ABSENCE_LEFT] = SK_VALUE_LEFT,
                                                                  [SK_ABSENCE_LOST] = SK_VALUE_LOST,
                                                                  [SK_ABSENCE_DARK] = SK_VALUE_DARK,
                                                                  [SK_ABSENCE_REMOVED] = SK_VALUE_REMOVED};
    if (time < span->held_end) return time < span->sure_end ? SK_VALUE_KNOWN : SK_VALUE_GUESSED;
    return isnan(value) && span->absence != SK_ABSENCE_REMOVED ? SK_VALUE_INVALID : reasons[span->absence];
}

// The last reading counts from `heard`. Returns until when the answer holds.
static int64_t judge(const sk_value_setup *setup, history *in, const neighbours *found, int64_t heard, int64_t time,
                     sk_series_value *out)
{
    sk_pace pace;
    init_pace(&pace, in->series, setup->hold_ms, setup->lookback_ms);
    out->time = (uint64_t)found->last.time;
    out->value = calibrated(in, found->last).value;
    if (setup->has_range && !(out->value >= setup->low && out->value <= setup->high)) out->value = NAN;
    sk_held held = {0};
    if (!isnan(out->value) && found->is_in_bucket) {
        held = (sk_held){INT64_MAX, INT64_MAX};
    } else if (!isnan(out->value)) {
        if (sk_pace_needs_intervals(&pace, time - heard + 1)) learn_pace(in, found->last.time, 0, &pace);
        held = sk_pace_held(&pace, INT64_MAX);
    }
    sk_reception reception = find_reception(setup, in->series, pace.declared_ms, time);
    sk_value_span span = sk_reception_cut(&reception, pace.declared_ms, heard, held);
    if (found->is_in_bucket) span.sure_end = heard;
    out->state = state_at(&span, out->value, time);
    if (sk_series_value_holds(out)) sk_reception_limit(&reception, span.held_end);
    else out->since_ms = (uint64_t)span.held_end;
    sk_reception_limit(&reception, found->next);
    return reception.end;
}

sk_series_value sk_series_value_at(const sk_value_setup *setup, const sk_series *series, uint64_t at_ms)
{
    sk_series_value value = {.state = SK_VALUE_NONE, .value = NAN};
    history in = {.series = series};
    (void)sk_calibration_read(series->description, &in.calibration);
    int64_t time = (int64_t)sk_min(at_ms, INT64_MAX - 1);
    bool by_arrival = setup->heard_ms && setup->heard_ms <= (uint64_t)time;
    neighbours found = find_neighbours(&in, by_arrival ? INT64_MAX : time);
    int64_t until = found.next;
    if (found.last.time != INT64_MIN)
        until = judge(setup, &in, &found, by_arrival ? (int64_t)setup->heard_ms : found.last.time, time, &value);
    value.until_ms = until == INT64_MAX ? UINT64_MAX : (uint64_t)until;
    value.work = close_history(&in);
    return value;
}

uint64_t sk_series_pace_ms(const sk_series *series, uint64_t time, uint64_t lookback_ms)
{
    sk_pace pace;
    history in = {.series = series};
    (void)sk_calibration_read(series->description, &in.calibration);
    init_pace(&pace, series, 0, lookback_ms);
    if (pace.declared_ms == SK_HOLD_OBSERVED) learn_pace(&in, (int64_t)time, FLOOD_SAMPLES_MAX, &pace);
    (void)close_history(&in);
    int64_t held_ms = sk_pace_held(&pace, INT64_MAX).held_ms;
    return held_ms == INT64_MAX ? UINT64_MAX : (uint64_t)held_ms;
}
