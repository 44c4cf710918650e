// A place among the *points* of one series: of the source's open one, or of an array.
//
// A point is a sample. A downsampled bucket gives two, its first and its last sample, and the second one *closes* it:
// it stands for all samples of the bucket but the first. So what needs only the last value before some time needs no
// knowledge of buckets, and a window that begins with a bucket's first sample is exact.
//
// A bucket of one or two samples gives only those, and is not closed. One that did not keep its samples' times gives only
// the closing point, which stands for all of it, and is NaN if the last value was not kept.
#ifndef SK_PROMQL_CURSOR_H
#define SK_PROMQL_CURSOR_H

#include "promql/evaluation.h"

// Consecutive points, valid until the cursor is moved.
typedef struct sk_points {
    const sk_promql_sample *samples;
    size_t count;
    const sk_rollup *const *closes; // for each point the bucket that it closes, or NULL; NULL if all are raw samples
    int64_t bucket_ms;
} sk_points;

// Whether its points do not say all of it.
static inline bool sk_bucket_closes(const sk_rollup *bucket)
{
    return bucket->count > 2 || bucket->nans || bucket->missing || bucket->unknown_ms;
}

// Zeroed before its first use.
typedef struct sk_sample_cursor {
    sk_evaluation *evaluation;
    enum sk_promql_track track;
    bool is_optional; // while this is set, what cannot be read is taken to be absent
    bool shows_ends;  // a value that ended within its bucket is followed by a NaN at that time
    sk_points block;
    int64_t from, to; // the block has all points between these times
    size_t at;

    int64_t bucket_start; // a time at which a bucket begins without a point
    void *room;           // for the points of `room_count` buckets
    size_t room_count;
} sk_sample_cursor;

void sk_sample_cursor_open(sk_sample_cursor *cursor, sk_evaluation *evaluation, enum sk_promql_track track);
void sk_sample_cursor_over(sk_sample_cursor *cursor, sk_evaluation *evaluation, const sk_promql_sample *samples,
                           size_t count);

// All three may pause.

// Puts `at` on the first point at or after `time`, or behind the block if there is none.
bool sk_sample_cursor_seek(sk_sample_cursor *cursor, int64_t time);
// Puts `at` behind the last point at or before `time`, or on 0 if there is none. If the time lies within a bucket without
// times, `at` may be 0 although there are earlier points.
bool sk_sample_cursor_seek_back(sk_sample_cursor *cursor, int64_t time);
// Gives the next points after *reached and up to `end`, perhaps none, and moves *reached over them, at last to `end`.
// Notes the buckets that those times cut.
bool sk_sample_cursor_take(sk_sample_cursor *cursor, int64_t *reached, int64_t end, sk_points *out);

// The index of the first point from `at` on that is after `time`, or else one that bounds the work of getting there.
size_t sk_sample_cursor_find_after(const sk_sample_cursor *cursor, int64_t time);

// The point before `at`, and the point at it. If the block has none, the time is INT64_MIN or INT64_MAX.
static inline sk_promql_sample sk_sample_cursor_behind(const sk_sample_cursor *cursor)
{
    return cursor->at ? cursor->block.samples[cursor->at - 1] : (sk_promql_sample){.time = INT64_MIN};
}

static inline sk_promql_sample sk_sample_cursor_ahead(const sk_sample_cursor *cursor)
{
    return cursor->at < cursor->block.count ? cursor->block.samples[cursor->at] : (sk_promql_sample){.time = INT64_MAX};
}

// NULL: the point at this index closes no bucket, or the block has no such point.
static inline const sk_rollup *sk_sample_cursor_closes(const sk_sample_cursor *cursor, size_t index)
{
    return cursor->block.closes && index < cursor->block.count ? cursor->block.closes[index] : NULL;
}

// The bucket that has samples on both sides of `time`, or NULL. `at` is on the first point after that time.
static inline const sk_rollup *sk_sample_cursor_cut(const sk_sample_cursor *cursor, int64_t time)
{
    const sk_rollup *bucket = sk_sample_cursor_closes(cursor, cursor->at);
    return bucket && bucket->first.time < time ? bucket : NULL;
}

#endif
