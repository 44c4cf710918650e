#include "site/series/state/deleted.h"

#include "base/numbers.h"
#include "site/series/state/describe.h"

static sk_slice field_of(sk_slice stored)
{
    if (!stored.size) return stored;
    sk_description description = sk_description_of(stored);
    return sk_description_get(&description, SK_FIELD_DELETED);
}

void sk_deleted_of(sk_slice description, sk_deleted_periods *out)
{
    (void)sk_deleted_periods_read(field_of(description), out);
}

bool sk_deleted_narrow(const sk_series *series, sk_deleted_period *period)
{
    if (series->filled) period->to = sk_min(period->to, series->newest.time);
    if (period->from > period->to) return false;
    bool may_have_buckets = series->resolutions.size && period->from < series->horizon;
    return may_have_buckets || sk_series_bounds(series, &period->from, &period->to);
}

// What the owner has said was about earlier deletions, so it goes.
static void store(sk_series_writes *writes, const sk_deleted_periods *periods)
{
    sk_buffer stored = {0}, text = {0};
    sk_deleted_periods_write(&text, periods);
    if (!sk_slice_equal(sk_buffer_slice(&text), field_of(writes->writer.series.description))) {
        sk_description_change change = {.has[SK_FIELD_DELETED] = true};
        sk_buffer_set(&stored, writes->writer.series.description);
        sk_description_edit(&stored, SK_AUTHOR_OWNER, &change);
        change.texts[SK_FIELD_DELETED] = sk_buffer_slice(&text);
        sk_description_edit(&stored, SK_AUTHOR_WRITER, &change);
        sk_series_describe(writes, sk_buffer_slice(&stored));
    }
    sk_buffer_deinit(&stored);
    sk_buffer_deinit(&text);
}

void sk_deleted_hear(sk_series_writes *writes, sk_slice text)
{
    const sk_series *series = &writes->writer.series;
    if (!text.size || sk_slice_equal(field_of(series->description), sk_slice_text(SK_DELETED_IGNORE))) return;
    sk_slice key = writes->writer.key;
    sk_series_close(writes); // so that what the command has written so far can be read
    sk_series_open(writes, key);
    sk_deleted_periods told, periods;
    (void)sk_deleted_periods_read(text, &told);
    sk_deleted_of(series->description, &periods);
    for (sk_deleted_period *one = told.list; one < told.list + told.count; one++) {
        if (sk_deleted_narrow(series, one)) sk_deleted_periods_add(&periods, *one);
    }
    writes->keyspace->machine.work += 2 * told.count * SK_CHUNK_SAMPLES_MAX / SK_SERIES_WORK_SAMPLES;
    if (periods.count) store(writes, &periods);
}

void sk_deleted_follow(sk_series_writes *writes, sk_deleted_period period)
{
    sk_deleted_periods before, after = {0};
    sk_deleted_of(writes->writer.series.description, &before);
    if (!before.count || period.from > period.to) return;
    sk_deleted_periods_remove(&before, period);
    for (sk_deleted_period *one = before.list; one < before.list + before.count; one++) {
        if (sk_deleted_narrow(&writes->writer.series, one)) sk_deleted_periods_add(&after, *one);
    }
    store(writes, &after);
}

// Where duplicates are refused, a program corrects a reading by deleting and adding it. Longer periods stay noted.
void sk_deleted_replace(sk_series_writes *writes, uint64_t time)
{
    sk_deleted_periods periods;
    sk_deleted_of(writes->writer.series.description, &periods);
    for (size_t i = 0; i < periods.count; i++) {
        if (periods.list[i].from != time || periods.list[i].to != time) continue;
        sk_deleted_periods_remove(&periods, periods.list[i]);
        store(writes, &periods);
        return;
    }
}
