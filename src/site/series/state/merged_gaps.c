#include "site/series/state/merged_gaps.h"

#include <math.h>

#include "base/numbers.h"
#include "base/wall_apart.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"
#include "site/series/state/events.h"
#include "site/series/state/forecast_null.h"
#include "site/series/state/slices.h"

typedef struct series_marks {
    sk_buffer name;
    sk_series series;
    sk_series_reader reader;
} series_marks;

sk_slice sk_merged_marks_name(sk_buffer *room, sk_slice key)
{
    sk_buffer_clear(room);
    sk_buffer_append(room, SK_MARK, SK_MARK_SIZE);
    sk_buffer_append_slice(room, key);
    return sk_buffer_slice(room);
}

bool sk_series_may_have_gaps(const sk_series *series)
{
    if (!series->description.size) return false;
    sk_description description = sk_description_of(series->description);
    return sk_description_hold_ms(&description) == SK_HOLD_CHANGE;
}

static bool holds_for_ever(const sk_series *series)
{
    return series->store && series->filled && sk_series_may_have_gaps(series);
}

static void marks_init(series_marks *marks, const sk_series *series)
{
    marks->name = (sk_buffer){0};
    marks->series = (sk_series){0};
    sk_slices_open(series->store, sk_merged_marks_name(&marks->name, series->key), &marks->series);
    sk_series_reader_init(&marks->reader, &marks->series);
}

// 0: it is void.
static uint64_t beginning_of(sk_sample mark)
{
    return mark.value >= 1 && mark.value <= (double)SK_TIME_MAX ? (uint64_t)mark.value : 0;
}

static sk_open_gap open_gap_of(const sk_series *series, const series_marks *marks)
{
    sk_sample last = marks->series.newest;
    return (sk_open_gap){last.time > series->newest.time ? beginning_of(last) : 0, last.time, series->newest.time};
}

// ---- Reading ----

sk_open_gap sk_merged_open_gap(const sk_series *series)
{
    if (!holds_for_ever(series)) return (sk_open_gap){0};
    series_marks marks;
    marks_init(&marks, series);
    sk_open_gap gap = open_gap_of(series, &marks);
    sk_buffer_deinit(&marks.name);
    return gap;
}

// The gap between the two samples that enclose a mark. A sample with the mark's own time comes after it.
static sk_absence gap_around(const sk_series *series, series_marks *marks, sk_sample mark)
{
    sk_series_reader reader;
    sk_sample before, after, first = mark, last = mark;
    sk_series_reader_init(&reader, series);
    if (!mark.time || !sk_series_last_until(&reader, mark.time - 1, &before)) return (sk_absence){0};
    bool has_ended = sk_series_first_from(&reader, mark.time, &after);
    (void)sk_series_last_until(&marks->reader, has_ended ? after.time : SK_TIME_MAX, &last);
    (void)sk_series_first_from(&marks->reader, before.time + 1, &first);
    uint64_t from = beginning_of(last);
    if (!from) return (sk_absence){0};
    if (from < first.time) from = first.time; // its writer had not seen that sample, or that is ahead
    if (has_ended && from >= after.time) return (sk_absence){0};
    return (sk_absence){SK_ABSENCE_UNREAD, (int64_t)from, has_ended ? (int64_t)after.time : INT64_MAX};
}

sk_absence sk_merged_gap_at(const sk_series *series, int64_t time, int64_t *next)
{
    *next = INT64_MAX;
    if (!holds_for_ever(series)) return (sk_absence){0};
    uint64_t at = time < 0 ? 0 : sk_min((uint64_t)time, SK_TIME_MAX);
    series_marks marks;
    sk_sample mark;
    sk_absence gap = {0};
    marks_init(&marks, series);
    if (sk_series_last_until(&marks.reader, at, &mark)) {
        gap = gap_around(series, &marks, mark);
        // The marks up to the next sample are all of this gap.
        sk_series_reader reader;
        sk_sample after;
        sk_series_reader_init(&reader, series);
        if (!sk_series_first_from(&reader, mark.time, &after)) after.time = SK_TIME_MAX;
        if (after.time > at) at = after.time;
    }
    if (at < SK_TIME_MAX && sk_series_first_from(&marks.reader, at + 1, &mark)) *next = (int64_t)mark.time;
    sk_buffer_deinit(&marks.name);
    return gap;
}

// ---- Writing ----

static bool is_repeat(const sk_series *series, series_marks *marks, uint64_t time)
{
    sk_sample same;
    return time < series->newest.time && sk_series_first_from(&marks->reader, time, &same) && same.time == time;
}

// As in an ordered space, a time that does not follow the newest sample may be a stuck clock's. 0: it ends nothing.
static uint64_t brought_time(const sk_series *series, series_marks *marks, uint64_t time, uint64_t wall_ms)
{
    if (!time || time > series->newest.time) return time ? sk_min(time, wall_ms) : wall_ms;
    if (sk_labels_are_of_copy(series->labels)) return 0; // the branch's word is out of date
    return is_repeat(series, marks, time) ? 0 : wall_ms;
}

bool sk_merged_gap_begin(const sk_series *series, const sk_batch_head *unreadable, uint64_t wall_ms, sk_sample *mark)
{
    if (!holds_for_ever(series) || sk_is_slot_left_out(series, unreadable, wall_ms)) return false;
    series_marks marks;
    marks_init(&marks, series);
    sk_open_gap gap = open_gap_of(series, &marks);
    uint64_t time = unreadable->timing.step_ms && unreadable->unread_ms
                        ? sk_min(unreadable->unread_ms, wall_ms)
                        : brought_time(series, &marks, unreadable->unread_ms, wall_ms);
    if (unreadable->timing.repeatable && is_repeat(series, &marks, time)) time = 0;
    sk_buffer_deinit(&marks.name);
    *mark = (sk_sample){time, (double)time};
    // It has waited, and later readings have passed it. Close times tell no order: clocks differ, and a burst's run ahead.
    if (!time || (time + SK_WALL_APART_MS < gap.newest_ms && gap.newest_ms <= wall_ms)) return time != 0;
    if (gap.since_ms && gap.since_ms < time) mark->value = (double)gap.since_ms;
    if (mark->time <= gap.newest_ms) mark->time = gap.newest_ms + 1;
    if (mark->time <= gap.mark_ms) mark->time = gap.mark_ms + 1;
    return mark->time <= SK_TIME_MAX;
}

bool sk_merged_gap_void(const sk_open_gap *gap, uint64_t time, bool is_arrival, uint64_t wall_ms, sk_sample *mark)
{
    if (!gap->since_ms || time >= gap->mark_ms) return false;
    bool follows = is_arrival ? time + SK_WALL_APART_MS >= sk_min(gap->mark_ms, wall_ms)
                              : time > gap->newest_ms || time + SK_SERIES_OLD_MS >= wall_ms;
    if (follows) *mark = (sk_sample){gap->mark_ms, INFINITY};
    return follows;
}
