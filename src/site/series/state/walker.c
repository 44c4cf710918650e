#include "site/series/state/walker.h"

#include "base/alloc.h"
#include "base/numbers.h"
#include "promql/walk.h"
#include "site/series/state/promql_source.h"

// The walk adds a little to times, so it stays clear of their end.
static const uint64_t time_max = SK_TIME_MAX - 2;

struct sk_walker {
    sk_walker_setup setup;
    sk_promql_stored series;
    int64_t shift, present; // `shift` is taken off the windows' edges.
    bool is_open, is_covering;
    enum sk_aggregator aggregator; // The walk is open for this aggregator.
    int64_t from, end;
    sk_window_summary summary;
    sk_evaluation evaluation;
    sk_sample_cursor cursor;
    sk_sample_hold hold;
    sk_sample_walk walk;
};

sk_walker *sk_walker_open(const sk_walker_setup *setup)
{
    sk_walker *walker = sk_alloc_zeroed(sizeof *walker);
    walker->setup = *setup;
    sk_evaluation_init(&walker->evaluation, sk_series_source_for(setup->source, NULL),
                       &(sk_promql_request){.memory_max = SIZE_MAX});
    return walker;
}

void sk_walker_close(sk_walker *walker)
{
    if (!walker) return;
    sk_evaluation_deinit(&walker->evaluation);
    sk_free(walker);
}

void sk_walker_take_series(sk_walker *walker, size_t store, sk_slice key, const sk_series *series, uint64_t present)
{
    walker->series = sk_series_source_pin(walker->setup.source, store, key, series, walker->setup.query);
    walker->shift = series->source.size > 0;
    walker->present = (int64_t)sk_min(present, time_max);
    walker->is_open = false;
}

static enum sk_function_code function_of(enum sk_aggregator aggregator)
{
    switch (aggregator) {
    case SK_AGGREGATE_INCREASE: return SK_FN_INCREASE;
    case SK_AGGREGATE_MEAN: return SK_FN_AVG_OVER_TIME;
    case SK_AGGREGATE_INTEGRAL: return SK_FN_INTEGRATE;
    case SK_AGGREGATE_LOWEST: return SK_FN_MIN_OVER_TIME;
    default: return SK_FN_MAX_OVER_TIME;
    }
}

static void open_for(sk_walker *walker, enum sk_aggregator aggregator)
{
    if (walker->is_open && walker->aggregator == aggregator) return;
    sk_evaluation *evaluation = &walker->evaluation;
    sk_promql_stored *series = &walker->series;
    series->marks_invalid = walker->cursor.shows_ends = true;
    series->counts_steps = aggregator == SK_AGGREGATE_INCREASE;
    bool has_presence = evaluation->source->open(evaluation->source, series);
    sk_sample_cursor_open(&walker->cursor, evaluation, SK_TRACK_VALUES);
    sk_sample_hold_open(&walker->hold, evaluation, series->hold_ms, series->lookback_ms, has_presence);
    walker->hold.pace.for_sensors = true;
    walker->walk.setup = (sk_sample_walk_setup){function_of(aggregator), &walker->cursor, &walker->hold,
                                                .end = walker->present, .seeks_gaps = aggregator < SK_AGGREGATORS};
    sk_sample_walk_open(&walker->walk);
    walker->walk.reached = INT64_MIN;
    walker->aggregator = aggregator;
    walker->is_open = true;
}

// An area is the same whoever has the sample on its edge.
static int64_t edge_of(const sk_walker *walker, uint64_t time)
{
    bool is_shifted = walker->aggregator == SK_AGGREGATE_INCREASE || walker->aggregator >= SK_AGGREGATE_LOWEST;
    int64_t edge = (int64_t)sk_min(time, time_max) - (is_shifted ? walker->shift : 0);
    return edge < walker->present ? edge : walker->present;
}

// Hands over the work, the notes and a failure. Returns `result`.
static bool report(sk_walker *walker, bool result)
{
    sk_evaluation *evaluation = &walker->evaluation;
    *walker->setup.work += evaluation->work;
    if (walker->setup.notes) sk_notes_merge(walker->setup.notes, &evaluation->open_notes);
    if (evaluation->failure.size) *walker->setup.failures = sk_series_source_failures(walker->setup.source);
    evaluation->work = evaluation->open_notes.count = 0;
    return result;
}

bool sk_walker_cover(sk_walker *walker, enum sk_aggregator aggregator, sk_window window, uint64_t budget)
{
    sk_sample_walk *walk = &walker->walk;
    if (!walker->is_covering) {
        open_for(walker, aggregator);
        walker->from = edge_of(walker, window.from);
        walker->end = edge_of(walker, window.end);
        walker->summary.count = 0;
        if (walker->from >= walker->end) return true;
        if (aggregator >= SK_AGGREGATE_LOWEST && walker->from + walker->shift < walker->end)
            walker->from += walker->shift;
        walk->setup.range_ms = walker->end - walker->from;
        if (walk->reached != walker->from) sk_sample_walk_begin(walk, walker->from);
    }
    walker->evaluation.work_max = budget;
    walker->is_covering = !sk_sample_walk_to(walk, walker->end, &walker->summary);
    return report(walker, !walker->is_covering);
}

bool sk_walker_value(sk_walker *walker, double *out)
{
    sk_sample_walk *walk = &walker->walk;
    bool of_meter = walker->aggregator == SK_AGGREGATE_INCREASE;
    *out = of_meter ? 0 : NAN;
    // A series' very first sample closes nothing.
    if (walker->summary.count == 0 ||
        (walk->first_time == walker->end && !walker->shift && walker->end < walker->present))
        return false;
    if (of_meter ? walk->read_until <= walker->from
                 : walker->aggregator < SK_AGGREGATE_LOWEST && walker->summary.area.known_ms == 0)
        return false;
    bool has_value = sk_sample_walk_value(walk, &walker->summary, out);
    *out = sk_settled(*out);
    return has_value;
}

uint64_t sk_walker_reached(const sk_walker *walker)
{
    return walker->is_covering && walker->walk.reached > 0 ? (uint64_t)walker->walk.reached : 0;
}

// Walks a time without pieces. False: no value holds in it.
static bool holds_within(sk_walker *walker, int64_t from, int64_t end)
{
    if (!walker->setup.query->has_held || from >= end) return false;
    sk_sample_walk_begin(&walker->walk, from);
    return sk_sample_walk_to(&walker->walk, end, &(sk_window_summary){0}) && walker->walk.held_until > from;
}

// These two return the time just before the piece or the value that they find. A bucket that gave the last window nothing
// has nothing for the next ones either.

static int64_t find_next(sk_walker *walker, int64_t from, int64_t end)
{
    sk_sample_cursor *cursor = &walker->cursor;
    if (!sk_sample_cursor_seek(cursor, from + 1)) return end;
    const sk_rollup *bucket = sk_sample_cursor_closes(cursor, cursor->at);
    if (bucket && bucket->first.time < from && walker->summary.count == 0) return bucket->last.time;
    int64_t next = bucket ? bucket->first.time : sk_sample_cursor_ahead(cursor).time - 1;
    if (holds_within(walker, from, next < end ? next : end)) return walker->walk.held_from;
    return next > from ? next : from;
}

static int64_t find_previous(sk_walker *walker, int64_t from, int64_t end)
{
    sk_sample_cursor *cursor = &walker->cursor;
    if (!sk_sample_cursor_seek_back(cursor, end)) return end;
    const sk_rollup *cut = sk_sample_cursor_cut(cursor, end);
    if (cut) return (walker->summary.count == 0 ? cut->first.time : end) - 1;
    if (!cursor->at) return end;
    int64_t last = sk_sample_cursor_behind(cursor).time;
    return (holds_within(walker, last > from ? last : from, end) ? walker->walk.held_until : last) - 1;
}

bool sk_walker_find(sk_walker *walker, sk_window rest, uint64_t *out)
{
    int64_t from = edge_of(walker, rest.from), end = edge_of(walker, rest.end);
    if (from >= end) return false;
    walker->evaluation.work_max = UINT64_MAX;
    int64_t time = walker->setup.query->back ? find_previous(walker, from, end) : find_next(walker, from, end);
    *out = rest.from + (uint64_t)(time - from);
    return report(walker, time >= from && time < end && !walker->evaluation.failure.size);
}
