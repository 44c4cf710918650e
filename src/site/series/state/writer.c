#include "site/series/state/writer.h"

#include <math.h>

#include "base/assert.h"
#include "base/level.h"
#include "data/tree_fit.h"
#include "redis/keyspace/collection.h"
#include "site/series/state/absences.h"
#include "site/series/state/chunks.h"
#include "site/series/state/copies.h"
#include "site/series/state/ending.h"
#include "site/series/state/options.h"
#include "site/series/state/retention.h"
#include "site/series/state/index.h"
#include "base/numbers.h"
#include "site/series/format/description.h"
#include "site/series/state/backfill.h"
#include "site/series/state/last_deleted.h"
#include "site/series/state/wrong_date.h"

static sk_tree *chunks_of(const sk_series_writer *writer)
{
    return &writer->branch->tree[SK_SERIES_CHUNKS];
}

static sk_resolutions *resolutions_of(sk_series_writer *writer)
{
    return &writer->downsampled.resolutions;
}

void sk_series_writer_open(sk_series_writer *writer, sk_keyspace *keyspace, sk_slice key, uint64_t wall_ms)
{
    sk_collection_begin(keyspace, key, SK_TYPE_SERIES);
    sk_series_writer_take(writer, keyspace, wall_ms);
}

void sk_series_writer_take(sk_series_writer *writer, sk_keyspace *keyspace, uint64_t wall_ms)
{
    memset(writer, 0, offsetof(sk_series_writer, rules));
    writer->keyspace = keyspace;
    writer->key = keyspace->changing_key;
    writer->wall_ms = wall_ms;
    writer->branch = keyspace->changing;
    writer->history_bytes = sk_history_bytes_of(writer->branch);
    writer->added.kind = SK_SERIES_ADDED;
    writer->late.kind = SK_SERIES_LATE;
    sk_series_view(writer->branch, &writer->series);
    writer->tail_count = sk_series_tail(&writer->series, writer->tail);
    sk_downsampled *downsampled = &writer->downsampled;
    downsampled->keyspace = keyspace;
    downsampled->key = writer->key;
    downsampled->branch = writer->branch;
    downsampled->series = &writer->series;
    sk_resolutions_read(writer->series.resolutions, &downsampled->resolutions);
    writer->front = sk_downsampled_front(&writer->series, &downsampled->resolutions);
    writer->retention_ms = writer->series.settings.retention_ms;
    writer->kept_ms = sk_retention_longest_ms(&writer->series, &downsampled->resolutions);
    if (!writer->series.rules.size) return;
    sk_buffer_append_slice(&writer->rules_read, writer->series.rules);
    for (sk_slice rules = sk_buffer_slice(&writer->rules_read);
         sk_downsampling_next(&rules, &writer->rules[writer->rule_count]);)
        writer->rule_count++;
}

// ---- Chunks ----

static void put_chunk(sk_series_writer *writer, const sk_sample *samples, size_t count)
{
    uint8_t room[8], bytes[SK_CHUNK_SIZE_MAX];
    size_t size = sk_chunk_encode(samples, count, !writer->series.settings.uncompressed, bytes);
    sk_collection_put(writer->branch, SK_SERIES_CHUNKS, sk_time_key(room, samples[0].time),
                      (sk_value){.bytes = sk_slice_make(bytes, size)});
    writer->keyspace->machine.work += 1 + count / 8;
    sk_keyspace_pace(writer->keyspace, 1 + count / 8);
}

static void remove_chunk(sk_series_writer *writer, uint64_t first)
{
    uint8_t room[8];
    bool was = sk_collection_remove(writer->branch, SK_SERIES_CHUNKS, sk_time_key(room, first));
    SK_ASSERT(was);
    writer->keyspace->machine.work++;
    sk_keyspace_pace(writer->keyspace, 1);
}

static void remove_stub(sk_series_writer *writer, sk_slice key, const sk_value *value)
{
    sk_stub stub = sk_stub_of(key, value);
    sk_stub_remove(writer->branch, &stub);
    writer->keyspace->machine.work += stub.extent.count;
    sk_keyspace_pace(writer->keyspace, 1);
}

// Brings the chunks of a stub back into the tree, which ends its cursors. False: they cannot be read.
static bool expand(sk_series_writer *writer, sk_slice key, const sk_value *value)
{
    enum { READ_UNITS = 1000 }; // so that a long write pauses between its reads
    sk_stub stub = sk_stub_of(key, value);
    sk_keyspace_pace(writer->keyspace, READ_UNITS);
    return sk_stub_expand(writer->branch, &stub);
}

static void close_chunk(sk_series_writer *writer)
{
    if (writer->chunk_changed) {
        bool keeps_key = writer->chunk_count && writer->chunk[0].time == writer->chunk_key;
        if (writer->chunk_is_stored && !keeps_key) remove_chunk(writer, writer->chunk_key);
        if (writer->chunk_count) put_chunk(writer, writer->chunk, writer->chunk_count);
    }
    writer->chunk_count = 0;
    writer->chunk_is_stored = writer->chunk_changed = false;
}

static void open_chunk(sk_series_writer *writer, sk_slice bytes)
{
    writer->chunk_count = sk_chunk_decode(bytes, writer->chunk);
    SK_ASSERT(writer->chunk_count);
    writer->chunk_key = writer->chunk[0].time;
    writer->chunk_is_stored = true;
    writer->keyspace->machine.work += writer->chunk_count / SK_SERIES_WORK_SAMPLES;
    sk_keyspace_pace(writer->keyspace, writer->chunk_count / SK_SERIES_WORK_SAMPLES);
}

// Can the open chunk take this time without overlapping another?
static bool chunk_fits(const sk_series_writer *writer, uint64_t time)
{
    if (!writer->chunk_count) return false;
    uint64_t first = writer->chunk[0].time, last = writer->chunk[writer->chunk_count - 1].time;
    if (time >= first && time <= last) return true;
    if (writer->chunk_count == SK_CHUNK_SAMPLES_MAX) return false;
    uint64_t low = time < first ? time : last, high = time < first ? first : time;
    sk_tree_cursor cursor;
    sk_chunks_seek(&cursor, chunks_of(writer), low);
    sk_slice key;
    for (sk_value chunk; sk_chunks_next(&cursor, &key, &chunk);) {
        sk_chunk_head head = sk_chunks_head(key, &chunk);
        if (head.last >= low && !(writer->chunk_is_stored && head.first == writer->chunk_key)) return head.first > high;
    }
    return true;
}

// Between two full chunks a new one begins, so that filling a gap in either direction leaves full chunks.
// False: the time is in a run that cannot be read.
static bool open_chunk_for(sk_series_writer *writer, uint64_t time)
{
    if (chunk_fits(writer, time)) return true;
    close_chunk(writer);
    sk_tree_cursor cursor;
    sk_slice key;
    sk_chunks_seek(&cursor, chunks_of(writer), time);
    for (sk_value chunk; sk_chunks_next(&cursor, &key, &chunk);) {
        sk_chunk_head head = sk_chunks_head(key, &chunk);
        bool inside = head.first <= time && time <= head.last;
        if (sk_is_stub(&chunk)) {
            if (!expand(writer, key, &chunk)) return !inside;
            sk_chunks_seek(&cursor, chunks_of(writer), time);
        } else if (head.count < SK_CHUNK_SAMPLES_MAX || inside) {
            open_chunk(writer, chunk.bytes);
            break;
        } else if (head.first > time) {
            break;
        }
    }
    return true;
}

static void split_chunk(sk_series_writer *writer, uint64_t time)
{
    enum { HALF = SK_CHUNK_SAMPLES_MAX / 2 };
    writer->chunk_count = HALF;
    writer->chunk_changed = true;
    close_chunk(writer); // first: its old key may be that of the upper half
    put_chunk(writer, writer->chunk + HALF, HALF);
    open_chunk_for(writer, time);
}

// Moves the small chunks at the end to the front of the tail, if together they fill a chunk.
static void gather(sk_series_writer *writer)
{
    sk_tree_cursor cursor;
    sk_value chunk;
    size_t count = 0, chunks = 0;
    sk_tree_seek_at(&cursor, chunks_of(writer), sk_chunks_entries(chunks_of(writer)));
    for (sk_slice key; sk_tree_previous(&cursor, &key, &chunk);) {
        if (sk_is_stub(&chunk)) {
            sk_extent run = sk_stub_of(key, &chunk).extent;
            if (run.samples == run.count * SK_CHUNK_SAMPLES_MAX || !expand(writer, key, &chunk)) break;
            sk_tree_seek_at(&cursor, chunks_of(writer), sk_chunks_entries(chunks_of(writer)) - chunks);
            continue;
        }
        size_t more = sk_chunk_peek(chunk.bytes).count;
        if (count + more >= SK_CHUNK_SAMPLES_MAX) break;
        count += more;
        chunks++;
    }
    if (count + writer->tail_count < SK_CHUNK_SAMPLES_MAX) return;
    memmove(writer->tail + count, writer->tail, writer->tail_count * sizeof(sk_sample));
    writer->tail_count += count;
    for (; chunks && sk_tree_at(chunks_of(writer), sk_chunks_entries(chunks_of(writer)) - 1, &(sk_slice){0}, &chunk);
         chunks--) {
        count -= sk_chunk_peek(chunk.bytes).count;
        sk_chunk_decode(chunk.bytes, writer->tail + count);
        remove_chunk(writer, writer->tail[count].time);
    }
}

static void seal(sk_series_writer *writer)
{
    close_chunk(writer);
    gather(writer);
    size_t count = writer->tail_count < SK_CHUNK_SAMPLES_MAX ? writer->tail_count : SK_CHUNK_SAMPLES_MAX;
    put_chunk(writer, writer->tail, count);
    sk_tree_fit_last(chunks_of(writer));
    writer->series.sealed_end = writer->tail[count - 1].time + 1;
    writer->tail_count -= count;
    memmove(writer->tail, writer->tail + count, writer->tail_count * sizeof(sk_sample));
}

// Stores all that the writer holds, so that `series` can be read.
static void flush(sk_series_writer *writer)
{
    close_chunk(writer);
    while (writer->tail_count >= SK_TAIL_MAX) seal(writer);
    sk_series_store_head(writer->branch, &writer->series, writer->tail, writer->tail_count);
}

// ---- Stale buckets ----

static void make_stale(sk_downsampling *rule, uint64_t from, uint64_t to)
{
    sk_window stale = {sk_bucket_of(from, rule->duration, rule->alignment).from,
                       sk_bucket_of(to, rule->duration, rule->alignment).end};
    bool was_stale = rule->stale.from < rule->stale.end;
    if (!was_stale || stale.end > rule->stale.end) rule->stale.end = stale.end;
    if (was_stale && from >= rule->reached) return;
    if (!was_stale || stale.from < rule->stale.from) rule->stale.from = stale.from;
    rule->reached = rule->stale.from;
    rule->part = (sk_aggregate){0};
}

// Samples from `from` to `to` have changed. A weighted average also depends on the samples next to its bucket.
static void note_change(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    for (size_t i = 0; i < writer->rule_count; i++) {
        sk_downsampling *rule = &writer->rules[i];
        sk_sample before = {.time = from}, after = {.time = to};
        if (rule->aggregator == SK_AGGREGATE_TWA) {
            sk_series_reader reader;
            sk_series_reader_init(&reader, &writer->series);
            if (from) sk_series_last_until(&reader, from - 1, &before);
            sk_series_first_from(&reader, to + 1, &after);
        }
        uint64_t open = sk_bucket_of(writer->series.newest.time, rule->duration, rule->alignment).from;
        if (before.time < open) make_stale(rule, before.time, after.time < open ? after.time : open - 1);
    }
}

static void note_newest(sk_series_writer *writer, uint64_t time)
{
    uint64_t before = writer->series.newest.time;
    for (size_t i = 0; writer->series.filled && i < writer->rule_count; i++) {
        sk_downsampling *rule = &writer->rules[i];
        if (time >= sk_bucket_of(before, rule->duration, rule->alignment).end) make_stale(rule, before, before);
    }
}

// ---- Samples ----

static void widen(sk_series_event *event, uint64_t time)
{
    if (!event->count || time < event->from) event->from = time;
    if (!event->count++ || time > event->to) event->to = time;
}

// The horizon as the newest sample, the present and the retention put it.
static uint64_t horizon_of(const sk_series_writer *writer)
{
    return sk_retention_horizon(&writer->series, writer->series.newest.time, writer->wall_ms);
}

bool sk_series_ignores(const sk_series *series, sk_sample sample)
{
    const sk_series_settings *settings = &series->settings;
    if (settings->duplicates != SK_DUPLICATES_LAST || !series->filled || series->source.size) return false;
    return sample.time >= series->newest.time && sample.time - series->newest.time <= settings->ignore_ms &&
           fabs(sample.value - series->newest.value) <= settings->ignore_difference;
}

static const char *resolve(double old, double *value, enum sk_duplicates duplicates)
{
    if (duplicates == SK_DUPLICATES_BLOCK)
        return "ERR TSDB: Error at upsert, update is not supported when DUPLICATE_POLICY is set to BLOCK mode";
    if (duplicates >= SK_DUPLICATES_MIN && !isnan(old) != !isnan(*value))
        return "ERR TSDB: DUPLICATE_POLICY MIN, MAX and SUM cannot combine a number with NaN";
    if (duplicates == SK_DUPLICATES_SUM) *value = sk_settled(old + *value);
    if (duplicates == SK_DUPLICATES_FIRST || (duplicates == SK_DUPLICATES_MIN && old <= *value) ||
        (duplicates == SK_DUPLICATES_MAX && old >= *value))
        *value = old;
    return NULL;
}

static const char *put_late(sk_series_writer *writer, sk_sample sample, enum sk_duplicates duplicates)
{
    bool in_tail = sample.time >= writer->series.sealed_end;
    sk_series_event *late = sample.time < writer->series.horizon ? &writer->hidden : &writer->late;
    if (!in_tail && !open_chunk_for(writer, sample.time))
        return sk_flash_error(&writer->keyspace->flash->failures, writer->keyspace->flash->error);
    sk_sample *samples = in_tail ? writer->tail : writer->chunk;
    size_t *count = in_tail ? &writer->tail_count : &writer->chunk_count;
    size_t at = sk_samples_find(samples, *count, sample.time);
    if (at < *count && samples[at].time == sample.time) {
        const char *error = resolve(samples[at].value, &sample.value, duplicates);
        if (error || sk_bits_of(sample.value) == sk_bits_of(samples[at].value)) return error;
    } else {
        if (*count == SK_CHUNK_SAMPLES_MAX) {
            split_chunk(writer, sample.time);
            at = sk_samples_find(samples, *count, sample.time);
        }
        memmove(samples + at + 1, samples + at, (*count - at) * sizeof *samples);
        ++*count;
        writer->series.stored++;
        if (late == &writer->late && (writer->level >= SK_LEVEL_6 || late->listed < SK_SERIES_LISTED_MAX)) {
            sk_buffer_append(&writer->listed, &sample, sizeof sample);
            late->listed++;
        }
    }
    samples[at] = sample;
    writer->chunk_changed |= !in_tail;
    if (sample.time == writer->series.newest.time) writer->series.newest = sample;
    widen(late, sample.time);
    return NULL;
}

bool sk_series_writer_get(sk_series_writer *writer, uint64_t time, sk_sample *out)
{
    bool in_tail = time >= writer->series.sealed_end;
    if (!in_tail && !open_chunk_for(writer, time)) return false;
    const sk_sample *samples = in_tail ? writer->tail : writer->chunk;
    size_t count = in_tail ? writer->tail_count : writer->chunk_count, at = sk_samples_find(samples, count, time);
    if (at == count || samples[at].time != time) return false;
    *out = samples[at];
    return true;
}

bool sk_series_writer_last_until(sk_series_writer *writer, uint64_t time, sk_sample *out)
{
    sk_series_reader reader;
    flush(writer);
    sk_series_reader_init(&reader, &writer->series);
    return writer->series.filled && sk_series_last_until(&reader, time, out);
}

// A reading is not too old if it is the horizon that a wrong clock has put too late.
static bool takes_reading(sk_series_writer *writer, uint64_t time)
{
    sk_series *series = &writer->series;
    uint64_t retention = series->settings.retention_ms, horizon = time > retention ? time - retention : 0;
    if (!writer->has_arrival_times || !retention) return false;
    flush(writer);
    if (!sk_retention_is_unproven(series, horizon, horizon_of(writer))) return false;
    if (time < series->horizon) series->horizon = horizon;
    return true;
}

static const char *put_raw(sk_series_writer *writer, sk_sample sample, enum sk_duplicates duplicates)
{
    sk_series *series = &writer->series;
    if (writer->tail_count >= SK_CHUNK_SAMPLES_MAX) seal(writer);
    if (series->stored && sample.time <= series->newest.time) return put_late(writer, sample, duplicates);
    note_newest(writer, sample.time);
    bool is_hidden = sample.time < series->horizon;
    writer->added.are_first |= !series->stored && !is_hidden;
    series->newest = writer->tail[writer->tail_count++] = sample;
    series->stored++;
    series->filled = !is_hidden;
    widen(is_hidden ? &writer->hidden : &writer->added, sample.time);
    return NULL;
}

// An import is not too old for a series with buckets: it goes to whatever serves its time.
const char *sk_series_writer_put(sk_series_writer *writer, sk_sample sample, enum sk_duplicates duplicates)
{
    const sk_resolutions *all = resolutions_of(writer);
    SK_ASSERT(sample.time <= SK_TIME_MAX);
    bool is_expired = sample.time < horizon_of(writer) && !takes_reading(writer, sample.time);
    if (is_expired && !(all->count && writer->is_history)) return SK_ERR_TOO_OLD;
    bool is_sealed =
        (sample.time < all->raw_from || all->hole_count) && sk_resolutions_at(all, sample.time).level != SK_LEVEL_RAW;
    const char *error = is_expired && is_sealed ? NULL : put_raw(writer, sample, duplicates);
    if (is_sealed && !error) sk_backfill_add(&writer->backfill, sample, !is_expired);
    return error;
}

size_t sk_series_writer_backfill(sk_series_writer *writer, const char **error)
{
    if (!writer->backfill.size) return 0;
    uint64_t content = writer->branch->content;
    size_t refused = sk_backfill_merge(&writer->downsampled, &writer->backfill, error);
    if (writer->level && content != writer->branch->content)
        sk_copies_overtake(writer->keyspace, writer->key, UINT64_MAX);
    flush(writer);
    return refused;
}

static void tell(sk_series_writer *writer, sk_series_event event)
{
    event.key = writer->key;
    event.series = &writer->series;
    event.wall_ms = writer->wall_ms;
    event.level = writer->level;
    event.is_history = writer->is_history;
    event.has_arrival_times = writer->has_arrival_times;
    event.is_linked = writer->is_linked;
    event.handle = writer->handle;
    event.list = (const void *)writer->listed.data;
    if (event.kind != SK_SERIES_REMOVING) event.step_ms = writer->step_ms;
    if (!sk_series_is_hidden(event.series)) sk_wrong_date_hear(writer->keyspace, &event);
    sk_last_deleted_hear(writer->keyspace, &event);
    if (event.kind != SK_SERIES_REMOVING) sk_absence_end_unread(writer->keyspace, &event);
    sk_absence_note_ahead(writer->keyspace, &event);
    sk_series_tell(writer->keyspace, &event);
}

static size_t cut(sk_sample *samples, size_t *count, uint64_t from, uint64_t to)
{
    size_t first = sk_samples_find(samples, *count, from), end = sk_samples_find(samples, *count, to + 1);
    memmove(samples + first, samples + end, (*count - end) * sizeof *samples);
    *count -= end - first;
    return end - first;
}

// Returns the number of samples that it removed.
static uint64_t cut_chunks(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    uint64_t count = 0;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value chunk;
    for (uint64_t time = to; sk_chunks_seek(&cursor, chunks_of(writer), time) && sk_tree_next(&cursor, &key, &chunk);) {
        sk_chunk_head head = sk_chunks_head(key, &chunk);
        if (head.first >= from && head.last <= to) {
            if (sk_is_stub(&chunk)) remove_stub(writer, key, &chunk);
            else remove_chunk(writer, head.first);
            count += head.count;
        } else if (head.last >= from && sk_is_stub(&chunk)) {
            if (expand(writer, key, &chunk)) continue;
        } else if (head.last >= from) {
            open_chunk(writer, chunk.bytes);
            count += cut(writer->chunk, &writer->chunk_count, from, to);
            writer->chunk_changed = writer->chunk_count < head.count;
            close_chunk(writer);
        }
        if (head.first <= from) break;
        time = head.first - 1;
    }
    return count;
}

// After samples have gone: finds the end of the chunks and the newest sample again.
static void find_end(sk_series_writer *writer)
{
    sk_series *series = &writer->series;
    const sk_tree *chunks = chunks_of(writer);
    sk_slice key;
    sk_value chunk;
    bool has_chunk = sk_tree_at(chunks, sk_chunks_entries(chunks) - 1, &key, &chunk);
    series->sealed_end = has_chunk ? sk_chunks_head(key, &chunk).last + 1 : 0;
    series->newest = writer->tail_count ? writer->tail[writer->tail_count - 1] : (sk_sample){0};
    if (writer->tail_count || !has_chunk) return;
    series->newest = (sk_sample){series->sealed_end - 1, sk_settled(NAN)};
    if (sk_is_stub(&chunk) &&
        !(expand(writer, key, &chunk) && sk_tree_at(chunks, sk_chunks_entries(chunks) - 1, &key, &chunk)))
        return;
    open_chunk(writer, chunk.bytes);
    series->newest = writer->chunk[writer->chunk_count - 1];
}

static uint64_t remove_samples(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    uint64_t count = cut(writer->tail, &writer->tail_count, from, to);
    count += cut_chunks(writer, from, to);
    writer->series.stored -= count;
    find_end(writer);
    flush(writer);
    return count;
}

static uint64_t remove_readings(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    const sk_series *series = &writer->series;
    if (writer->level < SK_LEVEL_6 || writer->step_ms || !series->filled || sk_series_is_hidden(series))
        return remove_samples(writer, from, to);
    sk_sample last;
    (void)sk_wrong_date_last(writer->keyspace, writer->key, series, writer->wall_ms, &last);
    uint64_t count = remove_samples(writer, from, to);
    if (from <= last.time && last.time <= to)
        sk_last_deleted_note(writer->keyspace, writer->key, series, last, writer->wall_ms);
    return count;
}

uint64_t sk_series_writer_delete(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    flush(writer);
    if (from < writer->series.horizon) from = writer->series.horizon;
    if (from > to) return 0;
    tell(writer, (sk_series_event){.kind = SK_SERIES_REMOVING, .from = from, .to = to, .step_ms = writer->step_ms});
    uint64_t count = remove_readings(writer, from, to);
    if (count) note_change(writer, from, to);
    return count;
}

uint64_t sk_series_writer_delete_older(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    sk_window hidden = {from, sk_min(to + 1, writer->series.horizon)};
    sk_window sealed = {from, sk_min(hidden.end, resolutions_of(writer)->raw_from)};
    flush(writer);
    if (!sk_window_is_empty(sealed)) remove_samples(writer, sealed.from, sealed.end - 1); // they only wait to be freed
    uint64_t count = sk_window_is_empty(hidden) ? 0 : remove_samples(writer, hidden.from, hidden.end - 1);
    count += sk_downsampled_delete(&writer->downsampled, (sk_window){from, to + 1});
    sk_downsampled_unseal_future(&writer->downsampled, (sk_window){from, to + 1}, writer->wall_ms);
    return count;
}

uint64_t sk_series_writer_give_up(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    uint64_t visible = from > writer->series.horizon ? from : writer->series.horizon;
    flush(writer);
    if (resolutions_of(writer)->count) sk_downsampled_give_up_samples(&writer->downsampled, (sk_window){from, to + 1});
    if (visible <= to) tell(writer, (sk_series_event){.kind = SK_SERIES_REMOVING, .from = visible, .to = to});
    return remove_readings(writer, from, to);
}

void sk_series_writer_note_return(sk_series_writer *writer, uint64_t from, uint64_t to)
{
    flush(writer);
    if (!sk_series_bounds(&writer->series, &from, &to)) return;
    tell(writer, (sk_series_event){.kind = SK_SERIES_RETURNED, .from = from, .to = to});
    note_change(writer, from, to);
}

void sk_series_writer_set_labels(sk_series_writer *writer, sk_slice labels)
{
    sk_tree *postings = &writer->keyspace->index.postings;
    sk_postings_change_stored(postings, writer->key, writer->branch, false);
    sk_series_put_part(writer->branch, SK_PART_LABELS, labels);
    sk_postings_change_stored(postings, writer->key, writer->branch, true);
    flush(writer);
    tell(writer, (sk_series_event){.kind = SK_SERIES_APPEARED, .to = SK_TIME_MAX});
}

void sk_series_writer_set_description(sk_series_writer *writer, sk_slice description)
{
    writer->keyspace->keeps_journal = false;
    sk_series_put_part(writer->branch, SK_PART_DESCRIPTION, description);
    flush(writer);
}

// ---- Closing ----

// A chunk stays while a bucket that may be calculated again has samples in it. True: more could be freed.
static bool free_chunks(sk_series_writer *writer)
{
    uint64_t kept = sk_retention_kept(&writer->series), needed = kept;
    if (resolutions_of(writer)->count) needed = sk_min(needed, resolutions_of(writer)->raw_from);
    for (size_t i = 0; i < writer->rule_count; i++) {
        const sk_downsampling *rule = &writer->rules[i];
        uint64_t from = sk_bucket_of(kept, rule->duration, rule->alignment).from;
        if (rule->stale.from < rule->stale.end && rule->stale.from < from) from = rule->stale.from;
        if (from < needed) needed = from;
    }
    if (sk_trash_copies(writer->keyspace)->count)
        needed = sk_copies_limit_freeing(writer->keyspace, writer->key, needed);
    sk_extent freed =
        sk_chunks_freeable(writer->branch, needed, writer->keyspace->limits.history_max && !writer->splits_runs);
    if (!freed.count) return false;
    writer->series.stored -= cut_chunks(writer, freed.first, freed.last);
    find_end(writer);
    return freed.count >= SK_FREED_MAX;
}

// No bucket tells for how long each word of a state lasted, so a state keeps its samples for as long as its buckets.
static void keep_states(sk_series_writer *writer)
{
    const sk_resolutions *all = resolutions_of(writer);
    uint64_t *retention_ms = &writer->series.settings.retention_ms;
    if (!writer->series.description.size) return;
    sk_description description = sk_description_of(writer->series.description);
    if (sk_description_type(&description) != SK_QUANTITY_STATE) return;
    for (const sk_resolution *one = all->list; *retention_ms && one < all->list + all->count; one++) {
        if (!one->is_pruned && (!one->retention_ms || one->retention_ms > *retention_ms))
            *retention_ms = one->retention_ms;
    }
}

// True: there is deferred work.
static bool settle_buckets(sk_series_writer *writer)
{
    sk_downsampled *downsampled = &writer->downsampled;
    const sk_series_event *changes[] = {&writer->late, &writer->hidden};
    sk_downsampled_note(downsampled, 0, (sk_window){writer->front, SK_TIME_END});
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        if (changes[i]->count) sk_downsampled_note(downsampled, 0, (sk_window){changes[i]->from, changes[i]->to + 1});
    }
    for (size_t i = 0; writer->wall_ms && i < downsampled->resolutions.count; i++)
        sk_downsampled_expire(downsampled, i, writer->wall_ms, writer->spares);
    return sk_downsampled_settle(downsampled, writer->branch->form & SK_SERIES_DUE);
}

static void store_resolutions(sk_series_writer *writer)
{
    sk_buffer part = {0};
    sk_resolutions_write(resolutions_of(writer), &part);
    if (!sk_slice_equal(sk_buffer_slice(&part), writer->series.resolutions))
        sk_series_put_part(writer->branch, SK_PART_RESOLUTIONS, sk_buffer_slice(&part));
    if (!part.size) sk_series_put_part(writer->branch, SK_PART_SPLIT, (sk_slice){0});
    sk_buffer_deinit(&part);
}

static bool apply_retention(sk_series_writer *writer)
{
    sk_series *series = &writer->series;
    uint64_t horizon = horizon_of(writer), stored = series->stored, spared_ms = series->spared_ms;
    if (writer->has_arrival_times && series->horizon && sk_retention_is_unproven(series, series->horizon, horizon))
        horizon = series->horizon;
    bool moves = horizon > series->horizon;
    if (moves) tell(writer, (sk_series_event){.kind = SK_SERIES_REMOVING, .from = series->horizon, .to = horizon - 1});
    if (writer->spares) sk_retention_spare(series, horizon, writer->wall_ms);
    else if (writer->level) series->spared_ms = 0;
    series->horizon = horizon;
    bool more = resolutions_of(writer)->count && settle_buckets(writer);
    more |= horizon && free_chunks(writer);
    if (moves || series->stored != stored || series->spared_ms != spared_ms) flush(writer);
    return more;
}

static bool store_rules(sk_series_writer *writer)
{
    sk_buffer rules = {0};
    bool stale = false;
    for (size_t i = 0; i < writer->rule_count; i++) {
        sk_downsampling_write(&rules, &writer->rules[i]);
        stale |= writer->rules[i].stale.from < writer->rules[i].stale.end;
    }
    if (!sk_slice_equal(sk_buffer_slice(&rules), sk_buffer_slice(&writer->rules_read)))
        sk_series_put_part(writer->branch, SK_PART_RULES, sk_buffer_slice(&rules));
    sk_buffer_deinit(&rules);
    sk_buffer_deinit(&writer->rules_read);
    return stale;
}

static void tell_copies(sk_series_writer *writer)
{
    const sk_series_event *writes[] = {&writer->added, &writer->late, &writer->hidden};
    uint64_t from = SK_TIME_END, bytes = sk_history_bytes_of(writer->branch);
    if (bytes > writer->history_bytes) writer->history_bytes = bytes;
    for (size_t i = 0; i < sizeof writes / sizeof *writes; i++) {
        if (writes[i]->count) from = sk_min(from, writes[i]->from);
    }
    sk_copies_note_writes(writer->keyspace, writer->key, from);
}

bool sk_series_writer_close(sk_series_writer *writer)
{
    sk_series_writer_backfill(writer, &(const char *){0});
    if (resolutions_of(writer)->count) keep_states(writer);
    bool is_written = writer->added.count || writer->late.count || writer->is_history;
    if (writer->series.written_ms && writer->wall_ms && is_written)
        sk_ending_renew(writer->keyspace, &writer->series, writer->wall_ms);
    if (writer->added.count && !writer->series.nesting) writer->series.had_other_nesting = false;
    flush(writer);
    if (writer->added.count) tell(writer, writer->added);
    if (writer->late.count) tell(writer, writer->late);
    if (writer->returned_end)
        tell(writer, (sk_series_event){
                         .kind = SK_SERIES_RETURNED, .from = writer->series.horizon, .to = writer->returned_end - 1});
    if (writer->late.count) note_change(writer, writer->late.from, writer->late.to);
    if (writer->late.listed) sk_buffer_deinit(&writer->listed);
    bool may_have_copies = sk_trash_copies(writer->keyspace)->count;
    if (may_have_copies) tell_copies(writer);
    bool due = apply_retention(writer);
    if (may_have_copies)
        sk_copies_note_freed(writer->keyspace, writer->key,
                             sk_minus(writer->history_bytes, sk_history_bytes_of(writer->branch)));
    if (resolutions_of(writer)->count || writer->series.resolutions.size) store_resolutions(writer);
    if (writer->retention_ms != writer->series.settings.retention_ms ||
        writer->kept_ms != sk_retention_longest_ms(&writer->series, resolutions_of(writer)))
        writer->keyspace->keeps_journal = false; // rules compare them with their windows
    if (writer->rule_count || writer->rules_read.size) due |= store_rules(writer);
    // An ordinary reading only puts the end off.
    if (writer->series.written_ms && (!writer->added.count || writer->added.are_first || !writer->spares))
        sk_ending_plan(writer->keyspace, writer->branch);
    sk_tree *all_due = &writer->keyspace->index.due;
    if (due) sk_tree_put(all_due, writer->key, (sk_value){0});
    else if (writer->branch->form & SK_SERIES_DUE) sk_tree_remove(all_due, writer->key);
    writer->branch->form = due ? SK_SERIES_DUE : 0;
    sk_collection_end(writer->keyspace);
    return due;
}

void sk_series_writer_leave(sk_series_writer *writer)
{
    sk_buffer_deinit(&writer->backfill);
    sk_buffer_deinit(&writer->listed);
    sk_buffer_deinit(&writer->rules_read);
    sk_collection_end(writer->keyspace);
}
