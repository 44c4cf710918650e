#include "site/series/state/free_time.h"

#include "base/level.h"

typedef struct time_search {
    bool filled;
    uint64_t newest;
    bool (*is_taken)(void *series, uint64_t time);
    void *series;
    bool skips_near; // takes all times up to a near newest sample for taken
    bool bisects;    // when the tries are used up
} time_search;

// `time` is taken. The result is free, and follows a taken one: in all likelihood, the end of this run.
static uint64_t end_of_run(const time_search *in, uint64_t time, uint64_t step)
{
    uint64_t stride = step;
    for (; time + stride <= in->newest && in->is_taken(in->series, time + stride); stride *= 2) time += stride;
    for (stride /= 2; stride >= step; stride /= 2) {
        if (time + stride <= in->newest && in->is_taken(in->series, time + stride)) time += stride;
    }
    return time + step;
}

static uint64_t first_free(sk_free_times *times, const time_search *in, uint64_t time)
{
    uint64_t step = times->timing.step_ms;
    if (!in->filled || time > in->newest || !in->is_taken(in->series, time)) return time;
    uint64_t after_newest = time + ((in->newest - time) / step + 1) * step;
    if (in->skips_near && in->newest - time <= SK_FREE_TIME_NEAR_MS) return after_newest;
    for (size_t tries = 0; tries < SK_FREE_TIME_TRIES && times->tries < SK_FREE_TIME_COMMAND_TRIES; tries++) {
        times->tries++;
        time += step;
        if (time > in->newest || !in->is_taken(in->series, time)) return time;
    }
    return in->bisects ? end_of_run(in, time, step) : after_newest;
}

static uint64_t choose(sk_free_times *times, const time_search *in, uint64_t time)
{
    uint64_t chosen = first_free(times, in, times->next && times->asked == time ? times->next : time);
    if (chosen > SK_TIME_MAX) chosen = time;
    times->asked = time;
    times->next = chosen + times->timing.step_ms;
    return chosen;
}

static bool is_taken_ordered(void *writer, uint64_t time)
{
    return sk_series_writer_get(writer, time, &(sk_sample){0});
}

uint64_t sk_free_time(sk_free_times *times, sk_series_writer *writer, uint64_t time)
{
    if (!times->timing.step_ms) return time;
    time_search in = {writer->series.stored > 0,  writer->series.newest.time, is_taken_ordered, writer,
                      writer->level < SK_LEVEL_5, writer->level >= SK_LEVEL_6};
    return choose(times, &in, time);
}

// ---- Mergeable spaces ----

typedef struct merged {
    const sk_sample *unwritten;
    size_t count;
    uint64_t step;
    sk_series series;
    sk_series_reader reader;
} merged;

static bool first_from(merged *in, uint64_t time, sk_sample *out)
{
    size_t at = sk_samples_find(in->unwritten, in->count, time);
    bool stored = in->series.filled && sk_series_first_from(&in->reader, time, out);
    if (at < in->count && (!stored || in->unwritten[at].time <= out->time)) *out = in->unwritten[at];
    return stored || at < in->count;
}

// Another node's sample takes its whole step, so that a sensor which has changed nodes goes on behind its burst.
static bool is_taken_merged(void *series, uint64_t time)
{
    merged *in = series;
    sk_sample found;
    return first_from(in, time, &found) && found.time - time < in->step;
}

bool sk_free_time_merged(sk_free_times *times, const sk_series_store *store, sk_slice key, const sk_sample *unwritten,
                         size_t count, sk_sample *sample)
{
    if (!times->timing.step_ms) return true;
    merged all = {unwritten, count, .step = times->timing.step_ms};
    if (!sk_series_get(store, key, &all.series)) all.series = (sk_series){0};
    sk_series_reader_init(&all.reader, &all.series);
    time_search in = {all.series.filled || count, all.series.newest.time, is_taken_merged, &all, true, false};
    if (count && unwritten[count - 1].time > in.newest) in.newest = unwritten[count - 1].time;
    sk_sample found;
    if (times->timing.repeatable && first_from(&all, sample->time, &found) && found.time == sample->time &&
        sk_bits_of(found.value) == sk_bits_of(sample->value))
        return false;
    sample->time = choose(times, &in, sample->time);
    return true;
}
