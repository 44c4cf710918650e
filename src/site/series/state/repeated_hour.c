#include "site/series/state/repeated_hour.h"

#include "base/numbers.h"

// The time from the sample before. 0: there is none.
static uint64_t step_to(sk_series_writer *writer, uint64_t time)
{
    sk_sample before;
    return time && sk_series_writer_last_until(writer, time - 1, &before) ? time - before.time : 0;
}

// A device sends again what was not acknowledged, which is its last few readings. But for one that reports once an hour,
// the same time and value are its next reading.
static bool is_sent_again(sk_series_writer *writer, sk_sample early, uint64_t late, uint64_t last)
{
    sk_sample stored;
    if (!sk_series_writer_last_until(writer, early.time, &stored) || stored.time != early.time ||
        sk_bits_of(stored.value) != sk_bits_of(early.value))
        return false;
    uint64_t length = late - early.time, step = step_to(writer, early.time);
    return last == late || (last - early.time < length / 2 && step && step < length);
}

// Whether the next sample was due at `time`, give or take a quarter of the series' last step.
static bool was_due(sk_series_writer *writer, uint64_t last, uint64_t time)
{
    uint64_t step = step_to(writer, last), gap = time - last;
    return gap >= step - step / 4 && gap <= step + step / 4;
}

uint64_t sk_repeated_hour_choose(sk_series_writer *writer, sk_batch_twin twin, sk_sample sample)
{
    if (sk_twin_is_far_ahead(twin)) {
        sample.time = sk_min(sample.time + (uint64_t)twin.other_ms, SK_TIME_MAX);
        twin = (sk_batch_twin){.other_ms = twin.repeat_ms};
    }
    uint64_t other = sample.time + (uint64_t)twin.other_ms;
    if (other == sample.time || other > SK_TIME_MAX) return sample.time;
    uint64_t early = twin.other_ms < 0 ? other : sample.time, late = twin.other_ms < 0 ? sample.time : other;
    sk_sample last;
    if (!sk_series_writer_last_until(writer, late, &last)) return twin.is_live ? late : early;
    if (last.time < early) return twin.is_live && !was_due(writer, last.time, early) ? late : early;
    return !twin.is_live && is_sent_again(writer, (sk_sample){early, sample.value}, late, last.time) ? early : late;
}
