#include "site/series/state/wrong_date.h"

#include "base/level.h"
#include "base/numbers.h"
#include "base/wall_apart.h"
#include "redis/keyspace/site_time.h"
#include "site/series/state/table.h"
#include "wire/codec.h"

enum { PRESENT_MS = 60 * 1000 };

typedef struct arrivals {
    uint64_t first, last;
    uint64_t deleted_ms; // when the last one was deleted; then none has come since the step, and `first` is 0
} arrivals;

static arrivals load_row(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    bool has_any = sk_series_row_at(keyspace, SK_SERIES_ROW_BEHIND, 0, &(sk_slice){0}, &row); // allocates nothing
    if (!has_any || !sk_series_row_get(keyspace, SK_SERIES_ROW_BEHIND, key, &row)) return (arrivals){0};
    sk_reader reader = sk_reader_make(row.bytes);
    uint64_t first = sk_read_u64(&reader);
    return (arrivals){first, row.meta, sk_reader_left(&reader) ? sk_read_u64(&reader) : 0};
}

static void store_row(sk_keyspace *keyspace, sk_slice key, arrivals row)
{
    uint8_t bytes[2 * 8], *end = sk_put_u64(bytes, row.first);
    if (row.deleted_ms) end = sk_put_u64(end, row.deleted_ms);
    sk_series_row_put(keyspace, SK_SERIES_ROW_BEHIND, key, sk_slice_make(bytes, (size_t)(end - bytes)), row.last);
}

static bool has_leapt_over(const sk_keyspace *keyspace, uint64_t time, uint64_t newest)
{
    sk_time_period leap;
    return sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_LEAPT, time, &leap) && leap.from_ms <= time &&
           leap.to_ms <= newest + SK_WALL_APART_MS;
}

static void note_late(sk_keyspace *keyspace, const sk_series_event *late)
{
    uint64_t newest = late->series->newest.time, now_ms = late->wall_ms;
    uint64_t time = late->to <= now_ms + PRESENT_MS ? late->to : late->from;
    bool is_history = time + PRESENT_MS < now_ms && !late->has_arrival_times && !late->step_ms;
    if (is_history) return;
    // The leader's clock, or only that of the stamping node, may be back before the step is recorded.
    bool is_recorded = sk_is_wrong_date(keyspace, newest);
    bool is_early = !is_recorded && late->has_arrival_times && !late->step_ms &&
                    (newest > now_ms + SK_WALL_APART_MS || has_leapt_over(keyspace, time, newest));
    if (!is_recorded && !is_early) return;
    arrivals known = load_row(keyspace, late->key);
    uint64_t before = known.last || is_early ? known.last : newest;
    if (time < before && before <= now_ms) return; // it was overtaken
    store_row(keyspace, late->key, (arrivals){known.first ? known.first : late->from, .last = time});
}

static void note_deletion(sk_keyspace *keyspace, const sk_series_event *removing)
{
    uint64_t newest = removing->series->newest.time;
    bool takes_newest = removing->series->filled && removing->from <= newest && newest <= removing->to;
    if (!takes_newest || removing->step_ms || newest <= removing->wall_ms || !sk_is_wrong_date(keyspace, newest))
        return;
    if (load_row(keyspace, removing->key).first) return; // a later reading has come
    sk_series_reader reader;
    sk_sample left;
    sk_series_reader_init(&reader, removing->series);
    bool has_left = removing->from && sk_series_last_until(&reader, removing->from - 1, &left);
    if (has_left && left.value == removing->series->newest.value) return; // a quiet sensor must hold nothing
    store_row(keyspace, removing->key, (arrivals){.last = newest, .deleted_ms = removing->wall_ms});
}

// What still comes with the wrong date was under way during the step, and is older than any present reading.
void sk_wrong_date_hear(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->level < SK_LEVEL_6) return;
    if (event->kind == SK_SERIES_REMOVING) note_deletion(keyspace, event);
    bool is_ahead = event->from > event->wall_ms + PRESENT_MS;
    if (event->kind == SK_SERIES_LATE && !is_ahead) note_late(keyspace, event);
    if (event->kind != SK_SERIES_ADDED) return;
    arrivals known = load_row(keyspace, event->key);
    // An upload may be older than what was deleted. A slow clock passes this time by itself.
    if (event->to + PRESENT_MS < known.deleted_ms) return;
    // After a deletion, a sensor whose own clock is fast is in order again too.
    bool is_in_order = !is_ahead || (known.deleted_ms && !sk_is_wrong_date(keyspace, event->from));
    if (known.last && is_in_order) sk_series_row_remove(keyspace, SK_SERIES_ROW_BEHIND, event->key);
}

void sk_wrong_date_copy(sk_keyspace *keyspace, sk_slice from, sk_slice to)
{
    arrivals known = load_row(keyspace, from);
    if (known.last) store_row(keyspace, to, known);
}

bool sk_wrong_date_last(const sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms,
                        sk_sample *out)
{
    *out = series->newest;
    if (!series->filled || !sk_is_wrong_date(keyspace, out->time)) return false;
    arrivals known = load_row(keyspace, key);
    uint64_t last = known.last;
    if (!last || known.deleted_ms) return true;
    sk_series_reader reader;
    sk_sample found;
    sk_series_reader_init(&reader, series);
    bool is_there = sk_series_last_until(&reader, last, &found) && found.time == last; // or it was moved or deleted
    if (is_there || sk_series_last_until(&reader, wall_ms + PRESENT_MS, &found)) *out = found;
    return true;
}

uint64_t sk_wrong_date_first(const sk_keyspace *keyspace, sk_slice key)
{
    return load_row(keyspace, key).first;
}

uint64_t sk_wrong_date_deleted_ms(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    arrivals known = load_row(keyspace, key);
    return known.last >= series->newest.time ? known.deleted_ms : 0; // an undo is no reading either
}
