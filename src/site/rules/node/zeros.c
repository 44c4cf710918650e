#include "site/rules/node/zeros.h"

#include "base/numbers.h"
#include "promql/meter.h"
#include "site/series/state/meter_terms.h"

enum {
    HOUR_MS = 60 * 60 * 1000,
    LASTING_MS = 2 * HOUR_MS, // longer than a query's note takes, so that the alarm of meters.h comes first
    SEARCH_PAUSE_MS = HOUR_MS / 4,
    SEARCHED_HOURS = 32 * 24,
    SHORTEST_DAY_MS = 23 * HOUR_MS,
    LONGEST_DAY_MS = 25 * HOUR_MS,
    PROBE_MS = 5 * 60 * 1000,
};

bool sk_zeros_are_daily(sk_series_reader *reader, uint64_t read)
{
    sk_sample zero, evening, morning;
    return sk_series_first_from(reader, read + 1, &zero) &&
           sk_series_last_until(reader, sk_minus(zero.time, LONGEST_DAY_MS), &evening) &&
           sk_series_last_until(reader, sk_minus(zero.time, SHORTEST_DAY_MS), &morning) &&
           morning.value < evening.value / 2;
}

static bool is_reading(sk_sample sample)
{
    return sample.value != 0 && !isnan(sample.value);
}

// The last reading before the zeros. These may be millions, so it probes at growing distances, and then bisects.
static bool find_reading(sk_series_reader *reader, uint64_t earliest, uint64_t newest, sk_sample *out)
{
    uint64_t low = newest, high;
    do {
        if (low <= earliest) return false;
        high = low;
        low = sk_rule_later(sk_minus(low, newest - low <= LASTING_MS ? PROBE_MS : newest - low), earliest);
        if (!sk_series_last_until(reader, low, out)) {
            if (!sk_series_first_from(reader, low, out)) return false;
            earliest = low = out->time;
        }
    } while (!is_reading(*out));
    while (low + 1 < high) {
        uint64_t middle = low + (high - low) / 2;
        sk_sample sample;
        if (sk_series_last_until(reader, middle, &sample) && is_reading(sample)) low = middle, *out = sample;
        else high = middle;
    }
    return true;
}

// An open alarm outlasts the reading before its zeros, which may expire or pass out of reach.
static void search(sk_input_zeros *zeros, const sk_series *series, uint64_t newest, bool has_alarm, uint64_t *work)
{
    uint64_t earliest = sk_rule_later(zeros->searched_to, sk_minus(newest, (uint64_t)SEARCHED_HOURS * HOUR_MS));
    sk_series_reader reader;
    sk_sample reading, zero;
    sk_series_reader_init(&reader, series);
    if (find_reading(&reader, earliest, newest, &reading) && sk_series_first_from(&reader, reading.time + 1, &zero)) {
        zeros->read = reading.time;
        zeros->warns_from = sk_zeros_are_daily(&reader, reading.time) ? 0 : zero.time + LASTING_MS;
    } else if (has_alarm && !zeros->searched_to) {
        zeros->read = earliest;
        zeros->warns_from = newest;
    }
    zeros->searched_to = newest;
    *work += reader.work / SK_SERIES_WORK_SAMPLES;
}

bool sk_zeros_are_suspect(sk_input_zeros *zeros, const sk_series *series, sk_sample last, bool has_alarm,
                          uint64_t *work)
{
    uint64_t newest = last.time;
    sk_meter_terms terms;
    sk_meter_terms_read(series->description, &terms);
    if (!terms.is_counter || terms.zeros_restart || !series->filled) return false;
    if (isnan(last.value)) return has_alarm;
    if (newest < zeros->searched_to) *zeros = (sk_input_zeros){0};
    if (newest >= zeros->searched_to + SEARCH_PAUSE_MS) search(zeros, series, newest, has_alarm, work);
    return zeros->warns_from && zeros->warns_from <= zeros->searched_to &&
           sk_meter_next_exchange(&terms, (int64_t)zeros->read) > (int64_t)newest;
}
