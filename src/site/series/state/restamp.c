#include "site/series/state/restamp.h"

#include <stdlib.h>
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "redis/part.h"
#include "site/series/state/absences.h"
#include "site/series/state/free_time.h"
#include "site/series/state/index.h"
#include "site/series/state/retention.h"
#include "site/series/state/table.h"
#include "site/series/state/write.h"

// These decide outcomes.
enum {
    AHEAD_MS = 1000,            // a node's stamp may be so far ahead of its entry
    UNDER_WAY_MS = 60 * 1000,   // and so far behind
    LIVE_MS = 60 * 1000,        // between a successor's time and its arrival
    WORK_MAX = 2 * 1000 * 1000, // in samples, of the confirming entry: ten minutes of 3,000 readings a second
    SERIES_WORK = 32,
};

static const uint64_t lead_max_ms =
    (uint64_t)30 * 24 * 60 * 60 * 1000; // a clock that is further ahead is more likely wrong

typedef struct guessed_times {
    sk_window stamped, brought; // sure stamps count as brought
    uint64_t floor;             // later stamps lie at or after it; 0: there are no sure ones
    uint64_t lead_ms;           // Those later stamps get this lead.
    uint64_t came_ms;           // when the newest brought time came, if after all stamps and behind them; else 0
    uint64_t by_null;           // `brought.end` when the last null came
} guessed_times;

static guessed_times times_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    uint64_t numbers[8] = {0};
    if (!sk_series_row_get(keyspace, SK_SERIES_ROW_GUESSED, key, &row)) return (guessed_times){0};
    for (size_t i = 0; i < sk_min(row.bytes.size, sizeof numbers) / 8; i++)
        numbers[i] = sk_get_u64(row.bytes.data + 8 * i);
    return (guessed_times){
        {numbers[0], numbers[1]}, {numbers[2], numbers[3]}, numbers[4], numbers[5], numbers[6], numbers[7]};
}

static void put_times(sk_keyspace *keyspace, sk_slice key, guessed_times times)
{
    uint8_t bytes[8 * 8], *at = sk_put_u64(sk_put_u64(bytes, times.stamped.from), times.stamped.end);
    at = sk_put_u64(sk_put_u64(at, times.brought.from), times.brought.end);
    bool has_order = times.came_ms || times.by_null;
    if (times.floor || has_order) at = sk_put_u64(sk_put_u64(at, times.floor), times.lead_ms);
    if (has_order) at = sk_put_u64(sk_put_u64(at, times.came_ms), times.by_null);
    sk_series_row_put(keyspace, SK_SERIES_ROW_GUESSED, key, sk_slice_make(bytes, (size_t)(at - bytes)), 0);
}

static sk_window unordered_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    bool has_any = sk_series_row_at(keyspace, SK_SERIES_ROW_UNORDERED, 0, &(sk_slice){0}, &row); // allocates nothing
    if (!has_any || !sk_series_row_get(keyspace, SK_SERIES_ROW_UNORDERED, key, &row)) return (sk_window){0};
    sk_reader reader = sk_reader_make(row.bytes);
    return (sk_window){sk_read_u64(&reader), row.meta};
}

static void put_unordered(sk_keyspace *keyspace, sk_slice key, sk_window window)
{
    uint8_t bytes[8];
    sk_put_u64(bytes, window.from);
    sk_series_row_put(keyspace, SK_SERIES_ROW_UNORDERED, key, sk_slice_make(bytes, sizeof bytes), window.end);
}

// A gateway's clock may have been ahead, and the readings to come are in no doubt.
static void end_unordered(sk_keyspace *keyspace, sk_slice key, uint64_t now_ms)
{
    sk_window window = unordered_of(keyspace, key);
    if (window.end > now_ms) put_unordered(keyspace, key, (sk_window){window.from, now_ms});
}

bool sk_restamp_is_unordered(const sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    sk_window window = unordered_of(keyspace, key);
    return window.from <= time && time < window.end;
}

void sk_restamp_copy_unordered(sk_keyspace *keyspace, sk_slice from, sk_slice to)
{
    sk_window window = unordered_of(keyspace, from);
    if (window.end) put_unordered(keyspace, to, window);
}

// Returns the lead of the series' stamps. The first stamp after the floor fixes it.
static uint64_t lead_of(guessed_times times)
{
    return times.stamped.end > times.floor ? times.lead_ms : 0;
}

// Whether the stamp is from before the step. One without a basis has not waited long, so its age shows that. So must
// any stamp's after a leap, which its node took for the true time.
static bool is_overtaken(const sk_outage *latest, uint64_t wall_ms, uint64_t time, enum sk_arrival_basis basis)
{
    if (!latest->moves_readings || time < latest->dark.from_ms) return false;
    if (time > sk_min(wall_ms, latest->now_ms + UNDER_WAY_MS) - (uint64_t)latest->step_ms + AHEAD_MS) return false;
    if (basis && latest->dark.from_ms != latest->dark.to_ms) return basis == SK_ARRIVAL_GUESSED;
    if (wall_ms > latest->now_ms + UNDER_WAY_MS || (latest->step_ms > 0 && time + AHEAD_MS >= latest->now_ms))
        return false;
    int64_t age_ms = (int64_t)wall_ms - (int64_t)time, age_if_guessed_ms = age_ms - latest->step_ms;
    return age_if_guessed_ms < UNDER_WAY_MS && llabs(age_if_guessed_ms) < llabs(age_ms);
}

// A guessed stamp has reached a space that does not guess, so no confirmation will move it.
static bool is_stranded(const sk_outage *latest, uint64_t wall_ms, uint64_t time)
{
    return latest->kind != SK_OUTAGE_GUESSED && time + SK_STEP_MIN_MS < wall_ms;
}

sk_placed sk_restamp_arrival(const sk_outage *latest, const sk_series_writer *writer, uint64_t time,
                             enum sk_arrival_basis basis)
{
    sk_placed placed = {time, .source = SK_TIME_STAMPED};
    if (is_overtaken(latest, writer->wall_ms, time, basis))
        placed.time = sk_min(time + (uint64_t)latest->step_ms, SK_TIME_MAX);
    else if (basis == SK_ARRIVAL_GUESSED && is_stranded(latest, writer->wall_ms, time))
        sk_time_note_unplaced(writer->keyspace, time);
    if (latest->kind != SK_OUTAGE_GUESSED || time < latest->dark.from_ms) return placed;
    if (basis == SK_ARRIVAL_SURE || basis == SK_ARRIVAL_IN_ORDER)
        return (sk_placed){time, SK_TIME_SURE, .has_own_clock = time >= latest->dark.to_ms,
                           .is_in_order = basis == SK_ARRIVAL_IN_ORDER};
    guessed_times times = times_of(writer->keyspace, writer->key);
    if (!times.floor || time > writer->wall_ms + UNDER_WAY_MS) return placed;
    uint64_t missing_ms = sk_minus(times.floor, time + times.lead_ms);
    placed.time = time + times.lead_ms + missing_ms;
    placed.lead_ms = times.lead_ms + (times.stamped.end > times.floor ? 0 : missing_ms);
    placed.has_own_clock = placed.lead_ms > AHEAD_MS;
    return placed;
}

void sk_restamp_note(const sk_series_writer *writer, sk_placed placed)
{
    guessed_times times = times_of(writer->keyspace, writer->key);
    uint64_t time = placed.time, ahead_ms = sk_minus(time, writer->wall_ms + placed.lead_ms);
    // A stamp far beyond a guess is by a clock that is right. After a leap, it is one that was under way when this space
    // followed the clocks back, a moment before it learns of the step.
    bool is_stamped =
        placed.source == SK_TIME_STAMPED && (ahead_ms <= UNDER_WAY_MS || sk_site_time_is_sure(writer->keyspace));
    sk_window *window = is_stamped ? &times.stamped : &times.brought;
    if (is_stamped || time >= window->end)
        times.came_ms = !is_stamped && time < times.stamped.from ? writer->wall_ms : 0;
    if (!window->end || time < window->from) window->from = time;
    if (time >= window->end) window->end = time + 1;
    if (placed.lead_ms) times.lead_ms = placed.lead_ms;
    if (placed.source == SK_TIME_SURE && time >= times.floor && ahead_ms <= lead_max_ms) {
        times.floor = time + 1;
        if (ahead_ms > times.lead_ms) times.lead_ms = ahead_ms;
        if (times.stamped.end && time >= times.stamped.end && !placed.is_in_order)
            put_unordered(writer->keyspace, writer->key, (sk_window){times.stamped.end, times.floor});
    }
    put_times(writer->keyspace, writer->key, times);
}

void sk_restamp_note_unread(sk_keyspace *keyspace, sk_slice key)
{
    guessed_times times = times_of(keyspace, key);
    if (times.by_null == times.brought.end) return;
    times.by_null = times.brought.end;
    put_times(keyspace, key, times);
}

sk_live_reading sk_restamp_successor(const sk_keyspace *keyspace, const sk_series_event *removing)
{
    guessed_times times = times_of(keyspace, removing->key);
    if (removing->step_ms >= 0 || !times.came_ms) return (sk_live_reading){0};
    sk_live_reading last = {times.brought.end - 1, times.came_ms + (uint64_t)removing->step_ms};
    bool is_live = last.time <= last.came_ms + LIVE_MS && last.came_ms <= last.time + LIVE_MS;
    return is_live && last.time > removing->to + (uint64_t)removing->step_ms ? last : (sk_live_reading){0};
}

uint64_t sk_restamp_end_of_unread(const sk_keyspace *keyspace, const sk_series_event *removing)
{
    uint64_t last = sk_restamp_successor(keyspace, removing).time;
    if (!last) return 0;
    sk_window window = {removing->to + (uint64_t)removing->step_ms + 1, last + 1};
    uint64_t by_null = times_of(keyspace, removing->key).by_null;
    if (window.from < by_null) window.from = by_null;
    sk_series_reader reader;
    sk_sample first;
    sk_series_reader_init(&reader, removing->series);
    return sk_series_first_from(&reader, window.from, &first) && first.time < window.end ? first.time : 0;
}

static bool are_mixed(guessed_times times)
{
    return times.brought.from < times.stamped.end && times.stamped.from < times.brought.end;
}

bool sk_restamp_keeps(const sk_keyspace *keyspace, sk_slice key, uint64_t time)
{
    guessed_times times = times_of(keyspace, key);
    if (lead_of(times) > AHEAD_MS && time >= times.floor) return true; // the whole step would take it into the future
    if (!times.brought.end) return false;
    return !times.stamped.end || are_mixed(times) || (times.brought.from <= time && time < times.brought.end);
}

// Returns false if some samples cannot be read.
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

// A reading that was no number may have come at any time of the guess. Among brought samples it stays with those.
static sk_window unread_window(const sk_outage *outage, guessed_times times, uint64_t guess_end)
{
    sk_window window = {sk_min(outage->dark.from_ms + 1, times.stamped.from), guess_end + AHEAD_MS};
    if (window.end < times.stamped.end) window.end = times.stamped.end;
    if (times.brought.from >= times.stamped.end) window.end = sk_min(window.end, times.brought.from);
    else if (times.brought.end > window.from) window.from = times.brought.end;
    return window;
}

// Returns false if the series' readings stay where they are.
static bool move_series(sk_keyspace *keyspace, const sk_outage *outage, sk_slice key, guessed_times times,
                        uint64_t *work)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_window window = times.stamped;
    if (!sk_series_get(&store, key, &series) || sk_keyspace_is_locked(keyspace, key)) return false;
    if (may_have_left(keyspace, outage, key, &series)) return false;
    if (window.from < series.horizon || are_mixed(times)) return false;
    sk_outage rest = *outage;
    rest.step_ms -= (int64_t)lead_of(times);
    if (rest.step_ms <= 0 && rest.step_ms > -SK_STEP_MIN_MS) return true;
    // What the site itself has added behind them, such as the mark of a lost device, goes along.
    uint64_t guess_end = outage->now_ms - (uint64_t)outage->step_ms + 1;
    if (!times.brought.end && guess_end > window.end) window.end = guess_end;
    uint64_t more = SERIES_WORK + sk_series_count(&series, window.from, window.end - 1);
    if (*work + more > WORK_MAX) return false;
    *work += more;
    sk_buffer samples = {0};
    bool is_read = copy_samples(&series, window, &samples);
    if (is_read && samples.size) {
        const sk_sample *all = (const void *)samples.data;
        size_t count = samples.size / sizeof *all;
        sk_series_event removing = {SK_SERIES_REMOVING,     key, &series, all[0].time, all[count - 1].time,
                                    .step_ms = rest.step_ms};
        uint64_t read_ms = sk_restamp_end_of_unread(keyspace, &removing);
        move_samples(keyspace, &rest, key, all, count);
        sk_absence_move_unread(keyspace, key, unread_window(outage, times, guess_end), rest.step_ms, read_ms);
    }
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

// After another power cut the series is still ahead of the guess. False: it needs no row.
static bool keep_lead(sk_keyspace *keyspace, const sk_outage *outage, sk_slice key, guessed_times times)
{
    uint64_t floor = lead_of(times) ? times.stamped.end : times.floor;
    if (outage->kind != SK_OUTAGE_GUESSED || floor <= outage->dark.from_ms) return false;
    put_times(keyspace, key,
              (guessed_times){.brought = {outage->dark.from_ms, floor}, floor, sk_minus(floor, outage->now_ms)});
    return true;
}

static void move_or_note(sk_keyspace *keyspace, const sk_outage *outage, sk_slice key, guessed_times times,
                         uint64_t *work)
{
    if (times.stamped.from < outage->dark.from_ms) times.stamped.from = outage->dark.from_ms; // an earlier leap's
    if (!outage->moves_readings || sk_window_is_empty(times.stamped)) return;
    if (!move_series(keyspace, outage, key, times, work))
        sk_time_note_guessed(keyspace, outage->now_ms,
                             (sk_time_period){sk_min(outage->dark.to_ms, times.stamped.from), times.stamped.end});
    else if (times.floor) sk_series_row_remove(keyspace, SK_SERIES_ROW_UNORDERED, key);
}

void sk_restamp_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_buffer key = {0};
    sk_slice name;
    uint64_t work = 0;
    if (outage->step_ms < 0) sk_absence_step_back_sites(keyspace, outage->now_ms);
    if (sk_outage_keeps_notes(outage)) return;
    uint64_t kept = 0;
    for (sk_value row; sk_series_row_at(keyspace, SK_SERIES_ROW_GUESSED, kept, &name, &row);) {
        guessed_times times = times_of(keyspace, name);
        sk_buffer_set(&key, name);
        if (lead_of(times) && !outage->moves_readings) // they lie beyond the period of the guess
            sk_time_note_guessed(keyspace, outage->now_ms, (sk_time_period){times.stamped.from, times.stamped.end});
        if (outage->kind != SK_OUTAGE_GUESSED) end_unordered(keyspace, sk_buffer_slice(&key), outage->now_ms);
        move_or_note(keyspace, outage, sk_buffer_slice(&key), times, &work); // those who hear of it ask for the row
        sk_series_row_remove(keyspace, SK_SERIES_ROW_GUESSED, sk_buffer_slice(&key));
        kept += keep_lead(keyspace, outage, sk_buffer_slice(&key), times);
    }
    sk_buffer_deinit(&key);
    if (outage->step_ms > -SK_STEP_MIN_MS) return;
    sk_absence_step_back_unread(keyspace, outage->now_ms);
    recover_horizons(keyspace, outage, work);
}
