#include "site/series/state/stamps.h"

#include "site/series/state/table.h"

// The number of a STAMP row is the stamp of the last reading. Its bytes are varints: that reading's run and time, then
// the run and the stamp of a later run's first message, which was passed over, `is_held` and `renewed_ms`. Zeros at
// the end are left out.
typedef struct stamp_row {
    sk_batch_stamp last, repeated;
    uint64_t arrival_ms; // of `last`
    bool is_held;
    uint64_t renewed_ms;
} stamp_row;

static stamp_row read_row(sk_value row)
{
    sk_reader reader = sk_reader_make(row.bytes);
    stamp_row found = {.last = {.time_ms = row.meta, .run = sk_read_varint(&reader)}};
    if (sk_reader_left(&reader)) found.arrival_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.repeated.run = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.repeated.time_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.is_held = sk_read_varint(&reader) != 0;
    if (sk_reader_left(&reader)) found.renewed_ms = sk_read_varint(&reader);
    return found;
}

static stamp_row load_row(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    bool exists = sk_series_table(keyspace)->count && sk_series_row_get(keyspace, SK_SERIES_ROW_STAMP, key, &row);
    return exists ? read_row(row) : (stamp_row){0};
}

static void store_row(sk_series_writer *writer, stamp_row row)
{
    const uint64_t numbers[] = {row.last.run,         row.arrival_ms, row.repeated.run,
                                row.repeated.time_ms, row.is_held,    row.renewed_ms};
    size_t count = sizeof numbers / sizeof *numbers;
    uint8_t bytes[sizeof numbers / sizeof *numbers * SK_VARINT_SIZE_MAX], *end = bytes;
    while (count > 1 && !numbers[count - 1]) count--;
    for (size_t i = 0; i < count; i++) end = sk_put_varint(end, numbers[i]);
    sk_series_row_put(writer->keyspace, SK_SERIES_ROW_STAMP, writer->key, sk_slice_make(bytes, (size_t)(end - bytes)),
                      row.last.time_ms);
}

sk_batch_stamp sk_stamp_of_series(const sk_keyspace *keyspace, sk_slice key)
{
    return load_row(keyspace, key).last;
}

uint64_t sk_stamp_of_newest(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    stamp_row row = load_row(keyspace, key);
    return series->filled && series->newest.time <= row.arrival_ms ? row.last.time_ms : 0;
}

uint64_t sk_stamp_renewed_ms(const sk_keyspace *keyspace, sk_slice key)
{
    return load_row(keyspace, key).renewed_ms;
}

bool sk_stamp_next_held(const sk_keyspace *keyspace, uint64_t *index, sk_slice *key)
{
    for (sk_value row; sk_series_row_at(keyspace, SK_SERIES_ROW_STAMP, (*index)++, key, &row);) {
        if (read_row(row).is_held) return true;
    }
    return false;
}

// A later run has heard the device, by a clock that is behind.
static bool is_heard_anew(stamp_row row, sk_batch_stamp stamp)
{
    return stamp.run > row.last.run && stamp.time_ms < row.last.time_ms &&
           (stamp.forgets || (stamp.run == row.repeated.run && stamp.time_ms != row.repeated.time_ms));
}

static bool may_be_saved(stamp_row row, sk_batch_stamp stamp)
{
    return stamp.run > row.last.run && stamp.time_ms <= row.last.time_ms && !is_heard_anew(row, stamp);
}

static bool is_reading(const sk_series *series, stamp_row row, sk_batch_stamp stamp, sk_sample sample)
{
    bool differs = !series->filled || sample.value != series->newest.value;
    uint64_t future_ms = sample.time + SK_STAMP_AHEAD_MS;
    // Before a series' first stamp, only the time of its last reading can show a repetition.
    if (!row.last.time_ms) return differs || stamp.time_ms > series->newest.time;
    if (stamp.time_ms >= row.last.time_ms) return differs || stamp.time_ms > row.last.time_ms;
    return is_heard_anew(row, stamp) || (row.last.time_ms > future_ms && stamp.time_ms <= future_ms);
}

bool sk_stamp_admit(sk_series_writer *writer, sk_batch_stamp stamp, sk_sample sample)
{
    const sk_series *series = &writer->series;
    bool is_danger = stamp.run & SK_STAMP_DANGER, was_on = series->filled && series->newest.value != 0;
    bool begins = is_danger && !was_on && sample.value != 0, ends = is_danger && was_on && sample.value == 0;
    stamp.run &= ~SK_STAMP_DANGER;
    stamp_row row = load_row(writer->keyspace, writer->key);
    bool is_held = ends && (row.is_held || may_be_saved(row, stamp));
    bool admits = begins || (!is_held && is_reading(series, row, stamp, sample));
    bool is_first_of_run = stamp.run > row.last.run && stamp.run > row.repeated.run;
    if (admits || !row.last.time_ms) {
        stamp_row next = {.last = {.time_ms = stamp.time_ms, .run = stamp.run ? stamp.run : row.last.run}};
        next.arrival_ms = series->filled && series->newest.time > sample.time ? series->newest.time : sample.time;
        if (was_on && !ends) next.renewed_ms = row.is_held ? sample.time : row.renewed_ms;
        store_row(writer, next);
    } else if (is_first_of_run || is_held != row.is_held) {
        store_row(writer, (stamp_row){row.last, is_first_of_run ? stamp : row.repeated, row.arrival_ms, is_held,
                                      row.renewed_ms});
    }
    return admits;
}

void sk_stamp_forget(sk_keyspace *keyspace, sk_slice key)
{
    if (sk_stamp_of_series(keyspace, key).time_ms) sk_series_row_remove(keyspace, SK_SERIES_ROW_STAMP, key);
}
