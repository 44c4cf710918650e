#include "site/rules/state/outranked.h"

#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/mixed.h"
#include "site/rules/state/stale.h"
#include "site/series/format/description.h"
#include "site/series/state/stamps.h"
#include "wire/codec.h"

enum { DELAY_MS_MAX = 24 * 60 * 60 * 1000 }; // what is older is no reading of the present; it decides outcomes

sk_outranked sk_outranked_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(OUTRANKED, .name = key), &row)) return (sk_outranked){0};
    sk_reader reader = sk_reader_make(row.bytes);
    sk_outranked marks = {sk_read_u64(&reader), .newest = row.meta};
    marks.passed = sk_read_u64(&reader);
    marks.stray = sk_read_u64(&reader);
    marks.mixed_to = sk_read_u64(&reader);
    marks.step_ms = sk_read_u64(&reader);
    return marks;
}

void sk_outranked_put(sk_rule_editor *editor, sk_slice key, sk_outranked marks)
{
    uint8_t bytes[40], *at = sk_put_u64(sk_put_u64(sk_put_u64(bytes, marks.present), marks.passed), marks.stray);
    sk_put_u64(sk_put_u64(at, marks.mixed_to), marks.step_ms);
    sk_rule_row_put(editor, SK_RULE_ROW(OUTRANKED, .name = key), sk_slice_make(bytes, sizeof bytes), marks.newest);
}

// Returns 0 if there is no earlier sample.
static uint64_t time_before(const sk_series_event *event)
{
    sk_series_reader reader;
    sk_sample before;
    sk_series_reader_init(&reader, event->series);
    return event->from && sk_series_last_until(&reader, event->from - 1, &before) ? before.time : 0;
}

// The write may be a delayed reading, and only one sample lies beyond it, in the future. Several may be a schedule.
static bool comes_after_stray(const sk_keyspace *keyspace, const sk_series_event *late, uint64_t now_ms)
{
    uint64_t newest = late->series->newest.time;
    return late->listed && late->to <= now_ms + SK_STAMP_AHEAD_MS && late->to + DELAY_MS_MAX >= now_ms &&
           newest > now_ms + SK_STALE_AGE_MS && sk_site_time_is_sure(keyspace) &&
           sk_series_count(late->series, late->to + 1, newest) == 1;
}

// A single sample ahead is a stray, and shows no clock.
static void note_step(sk_outranked *marks, const sk_series_event *late)
{
    uint64_t time = late->to, newest = late->series->newest.time;
    if (sk_step_is_small(newest - time, 0) || sk_series_count(late->series, time + 1, newest) < 2) return;
    // A window that still reaches the earlier step's samples is at least so long.
    if (sk_step_is_small(marks->step_ms, sk_minus(time, marks->mixed_to))) marks->step_ms = 0;
    if (marks->step_ms < newest - time) marks->step_ms = newest - time;
    marks->mixed_to = newest;
}

// A forecast that is renewed replaces its samples, or adds some in the future. Neither is a present reading.
void sk_outranked_note(sk_rule_editor *editor, const sk_series_event *late, const sk_device_clock *clock)
{
    uint64_t time = late->to, newest = late->series->newest.time;
    if (late->level < SK_LEVEL_6 || sk_description_is_forecast(late->series->description)) return;
    const sk_keyspace *keyspace = editor->keyspace;
    uint64_t now_ms = sk_device_clock_now(clock, sk_present_for(time, late->wall_ms, keyspace->lead_ms));
    uint64_t near_ms = now_ms + SK_STAMP_AHEAD_MS;
    sk_outranked marks = sk_outranked_of(keyspace, late->key);
    bool is_reading = late->listed || (clock->newest && clock->present == time);
    bool outranks = is_reading && newest > near_ms && time <= near_ms && time + SK_STALE_AGE_MS >= now_ms &&
                    !sk_device_clock_awaits_later(clock, time);
    uint64_t stray = marks.stray;
    if (outranks || time == stray) marks.stray = 0;
    else if (comes_after_stray(keyspace, late, now_ms)) marks.stray = newest;
    if (outranks && newest != marks.newest) note_step(&marks, late);
    if (outranks || sk_is_outranked(&marks, time)) {
        uint64_t before = time_before(late);
        if (sk_is_outranked(&marks, before)) marks.passed = before;
        if (outranks) marks.newest = newest;
        marks.present = time;
    } else if (marks.stray == stray) {
        return;
    }
    sk_outranked_put(editor, late->key, marks);
}

// Without this, the readings that take the place of the removed samples would seem to be outranked.
void sk_outranked_follow_removal(sk_rule_editor *editor, const sk_series_event *removing)
{
    if (removing->to < removing->series->newest.time) return;
    sk_outranked marks = sk_outranked_of(editor->keyspace, removing->key);
    if (!marks.newest && !marks.stray) return;
    if (marks.stray >= removing->from) marks.stray = 0;
    marks.newest = sk_min(marks.newest, time_before(removing));
    if (marks.mixed_to >= removing->from) // A window may still hold those that have gone by.
        marks.mixed_to = marks.newest > marks.present ? marks.newest : sk_min(marks.passed, marks.newest);
    if (marks.newest > marks.present || marks.stray || marks.mixed_to) sk_outranked_put(editor, removing->key, marks);
    else sk_rule_row_remove(editor, SK_RULE_ROW(OUTRANKED, .name = removing->key));
}

// Without this, the present readings would seem to be outranked once they have moved forward.
void sk_outranked_follow_move(sk_rule_editor *editor, const sk_series_event *removing)
{
    sk_outranked marks = sk_outranked_of(editor->keyspace, removing->key);
    if (!marks.newest || marks.present < removing->from || marks.present > removing->to) return;
    marks.present += (uint64_t)removing->step_ms;
    if (marks.newest > marks.present) sk_outranked_put(editor, removing->key, marks);
    else sk_rule_row_remove(editor, SK_RULE_ROW(OUTRANKED, .name = removing->key));
}
