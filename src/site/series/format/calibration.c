#include "site/series/format/calibration.h"

#include <inttypes.h>
#include <math.h>

#include "base/level.h"
#include "base/words.h"
#include "resp/number.h"
#include "site/series/format/description.h"
#include "site/series/format/text.h"

// ---- Texts ----

static bool parse_number(sk_slice text, double *out)
{
    return text.size < SK_SAMPLE_TEXT_MAX && sk_sample_parse(text, out);
}

static bool parse_range(sk_slice text, double *low, double *high)
{
    sk_slice first;
    return sk_text_next(&text, ',', &first) && text.size && parse_number(first, low) && parse_number(text, high) &&
           *low <= *high;
}

static bool parse_item(sk_slice item, double *number, int64_t *from)
{
    const uint8_t *at = item.size ? memchr(item.data, '@', item.size) : NULL;
    size_t size = at ? (size_t)(at - item.data) : item.size;
    *from = 0;
    if (at && (!sk_number_parse(sk_text_after(item, size + 1), from) || *from < 0)) return false;
    return size && parse_number(sk_slice_make(item.data, size), number) && isfinite(*number);
}

static bool parse_dated(sk_slice text, sk_dated_numbers *out)
{
    out->count = 0;
    for (sk_slice item; sk_text_next(&text, ',', &item); out->count++) {
        size_t at = out->count;
        if (at == SK_CALIBRATION_DATES_MAX || !parse_item(item, &out->items[at].number, &out->items[at].from))
            return false;
        if (at && out->items[at].from <= out->items[at - 1].from) return false;
    }
    return true;
}

bool sk_calibration_is_range(sk_slice text)
{
    return parse_range(text, &(double){0}, &(double){0});
}

bool sk_calibration_is_offset(sk_slice text)
{
    return parse_dated(text, &(sk_dated_numbers){0});
}

bool sk_calibration_is_scale(sk_slice text)
{
    sk_dated_numbers scales;
    bool is_right = parse_dated(text, &scales);
    for (size_t i = 0; i < scales.count; i++) is_right &= scales.items[i].number != 0;
    return is_right;
}

void sk_calibration_amend(sk_buffer *out, sk_slice former, sk_slice number, int64_t from)
{
    int64_t time;
    for (sk_slice item; sk_text_next(&former, ',', &item);) {
        if (!parse_item(item, &(double){0}, &time) || time >= from) break;
        sk_buffer_append_slice(out, item);
        sk_buffer_append_byte(out, ',');
    }
    sk_buffer_append_slice(out, number);
    sk_buffer_printf(out, "@%" PRId64, from);
}

// ---- Readings ----

bool sk_calibration_read(sk_slice description, sk_calibration *out)
{
    out->has_range = false;
    out->low = -INFINITY;
    out->high = INFINITY;
    out->offsets.count = out->scales.count = 0;
    if (sk_description_level(description) < SK_LEVEL_6) return false;
    sk_description given = sk_description_of(description);
    out->has_range = parse_range(sk_description_get(&given, SK_FIELD_VALID), &out->low, &out->high);
    if (sk_description_type(&given) == SK_QUANTITY_STATE) return out->has_range; // its numbers stand for words
    (void)parse_dated(sk_description_get(&given, SK_FIELD_OFFSET), &out->offsets);
    (void)parse_dated(sk_description_get(&given, SK_FIELD_SCALE), &out->scales);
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
