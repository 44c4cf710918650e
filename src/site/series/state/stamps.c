#include "site/series/state/stamps.h"

#include "site/series/state/table.h"

// The number of a STAMP row is the stamp of the last reading. Its bytes are varints: that reading's run and time, then
// the run and the stamp of a later run's first message, which was passed over, `renewed_ms` and the flags. Zeros at
// the end are left out.
typedef struct stamp_row {
    sk_batch_stamp last, repeated;
    uint64_t arrival_ms; // of `last`
    uint64_t renewed_ms;
    uint64_t flags;
} stamp_row;

enum { IS_ON = 1, HAS_GAP = 2 }; // `last` has reported a danger; since then its value has been unknown for a time

static stamp_row load_row(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    if (!sk_series_table(keyspace)->count || !sk_series_row_get(keyspace, SK_SERIES_ROW_STAMP, key, &row))
        return (stamp_row){0};
    sk_reader reader = sk_reader_make(row.bytes);
    stamp_row found = {.last = {.time_ms = row.meta, .run = sk_read_varint(&reader)}};
    if (sk_reader_left(&reader)) found.arrival_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.repeated.run = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.repeated.time_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.renewed_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.flags = sk_read_varint(&reader);
    return found;
}

static void store_row(sk_keyspace *keyspace, sk_slice key, stamp_row row)
{
    const uint64_t numbers[] = {row.last.run,         row.arrival_ms, row.repeated.run,
                                row.repeated.time_ms, row.renewed_ms, row.flags};
    size_t count = sizeof numbers / sizeof *numbers;
    uint8_t bytes[sizeof numbers / sizeof *numbers * SK_VARINT_SIZE_MAX], *end = bytes;
    while (count > 1 && !numbers[count - 1]) count--;
    for (size_t i = 0; i < count; i++) end = sk_put_varint(end, numbers[i]);
    sk_series_row_put(keyspace, SK_SERIES_ROW_STAMP, key, sk_slice_make(bytes, (size_t)(end - bytes)),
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

bool sk_stamp_held_at(const sk_keyspace *keyspace, uint64_t index, sk_slice *key)
{
    return sk_series_row_at(keyspace, SK_SERIES_ROW_DOUBTED, index, key, &(sk_value){0});
}

static bool is_held(const sk_keyspace *keyspace, sk_slice key)
{
    return sk_series_row_get(keyspace, SK_SERIES_ROW_DOUBTED, key, &(sk_value){0});
}

static bool is_first_of_run(stamp_row row, sk_batch_stamp stamp)
{
    return stamp.run > row.last.run && stamp.run > row.repeated.run;
}

// D2. A message of an unknown run may be that run's first.
static bool may_be_saved(stamp_row row, sk_batch_stamp stamp)
{
    if (!stamp.run) return !stamp.forgets;
    return is_first_of_run(row, stamp) && (!stamp.forgets || stamp.time_ms <= row.last.time_ms);
}

// A later run has heard the device, by a clock that is behind.
static bool is_heard_anew(stamp_row row, sk_batch_stamp stamp)
{
    return stamp.run > row.last.run &&
           (stamp.forgets || (stamp.run == row.repeated.run && stamp.time_ms != row.repeated.time_ms));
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

// D3. `run` is the gateway's present one.
static bool may_have_missed_end(stamp_row row, uint64_t run, bool has_hold)
{
    return has_hold || (row.flags & HAS_GAP) || run > row.last.run;
}

bool sk_stamp_admit(sk_series_writer *writer, sk_batch_stamp stamp, sk_sample sample)
{
    sk_keyspace *keyspace = writer->keyspace;
    const sk_series *series = &writer->series;
    bool is_danger = stamp.is_danger, was_on = series->filled && series->newest.value != 0;
    stamp_row row = load_row(keyspace, writer->key);
    bool is_on = is_danger && sample.value != 0, was_held = is_danger && is_held(keyspace, writer->key);
    if (is_danger && was_on && !is_on && (was_held || may_be_saved(row, stamp))) {
        if (!was_held) sk_series_row_put(keyspace, SK_SERIES_ROW_DOUBTED, writer->key, (sk_slice){0}, 0);
        return false;
    }
    if (was_held) sk_series_row_remove(keyspace, SK_SERIES_ROW_DOUBTED, writer->key);
    bool repeats = is_on && (row.flags & IS_ON) && stamp.time_ms == row.last.time_ms;
    bool was_cleared = series->filled && !was_on && series->newest.time > row.arrival_ms;
    // What was under way in an outage comes again before the gateway's "online", and may be of any run.
    bool may_be_new = may_have_missed_end(row, stamp.run, was_held) || (!stamp.run && row.last.run);
    bool begins = is_on && (!was_on || was_held || (!repeats && (row.flags & HAS_GAP)));
    bool admits = !(repeats && was_cleared) && (begins || is_reading(series, row, stamp, sample));
    if (admits || !row.last.time_ms) {
        stamp_row next = {.last = {.time_ms = stamp.time_ms, .run = stamp.run ? stamp.run : row.last.run},
                          .flags = is_on ? IS_ON : 0};
        next.arrival_ms = series->filled && series->newest.time > sample.time ? series->newest.time : sample.time;
        if (admits && was_on && is_on) next.renewed_ms = may_be_new ? sample.time : row.renewed_ms;
        store_row(keyspace, writer->key, next);
    } else if (repeats && stamp.forgets && stamp.run > row.last.run) {
        row.last.run = stamp.run; // it has been running all the while, and has heard no end
        store_row(keyspace, writer->key, row);
    } else if (is_first_of_run(row, stamp)) {
        row.repeated = stamp;
        store_row(keyspace, writer->key, row);
    }
    if (!admits && is_danger && !is_on) sk_stamp_note_gap(keyspace, writer->key); // its clock may have been set back
    return admits;
}

void sk_stamp_note_gap(sk_keyspace *keyspace, sk_slice key)
{
    stamp_row row = load_row(keyspace, key);
    if (row.flags != IS_ON) return;
    row.flags |= HAS_GAP;
    store_row(keyspace, key, row);
}

// What the gateway has said in its present run is no longer in doubt, even if it may be a saved state.
bool sk_stamp_is_doubted(const sk_keyspace *keyspace, sk_slice key, uint64_t run)
{
    stamp_row row = load_row(keyspace, key);
    return may_have_missed_end(row, row.last.time_ms && run > row.repeated.run ? run : 0, is_held(keyspace, key));
}

void sk_stamp_forget(sk_keyspace *keyspace, sk_slice key)
{
    static const enum sk_series_row_kind kinds[] = {SK_SERIES_ROW_STAMP, SK_SERIES_ROW_DOUBTED};
    for (size_t i = 0; sk_series_table(keyspace)->count && i < sizeof kinds / sizeof *kinds; i++) {
        if (sk_series_row_get(keyspace, kinds[i], key, &(sk_value){0})) sk_series_row_remove(keyspace, kinds[i], key);
    }
}
