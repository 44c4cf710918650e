#include "site/series/state/series.h"

#include "data/tree_memo.h"
#include "redis/keyspace/data.h"
#include "site/series/state/chunks.h"
#include "site/series/state/record.h"

static bool get_ordered(const sk_series_store *store, sk_slice key, sk_series *out)
{
    sk_value value;
    if (!sk_tree_recall(&store->keys, key, &(sk_tree_guess){0}, &value) || !sk_is_series(&value)) return false;
    sk_series_view(sk_value_branch(&value), out);
    return !sk_expired(value.meta, store->clock_ms);
}

sk_series_store sk_series_store_of(const sk_keyspace *keyspace)
{
    return (sk_series_store){.get = get_ordered,
                             .keys = keyspace->keys,
                             .postings = keyspace->index.postings,
                             .clock_ms = keyspace->clock_ms,
                             .flash = keyspace->flash,
                             .floor = sk_keyspace_floor(keyspace)};
}

void sk_series_store_hold(sk_series_store *store)
{
    store->keys = sk_tree_snapshot(&store->keys);
    store->postings = sk_tree_snapshot(&store->postings);
    store->slices = sk_tree_snapshot(&store->slices);
    sk_flash_hold(store->flash, store->floor);
}

void sk_series_store_release(sk_series_store *store)
{
    sk_tree_drop(&store->keys);
    sk_tree_drop(&store->postings);
    sk_tree_drop(&store->slices);
    sk_flash_release(store->flash, store->floor);
    store->flash = NULL;
}

void sk_series_reader_init(sk_series_reader *reader, const sk_series *series)
{
    reader->series = series;
    reader->work = reader->count = reader->at = 0;
    reader->failures.count = reader->fetched = reader->round = reader->wanted_from = 0;
    reader->wanted_to = SK_TIME_MAX;
}

const char *sk_series_reader_error(const sk_series_reader *reader, char room[SK_FLASH_ERROR_SIZE])
{
    return reader->failures.count ? sk_flash_error(&reader->failures, room) : NULL;
}

static const sk_tree *chunks_of(const sk_series *series)
{
    return &series->branch->tree[SK_SERIES_CHUNKS];
}

// Would loading the block for that time read a run which lies outside the times that the reader wants?
static bool next_is_unwanted(const sk_series_reader *reader, uint64_t time, bool back)
{
    const sk_series *series = reader->series;
    if (back ? !reader->wanted_from || time >= series->sealed_end : reader->wanted_to >= series->sealed_end)
        return false;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_chunks_seek(&cursor, chunks_of(series), time);
    for (sk_value value; sk_chunks_next(&cursor, &key, &value);) {
        sk_chunk_head head = sk_chunks_head(key, &value);
        if (back || head.last >= time)
            return sk_is_stub(&value) && (back ? head.last < reader->wanted_from : head.first > reader->wanted_to);
    }
    return false;
}

// Sets `at` to the first sample that is not before `time`. False: there is no block on that side of it.
static bool seek(sk_series_reader *reader, uint64_t time, bool back)
{
    const sk_sample *block = reader->block;
    if (!reader->count || time < block[0].time || time > block[reader->count - 1].time) {
        const sk_flash *flash = reader->series->branch ? reader->series->branch->flash : NULL;
        uint64_t failures = sk_flash_failure_count(flash);
        bool unwanted = flash && next_is_unwanted(reader, time, back);
        reader->count = unwanted ? 0 : reader->series->load(reader->series, time, back, reader->block, &reader->work);
        if (flash && failures != flash->failures.count) reader->failures = flash->failures;
        reader->work += reader->count + SK_SERIES_WORK_SAMPLES;
        reader->at = 0;
    }
    size_t at = reader->at;
    if (at >= reader->count || block[at].time < time || (at && block[at - 1].time >= time))
        reader->at = sk_samples_find(block, reader->count, time);
    return reader->count > 0;
}

size_t sk_series_read(sk_series_reader *reader, uint64_t from, uint64_t to, const sk_sample **run)
{
    if (from < reader->series->horizon) from = reader->series->horizon;
    if (from > to || from > SK_TIME_MAX || !seek(reader, from, false)) return 0;
    *run = reader->block + reader->at;
    size_t count = reader->count - reader->at;
    if (reader->block[reader->count - 1].time > to) count = sk_samples_find(*run, count, to + 1);
    reader->at += count;
    return count;
}

bool sk_series_first_from(sk_series_reader *reader, uint64_t time, sk_sample *out)
{
    if (time < reader->series->horizon) time = reader->series->horizon;
    if (time > SK_TIME_MAX || !seek(reader, time, false) || reader->at == reader->count) return false;
    *out = reader->block[reader->at];
    return true;
}

bool sk_series_last_until(sk_series_reader *reader, uint64_t time, sk_sample *out)
{
    if (!seek(reader, time, true)) return false;
    size_t after = reader->at + (reader->at < reader->count && reader->block[reader->at].time == time);
    if (!after || reader->block[after - 1].time < reader->series->horizon) return false;
    *out = reader->block[after - 1];
    return true;
}

uint64_t sk_series_count(const sk_series *series, uint64_t from, uint64_t to)
{
    sk_series_reader reader;
    const sk_sample *run;
    uint64_t total = 0;
    sk_series_reader_init(&reader, series);
    for (size_t count; (count = sk_series_read(&reader, from, to, &run));) {
        from = run[count - 1].time + 1;
        total += count + sk_series_skip_chunks(series, &from, to);
    }
    return total;
}

bool sk_series_bounds(const sk_series *series, uint64_t *from, uint64_t *to)
{
    sk_tree_cursor cursor;
    sk_series_reader reader;
    sk_slice key;
    sk_value value;
    sk_chunk_head head = {0};
    sk_sample first, last;
    sk_series_reader_init(&reader, series);
    if (*from < series->horizon) *from = series->horizon;
    if (*from > *to) return false;

    bool found = false;
    sk_chunks_seek(&cursor, chunks_of(series), *from);
    while (!found && sk_chunks_next(&cursor, &key, &value)) found = (head = sk_chunks_head(key, &value)).last >= *from;
    first.time = head.first;
    if ((!found || head.first < *from) && !sk_series_first_from(&reader, *from, &first)) return false;
    if (first.time > *to) return false;

    bool in_tail = series->tail.size && sk_sample_get(series->tail.data).time <= *to;
    found = !in_tail && sk_chunks_seek(&cursor, chunks_of(series), *to) && sk_tree_next(&cursor, &key, &value);
    last.time = found ? sk_chunks_head(key, &value).last : 0;
    if ((!found || last.time > *to) && !sk_series_last_until(&reader, *to, &last)) return false;
    *from = first.time;
    *to = last.time;
    return true;
}

bool sk_series_fetch(sk_series_reader *reader, uint64_t from, uint64_t to, bool back, uint64_t samples)
{
    const sk_branch *series = reader->series->branch;
    sk_flash *flash = series ? series->flash : NULL;
    if (from < reader->series->horizon) from = reader->series->horizon;
    if (!flash || from > to || from >= reader->series->sealed_end) return true;
    // Once for each place: else runs that leave the cache before they are used would be asked for again for ever.
    uint64_t place = (back ? to : from) + 1;
    bool ask = reader->fetched != place;
    reader->fetched = place;
    return !sk_chunks_are_coming(series, from, to < SK_TIME_MAX ? to : SK_TIME_MAX, back, samples, ask) ||
           !flash->ops->pause(flash, &reader->round);
}
