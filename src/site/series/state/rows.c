#include "site/series/state/rows.h"

#include <math.h>

#include "base/numbers.h"
#include "site/series/state/increase_level5.h"
#include "site/series/state/views.h"

enum { ROW_WORK = 8 }; // in samples

// No value holds beyond it.
static uint64_t present_of(const sk_rows *rows)
{
    return sk_min(rows->series.newest.time > rows->wall_ms ? rows->series.newest.time : rows->wall_ms, SK_TIME_MAX);
}

static bool holds_as_level_5(const sk_series_query *query)
{
    return query->is_level_5 && query->has_held;
}

// Takes the work and the failures of both readers.
static void collect(sk_rows *rows)
{
    rows->work += rows->reader.work + rows->timeline.work;
    rows->reader.work = rows->timeline.work = 0;
    if (rows->reader.failures.count) rows->failures = rows->reader.failures;
    if (rows->timeline.failures.count) rows->failures = rows->timeline.failures;
}

// ---- Beginning ----

static bool has_aggregator(const sk_series_query *query, enum sk_aggregator aggregator)
{
    size_t i = 0;
    while (i < query->aggregator_count && query->aggregators[i] != aggregator) i++;
    return i < query->aggregator_count;
}

// EMPTY gives no rows before the first piece or after the last.
static void limit_to_pieces(sk_rows *rows)
{
    const sk_series_query *query = rows->query;
    uint64_t first, last = rows->series.newest.time;
    if (!sk_totals_peek(&rows->totals, (sk_window){0, SK_TIME_END}, false, &first) ||
        (!rows->series.filled && !sk_totals_peek(&rows->totals, (sk_window){0, SK_TIME_END}, true, &last))) {
        rows->left.end = 0;
        return;
    }
    if (query->has_held) last = present_of(rows);
    first = sk_query_window(query, first).from;
    rows->left = (sk_window){first > rows->left.from ? first : rows->left.from,
                             sk_min(rows->left.end, sk_query_window(query, last).end)};
}

static void begin_range(sk_rows *rows)
{
    const sk_series_query *query = rows->query;
    sk_timeline *timeline = &rows->timeline;
    bool looks_back = query->has_level5_increase || query->has_walked || query->has_held || rows->notes;
    collect(rows);
    sk_series_reader_init(&rows->reader, &rows->series);
    rows->left = (sk_window){query->from, query->to + 1};
    rows->stage = query->aggregator_count ? SK_ROWS_WINDOWS : SK_ROWS_SAMPLES;
    if (query->aggregator_count || query->prometheus || rows->notes)
        sk_timeline_open(timeline, query->is_level_4 ? NULL : rows->store, rows->key, &rows->series);
    sk_totals_init(&rows->totals, query, timeline, rows->notes);
    // A sample from a clock that is ahead has not held yet, but whoever asks for just its millisecond gets its value.
    uint64_t present = present_of(rows) + (query->from == query->to && query->to == rows->series.newest.time);
    if (rows->walker) sk_walker_take_series(rows->walker, rows->store_index, rows->key, &rows->series, present);
    else if (query->has_held || (rows->notes && query->aggregator_count))
        sk_held_reader_open(&rows->held, timeline, rows->store, rows->wall_ms);
    if (query->empty_buckets) {
        limit_to_pieces(rows);
    } else if (query->time_count && !query->has_walked) {
        rows->left.from = query->from > query->times[0] ? query->from : query->times[0];
        rows->left.end = sk_min(query->to, query->times[query->time_count - 1]) + 1;
    }
    // A range from "-" begins with what is kept.
    if (query->has_walked && !rows->left.from) rows->left.from = sk_timeline_kept_from(timeline);
    timeline->wanted = (sk_window){looks_back ? 0 : query->from, query->to + 1};
    if (query->prometheus) rows->series.horizon = sk_min(rows->series.horizon, timeline->resolutions.raw_from);
    if (query->prometheus) rows->series.filled = timeline->series.filled;
    if (query->latest || has_aggregator(query, SK_AGGREGATE_TWA) || has_aggregator(query, SK_AGGREGATE_LAST)) return;
    rows->reader.wanted_from = query->from;
    rows->reader.wanted_to = query->to;
}

// ---- LATEST: the source's open bucket counts as the destination's newest sample ----

static size_t load_with_latest(const sk_series *series, uint64_t time, bool back, sk_sample *block, uint64_t *work)
{
    size_t count = time >= series->newest.time
                       ? 0
                       : (series->view.bucket_ms ? sk_view_load : sk_series_load)(series, time, back, block, work);
    count = sk_samples_find(block, count, series->newest.time);
    if (back ? time < series->newest.time : count && block[count - 1].time >= time) return count;
    block[0] = series->newest;
    return back || time <= series->newest.time;
}

void sk_rows_begin(sk_rows *rows, const sk_series_store *store, sk_slice key, const sk_series *series)
{
    sk_downsampling rule = {.aggregator = series->view.aggregator, .duration = series->view.bucket_ms};
    sk_series *source = &rows->latest.source;
    memset(&rows->work, 0, offsetof(sk_rows, reader) - offsetof(sk_rows, work));
    rows->reader.work = rows->reader.failures.count = rows->timeline.work = rows->timeline.failures.count = 0;
    rows->series = *series;
    rows->store = store;
    rows->key = key;
    if (!rows->query->latest || !series->source.size || !sk_series_get(store, series->source, source) ||
        !source->filled || !(rule.duration || sk_downsampling_find(source, key, &rule))) {
        begin_range(rows);
        collect(rows);
        return;
    }
    source->horizon = 0;
    rows->stage = SK_ROWS_LATEST;
    rows->latest.aggregator = rule.aggregator;
    rows->latest.rest = rows->bucket = sk_bucket_of(source->newest.time, rule.duration, rule.alignment);
    sk_series_reader_init(&rows->reader, source);
}

static void find_latest(sk_rows *rows, uint64_t budget)
{
    const sk_aggregate *open = &rows->latest.aggregate;
    if (!sk_series_aggregate(&rows->reader, &rows->latest.rest, budget, &rows->latest.aggregate)) return;
    sk_sample latest = {rows->bucket.from,
                        sk_series_window_value(&rows->reader, rows->bucket, open, rows->latest.aggregator)};
    if (sk_aggregate_is_filled(open, rows->latest.aggregator) && latest.time >= rows->series.newest.time) {
        rows->series.newest = latest;
        rows->series.filled = true;
        rows->series.load = load_with_latest;
    }
    rows->bucket = (sk_window){0};
    begin_range(rows);
}

// ---- Samples ----

static void pass_over(sk_rows *rows, sk_window window)
{
    if (rows->query->back) rows->left.end = window.from;
    else rows->left.from = window.end;
}

// The next sample of what is left, in the query's direction.
static bool peek(sk_rows *rows, sk_sample *out)
{
    if (!rows->series.filled) return false;
    if (!rows->query->back)
        return sk_series_first_from(&rows->reader, rows->left.from, out) && out->time < rows->left.end;
    if (rows->left.end > rows->series.newest.time) *out = rows->series.newest;
    else if (!sk_series_last_until(&rows->reader, rows->left.end - 1, out)) return false;
    return out->time >= rows->left.from;
}

static bool next_sample(sk_rows *rows, sk_row *out)
{
    sk_sample sample;
    if (!peek(rows, &sample)) {
        pass_over(rows, rows->left);
        return false;
    }
    pass_over(rows, (sk_window){sample.time, sample.time + 1});
    out->time = sample.time;
    out->values[0] = sample.value;
    out->count = 1;
    return sk_query_passes(rows->query, sample);
}

// For a remote read. A bucket of 0.4.0 knows no times, so its values lie at its ends.
static bool next_bucket_sample(sk_rows *rows, sk_row *out)
{
    sk_pieces pieces;
    if (sk_timeline_read(&rows->timeline, (int64_t)rows->left.from, false, false, &pieces) != SK_PROMQL_READ ||
        !pieces.count) {
        pass_over(rows, rows->left);
        return false;
    }
    const sk_rollup *bucket = &pieces.buckets[sk_pieces_find(&pieces, rows->left.from)];
    bool gives_first = (uint64_t)bucket->first.time >= rows->left.from && !(bucket->missing & SK_ROLLUP_FIRST);
    sk_promql_sample sample = gives_first ? bucket->first : bucket->last;
    rows->left.from = (uint64_t)sample.time + 1;
    out->time = (uint64_t)sample.time;
    out->values[0] = sample.value;
    out->count = 1;
    out->bucket_ms = pieces.bucket_ms;
    return out->time < rows->left.end && (gives_first || sk_rollup_has(bucket, SK_ROLLUP_LAST));
}

// ---- Windows ----

// A window has a row if a piece counts for it, and for some aggregators also if a value holds in it. A walk mostly goes on
// with the very next window, so it tries that before it searches.
static bool find_window(sk_rows *rows, uint64_t *time)
{
    const sk_series_query *query = rows->query;
    uint64_t other;
    *time = query->back ? rows->left.end - 1 : rows->left.from;
    if (query->empty_buckets || (query->has_walked && !rows->was_empty)) return true;
    bool found = query->has_plain && sk_totals_peek(&rows->totals, rows->left, query->back, time);
    if (query->has_walked ? !sk_walker_find(rows->walker, rows->left, &other)
                          : !holds_as_level_5(query) || !sk_held_first(&rows->held, rows->left, query->back, &other))
        return found;
    if (!found || (query->back ? other > *time : other < *time)) *time = other;
    return true;
}

static bool begin_window(sk_rows *rows)
{
    const sk_series_query *query = rows->query;
    uint64_t time;
    if (!find_window(rows, &time)) {
        pass_over(rows, rows->left);
        return false;
    }
    rows->bucket = sk_query_window(query, time);
    sk_window window = {rows->bucket.from > query->from ? rows->bucket.from : query->from,
                        sk_min(rows->bucket.end, query->to + 1)};
    rows->held_sum = (sk_held_sum){.rest = window};
    rows->done = 0;
    rows->is_filled = query->empty_buckets;
    sk_totals_begin(&rows->totals, window);
    if (query->has_level5_increase) sk_level5_meter_begin(&rows->totals);
    return true;
}

static uint64_t time_of_bucket(const sk_series_query *query, sk_window bucket)
{
    uint64_t duration = query->calendar || query->edges ? bucket.end - bucket.from : query->duration;
    uint64_t before_end = duration - duration / 2, time = bucket.from;
    if (query->bucket_time == SK_BUCKET_END) time = bucket.end;
    if (query->bucket_time == SK_BUCKET_MIDDLE) time = bucket.end > before_end ? bucket.end - before_end : 0;
    return time < SK_TIME_MAX ? time : SK_TIME_MAX;
}

// Of one of Redis's aggregators, or of any at level 5. True: something counts for it.
static bool value_of(sk_rows *rows, size_t index, double *out)
{
    const sk_series_query *query = rows->query;
    enum sk_aggregator aggregator = query->aggregators[index];
    const sk_held_sum *held = &rows->held_sum;
    if (aggregator == SK_AGGREGATE_MEAN || aggregator == SK_AGGREGATE_INTEGRAL) {
        double divisor = aggregator == SK_AGGREGATE_MEAN ? (double)held->known_ms : 1000;
        *out = sk_settled(held->known_ms ? held->area / divisor : NAN);
        return held->known_ms > 0;
    }
    sk_aggregate all = sk_totals_aggregate(&rows->totals, index);
    if (aggregator == SK_AGGREGATE_INCREASE) {
        *out = all.count ? sk_settled(rows->totals.increase) : 0;
        return all.count > 0;
    }
    sk_window shown = {rows->totals.window.from, sk_min(rows->bucket.end, query->to)};
    *out = sk_series_window_value(&rows->reader, shown, &all, aggregator);
    return sk_aggregate_is_filled(&all, aggregator);
}

static bool next_window(sk_rows *rows, uint64_t budget, sk_row *out)
{
    const sk_series_query *query = rows->query;
    if (sk_window_is_empty(rows->bucket) && !begin_window(rows)) return false;
    if (query->has_plain && !sk_totals_fill(&rows->totals, rows->timeline.work + budget)) return false;
    if (holds_as_level_5(query) && !sk_held_follow(&rows->held, &rows->held_sum, budget, rows->notes, true))
        return false;
    for (; rows->done < query->aggregator_count; rows->done++) {
        enum sk_aggregator aggregator = query->aggregators[rows->done];
        double *value = &rows->values[rows->done];
        if (aggregator < SK_AGGREGATORS || query->is_level_5) rows->is_filled |= value_of(rows, rows->done, value);
        else if (!sk_walker_cover(rows->walker, aggregator, rows->totals.window, budget)) return false;
        else rows->is_filled |= sk_walker_value(rows->walker, value);
    }
    for (out->count = 0; out->count < rows->done; out->count++) out->values[out->count] = rows->values[out->count];
    rows->was_empty = !rows->is_filled;
    out->time = time_of_bucket(query, rows->bucket);
    pass_over(rows, rows->bucket);
    rows->bucket = (sk_window){0};
    return rows->is_filled;
}

// ---- Notes of the whole range ----

// What the rows have covered, which COUNT may have cut short. A range from "-" begins with the first piece.
static sk_window range_covered(sk_rows *rows)
{
    const sk_series_query *query = rows->query;
    sk_window range = {query->from, query->to + 1};
    sk_pieces pieces;
    if (!sk_window_is_empty(rows->left) && query->back) range.from = rows->left.end;
    else if (!sk_window_is_empty(rows->left)) range.end = rows->left.from;
    if (!range.from) {
        sk_timeline_read(&rows->timeline, 0, false, false, &pieces);
        range.from = pieces.count ? (uint64_t)sk_pieces_at(&pieces, 0).first.time : range.end;
    }
    return range;
}

// Without an aggregation: the periods that have pieces, but no raw samples to show.
static void note_expired(sk_rows *rows, sk_window range)
{
    sk_timeline *timeline = &rows->timeline;
    for (sk_pieces pieces; !sk_window_is_empty(range);) {
        sk_segment segment = sk_resolutions_at(&timeline->resolutions, range.from);
        uint64_t end = sk_min(segment.window.end, range.end);
        timeline->wanted =
            (sk_window){range.from, segment.level == SK_LEVEL_RAW ? sk_min(end, rows->series.horizon) : end};
        range.from = end;
        if (sk_timeline_read(timeline, 0, false, false, &pieces) != SK_PROMQL_READ || !pieces.count) continue;
        int64_t from = sk_pieces_at(&pieces, 0).first.time;
        if (sk_timeline_read(timeline, INT64_MAX, true, false, &pieces) != SK_PROMQL_READ || !pieces.count) continue;
        int64_t last = sk_pieces_at(&pieces, pieces.count - 1).last.time;
        sk_notes_add(rows->notes,
                     (sk_note){.kind = SK_NOTE_MISSING, SK_ROLLUP_SAMPLES, from, last + (last < INT64_MAX)});
    }
}

// ---- Stages ----

static void end_stage(sk_rows *rows)
{
    const sk_series_query *query = rows->query;
    sk_timeline *timeline = &rows->timeline;
    if (query->prometheus && rows->level < timeline->resolutions.count) {
        rows->stage = SK_ROWS_BUCKETS;
        rows->left = (sk_window){query->from, query->to + 1};
        timeline->only_ms = timeline->resolutions.list[rows->level++].bucket_ms;
        return;
    }
    rows->stage = rows->notes && query->aggregator_count ? SK_ROWS_NOTES : SK_ROWS_DONE;
    if (rows->notes) rows->noted = range_covered(rows);
    rows->held_sum = (sk_held_sum){.rest = rows->noted};
    if (rows->notes && !query->aggregator_count) note_expired(rows, rows->noted);
}

// True: it has come to the end.
static bool note_gaps(sk_rows *rows, uint64_t budget)
{
    if (rows->walker) return sk_walker_cover(rows->walker, SK_AGGREGATE_COUNT, rows->noted, budget);
    return sk_held_follow(&rows->held, &rows->held_sum, budget, rows->notes, false);
}

// What the walk, or that of level 5, has yet to read of its window.
static sk_window unwalked(const sk_rows *rows)
{
    sk_window rest = rows->held_sum.rest;
    if (rows->walker && sk_walker_reached(rows->walker) > rest.from) rest.from = sk_walker_reached(rows->walker);
    return rest;
}

static bool step(sk_rows *rows, uint64_t budget, sk_row *out)
{
    out->bucket_ms = 0;
    if (rows->stage == SK_ROWS_LATEST) find_latest(rows, budget);
    else if (rows->stage == SK_ROWS_NOTES) rows->stage = note_gaps(rows, budget) ? SK_ROWS_DONE : SK_ROWS_NOTES;
    else if (sk_window_is_empty(rows->left) || rows->given == rows->query->rows_max) end_stage(rows);
    else if (rows->stage == SK_ROWS_SAMPLES) return next_sample(rows, out);
    else return rows->stage == SK_ROWS_WINDOWS ? next_window(rows, budget, out) : next_bucket_sample(rows, out);
    return false;
}

bool sk_rows_fetch(sk_rows *rows, uint64_t samples)
{
    const sk_series_query *query = rows->query;
    bool in_window = !sk_window_is_empty(rows->bucket), back = query->back && !in_window;
    sk_window next = rows->left;
    switch (rows->stage) {
    case SK_ROWS_LATEST:
        return sk_window_is_empty(rows->latest.rest) ||
               sk_series_fetch(&rows->reader, rows->latest.rest.from, rows->latest.rest.end - 1, false, samples);
    case SK_ROWS_SAMPLES:
        return sk_window_is_empty(next) ||
               sk_series_fetch(&rows->reader, next.from, next.end - 1, back, sk_min(samples, query->rows_max));
    case SK_ROWS_NOTES: return sk_timeline_fetch(&rows->timeline, unwalked(rows), false, samples);
    case SK_ROWS_DONE: return true;
    default:
        if (in_window)
            next = !query->has_plain || sk_window_is_empty(rows->totals.rest) ? unwalked(rows) : rows->totals.rest;
        if (in_window && !query->back) next.end = rows->left.end;
        return sk_timeline_fetch(&rows->timeline, next, back, samples);
    }
}

enum sk_rows_result sk_rows_next(sk_rows *rows, uint64_t work_max, sk_row *out)
{
    while (rows->stage != SK_ROWS_DONE && !rows->failures.count) {
        if (rows->work >= work_max) return SK_ROWS_PAUSE;
        bool found = step(rows, work_max - rows->work, out);
        collect(rows);
        rows->work += found ? ROW_WORK * out->count : 1;
        rows->given += found;
        if (found) return SK_ROWS_ROW;
    }
    return SK_ROWS_END;
}
