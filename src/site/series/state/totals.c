#include "site/series/state/totals.h"

#include "base/assert.h"
#include "base/numbers.h"
#include "site/series/state/calibrated.h"
#include "site/series/state/views.h"

enum { BUCKET_WORK = 4 }; // for each aggregator, in samples

void sk_totals_init(sk_totals *totals, const sk_series_query *query, sk_timeline *timeline, sk_notes *notes)
{
    totals->query = query;
    totals->timeline = timeline;
    totals->notes = notes;
    totals->is_calibrated =
        query->is_calibrated && sk_calibration_read(timeline->series.description, &totals->calibration);
    totals->knows_meter = false;
    totals->reading_time = 0;
}

static uint64_t middle_of(const sk_rollup *bucket)
{
    return (uint64_t)(bucket->first.time + (bucket->last.time - bucket->first.time) / 2);
}

static void note(sk_totals *totals, enum sk_note_kind kind, unsigned fields, const sk_rollup *bucket)
{
    uint64_t width = totals->timeline->block.bucket_ms, from = sk_round_down((uint64_t)bucket->first.time, width);
    if (totals->notes)
        sk_notes_add(totals->notes,
                     (sk_note){.kind = kind, fields, (int64_t)from, (int64_t)sk_min(from + width, SK_TIME_MAX)});
}

static void note_if_cut(sk_totals *totals, const sk_rollup *bucket, sk_window window)
{
    uint64_t first = (uint64_t)bucket->first.time, last = (uint64_t)bucket->last.time;
    if (first < window.end && last >= window.from && (first < window.from || last >= window.end))
        note(totals, SK_NOTE_COARSE, 0, bucket);
}

bool sk_totals_read(sk_totals *totals, uint64_t time, bool back, sk_pieces *out, size_t *at)
{
    if (time > SK_TIME_MAX || sk_timeline_read(totals->timeline, (int64_t)time, back, false, out) != SK_PROMQL_READ ||
        !out->count)
        return false;
    *at = sk_pieces_find(out, time);
    if (back && (*at == out->count || (uint64_t)sk_pieces_at(out, *at).first.time > time)) --*at;
    return true;
}

bool sk_totals_peek(sk_totals *totals, sk_window window, bool back, uint64_t *out)
{
    sk_pieces pieces;
    size_t at;
    for (uint64_t time = back ? window.end - 1 : window.from; sk_totals_read(totals, time, back, &pieces, &at);) {
        SK_ASSERT(pieces.samples || pieces.buckets);
        const sk_rollup *bucket = pieces.samples ? NULL : &pieces.buckets[at];
        *out = pieces.samples ? (uint64_t)pieces.samples[at].time : middle_of(bucket);
        if (*out >= window.from && *out < window.end) return true;
        if (bucket) note_if_cut(totals, bucket, window);
        if (!bucket || (back ? *out < window.from : *out >= window.end)) break;
        time = back ? (uint64_t)bucket->first.time - 1 : (uint64_t)bucket->last.time + 1;
    }
    return false;
}

// ---- Filling ----

void sk_totals_begin(sk_totals *totals, sk_window window)
{
    totals->window = totals->rest = window;
    totals->samples = (sk_aggregate){0};
    totals->has_buckets = false;
}

static void add_samples(sk_totals *totals, const sk_promql_sample *samples, size_t count)
{
    const sk_series_query *query = totals->query;
    bool takes_each = query->by_value || query->time_count || totals->is_calibrated;
    if (!takes_each && count) sk_aggregate_add(&totals->samples, (const sk_sample *)samples, count);
    for (size_t at = 0; takes_each && at < count; at++) {
        sk_sample sample = {(uint64_t)samples[at].time, samples[at].value};
        if (totals->is_calibrated) sample.value = sk_calibrated(&totals->calibration, sample.time, sample.value);
        if (sk_query_passes(query, sample)) sk_aggregate_add(&totals->samples, &sample, 1);
    }
    if (query->has_level5_increase) totals->meter_samples(totals, samples, count);
}

// 0: it does not come from the pieces that count for the window.
static unsigned fields_for(enum sk_aggregator aggregator)
{
    switch (aggregator) {
    case SK_AGGREGATE_RANGE: return SK_ROLLUP_MIN | SK_ROLLUP_MAX;
    case SK_AGGREGATE_COUNT_ALL: return SK_ROLLUP_COUNT;
    case SK_AGGREGATE_COUNT_NAN: return SK_ROLLUP_TIMES;
    case SK_AGGREGATE_INCREASE: return SK_ROLLUP_RISE;
    case SK_AGGREGATE_LOWEST:
    case SK_AGGREGATE_HIGHEST:
    case SK_AGGREGATE_MEAN:
    case SK_AGGREGATE_INTEGRAL: return 0;
    default: return sk_view_field(aggregator) ? sk_view_field(aggregator) : SK_ROLLUP_SAMPLES;
    }
}

// An estimate would pass for the truth with a client that asks for no notes. Only a meter's reading is good enough.
static void add_bucket(sk_totals *totals, const sk_rollup *bucket, sk_window window)
{
    const sk_series_query *query = totals->query;
    enum sk_bucket_verdict verdict = sk_query_judge_bucket(query, bucket);
    if (verdict == SK_BUCKET_UNKNOWN) note(totals, SK_NOTE_MISSING, SK_ROLLUP_SAMPLES, bucket);
    if (verdict != SK_BUCKET_PASSES) return;
    if (!totals->has_buckets) memset(totals->buckets, 0, query->aggregator_count * sizeof *totals->buckets);
    totals->has_buckets = true;
    bool is_alone = window.end - window.from <= totals->timeline->block.bucket_ms;
    for (size_t i = 0; i < query->aggregator_count; i++) {
        unsigned fields = fields_for(query->aggregators[i]), lacks = fields & (bucket->missing | SK_ROLLUP_SAMPLES);
        if (lacks) note(totals, SK_NOTE_MISSING, lacks, bucket);
        else if (fields == SK_ROLLUP_MEAN && (bucket->missing & SK_ROLLUP_COUNT) && !is_alone)
            note(totals, SK_NOTE_MISSING, SK_ROLLUP_COUNT, bucket); // so its weight is a guess
        if (fields && (!lacks || (fields == SK_ROLLUP_RISE && sk_rollup_has(bucket, fields))))
            sk_rollup_merge(&totals->buckets[i], bucket);
    }
    totals->timeline->work += BUCKET_WORK * query->aggregator_count;
    if (query->has_level5_increase && sk_rollup_has(bucket, SK_ROLLUP_RISE)) totals->meter_bucket(totals, bucket);
}

// Takes the buckets from `at` on. False: it has met one that counts for a later window.
static bool add_buckets(sk_totals *totals, const sk_pieces *pieces, size_t at)
{
    sk_window window = totals->window;
    for (bool knew_meter = totals->knows_meter; at < pieces->count && totals->knows_meter == knew_meter; at++) {
        sk_rollup bucket = pieces->buckets[at]; // the search for a reading ends the block
        if (totals->is_calibrated) sk_calibrate_bucket(&totals->calibration, &bucket);
        note_if_cut(totals, &bucket, window);
        if (middle_of(&bucket) >= window.end) return false;
        totals->rest.from = (uint64_t)bucket.last.time + 1;
        if (middle_of(&bucket) >= window.from) add_bucket(totals, &bucket, window);
    }
    return true;
}

bool sk_totals_fill(sk_totals *totals, uint64_t work_max)
{
    sk_window *rest = &totals->rest;
    sk_pieces pieces;
    for (size_t at; !sk_window_is_empty(*rest);) {
        if (totals->timeline->work >= work_max) return false;
        if (!sk_totals_read(totals, rest->from, false, &pieces, &at)) break;
        if (!pieces.samples) {
            if (!add_buckets(totals, &pieces, at)) break;
            continue;
        }
        size_t end = sk_pieces_find(&pieces, rest->end);
        rest->from = end < pieces.count ? rest->end : (uint64_t)pieces.samples[end - 1].time + 1;
        add_samples(totals, pieces.samples + at, end - at);
    }
    rest->from = rest->end;
    return true;
}

sk_aggregate sk_totals_aggregate(const sk_totals *totals, size_t index)
{
    sk_aggregate all = totals->samples;
    if (totals->has_buckets) sk_aggregate_join(&all, &totals->buckets[index]);
    return all;
}
