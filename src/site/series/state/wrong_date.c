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
} arrivals;

static arrivals load_row(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    bool has_any = sk_series_row_at(keyspace, SK_SERIES_ROW_BEHIND, 0, &(sk_slice){0}, &row); // allocates nothing
    if (!has_any || !sk_series_row_get(keyspace, SK_SERIES_ROW_BEHIND, key, &row)) return (arrivals){0};
    sk_reader reader = sk_reader_make(row.bytes);
    return (arrivals){sk_read_u64(&reader), row.meta};
}

static void store_row(sk_keyspace *keyspace, sk_slice key, arrivals row)
{
    uint8_t bytes[8];
    sk_put_u64(bytes, row.first);
    sk_series_row_put(keyspace, SK_SERIES_ROW_BEHIND, key, sk_slice_make(bytes, sizeof bytes), row.last);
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

// What still comes with the wrong date was under way during the step, and is older than any present reading.
void sk_wrong_date_hear(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->level < SK_LEVEL_6 || event->from > event->wall_ms + PRESENT_MS) return;
    if (event->kind == SK_SERIES_LATE) note_late(keyspace, event);
    if (event->kind == SK_SERIES_ADDED && load_row(keyspace, event->key).last)
        sk_series_row_remove(keyspace, SK_SERIES_ROW_BEHIND, event->key);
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
    uint64_t last = load_row(keyspace, key).last;
    if (!last) return true;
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
