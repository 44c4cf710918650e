#include "site/series/format/meter_fields.h"

#include <math.h>

#include "base/text.h"
#include "base/words.h"
#include "resp/number.h"
#include "site/series/format/text.h"

enum { NUMBER_SIZE_MAX = 32 };

static bool read_number(sk_slice text, double *out)
{
    return text.size && text.size <= NUMBER_SIZE_MAX && sk_sample_parse(text, out) && isfinite(*out);
}

bool sk_meter_falls_read(sk_slice text, sk_meter_terms *out)
{
    sk_slice wrap = sk_slice_text("wrap:");
    out->zeros_restart = sk_slice_equal_nocase(text, SK_FALLS_OWNERS_RESTART);
    if (out->zeros_restart || sk_slice_equal_nocase(text, "restart")) out->falls = SK_FALLS_RESTART;
    else if (sk_slice_equal_nocase(text, "net")) out->falls = SK_FALLS_NET;
    else if (sk_text_begins(text, wrap) && read_number(sk_text_after(text, wrap.size), &out->wrap) && out->wrap > 0)
        out->falls = SK_FALLS_WRAP;
    else return false;
    return true;
}

bool sk_meter_most_read(sk_slice text, double *out)
{
    return text.size > 2 && sk_slice_equal_nocase(sk_text_after(text, text.size - 2), "/h") &&
           read_number(sk_slice_make(text.data, text.size - 2), out) && *out > 0;
}

static bool read_exchange(sk_slice text, sk_meter_exchange *out)
{
    sk_slice part;
    *out = (sk_meter_exchange){0, NAN, NAN};
    if (!sk_text_next(&text, ':', &part) || !sk_number_parse(part, &out->time) || out->time < 0) return false;
    if (sk_text_next(&text, ':', &part) && part.size && !read_number(part, &out->old_reading)) return false;
    return !text.size || read_number(text, &out->new_reading);
}

bool sk_meter_exchanges_read(sk_slice text, sk_meter_terms *out)
{
    out->exchange_count = 0;
    for (sk_slice item; text.size && sk_text_next(&text, ',', &item); out->exchange_count++) {
        sk_meter_exchange *next = out->exchanges + out->exchange_count;
        if (out->exchange_count == SK_METER_EXCHANGES_MAX || !read_exchange(item, next)) return false;
        if (out->exchange_count && next[-1].time >= next->time) return false;
    }
    return true;
}

static void append_reading(sk_buffer *text, double reading)
{
    char number[SK_SAMPLE_TEXT_MAX];
    sk_buffer_append_byte(text, ':');
    if (!isnan(reading)) sk_buffer_append(text, number, sk_sample_format(number, reading));
}

void sk_meter_exchange_append(sk_buffer *text, const sk_meter_exchange *exchange)
{
    sk_buffer_printf(text, "%s%lld", text->size ? "," : "", (long long)exchange->time);
    if (!isnan(exchange->old_reading) || !isnan(exchange->new_reading)) append_reading(text, exchange->old_reading);
    if (!isnan(exchange->new_reading)) append_reading(text, exchange->new_reading);
}

bool sk_meter_is_falls(sk_slice text)
{
    return sk_meter_falls_read(text, &(sk_meter_terms){0});
}

bool sk_meter_is_most(sk_slice text)
{
    return sk_meter_most_read(text, &(double){0});
}

bool sk_meter_is_exchanges(sk_slice text)
{
    return sk_meter_exchanges_read(text, &(sk_meter_terms){0});
}
