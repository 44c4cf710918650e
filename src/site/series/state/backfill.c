#include "site/series/state/backfill.h"

#include <stdlib.h>

#include "site/series/state/known_time.h"
#include "site/series/state/options.h"
#include "site/series/state/record.h"
#include "wire/codec.h"

#define MIGRATING "TRYAGAIN this series' downsampled history is being converted; repeat the import in a moment"

typedef struct waiting_sample {
    sk_sample sample;
    uint32_t order;
    bool is_kept;
} waiting_sample;

void sk_backfill_add(sk_buffer *waiting, sk_sample sample, bool is_kept)
{
    waiting_sample one = {sample, (uint32_t)(waiting->size / sizeof one), is_kept};
    sk_buffer_append(waiting, &one, sizeof one);
}

// ---- The part SPLIT: the bucket's width in a varint, and the rollups of its two sides ----

typedef struct split {
    uint64_t bucket_ms; // 0: there is none
    sk_rollup left, right;
} split;

static void read_split(sk_slice part, split *out)
{
    sk_reader in = sk_reader_make(part);
    *out = (split){.bucket_ms = sk_read_varint(&in)};
    sk_slice rest = sk_slice_make(in.at, sk_reader_left(&in));
    if (sk_rollup_read(&rest, out->bucket_ms, &out->left) && sk_rollup_read(&rest, out->bucket_ms, &out->right) &&
        !rest.size && out->left.count && out->right.count && out->left.last.time < out->right.first.time)
        return;
    *out = (split){0};
}

static void store_split(sk_branch *branch, const split *one)
{
    sk_buffer part = {0};
    if (one->bucket_ms) {
        sk_write_varint(&part, one->bucket_ms);
        sk_rollup_write(&part, &one->left, one->bucket_ms);
        sk_rollup_write(&part, &one->right, one->bucket_ms);
    }
    sk_series_put_part(branch, SK_PART_SPLIT, sk_buffer_slice(&part));
    sk_buffer_deinit(&part);
}

// The bucket may have been deleted and made again since.
static bool is_split_of(const split *one, const sk_rollup *bucket, uint64_t bucket_ms)
{
    return one->bucket_ms == bucket_ms && one->left.count + one->right.count == bucket->count &&
           one->left.first.time == bucket->first.time && one->right.last.time == bucket->last.time;
}

// ---- Merging ----

typedef struct backfill {
    sk_downsampled *series;
    bool descends; // the samples came newest first
    split before, after;
    size_t refused;
    const char *error;
    sk_bucket_editor editor;
    sk_known_time known;
} backfill;

static void refuse(backfill *job, const waiting_sample *samples, size_t count, const char *error)
{
    for (const waiting_sample *one = samples; one < samples + count; one++) {
        if (!one->is_kept && !job->refused++) job->error = error;
    }
}

// In the order of time: what the bucket had lies in LEFT and RIGHT, and new samples go around them.
enum { BEFORE, LEFT, BETWEEN, RIGHT, AFTER, SIDES };

static size_t side_of(const sk_rollup sides[SIDES], int64_t time)
{
    const sk_rollup *left = &sides[LEFT], *right = &sides[RIGHT];
    if (sk_rollup_is_empty(left) || time < left->first.time) return BEFORE;
    if (time <= left->last.time) return LEFT;
    if (sk_rollup_is_empty(right) || time > right->last.time) return AFTER;
    return time < right->first.time ? BETWEEN : RIGHT;
}

// The samples are in the order of time, and in one bucket of the editor's resolution.
static void merge_bucket(backfill *job, const waiting_sample *samples, size_t count)
{
    uint64_t bucket_ms = job->editor.resolution->bucket_ms;
    sk_rollup sides[SIDES] = {0}, whole = {0};
    sk_flash *flash = job->series->keyspace->flash;
    if (!sk_bucket_editor_get(&job->editor, samples->sample.time, &sides[LEFT])) {
        refuse(job, samples, count, sk_flash_error(&flash->failures, flash->error));
        return;
    }
    if (is_split_of(&job->before, &sides[LEFT], bucket_ms)) {
        sides[LEFT] = job->before.left;
        sides[RIGHT] = job->before.right;
    }
    size_t cut = 0; // the next batch goes on before this side
    bool is_changed = false;
    for (size_t i = 0; i < count; i++) {
        sk_promql_sample sample = {(int64_t)samples[i].sample.time, samples[i].sample.value};
        size_t side = side_of(sides, sample.time);
        if (side == LEFT || side == RIGHT) {
            refuse(job, samples + i, 1, SK_ERR_SEALED);
        } else if (i + 1 == count || samples[i + 1].sample.time != samples[i].sample.time) { // the last one wins
            sk_known_time_add(&job->known, &sides[side], &sample, 1);
            if (!job->descends || !is_changed) cut = side + !job->descends;
            is_changed = true;
        }
    }
    if (!is_changed) return;
    split made = {.bucket_ms = bucket_ms};
    for (size_t side = 0; side < SIDES; side++) {
        sk_known_time_merge(&job->known, &whole, &sides[side]);
        sk_known_time_merge(&job->known, side < cut ? &made.left : &made.right, &sides[side]);
    }
    sk_bucket_editor_put(&job->editor, samples->sample.time, &whole);
    if (made.left.count && made.right.count && !(job->descends && job->after.bucket_ms)) job->after = made;
}

// The samples are in the order of time, and in one segment.
static void merge_segment(backfill *job, int level, const waiting_sample *samples, size_t count)
{
    sk_downsampled *series = job->series;
    if (series->resolutions.migration || level == (int)series->resolutions.count) {
        refuse(job, samples, count, series->resolutions.migration ? MIGRATING : SK_ERR_TOO_OLD);
        return;
    }
    const sk_resolution *resolution = &series->resolutions.list[level];
    sk_known_time_init(&job->known, series->keyspace, series->key, series->series);
    sk_bucket_editor_init(&job->editor, series->keyspace, series->branch, resolution);
    for (size_t at = 0, end = 0; at < count; at = end) {
        uint64_t bucket_end = sk_round_up(samples[at].sample.time + 1, resolution->bucket_ms);
        while (end < count && samples[end].sample.time < bucket_end) end++;
        merge_bucket(job, samples + at, end - at);
        sk_keyspace_pace(series->keyspace, end - at);
    }
    sk_bucket_editor_flush(&job->editor);
    sk_window changed = {sk_round_down(samples->sample.time, resolution->bucket_ms),
                         samples[count - 1].sample.time + 1};
    sk_downsampled_note(series, (size_t)level + 1, changed);
}

static int compare_samples(const void *left, const void *right)
{
    const waiting_sample *a = left, *b = right;
    if (a->sample.time != b->sample.time) return a->sample.time < b->sample.time ? -1 : 1;
    return a->order < b->order ? -1 : a->order > b->order;
}

size_t sk_backfill_merge(sk_downsampled *series, sk_buffer *waiting, const char **error)
{
    waiting_sample *samples = (waiting_sample *)(void *)waiting->data;
    size_t count = waiting->size / sizeof *samples;
    if (!count) return 0;
    backfill job = {.series = series, .descends = samples[0].sample.time > samples[count - 1].sample.time};
    read_split(sk_series_part(series->branch, SK_PART_SPLIT), &job.before);
    qsort(samples, count, sizeof *samples, compare_samples);
    for (size_t at = 0, end = 0; at < count; at = end) {
        sk_segment segment = sk_resolutions_at(&series->resolutions, samples[at].sample.time);
        while (end < count && samples[end].sample.time < segment.window.end) end++;
        if (segment.level != SK_LEVEL_RAW) merge_segment(&job, segment.level, samples + at, end - at);
    }
    store_split(series->branch, &job.after);
    sk_buffer_deinit(waiting);
    if (job.refused) *error = job.error;
    return job.refused;
}
