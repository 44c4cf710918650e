#include "site/series/state/stamps.h"

#include "site/series/state/table.h"

// The number of a STAMP row is the stamp of the last reading. Its bytes are varints: that reading's run and time, and
// then perhaps the run and the stamp of a later run's first message, which was passed over.
typedef struct stamp_row {
    sk_batch_stamp last, repeated;
    uint64_t arrival_ms; // of `last`
} stamp_row;

static stamp_row load_row(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    if (!sk_series_table(keyspace)->count || !sk_series_row_get(keyspace, SK_SERIES_ROW_STAMP, key, &row))
        return (stamp_row){0};
    sk_reader reader = sk_reader_make(row.bytes);
    stamp_row found = {.last = {.time_ms = row.meta, .run = sk_read_varint(&reader)}};
    found.arrival_ms = sk_read_varint(&reader);
    if (!sk_reader_left(&reader)) return found;
    found.repeated.run = sk_read_varint(&reader);
    found.repeated.time_ms = sk_read_varint(&reader);
    return found;
}

static void store_row(sk_series_writer *writer, stamp_row row)
{
    uint8_t bytes[4 * SK_VARINT_SIZE_MAX], *end = sk_put_varint(sk_put_varint(bytes, row.last.run), row.arrival_ms);
    if (row.repeated.run) end = sk_put_varint(sk_put_varint(end, row.repeated.run), row.repeated.time_ms);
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

static bool clock_was_set_back(stamp_row row, sk_batch_stamp stamp, uint64_t arrival_ms)
{
    uint64_t future_ms = arrival_ms + SK_STAMP_AHEAD_MS;
    if (row.last.time_ms > future_ms && stamp.time_ms <= future_ms) return true;
    if (stamp.run <= row.last.run) return false;
    return stamp.forgets || (stamp.run == row.repeated.run && stamp.time_ms != row.repeated.time_ms);
}

bool sk_stamp_admit(sk_series_writer *writer, sk_batch_stamp stamp, sk_sample sample)
{
    const sk_series *series = &writer->series;
    stamp_row row = load_row(writer->keyspace, writer->key);
    sk_batch_stamp last = row.last;
    bool differs = !series->filled || sample.value != series->newest.value, admits;
    // Before a series' first stamp, only the time of its last reading can show a repetition.
    if (!last.time_ms) admits = differs || stamp.time_ms > series->newest.time;
    else if (stamp.time_ms < last.time_ms) admits = clock_was_set_back(row, stamp, sample.time);
    else admits = differs || stamp.time_ms > last.time_ms;
    uint64_t arrival_ms = series->filled && series->newest.time > sample.time ? series->newest.time : sample.time;
    if (admits || !last.time_ms)
        store_row(writer, (stamp_row){.last = {.time_ms = stamp.time_ms, .run = stamp.run ? stamp.run : last.run},
                                      .arrival_ms = arrival_ms});
    else if (stamp.run > last.run && stamp.run > row.repeated.run)
        store_row(writer, (stamp_row){last, stamp, row.arrival_ms});
    return admits;
}

void sk_stamp_forget(sk_keyspace *keyspace, sk_slice key)
{
    if (sk_stamp_of_series(keyspace, key).time_ms) sk_series_row_remove(keyspace, SK_SERIES_ROW_STAMP, key);
}
