#include "site/series/state/restamp.h"

#include <stdlib.h>
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "redis/part.h"
#include "site/series/state/free_time.h"
#include "site/series/state/index.h"
#include "site/series/state/retention.h"
#include "site/series/state/table.h"
#include "site/series/state/write.h"

// These decide outcomes.
enum {
    AHEAD_MS = 1000,            // a node's stamp may be so far ahead of its entry
    UNDER_WAY_MS = 60 * 1000,   // and so far behind
    WORK_MAX = 2 * 1000 * 1000, // in samples, of the confirming entry: ten minutes of 3,000 readings a second
    SERIES_WORK = 32,
};

typedef struct guessed_times {
    sk_window stamped, brought;
} guessed_times;

static guessed_times times_in(sk_slice bytes)
{
    if (bytes.size != 4 * 8) return (guessed_times){0};
    return (guessed_times){{sk_get_u64(bytes.data), sk_get_u64(bytes.data + 8)},
                           {sk_get_u64(bytes.data + 16), sk_get_u64(bytes.data + 24)}};
}

uint64_t sk_restamp_arrival(const sk_outage *latest, const sk_series_writer *writer, uint64_t time)
{
    if (!latest->moves_readings || writer->wall_ms > latest->now_ms + UNDER_WAY_MS) return time;
    if (time < latest->dark.from_ms || time > writer->wall_ms - (uint64_t)latest->step_ms + AHEAD_MS) return time;
    if (latest->step_ms > 0 && time + AHEAD_MS >= latest->now_ms) return time;
    int64_t age_ms = (int64_t)writer->wall_ms - (int64_t)time, age_if_guessed_ms = age_ms - latest->step_ms;
    bool is_guessed = age_if_guessed_ms < UNDER_WAY_MS && llabs(age_if_guessed_ms) < llabs(age_ms);
    return is_guessed ? sk_min(time + (uint64_t)latest->step_ms, SK_TIME_MAX) : time;
}

void sk_restamp_note(const sk_series_writer *writer, uint64_t time, bool is_stamped)
{
    sk_value row = {0};
    (void)sk_series_row_get(writer->keyspace, SK_SERIES_ROW_GUESSED, writer->key, &row);
    guessed_times times = times_in(row.bytes);
    // A stamp far beyond a guess is by a clock that is right. After a leap, it is one that was under way when this space
    // followed the clocks back, a moment before it learns of the step.
    is_stamped &= time <= writer->wall_ms + UNDER_WAY_MS || sk_site_time_is_sure(writer->keyspace);
    sk_window *window = is_stamped ? &times.stamped : &times.brought;
    if (!window->end || time < window->from) window->from = time;
    if (time >= window->end) window->end = time + 1;
    uint8_t bytes[4 * 8], *at = sk_put_u64(sk_put_u64(bytes, times.stamped.from), times.stamped.end);
    (void)sk_put_u64(sk_put_u64(at, times.brought.from), times.brought.end);
    sk_series_row_put(writer->keyspace, SK_SERIES_ROW_GUESSED, writer->key, sk_slice_make(bytes, sizeof bytes), 0);
}

static bool are_mixed(guessed_times times)
{
    return times.brought.from < times.stamped.end && times.stamped.from < times.brought.end;
}

bool sk_restamp_keeps(const sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    sk_value row = {0};
    (void)sk_series_row_get(keyspace, SK_SERIES_ROW_GUESSED, key, &row);
    guessed_times times = times_in(row.bytes);
    if (!times.brought.end) return false;
    return !times.stamped.end || are_mixed(times) || (times.brought.from <= time && time < times.brought.end);
}

// False: some cannot be read.
static bool copy_samples(const sk_series *series, sk_window window, sk_buffer *out)
{
    sk_series_reader reader;
    char room[SK_FLASH_ERROR_SIZE];
    const sk_sample *run;
    sk_series_reader_init(&reader, series);
    for (size_t count; window.from < window.end && (count = sk_series_read(&reader, window.from, window.end - 1, &run));
         window.from = run[count - 1].time + 1)
        sk_buffer_append(out, run, count * sizeof *run);
    return !sk_series_reader_error(&reader, room);
}

static sk_command_context context_of(const sk_keyspace *keyspace, const sk_outage *outage)
{
    return (sk_command_context){.level = SK_LEVEL_6,
                                .wall_offset_ms = (int64_t)outage->now_ms - (int64_t)keyspace->clock_ms};
}

// Deleting and adding keep buckets and downsampling rules right. Those who listen see from `step_ms` that it is a move.
static void move_samples(sk_keyspace *keyspace, const sk_outage *outage, sk_slice key, const sk_sample *samples,
                         size_t count)
{
    sk_command_context context = context_of(keyspace, outage);
    sk_free_times free_times = {.timing.step_ms = 1};
    sk_series_writes writes;
    sk_series_begin(&writes, keyspace, &context);
    sk_series_open(&writes, key);
    writes.writer.step_ms = outage->step_ms;
    sk_series_delete(&writes, samples[0].time, samples[count - 1].time);
    sk_series_open(&writes, key);
    writes.writer.step_ms = outage->step_ms;
    writes.writer.has_arrival_times = true;
    for (const sk_sample *one = samples; one < samples + count; one++) {
        uint64_t time = sk_min(one->time + (uint64_t)outage->step_ms, SK_TIME_MAX);
        // Only retention can refuse it.
        (void)sk_series_writer_put(&writes.writer,
                                   (sk_sample){sk_free_time(&free_times, &writes.writer, time), one->value},
                                   SK_DUPLICATES_LAST);
    }
    sk_series_close(&writes);
}

// Uplinks wait for a guess, but not after a leap. Their receivers would get the same readings again, under other times.
static bool may_have_left(const sk_keyspace *keyspace, const sk_outage *outage, sk_slice key, const sk_series *series)
{
    if (outage->dark.from_ms != outage->dark.to_ms) return false;
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
        const sk_series_hooks *hooks = part->hooks[SK_PART_series];
        if (hooks->forwards && hooks->forwards(keyspace, key, series)) return true;
    }
    return false;
}

// False: its readings stay where they are.
static bool move_series(sk_keyspace *keyspace, const sk_outage *outage, sk_slice key, guessed_times times,
                        uint64_t *work)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_window window = times.stamped;
    if (!sk_series_get(&store, key, &series) || sk_keyspace_is_locked(keyspace, key)) return false;
    if (may_have_left(keyspace, outage, key, &series)) return false;
    if (window.from < series.horizon || are_mixed(times)) return false;
    // What the site itself has added behind them, such as the mark of a lost device, goes along.
    uint64_t guess_end = outage->now_ms - (uint64_t)outage->step_ms + 1;
    if (!times.brought.end && guess_end > window.end) window.end = guess_end;
    uint64_t more = SERIES_WORK + sk_series_count(&series, window.from, window.end - 1);
    if (*work + more > WORK_MAX) return false;
    *work += more;
    sk_buffer samples = {0};
    bool is_read = copy_samples(&series, window, &samples);
    if (is_read && samples.size)
        move_samples(keyspace, outage, key, (const sk_sample *)(void *)samples.data, samples.size / sizeof(sk_sample));
    sk_buffer_deinit(&samples);
    return is_read;
}

// A date that was ahead has hidden samples (retention.h), and their sensor may never write again. A series that this
// passes over recovers with its next write.
static void recover_horizons(sk_keyspace *keyspace, const sk_outage *outage, uint64_t work)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_search search;
    sk_buffer keys = {0};
    sk_filter all;
    all.count = 0;
    sk_series_search_begin(&search, &store, &all, NULL);
    for (; work < WORK_MAX && sk_series_search_next(&search); work++) {
        if (!search.matches || !sk_retention_recover(&search.series, outage->now_ms)) continue;
        sk_write_sized(&keys, search.key);
        work += SERIES_WORK;
    }
    sk_command_context context = context_of(keyspace, outage);
    sk_series_writes writes;
    sk_series_begin(&writes, keyspace, &context);
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&keys)); sk_reader_left(&reader);) {
        sk_slice key = sk_read_sized(&reader);
        if (!sk_keyspace_is_locked(keyspace, key) && sk_series_open(&writes, key) == SK_FOUND) writes.altered = true;
        sk_series_close(&writes);
    }
    sk_buffer_deinit(&keys);
}

void sk_restamp_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_buffer key = {0};
    sk_slice name;
    uint64_t work = 0;
    if (sk_outage_keeps_notes(outage)) return;
    for (sk_value row; sk_series_row_at(keyspace, SK_SERIES_ROW_GUESSED, 0, &name, &row);) {
        guessed_times times = times_in(row.bytes);
        if (times.stamped.from < outage->dark.from_ms) times.stamped.from = outage->dark.from_ms; // an earlier leap's
        sk_buffer_set(&key, name);
        sk_series_row_remove(keyspace, SK_SERIES_ROW_GUESSED, name);
        if (!outage->moves_readings || sk_window_is_empty(times.stamped)) continue;
        if (!move_series(keyspace, outage, sk_buffer_slice(&key), times, &work))
            sk_time_note_guessed(keyspace, outage,
                                 (sk_time_period){sk_min(outage->dark.to_ms, times.stamped.from), times.stamped.end});
    }
    sk_buffer_deinit(&key);
    if (outage->step_ms <= -SK_STEP_MIN_MS) recover_horizons(keyspace, outage, work);
}
