#include "site/rules/state/falls.h"

#include "base/numbers.h"
#include "site/series/format/description.h"
#include "site/series/format/meter_fields.h"

enum {
    MINUTE_MS = 60 * 1000,
    HOUR_MS = 60 * MINUTE_MS,
    REST_MS = 15 * MINUTE_MS, // a daily counter that has stood so long is not in the middle of its count
    RISING_READINGS = 16,     // that never fall tell a meter from a load that is switched off
    STRIDE_PARTS = 4,         // of the way so far
};

typedef struct meter_fall {
    sk_sample before, after;
} meter_fall;

static bool is_low_at(sk_series_reader *reader, uint64_t time, double low, sk_sample *out)
{
    return sk_series_last_until(reader, time, out) && out->value >= 0 && out->value <= low;
}

// The step since which the readings have been `low` at most. False: the last is not, or all have been.
static bool find_fall(sk_series_reader *reader, uint64_t until, double low, meter_fall *out)
{
    sk_sample sample;
    if (!is_low_at(reader, until, low, &out->after)) return false;
    uint64_t last = out->after.time, high;
    for (;; out->after = sample) {
        if (!out->after.time) return false;
        high = sk_minus(out->after.time, (last - out->after.time) / STRIDE_PARTS + MINUTE_MS);
        if (!is_low_at(reader, high, low, &sample)) break;
    }
    while (sk_series_last_until(reader, out->after.time - 1, &out->before)) {
        if (!is_low_at(reader, out->before.time, low, &sample)) return out->before.value > low;
        uint64_t middle = high + (out->before.time - high + 1) / 2;
        out->after = out->before;
        if (is_low_at(reader, middle, low, &sample)) out->after = sample;
        else high = middle;
        if (!out->after.time) break;
    }
    return false;
}

static bool has_only_risen(sk_series_reader *reader, sk_sample last)
{
    sk_sample later = last, earlier;
    for (size_t i = 0; i < RISING_READINGS && later.time && sk_series_last_until(reader, later.time - 1, &earlier);
         i++) {
        if (!(earlier.value > 0 && earlier.value <= later.value)) return false;
        later = earlier;
    }
    return later.value < last.value;
}

// The day before may have had 23 hours.
static bool is_daily(sk_series_reader *reader, const meter_fall *fall)
{
    sk_sample early;
    double half = fall->before.value / 2;
    return is_low_at(reader, sk_minus(fall->after.time, 23 * (uint64_t)HOUR_MS), half, &early) ||
           (sk_series_first_from(reader, sk_minus(fall->after.time, 24 * (uint64_t)HOUR_MS), &early) &&
            early.value <= half);
}

static bool are_zeros_declared(const sk_series *stored, const meter_fall *fall)
{
    sk_description description = sk_description_of(stored->description);
    sk_meter_terms terms = {0};
    (void)sk_meter_falls_read(description.given[SK_FIELD_FALLS][SK_AUTHOR_OWNER], &terms);
    (void)sk_meter_exchanges_read(sk_description_get(&description, SK_FIELD_EXCHANGES), &terms);
    return terms.falls == SK_FALLS_RESTART ||
           (terms.exchange_count && terms.exchanges[terms.exchange_count - 1].time > (int64_t)fall->before.time);
}

uint64_t sk_meter_stopped_at_zero(const sk_series *stored, uint64_t until, bool is_meter)
{
    sk_series_reader reader;
    meter_fall fall;
    sk_sample earlier;
    sk_series_reader_init(&reader, stored);
    if (!find_fall(&reader, until, 0, &fall) || are_zeros_declared(stored, &fall)) return 0;
    bool has_rested = sk_series_last_until(&reader, sk_minus(fall.after.time, REST_MS), &earlier) &&
                      earlier.value == fall.before.value;
    if (has_rested && is_daily(&reader, &fall)) return 0;
    sk_description description = sk_description_of(stored->description);
    is_meter |= sk_description_type(&description) == SK_QUANTITY_COUNTER;
    return (is_meter && !has_rested) || has_only_risen(&reader, fall.before) ? fall.before.time : 0;
}

uint64_t sk_meter_restarted_at(const sk_series *stored, uint64_t from, uint64_t until)
{
    sk_series_reader reader;
    meter_fall fall;
    sk_sample edge;
    sk_series_reader_init(&reader, stored);
    bool has_fallen = sk_series_last_until(&reader, from, &edge) && edge.value > 0 &&
                      find_fall(&reader, until, edge.value / 2, &fall);
    return has_fallen && has_only_risen(&reader, fall.before) ? fall.after.time : 0;
}

bool sk_meter_rests_for_night(const sk_series *stored, uint64_t until)
{
    sk_series_reader reader;
    meter_fall fall;
    sk_series_reader_init(&reader, stored);
    return find_fall(&reader, until, 0, &fall) && is_daily(&reader, &fall);
}
