#include "site/series/state/write.h"

#include "base/level.h"
#include "redis/keyspace/collection.h"
#include "site/series/state/chunks.h"
#include "site/series/state/copies.h"
#include "site/series/state/handle.h"
#include "site/series/state/known_time.h"
#include "site/series/state/options.h"
#include "site/series/state/patterns.h"
#include "site/series/state/retention.h"
#include "site/series/format/labels.h"
#include "site/series/state/migration.h"
#include "site/series/state/tiers.h"
#include "base/numbers.h"

enum { BUCKET_WORK = 8, SERIES_WORK = 256 }; // what these count, in samples

const char *sk_series_create(sk_keyspace *keyspace, sk_slice key, const sk_series_settings *settings, sk_slice labels)
{
    return sk_series_create_by(keyspace, key, settings, labels, (sk_slice){0});
}

const char *sk_series_create_by(sk_keyspace *keyspace, sk_slice key, const sk_series_settings *settings,
                                sk_slice labels, sk_slice maker)
{
    const char *error = sk_labels_check(labels);
    if (error) return error;
    uint8_t head[SK_SERIES_HEAD_SIZE_MAX];
    size_t size = sk_series_head_put(head, &(sk_series){.settings = *settings}, NULL, 0);
    sk_branch *branch = sk_collection_open(keyspace, SK_TYPE_SERIES);
    sk_series_put_part(branch, SK_PART_HEAD, sk_slice_make(head, size));
    sk_series_put_part(branch, SK_PART_LABELS, labels);
    if (maker.size) sk_series_put_part(branch, SK_PART_MAKER, maker);
    sk_buffer description = {0};
    if (!settings->is_tier) sk_series_description_by_patterns(keyspace, key, labels, &description);
    if (description.size) sk_series_put_part(branch, SK_PART_DESCRIPTION, sk_buffer_slice(&description));
    sk_buffer_deinit(&description);
    sk_collection_replace(keyspace, key, SK_TYPE_SERIES, branch);
    keyspace->machine.work += 4 + labels.size / 8;
    sk_keyspace_pace(keyspace, 4 + labels.size / 8);
    return NULL;
}

// For new samples.
static void take_writer(sk_series_writes *writes)
{
    sk_series_writer *writer = &writes->writer;
    sk_series_writer_take(writer, writes->keyspace, writes->wall_ms);
    if (writes->level < SK_LEVEL_4) return;
    uint64_t horizon = writer->series.horizon;
    writer->level = writes->level;
    writer->spares = writes->spares;
    if (sk_retention_recover(&writer->series, writes->wall_ms)) writer->returned_end = horizon;
}

// ---- Downsampling ----

void sk_tiers_delete(sk_keyspace *keyspace, sk_slice key, uint64_t from, uint64_t to)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series raw; // stays valid while other keys are written
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    sk_series_writer writer;
    if (!sk_series_get(&store, key, &raw)) return;
    for (size_t i = sk_series_tiers(&store, key, &raw, tiers); i--;) {
        if (to + 1 < tiers[i].bucket_ms) continue;
        sk_series_writer_open(&writer, keyspace, tiers[i].key, 0);
        sk_series_writer_delete(&writer, from, to + 1 - tiers[i].bucket_ms);
        sk_series_writer_close(&writer);
    }
}

static bool feeds(const sk_keyspace *keyspace, sk_slice source, sk_slice destination)
{
    sk_series_store store = sk_series_store_of(keyspace);
    return sk_series_feeds(&store, source, destination, &(sk_series){0});
}

// Calculates stale buckets that are closed, until reader->work reaches `work_max`.
static void refresh(sk_downsampling *rule, sk_series_reader *reader, uint64_t work_max, sk_series_writer *destination)
{
    uint64_t open = sk_bucket_of(reader->series->newest.time, rule->duration, rule->alignment).from;
    for (sk_sample next; reader->work < work_max; reader->work += BUCKET_WORK) {
        if (rule->reached <= rule->stale.from) {
            if (!sk_series_first_from(reader, rule->stale.from, &next)) next.time = open;
            rule->reached = rule->stale.from = sk_bucket_of(next.time, rule->duration, rule->alignment).from;
        }
        if (rule->stale.from >= rule->stale.end || rule->stale.from >= open) {
            *rule = (sk_downsampling){.destination = rule->destination,
                                      .aggregator = rule->aggregator,
                                      .duration = rule->duration,
                                      .alignment = rule->alignment};
            return;
        }
        sk_window bucket = sk_bucket_of(rule->stale.from, rule->duration, rule->alignment);
        sk_window rest = {rule->reached, bucket.end};
        bool whole = sk_series_aggregate(reader, &rest, work_max + SK_CHUNK_SAMPLES_MAX * 2, &rule->part);
        rule->reached = rest.from;
        if (!whole) return;
        sk_sample result = {bucket.from, sk_series_window_value(reader, bucket, &rule->part, rule->aggregator)};
        if (sk_aggregate_is_filled(&rule->part, rule->aggregator))
            (void)sk_series_writer_put(destination, result, SK_DUPLICATES_LAST); // it may be beyond retention there
        else if (destination->series.stored && bucket.from <= destination->series.newest.time)
            sk_series_writer_delete(destination, bucket.from, bucket.from); // its last number has become NaN
        rule->reached = rule->stale.from = bucket.end;
        rule->part = (sk_aggregate){0};
    }
}

// Once the series has their buckets.
static void remove_tiers(sk_keyspace *keyspace, sk_slice key, const sk_resolutions *resolutions)
{
    sk_buffer name = {0};
    for (size_t left = SK_DOWNSAMPLINGS_MAX; left--;) {
        sk_series_store store = sk_series_store_of(keyspace);
        sk_series raw;
        sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
        if (!sk_series_get(&store, key, &raw) || left >= sk_series_tiers(&store, key, &raw, tiers) ||
            !sk_tier_has_moved(&tiers[left], resolutions))
            continue;
        sk_buffer_set(&name, tiers[left].key);
        uint64_t deletion = sk_trash_copy_before(keyspace, key, UINT64_MAX, &(sk_value){0}); // that copy lacks them
        sk_series_keep(keyspace, deletion, sk_buffer_slice(&name), SK_KEEP_COPY, 0);
        (void)sk_series_remove_downsampling(keyspace, key, sk_buffer_slice(&name));
        sk_keyspace_remove(keyspace, sk_buffer_slice(&name));
    }
    sk_buffer_deinit(&name);
}

// Closing the series also frees what has expired. Returns its work.
static uint64_t work_on_buckets(sk_series_writer *writer, sk_keyspace *keyspace, sk_slice key, uint64_t budget)
{
    sk_downsampled *series = &writer->downsampled;
    sk_series_writer_open(writer, keyspace, key, 0);
    uint64_t work = sk_migration_copy(series, key, budget);
    if (series->resolutions.migration && sk_migration_end(series)) {
        sk_resolutions moved = series->resolutions;
        sk_series_writer_close(writer);
        remove_tiers(keyspace, key, &moved);
        return work;
    }
    work += sk_downsampled_calculate(series, sk_minus(budget, work));
    sk_series_writer_close(writer);
    return work;
}

// Works on a series that is due, and drops the rules that no longer hold.
static void catch_up(sk_series_writes *writes, sk_slice key)
{
    sk_keyspace *keyspace = writes->keyspace;
    sk_series_writer *writer = &writes->writer;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series source; // stays valid while other keys are written
    sk_series_reader reader;
    sk_buffer rules = {0};
    sk_downsampling rule;
    bool is_history = writes->level && writer->is_history; // of the write that has just been closed
    if (!sk_series_get(&store, key, &source)) return;
    if (writes->level >= SK_LEVEL_6 && source.resolutions.size) sk_known_time_turn_on(keyspace);
    source.horizon = 0;
    sk_series_reader_init(&reader, &source);
    for (sk_slice rest = source.rules; sk_downsampling_next(&rest, &rule);) {
        if (!feeds(keyspace, key, rule.destination)) continue;
        if (rule.stale.from < rule.stale.end && reader.work < writes->budget) {
            sk_collection_begin(keyspace, rule.destination, SK_TYPE_SERIES);
            take_writer(writes);
            writer->is_history = is_history;
            refresh(&rule, &reader, writes->budget, writer);
            sk_series_writer_close(writer);
        }
        sk_downsampling_write(&rules, &rule);
    }
    sk_series_put_part(sk_collection_begin(keyspace, key, SK_TYPE_SERIES), SK_PART_RULES, sk_buffer_slice(&rules));
    sk_collection_end(keyspace);
    sk_buffer_deinit(&rules);
    reader.work += work_on_buckets(writer, keyspace, key, sk_minus(writes->budget, reader.work));
    writes->budget -= reader.work < writes->budget ? reader.work : writes->budget;
    keyspace->machine.work += reader.work / SK_SERIES_WORK_SAMPLES;
}

size_t sk_series_downsampling_keys(const sk_keyspace *keyspace, sk_slice key, sk_slice out[SK_LINKED_KEYS_MAX])
{
    sk_value value;
    sk_downsampling rule;
    if (!keyspace->index.postings.count || !sk_tree_get(&keyspace->keys, key, &value) || !sk_is_series(&value))
        return 0;
    out[0] = sk_series_part(sk_value_branch(&value), SK_PART_SOURCE);
    size_t count = out[0].size > 0;
    for (sk_slice rules = sk_series_part(sk_value_branch(&value), SK_PART_RULES); sk_downsampling_next(&rules, &rule);)
        out[count++] = rule.destination;
    return count;
}

// The first series that is due and need not wait.
static bool next_due(const sk_keyspace *keyspace, sk_slice *key)
{
    sk_tree_cursor cursor;
    if (!keyspace->index.due.count) return false;
    sk_tree_seek_at(&cursor, &keyspace->index.due, 0);
    while (sk_tree_next(&cursor, key, NULL)) {
        sk_slice linked[SK_LINKED_KEYS_MAX];
        bool waits = sk_keyspace_is_locked(keyspace, *key) || !sk_keyspace_look(keyspace, *key, &(sk_value){0});
        for (size_t i = sk_series_downsampling_keys(keyspace, *key, linked); i--;)
            waits |= sk_keyspace_is_locked(keyspace, linked[i]);
        if (!waits) return true;
    }
    return false;
}

bool sk_series_is_behind(const sk_keyspace *keyspace)
{
    return next_due(keyspace, &(sk_slice){0});
}

void sk_series_advance(sk_keyspace *keyspace, uint64_t budget)
{
    sk_series_writes writes;
    sk_buffer key = {0};
    writes.keyspace = keyspace;
    writes.wall_ms = writes.level = 0;
    writes.budget = budget;
    for (sk_slice due; writes.budget > SERIES_WORK && next_due(keyspace, &due);) {
        sk_buffer_clear(&key);
        sk_buffer_append_slice(&key, due);
        writes.budget -= SERIES_WORK;
        catch_up(&writes, sk_buffer_slice(&key));
    }
    sk_buffer_deinit(&key);
}

// ---- Writes ----

void sk_series_begin(sk_series_writes *writes, sk_keyspace *keyspace, const sk_command_context *context)
{
    int64_t wall_ms = (int64_t)keyspace->clock_ms + context->wall_offset_ms;
    writes->keyspace = keyspace;
    writes->wall_ms = wall_ms > 0 ? (uint64_t)wall_ms : 0;
    writes->level = context->level;
    writes->spares = context->level >= SK_LEVEL_4 && !sk_keyspace_is_full(keyspace, 0);
    writes->budget = SK_COLLECTION_STEPS_MAX;
    writes->is_open = false;
}

enum sk_found sk_series_open(sk_series_writes *writes, sk_slice key)
{
    sk_series_found found;
    if (writes->is_open && sk_slice_equal(key, writes->writer.key)) return SK_FOUND;
    sk_series_close(writes);
    enum sk_found what = sk_series_find(writes->keyspace, key, &found);
    if (what != SK_FOUND) return what;
    sk_collection_begin_at(writes->keyspace, key, &found.place, &found.value);
    take_writer(writes);
    writes->writer.handle = found.handle;
    writes->keyspace->machine.work += 2;
    sk_keyspace_pace(writes->keyspace, 4);
    writes->is_open = true;
    writes->altered = false;
    return SK_FOUND;
}

// A command that fails must change nothing (eval/run.c), not even the horizon.
void sk_series_close(sk_series_writes *writes)
{
    sk_series_writer *writer = &writes->writer;
    if (!writes->is_open) return;
    writes->is_open = false;
    if (!writes->altered && !writer->added.count && !writer->late.count) sk_series_writer_leave(writer);
    else if (sk_series_writer_close(writer) && writes->budget) catch_up(writes, writer->key);
}

// The destinations lose the buckets that were touched. Those that still have samples are stale, and come back.
uint64_t sk_series_delete(sk_series_writes *writes, uint64_t from, uint64_t to)
{
    sk_series_writer *writer = &writes->writer;
    sk_slice key = writer->key;
    sk_window asked = {from, to + 1};
    uint64_t count = sk_series_bounds(&writer->series, &from, &to) ? sk_series_writer_delete(writer, from, to) : 0;
    uint64_t older = writer->downsampled.resolutions.count && !sk_window_is_empty(asked)
                         ? sk_series_writer_delete_older(writer, asked.from, asked.end - 1)
                         : 0;
    int64_t step_ms = writer->step_ms;
    const sk_branch *branch = writer->branch;
    bool due = sk_series_writer_close(writer);
    writes->is_open = false;
    sk_downsampling rule;
    for (sk_slice rules = sk_series_part(branch, SK_PART_RULES); count && sk_downsampling_next(&rules, &rule);) {
        if (!feeds(writes->keyspace, key, rule.destination)) continue;
        sk_series_writer_open(writer, writes->keyspace, rule.destination, 0);
        writer->step_ms = step_ms;
        sk_series_writer_delete(writer, sk_bucket_of(from, rule.duration, rule.alignment).from, to);
        sk_series_writer_close(writer);
    }
    if (due) catch_up(writes, key);
    return count + older;
}

// ---- Rules ----

static void set_part(sk_keyspace *keyspace, sk_slice key, enum sk_series_part part, sk_slice bytes)
{
    sk_series_put_part(sk_collection_begin(keyspace, key, SK_TYPE_SERIES), part, bytes);
    sk_collection_end(keyspace);
}

// Appends the rules that hold, but for the one to `except`. Returns their number.
static size_t copy_rules(const sk_keyspace *keyspace, sk_slice key, sk_slice rules, sk_slice except, sk_buffer *out)
{
    size_t count = 0;
    for (sk_downsampling rule; sk_downsampling_next(&rules, &rule);) {
        if (sk_slice_equal(rule.destination, except) || !feeds(keyspace, key, rule.destination)) continue;
        sk_downsampling_write(out, &rule);
        count++;
    }
    return count;
}

static bool is_fed(const sk_series_store *store, sk_slice key, const sk_series *series, sk_downsampling *rule)
{
    sk_series source;
    return series->source.size && sk_series_get(store, series->source, &source) &&
           sk_downsampling_find(&source, key, rule);
}

const char *sk_series_add_downsampling(sk_keyspace *keyspace, sk_slice key, const sk_downsampling *rule)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series source, destination;
    sk_downsampling other;
    if (sk_slice_equal(key, rule->destination))
        return "ERR TSDB: the source key and destination key should be different";
    if (!sk_series_get(&store, key, &source) || !sk_series_get(&store, rule->destination, &destination))
        return SK_ERR_NO_SERIES;
    if (!key.size || !rule->destination.size) return "ERR TSDB: a rule's keys must not be empty";
    if (is_fed(&store, key, &source, &other)) return "ERR TSDB: the source key already has a source rule";
    if (is_fed(&store, rule->destination, &destination, &other))
        return "ERR TSDB: the destination key already has a src rule";
    sk_buffer rules = {0};
    const char *error = NULL;
    if (copy_rules(keyspace, rule->destination, destination.rules, (sk_slice){0}, &rules))
        error = "ERR TSDB: the destination key already has a dst rule";
    else if (copy_rules(keyspace, key, source.rules, rule->destination, &rules) == SK_DOWNSAMPLINGS_MAX)
        error = "ERR TSDB: a series has at most 8 rules";
    if (!error) {
        sk_downsampling_write(&rules, rule);
        set_part(keyspace, key, SK_PART_RULES, sk_buffer_slice(&rules));
        set_part(keyspace, key, SK_PART_SOURCE, (sk_slice){0});
        set_part(keyspace, rule->destination, SK_PART_RULES, (sk_slice){0});
        set_part(keyspace, rule->destination, SK_PART_SOURCE, key);
    }
    sk_buffer_deinit(&rules);
    return error;
}

const char *sk_series_remove_downsampling(sk_keyspace *keyspace, sk_slice key, sk_slice destination)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series source;
    if (!sk_series_get(&store, key, &source)) return SK_ERR_NO_SERIES;
    if (!sk_downsampling_find(&source, destination, &(sk_downsampling){0}) || !feeds(keyspace, key, destination))
        return "ERR TSDB: compaction rule does not exist";
    sk_buffer rules = {0};
    copy_rules(keyspace, key, source.rules, destination, &rules);
    set_part(keyspace, key, SK_PART_RULES, sk_buffer_slice(&rules));
    set_part(keyspace, destination, SK_PART_SOURCE, (sk_slice){0});
    sk_buffer_deinit(&rules);
    return NULL;
}

void sk_series_renamed(sk_keyspace *keyspace, sk_slice from, sk_slice to)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series, source;
    sk_downsampling rule;
    if (!sk_series_get(&store, to, &series)) return;
    sk_series_tell_rename(keyspace, from, to, &series);
    if (is_fed(&store, from, &series, &rule) && sk_series_get(&store, series.source, &source)) {
        sk_buffer rules = {0};
        for (sk_slice rest = source.rules; sk_downsampling_next(&rest, &rule);) {
            if (sk_slice_equal(rule.destination, to)) continue;
            if (sk_slice_equal(rule.destination, from)) rule.destination = to;
            sk_downsampling_write(&rules, &rule);
        }
        if (!sk_slice_equal(series.source, to))
            set_part(keyspace, series.source, SK_PART_RULES, sk_buffer_slice(&rules));
        sk_buffer_deinit(&rules);
    }
    for (sk_slice rest = series.rules; sk_downsampling_next(&rest, &rule);) {
        if (!sk_slice_equal(rule.destination, to) && feeds(keyspace, from, rule.destination))
            set_part(keyspace, rule.destination, SK_PART_SOURCE, to);
    }
}
