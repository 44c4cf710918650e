#include "promql/cursor.h"

#include <math.h>

enum { TAKEN_MAX = 1024, NEAR = 4, POINTS_OF_BUCKET = 3 };

static void forget(sk_sample_cursor *cursor)
{
    cursor->block = (sk_points){0};
    cursor->from = INT64_MAX;
    cursor->to = INT64_MIN;
    cursor->at = 0;
}

void sk_sample_cursor_open(sk_sample_cursor *cursor, sk_evaluation *evaluation, enum sk_promql_track track)
{
    cursor->evaluation = evaluation;
    cursor->track = track;
    cursor->bucket_start = INT64_MIN;
    forget(cursor);
}

void sk_sample_cursor_over(sk_sample_cursor *cursor, sk_evaluation *evaluation, const sk_promql_sample *samples,
                           size_t count)
{
    sk_sample_cursor_open(cursor, evaluation, SK_TRACK_VALUES);
    cursor->block = (sk_points){.samples = samples, .count = count};
    cursor->from = INT64_MIN;
    cursor->to = INT64_MAX;
}

static sk_points points_of_buckets(sk_sample_cursor *cursor, const sk_promql_block *block)
{
    if (block->count > cursor->room_count) {
        sk_evaluation_give(cursor->evaluation, cursor->room);
        cursor->room_count = block->count;
        cursor->room = sk_evaluation_take(cursor->evaluation, POINTS_OF_BUCKET * block->count *
                                                                  (sizeof(sk_promql_sample) + sizeof(sk_rollup *)));
    }
    sk_promql_sample *samples = cursor->room;
    const sk_rollup **closes = (const sk_rollup **)(void *)(samples + POINTS_OF_BUCKET * cursor->room_count);
    size_t count = 0;
    for (const sk_rollup *bucket = block->buckets, *end = bucket + block->count; bucket < end; bucket++) {
        // Nearly all buckets are whole, and these two points are all that they give.
        if (bucket->count > 2 && !bucket->ends_ms && !bucket->missing && sk_bucket_opens(bucket)) {
            samples[count] = bucket->first;
            samples[count + 1] = bucket->last;
            closes[count] = NULL;
            closes[count + 1] = bucket;
            count += 2;
            continue;
        }
        if (sk_bucket_opens(bucket)) {
            samples[count] = bucket->first;
            closes[count++] = NULL;
        }
        samples[count] = bucket->last;
        if (bucket->missing && !sk_rollup_has(bucket, SK_ROLLUP_LAST)) samples[count].value = NAN;
        closes[count++] = sk_bucket_closes(bucket) ? bucket : NULL;
        if (!bucket->ends_ms || !cursor->shows_ends) continue;
        samples[count] = (sk_promql_sample){bucket->last.time + bucket->ends_ms, NAN};
        closes[count++] = NULL;
    }
    cursor->evaluation->work += block->count / 2;
    return (sk_points){samples, count, closes, block->bucket_ms};
}

static enum sk_promql_read read_block(sk_sample_cursor *cursor, int64_t time, bool back, sk_promql_block *out)
{
    sk_evaluation *evaluation = cursor->evaluation;
    sk_buffer ignored = {0};
    *out = (sk_promql_block){0};
    enum sk_promql_read result =
        evaluation->source->read(evaluation->source, cursor->track, time - (back && time == cursor->bucket_start), back,
                                 out, &evaluation->work, cursor->is_optional ? &ignored : &evaluation->failure);
    if (ignored.size) sk_buffer_deinit(&ignored);
    evaluation->waiting = result == SK_PROMQL_READ_LATER;
    return result;
}

static bool load(sk_sample_cursor *cursor, int64_t time, bool back)
{
    sk_evaluation *evaluation = cursor->evaluation;
    sk_promql_block block;
    if (!sk_evaluation_may_go_on(evaluation)) return false;
    forget(cursor);
    enum sk_promql_read result = read_block(cursor, time, back, &block);
    const sk_rollup *first = result == SK_PROMQL_READ && block.count ? block.buckets : NULL;
    if (back && first && first->first.time == time && first->last.time > time && !sk_bucket_opens(first)) {
        cursor->bucket_start = time; // the point that is wanted lies in the block before
        result = read_block(cursor, time, back, &block);
    }
    if (result != SK_PROMQL_READ) return result == SK_PROMQL_READ_FAILED && cursor->is_optional;

    if (!block.count || !block.buckets) cursor->block = (sk_points){.samples = block.samples, .count = block.count};
    else cursor->block = points_of_buckets(cursor, &block);
    if (!cursor->is_optional && cursor->block.bucket_ms > evaluation->bucket_ms)
        evaluation->bucket_ms = cursor->block.bucket_ms;
    const sk_points *points = &cursor->block;
    cursor->from = points->count ? points->samples[0].time : back ? INT64_MIN : time;
    cursor->to = points->count ? points->samples[points->count - 1].time : back ? time : INT64_MAX;
    if (time < cursor->from) cursor->from = time;
    if (time > cursor->to) cursor->to = time;
    return true;
}

// The first index from `low` on, up to `end`, whose sample is after `time`. It is mostly near, and else where a steady
// pace would put it.
static inline size_t find_after(const sk_promql_sample *samples, size_t low, size_t end, int64_t time)
{
    if (low == end || samples[low].time > time) return low;
    if (samples[end - 1].time <= time) return end;
    if (end - low > NEAR && samples[low + NEAR].time <= time) {
        double share = (double)(time - samples[low].time) / ((double)samples[end - 1].time - (double)samples[low].time);
        size_t guess = low + (size_t)(share * (double)(end - 1 - low) + 1e-6);
        if (guess + 1 < end && samples[guess].time <= time && samples[guess + 1].time > time) return guess + 1;
        for (size_t count = end - low; count > 1; count -= count / 2)
            low += samples[low + count / 2].time <= time ? count / 2 : 0;
    }
    while (samples[low].time <= time) low++;
    return low;
}

static inline void go_behind(sk_sample_cursor *cursor, int64_t time)
{
    const sk_promql_sample *samples = cursor->block.samples;
    if (cursor->at && samples[cursor->at - 1].time > time) cursor->at = find_after(samples, 0, cursor->at, time);
    else cursor->at = find_after(samples, cursor->at, cursor->block.count, time);
}

bool sk_sample_cursor_seek(sk_sample_cursor *cursor, int64_t time)
{
    const sk_points *block = &cursor->block;
    bool has_later = cursor->to == INT64_MAX || (block->count && block->samples[block->count - 1].time >= time);
    if ((time < cursor->from || !has_later) && !load(cursor, time, false)) return false;
    go_behind(cursor, time - 1);
    return true;
}

bool sk_sample_cursor_seek_back(sk_sample_cursor *cursor, int64_t time)
{
    const sk_points *block = &cursor->block;
    bool has_earlier = cursor->from == INT64_MIN || (block->count && block->samples[0].time <= time);
    if ((time > cursor->to || !has_earlier) && !load(cursor, time, true)) return false;
    go_behind(cursor, time);
    return true;
}

static inline size_t end_of_work(const sk_sample_cursor *cursor)
{
    return cursor->block.count - cursor->at > TAKEN_MAX ? cursor->at + TAKEN_MAX : cursor->block.count;
}

size_t sk_sample_cursor_find_after(const sk_sample_cursor *cursor, int64_t time)
{
    return find_after(cursor->block.samples, cursor->at, end_of_work(cursor), time);
}

static void note_cut(const sk_sample_cursor *cursor, int64_t time)
{
    const sk_rollup *bucket = sk_sample_cursor_cut(cursor, time);
    if (bucket) sk_evaluation_note(cursor->evaluation, SK_NOTE_COARSE, bucket->first.time, bucket->last.time + 1);
}

bool sk_sample_cursor_take(sk_sample_cursor *cursor, int64_t *reached, int64_t end, sk_points *out)
{
    if (!sk_evaluation_may_go_on(cursor->evaluation) || !sk_sample_cursor_seek(cursor, *reached + 1)) return false;
    size_t first = cursor->at, stop = end_of_work(cursor);
    if (cursor->block.closes) note_cut(cursor, *reached);
    cursor->at = find_after(cursor->block.samples, first, stop, end);
    *out = cursor->block;
    out->count = cursor->at - first;
    if (out->count) out->samples += first;
    *reached = cursor->at < stop || !out->count ? end : out->samples[out->count - 1].time;
    cursor->evaluation->work += 2 + out->count / 4;
    if (!out->closes) return true;
    out->closes += first;
    note_cut(cursor, *reached);
    cursor->evaluation->work += out->count;
    return true;
}
