#include "site/series/state/known_time.h"

#include <math.h>

#include "site/series/format/description.h"
#include "site/series/state/table.h"

static bool is_on(const sk_keyspace *keyspace)
{
    return sk_series_row_at(keyspace, SK_SERIES_ROW_KNOWN_TIME, 0, &(sk_slice){0}, &(sk_value){0});
}

void sk_known_time_turn_on(sk_keyspace *keyspace)
{
    if (!is_on(keyspace)) sk_series_row_put(keyspace, SK_SERIES_ROW_KNOWN_TIME, (sk_slice){0}, (sk_slice){0}, 0);
}

void sk_known_time_init(sk_known_time *known, const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_description description = sk_description_of(series->description);
    (void)sk_calibration_read(series->description, &known->calibration);
    known->ends_at_nan = known->calibration.has_range || is_on(keyspace);
    known->declared_ms = sk_description_hold_ms(&description);
    bool has_absences = known->ends_at_nan && known->declared_ms != SK_HOLD_OBSERVED;
    known->records = sk_absence_records_of(has_absences ? keyspace : NULL, NULL, 0);
    sk_series_absences_init(&known->absences, &known->records, (sk_slice){0}, series, known->declared_ms);
    if (has_absences) known->absences.marks = sk_absence_unread_row(keyspace, key);
    known->reception_from = INT64_MAX;
}

static const sk_reception *reception_at(sk_known_time *known, int64_t time)
{
    if (time < known->reception_from || time >= known->reception.end) {
        known->reception = sk_series_reception(&known->absences, time);
        known->reception_from = time;
    }
    return &known->reception;
}

// For how long absences have ended the value of the sample at `time`, until before `end`.
static int64_t absent_ms(sk_known_time *known, int64_t time, int64_t end)
{
    int64_t ms = 0;
    for (int64_t from = time, until; from < end; from = until) {
        const sk_reception *reception = reception_at(known, from);
        int64_t held_end =
            sk_reception_cut(reception, known->declared_ms, time, (sk_held){INT64_MAX, INT64_MAX}).held_end;
        until = reception->end < end ? reception->end : end;
        if (held_end < until) ms += until - (held_end > from ? held_end : from);
    }
    return ms;
}

void sk_known_time_merge(sk_known_time *known, sk_rollup *bucket, const sk_rollup *later)
{
    if (known->ends_at_nan && later->nans && !later->count) sk_rollup_end_value(bucket, later->first.time);
    if (known->ends_at_nan && bucket->count && later->count && !bucket->missing && !later->missing) {
        int64_t time = bucket->last.time, end = later->first.time;
        if (bucket->ends_ms && bucket->ends_ms < end - time) end = time + bucket->ends_ms;
        // Only the length of the unknown time is kept, so it may as well lie at the end.
        int64_t ms = absent_ms(known, time, end);
        if (ms) sk_rollup_end_value(bucket, ms < end - time ? end - ms : time + 1);
    }
    sk_rollup_merge(bucket, later);
}

// How many of the first samples need nothing but adding.
static size_t count_plain(sk_known_time *known, const sk_rollup *bucket, const sk_promql_sample *samples, size_t count)
{
    if (!known->ends_at_nan) return count;
    int64_t from = bucket->count ? bucket->last.time : samples->time;
    const sk_reception *reception = reception_at(known, from);
    size_t plain = 0;
    if (reception->is_time_guessed) return 0;
    while (from > reception->affected && plain < count && samples[plain].time <= reception->end &&
           sk_calibration_accepts(&known->calibration, samples[plain].value))
        plain++;
    return plain;
}

void sk_known_time_add(sk_known_time *known, sk_rollup *bucket, const sk_promql_sample *samples, size_t count)
{
    for (size_t at = 0; at < count; at++) {
        size_t plain = count_plain(known, bucket, samples + at, count - at);
        sk_rollup_add(bucket, samples + at, plain);
        at += plain;
        if (at == count) break;
        sk_promql_sample sample = samples[at];
        if (!sk_calibration_accepts(&known->calibration, sample.value)) sample.value = NAN;
        sk_rollup one = sk_rollup_of(sample);
        sk_known_time_merge(known, bucket, &one);
    }
}
