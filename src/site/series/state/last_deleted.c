#include "site/series/state/last_deleted.h"

#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/series/state/table.h"
#include "wire/codec.h"

static sk_sample read_sample(sk_reader *reader)
{
    uint64_t time = sk_read_u64(reader);
    return (sk_sample){time, sk_double_of(sk_read_u64(reader))};
}

static uint8_t *put_sample(uint8_t *at, sk_sample sample)
{
    return sk_put_u64(sk_put_u64(at, sample.time), sk_bits_of(sample.value));
}

sk_last_deleted sk_last_deleted_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    if (!sk_series_row_get(keyspace, SK_SERIES_ROW_LAST_DELETED, key, &row)) return (sk_last_deleted){0};
    sk_reader reader = sk_reader_make(row.bytes);
    sk_last_deleted deleted = {.at_ms = row.meta};
    deleted.reading = read_sample(&reader);
    deleted.final = read_sample(&reader);
    deleted.older_time = sk_read_u64(&reader);
    deleted.older_came_ms = sk_read_u64(&reader);
    deleted.is_misdated = sk_read_u8(&reader);
    return deleted;
}

static void store_row(sk_keyspace *keyspace, sk_slice key, sk_last_deleted deleted)
{
    uint8_t bytes[6 * 8 + 1], *end = put_sample(put_sample(bytes, deleted.reading), deleted.final);
    end = sk_put_u64(end, deleted.older_time);
    *sk_put_u64(end, deleted.older_came_ms) = deleted.is_misdated;
    sk_series_row_put(keyspace, SK_SERIES_ROW_LAST_DELETED, key, sk_slice_make(bytes, sizeof bytes), deleted.at_ms);
}

void sk_last_deleted_note(sk_keyspace *keyspace, sk_slice key, const sk_series *series, sk_sample last,
                          uint64_t wall_ms)
{
    bool is_misdated = last.time > wall_ms && sk_is_wrong_date(keyspace, last.time);
    // A forecast that has only lost its end still has its present value.
    if (!is_misdated && series->filled && series->newest.time > wall_ms + SK_SERIES_OLD_MS) return;
    sk_last_deleted deleted = sk_last_deleted_of(keyspace, key);
    if (!deleted.at_ms) deleted = (sk_last_deleted){.reading = last, .is_misdated = is_misdated};
    deleted.at_ms = wall_ms;
    deleted.final = last;
    store_row(keyspace, key, deleted);
}

static bool brings_new_reading(const sk_keyspace *keyspace, const sk_series_event *event, sk_last_deleted deleted)
{
    if (!deleted.is_misdated && event->to >= deleted.reading.time) return true;
    if (event->is_history && event->to <= deleted.reading.time) return false; // an undo
    // What still comes with the wrong date was under way during the step back.
    if (event->from > event->wall_ms + SK_SERIES_OLD_MS && sk_is_wrong_date(keyspace, event->from)) return false;
    // The site's clock may have been set back since the deletion.
    if (event->to + SK_SERIES_OLD_MS >= sk_min(deleted.at_ms, event->wall_ms)) return true;
    uint64_t passed_ms = sk_minus(event->wall_ms, deleted.older_came_ms),
             moved_ms = sk_minus(event->to, deleted.older_time);
    return deleted.older_came_ms && passed_ms >= SK_SERIES_OLD_MS && moved_ms >= passed_ms / 2 &&
           moved_ms <= 2 * passed_ms;
}

void sk_last_deleted_hear(sk_keyspace *keyspace, const sk_series_event *event)
{
    bool writes = event->kind == SK_SERIES_ADDED || event->kind == SK_SERIES_LATE;
    if (event->level < SK_LEVEL_6 || !writes || event->step_ms || !sk_series_table(keyspace)->count) return;
    sk_last_deleted deleted = sk_last_deleted_of(keyspace, event->key);
    if (!deleted.at_ms) return;
    if (brings_new_reading(keyspace, event, deleted)) {
        sk_series_row_remove(keyspace, SK_SERIES_ROW_LAST_DELETED, event->key);
    } else if (!event->is_history && event->wall_ms - deleted.older_came_ms >= SK_SERIES_OLD_MS) {
        deleted.older_time = event->to;
        deleted.older_came_ms = event->wall_ms;
        store_row(keyspace, event->key, deleted);
    }
}

void sk_last_deleted_copy(sk_keyspace *keyspace, sk_slice from, sk_slice to)
{
    sk_last_deleted deleted = sk_last_deleted_of(keyspace, from);
    if (deleted.at_ms) store_row(keyspace, to, deleted);
}

void sk_last_deleted_forget_all(sk_keyspace *keyspace)
{
    for (sk_slice key; sk_series_row_at(keyspace, SK_SERIES_ROW_LAST_DELETED, 0, &key, &(sk_value){0});)
        sk_series_row_remove(keyspace, SK_SERIES_ROW_LAST_DELETED, key);
}
