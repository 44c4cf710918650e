#include "site/series/state/stamps.h"

#include "site/series/state/table.h"

// The number of a STAMP row is the stamp, and its bytes are the run in a varint.
sk_batch_stamp sk_stamp_of_series(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    if (!sk_series_table(keyspace)->count || !sk_series_row_get(keyspace, SK_SERIES_ROW_STAMP, key, &row))
        return (sk_batch_stamp){0};
    sk_reader reader = sk_reader_make(row.bytes);
    return (sk_batch_stamp){.time_ms = row.meta, .run = sk_read_varint(&reader)};
}

static void remember(sk_series_writer *writer, uint64_t time_ms, uint64_t run)
{
    uint8_t bytes[SK_VARINT_SIZE_MAX];
    sk_series_row_put(writer->keyspace, SK_SERIES_ROW_STAMP, writer->key,
                      sk_slice_make(bytes, (size_t)(sk_put_varint(bytes, run) - bytes)), time_ms);
}

static bool clock_was_set_back(sk_batch_stamp last, sk_batch_stamp stamp, uint64_t arrival_ms)
{
    uint64_t future_ms = arrival_ms + SK_STAMP_AHEAD_MS;
    return (last.time_ms > future_ms && stamp.time_ms <= future_ms) || (stamp.forgets && stamp.run > last.run);
}

bool sk_stamp_admit(sk_series_writer *writer, sk_batch_stamp stamp, sk_sample sample)
{
    const sk_series *series = &writer->series;
    sk_batch_stamp last = sk_stamp_of_series(writer->keyspace, writer->key);
    bool differs = !series->filled || sample.value != series->newest.value, admits;
    // Before a series' first stamp, only the time of its last reading can show a repetition.
    if (!last.time_ms) admits = differs || stamp.time_ms > series->newest.time;
    else if (stamp.time_ms < last.time_ms) admits = clock_was_set_back(last, stamp, sample.time);
    else admits = differs || stamp.time_ms > last.time_ms;
    if (admits || !last.time_ms) remember(writer, stamp.time_ms, stamp.run ? stamp.run : last.run);
    return admits;
}

void sk_stamp_forget(sk_keyspace *keyspace, sk_slice key)
{
    if (sk_stamp_of_series(keyspace, key).time_ms) sk_series_row_remove(keyspace, SK_SERIES_ROW_STAMP, key);
}
