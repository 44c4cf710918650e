#include "site/series/format/calibration_text.h"

#include <inttypes.h>
#include <math.h>

#include "base/words.h"
#include "resp/number.h"
#include "site/series/format/text.h"

static bool parse_number(sk_slice text, double *out)
{
    return text.size < SK_SAMPLE_TEXT_MAX && sk_sample_parse(text, out);
}

bool sk_calibration_parse_range(sk_slice text, double *low, double *high)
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

bool sk_calibration_parse_dated(sk_slice text, sk_dated_numbers *out)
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
    return sk_calibration_parse_range(text, &(double){0}, &(double){0});
}

bool sk_calibration_is_offset(sk_slice text)
{
    return sk_calibration_parse_dated(text, &(sk_dated_numbers){0});
}

bool sk_calibration_is_scale(sk_slice text)
{
    sk_dated_numbers scales;
    bool is_right = sk_calibration_parse_dated(text, &scales);
    for (size_t i = 0; i < scales.count; i++) is_right &= scales.items[i].number != 0;
    return is_right;
}

void sk_calibration_amend(sk_buffer *out, sk_slice former, sk_slice number, int64_t from)
{
    int64_t time;
    for (sk_slice rest = former, item; sk_text_next(&rest, ',', &item);) {
        if (!parse_item(item, &(double){0}, &time) || time >= from) break;
        sk_buffer_append_slice(out, item);
        sk_buffer_append_byte(out, ',');
    }
    sk_buffer_append_slice(out, number);
    sk_buffer_printf(out, "@%" PRId64, from);
    for (sk_slice item; sk_text_next(&former, ',', &item);) {
        if (!parse_item(item, &(double){0}, &time) || time <= from) continue;
        sk_buffer_append_byte(out, ',');
        sk_buffer_append_slice(out, item);
    }
}
