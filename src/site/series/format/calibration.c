#include "site/series/format/calibration.h"

#include <math.h>

#include "base/level.h"
#include "site/series/format/description.h"

bool sk_calibration_read(sk_slice description, sk_calibration *out)
{
    out->has_range = false;
    out->low = -INFINITY;
    out->high = INFINITY;
    out->offsets.count = out->scales.count = 0;
    if (sk_description_level(description) < SK_LEVEL_6) return false;
    sk_description given = sk_description_of(description);
    out->has_range = sk_calibration_parse_range(sk_description_get(&given, SK_FIELD_VALID), &out->low, &out->high);
    if (sk_description_type(&given) == SK_QUANTITY_STATE) return out->has_range; // its numbers stand for words
    (void)sk_calibration_parse_dated(sk_description_get(&given, SK_FIELD_OFFSET), &out->offsets);
    (void)sk_calibration_parse_dated(sk_description_get(&given, SK_FIELD_SCALE), &out->scales);
    return out->has_range || out->offsets.count || out->scales.count;
}

static void find_number(const sk_dated_numbers *all, int64_t time, double *number, int64_t *end)
{
    size_t at = 0;
    while (at < all->count && all->items[at].from <= time) *number = all->items[at++].number;
    if (at < all->count && all->items[at].from < *end) *end = all->items[at].from;
}

sk_correction sk_calibration_at(const sk_calibration *calibration, int64_t time)
{
    sk_correction correction = {.scale = 1, .end = INT64_MAX};
    find_number(&calibration->scales, time, &correction.scale, &correction.end);
    find_number(&calibration->offsets, time, &correction.offset, &correction.end);
    return correction;
}

// 21.3 - 0.4 must equal a limit of 20.9, so a result is rounded to nine decimals if it only differs by its last bits.
double sk_corrected(sk_correction correction, double reading)
{
    if (correction.scale == 1 && correction.offset == 0) return reading;
    double scaled = reading * correction.scale, value = scaled + correction.offset, rounded = rint(value * 1e9) / 1e9;
    return fabs(rounded - value) <= (fabs(scaled) + fabs(correction.offset)) * 0x1p-51 ? rounded : value;
}

double sk_calibrated(const sk_calibration *calibration, uint64_t time, double reading)
{
    if (!sk_calibration_accepts(calibration, reading)) return NAN;
    return sk_corrected(sk_calibration_at(calibration, (int64_t)time), reading);
}
