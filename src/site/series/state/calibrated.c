#include "site/series/state/calibrated.h"

#include <math.h>

enum { TOTALS = SK_ROLLUP_SUM | SK_ROLLUP_MEAN | SK_ROLLUP_AREA | SK_ROLLUP_RISE };

static unsigned spoiled_fields(const sk_calibration *calibration, const sk_rollup *bucket)
{
    const struct {
        unsigned field;
        double reading;
    } kept[] = {{SK_ROLLUP_MIN, bucket->min},
                {SK_ROLLUP_MAX, bucket->max},
                {SK_ROLLUP_FIRST, bucket->first.value},
                {SK_ROLLUP_LAST, bucket->last.value},
                {SK_ROLLUP_MEAN, bucket->sum / (double)bucket->count}};
    unsigned spoiled = 0;
    for (size_t i = 0; i < sizeof kept / sizeof *kept; i++) {
        bool is_needless = kept[i].field == SK_ROLLUP_MEAN && !bucket->missing; // the extremes tell, without rounding
        if (!is_needless && sk_rollup_has(bucket, kept[i].field) &&
            !sk_calibration_accepts(calibration, kept[i].reading))
            spoiled |= kept[i].field | TOTALS | SK_ROLLUP_COUNT;
    }
    return spoiled;
}

static void leave_out_invalid(const sk_calibration *calibration, sk_rollup *bucket)
{
    unsigned spoiled = spoiled_fields(calibration, bucket);
    bucket->missing |= (uint16_t)spoiled;
    bucket->estimated &= (uint16_t)~spoiled;
    if (spoiled & SK_ROLLUP_FIRST) bucket->first.value = NAN;
    if (spoiled & SK_ROLLUP_LAST) bucket->last.value = NAN;
}

static void correct_sample(const sk_calibration *calibration, sk_promql_sample *sample)
{
    sample->value = sk_corrected(sk_calibration_at(calibration, sample->time), sample->value);
}

static uint16_t swap_extremes(uint16_t fields)
{
    bool has_one = !(fields & SK_ROLLUP_MIN) != !(fields & SK_ROLLUP_MAX);
    return has_one ? fields ^ (SK_ROLLUP_MIN | SK_ROLLUP_MAX) : fields;
}

static void correct_bucket(const sk_calibration *calibration, sk_rollup *bucket)
{
    sk_correction by = sk_calibration_at(calibration, bucket->first.time);
    double min = sk_corrected(by, bucket->min), max = sk_corrected(by, bucket->max);
    bucket->min = by.scale > 0 ? min : max;
    bucket->max = by.scale > 0 ? max : min;
    if (by.scale < 0) {
        bucket->missing = swap_extremes(bucket->missing);
        bucket->estimated = swap_extremes(bucket->estimated);
    }
    bucket->sum = bucket->sum * by.scale + by.offset * (double)bucket->count;
    bucket->area =
        bucket->area * by.scale + by.offset * (double)(bucket->last.time - bucket->first.time - bucket->unknown_ms);
    bucket->rise *= by.scale;
    correct_sample(calibration, &bucket->first);
    correct_sample(calibration, &bucket->last);
    if (bucket->head.value != 0) correct_sample(calibration, &bucket->head);
    if (bucket->tail.value != 0) correct_sample(calibration, &bucket->tail);
    if (by.end > bucket->last.time) return;
    uint16_t mixed = (TOTALS | SK_ROLLUP_MIN | SK_ROLLUP_MAX) & ~bucket->missing;
    bucket->missing |= mixed;
    bucket->estimated |= mixed;
}

void sk_calibrate_bucket(const sk_calibration *calibration, sk_rollup *bucket)
{
    if (bucket->count && calibration->has_range) leave_out_invalid(calibration, bucket);
    if (bucket->count) correct_bucket(calibration, bucket);
}

void sk_calibrate_block(const sk_calibration *calibration, const sk_promql_stored *how, sk_promql_block *block,
                        sk_buffer *room)
{
    if (!block->count) return;
    sk_buffer_clear(room);
    void *copy =
        sk_buffer_reserve(room, block->count * (block->buckets ? sizeof(sk_rollup) : sizeof(sk_promql_sample)));
    size_t count = 0;
    if (block->buckets) {
        sk_rollup *buckets = copy;
        for (size_t i = 0; i < block->count; i++) {
            sk_rollup *bucket = &buckets[count];
            *bucket = block->buckets[i];
            if (calibration->has_range && !how->marks_invalid) bucket->nans = 0;
            if (bucket->count && calibration->has_range) leave_out_invalid(calibration, bucket);
            if (bucket->count && !how->counts_steps) correct_bucket(calibration, bucket);
            count += !sk_rollup_is_empty(bucket);
        }
        block->buckets = buckets;
        block->count = count;
        return;
    }
    sk_promql_sample *samples = copy;
    for (size_t i = 0; i < block->count; i++) {
        sk_promql_sample sample = block->samples[i];
        bool is_invalid = calibration->has_range && !sk_calibration_accepts(calibration, sample.value);
        if (is_invalid) sample.value = NAN;
        else if (!how->counts_steps) correct_sample(calibration, &sample);
        if (!is_invalid || how->marks_invalid) samples[count++] = sample;
    }
    block->samples = samples;
    block->count = count;
}
