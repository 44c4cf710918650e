#include "site/series/state/arrival_order.h"

#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/series/state/restamp.h"

// These decide outcomes.
enum {
    NEAR_MS = 2000, // if the newest sample is no further ahead, the reading just goes behind it
    LATE_MS = 1000, // a reading that has been under way for longer keeps its place before newer ones
    SKEW_MS = 5000, // nodes' stamps may be so far ahead of the log's time
};

// Halves the distance of each sample from `from`. They stay a millisecond apart.
static void put_closer(sk_series_writes *writes, const sk_sample *samples, size_t count, uint64_t from)
{
    sk_series_writer *writer = &writes->writer;
    for (const sk_sample *one = samples; one < samples + count; one++) {
        uint64_t time = from + (one->time - from) / 2;
        if (writer->series.stored && time <= writer->series.newest.time) time = writer->series.newest.time + 1;
        // Only retention can refuse it.
        (void)sk_series_writer_put(writer, (sk_sample){time, one->value}, SK_DUPLICATES_LAST);
    }
}

static void open_for_move(sk_series_writes *writes, sk_slice key, uint64_t length_ms, bool were_sent)
{
    sk_series_close(writes);
    sk_series_open(writes, key);
    writes->writer.step_ms = -(int64_t)length_ms;
    writes->writer.has_arrival_times = true;
    writes->writer.were_sent = were_sent;
}

// Moves the newest sample back by `length_ms`. A receiver would count twice what an uplink sent it again.
static void move_back(sk_series_writes *writes, uint64_t length_ms)
{
    const sk_series *series = &writes->writer.series;
    sk_slice key = writes->writer.key;
    uint64_t newest = series->newest.time, from = newest - 2 * length_ms, unsent = UINT64_MAX;
    bool has_arrival_times = writes->writer.has_arrival_times;
    sk_buffer all = {0};
    if (from >= series->horizon && sk_series_count(series, from, newest) <= length_ms &&
        sk_restamp_copy(series, (sk_window){from, newest + 1}, &all) && all.size) {
        const sk_sample *samples = (const sk_sample *)(void *)all.data;
        size_t count = all.size / sizeof *samples;
        open_for_move(writes, key, length_ms, false);
        sk_series_tell(writes->keyspace,
                       &(sk_series_event){.kind = SK_SERIES_ASKING, .key = key, .series = series, .unsent = &unsent});
        size_t sent = sk_samples_find(samples, count, unsent);
        sk_series_delete(writes, samples[0].time, newest);
        open_for_move(writes, key, length_ms, true);
        put_closer(writes, samples, sent, from);
        open_for_move(writes, key, length_ms, false);
        put_closer(writes, samples + sent, count - sent, from);
        sk_series_close(writes);
        sk_series_open(writes, key);
        writes->writer.has_arrival_times = has_arrival_times;
    }
    sk_buffer_deinit(&all);
}

uint64_t sk_arrival_order_keep(sk_series_writes *writes, uint64_t time)
{
    const sk_series *series = &writes->writer.series;
    uint64_t now_ms = writes->wall_ms;
    if (writes->level < SK_LEVEL_6 || !series->filled || time >= series->newest.time) return time;
    sk_time_period repeat = sk_time_repeat(writes->keyspace);
    if (series->newest.time > repeat.to_ms + SKEW_MS || now_ms + SKEW_MS < repeat.from_ms) return time;
    uint64_t lead_ms = sk_minus(series->newest.time, now_ms), step_ms = repeat.to_ms - repeat.from_ms;
    if (lead_ms > NEAR_MS && time + LATE_MS < series->newest.time)
        move_back(writes, lead_ms > step_ms ? lead_ms : step_ms);
    bool is_near = series->newest.time >= time && series->newest.time <= now_ms + SKEW_MS;
    return is_near && time + LATE_MS >= now_ms ? series->newest.time + 1 : time;
}
