#include "site/rules/state/stuck_clock.h"

#include "base/level.h"
#include "base/numbers.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/stale.h"
#include "site/series/format/description.h"
#include "wire/codec.h"

// These decide outcomes.
enum {
    SUSPECT_MS = 24 * 60 * 60 * 1000,
    REPEAT_MS = 5 * 60 * 1000,
    STAMP_MS = 1000, // a device may stamp in whole seconds
    PACE_MS = 5000,  // by so much, the delays of two messages may differ
};
#define RESET_MS ((uint64_t)365 * 24 * 60 * 60 * 1000) // no buffer is so old

// The time outlasts newer samples, since a clock may fall back to the same one again.
static sk_stuck_clock stuck_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest)
{
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(STUCK, .name = key), &row)) return (sk_stuck_clock){0};
    sk_reader reader = sk_reader_make(row.bytes);
    sk_stuck_clock stuck = {.end = sk_read_u64(&reader)};
    if (row.meta != newest) return stuck;
    stuck.since_ms = sk_read_u64(&reader);
    stuck.until_ms = sk_read_u64(&reader);
    stuck.is_stray = sk_read_u8(&reader); // these are zero if the row is too short
    stuck.is_lone = sk_read_u8(&reader);
    stuck.lasted_ms = sk_read_u64(&reader);
    return stuck;
}

static void put(sk_keyspace *keyspace, const sk_series_event *event, sk_stuck_clock stuck)
{
    uint8_t bytes[4 * 8 + 2];
    uint8_t *flags = sk_put_u64(sk_put_u64(sk_put_u64(bytes, stuck.end), stuck.since_ms), stuck.until_ms);
    flags[0] = stuck.is_stray;
    flags[1] = stuck.is_lone;
    sk_put_u64(flags + 2, stuck.lasted_ms);
    sk_rule_row_put(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(STUCK, .name = event->key),
                    sk_slice_make(bytes, sizeof bytes), event->series->newest.time);
    keyspace->machine.work++;
}

sk_stuck_clock sk_stuck_clock_of(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    return stuck_of(keyspace, key, series->newest.time);
}

const char *sk_stuck_clock_complaint(sk_stuck_clock stuck)
{
    return stuck.is_stray
               ? "may miss readings, since a sensor has sent a change with a time far from the present. Check "
               : "may miss readings, since a sensor's clock seems to have fallen back and to stand still. Check ";
}

// Without a declared hold, only a contact does, or a series of fewer than three reports beside the late one (pace.h).
// Any other falls silent, and needs no row.
static bool may_hold_on(const sk_series *series)
{
    sk_description description = sk_description_of(series->description);
    int64_t hold_ms = sk_description_hold_ms(&description);
    bool may_lack_pace = series->newest.value == 0 || series->newest.value == 1 || series->stored <= 3;
    return !series->source.size && (hold_ms == SK_HOLD_CHANGE || (hold_ms == SK_HOLD_OBSERVED && may_lack_pace));
}

// `is_same`: the last old write had that time too.
static bool stands_still(const sk_series_event *event, bool is_same)
{
    const sk_series *series = event->series;
    if (event->from != event->to || event->to + SK_SERIES_OLD_MS >= event->wall_ms) return false;
    if (is_same || event->count > 1) return true;
    return event->to + RESET_MS < series->newest.time && sk_series_count(series, 0, event->to) == 1;
}

static bool is_far(uint64_t time, uint64_t came_ms)
{
    return time > came_ms || time + SK_LATE_MAX_MS < came_ms;
}

// Whether other samples lie ahead that no clock has put there. Those of a clock have come alone, and no faster than time
// passes. If it is not known how they have come, it takes two, and more than five minutes of lead.
static bool has_schedule(const sk_series_event *event, sk_stuck_clock last)
{
    const sk_series *series = event->series;
    uint64_t time = event->to, near_ms = event->wall_ms + SK_RULE_NEAR_MS;
    uint64_t others = sk_series_count(series, time < near_ms ? near_ms : time + 1, SK_TIME_MAX);
    if (time > near_ms + SK_SERIES_OLD_MS) others += sk_series_count(series, near_ms, time - SK_SERIES_OLD_MS);
    if (!others) return false;
    if (!last.is_stray) return others > 1 && series->newest.time > event->wall_ms + SK_RULE_AHEAD_MS;
    return !last.is_lone || sk_minus(time + 1, last.end) > 2 * sk_minus(event->wall_ms, last.since_ms) + STAMP_MS;
}

// The times of an upload or a schedule run faster than its writes come. So do those of a clock that is ahead and steps
// back, but only once.
static bool comes_in_a_row(const sk_series_event *event, sk_stuck_clock last)
{
    uint64_t time = event->to;
    // One that is a little late is too common to excuse the next. Nor does one that is a little ahead excuse an old one.
    uint64_t slack_ms = time < event->wall_ms ? SK_RULE_AHEAD_MS : 0;
    bool was_near = !is_far(last.end - 1, last.since_ms) || !is_far(last.end - 1, last.since_ms + slack_ms);
    if (is_far(time, event->wall_ms) && last.is_stray && was_near) last = (sk_stuck_clock){.end = last.end};
    uint64_t passed_ms = sk_minus(event->wall_ms, last.since_ms);
    uint64_t moved_ms = time < last.end ? last.end - 1 - time : time + 1 - last.end;
    if (time - event->from > STAMP_MS) return true;
    bool steps_back = last.is_lone && last.end > last.since_ms && last.end - 1 == event->series->newest.time &&
                      time < last.end && passed_ms > SK_RULE_NEAR_MS;
    if (!steps_back && passed_ms < SK_UPLOAD_PAUSE_MS && moved_ms > 2 * passed_ms + STAMP_MS) return true;
    if (last.is_stray && !last.until_ms && passed_ms < SK_STALE_SETTLES_MS) return true; // the row goes on
    return time > event->wall_ms && has_schedule(event, last);
}

// A sensor that repeats its alarm must not put off the warning with each repeat, nor one whose reset clock runs on.
static bool repeats_stray(const sk_series_event *event, sk_stuck_clock last)
{
    sk_series_reader reader;
    sk_sample before, now;
    if (!last.is_stray || !last.until_ms || last.since_ms + REPEAT_MS < event->wall_ms) return false;
    uint64_t paced_ms = last.end - 1 + sk_minus(event->wall_ms, last.since_ms);
    bool is_reset = event->to + RESET_MS < event->wall_ms; // else it may be an upload at the pace of its readings
    if (is_reset && event->to + PACE_MS >= paced_ms && event->to <= paced_ms + PACE_MS) return true;
    sk_series_reader_init(&reader, event->series);
    return sk_series_last_until(&reader, last.end - 1, &before) && sk_series_last_until(&reader, event->to, &now) &&
           before.value == now.value;
}

void sk_stuck_clock_note(sk_keyspace *keyspace, const sk_series_event *event)
{
    bool is_late = event->kind == SK_SERIES_LATE;
    bool is_ahead = event->to > event->wall_ms + (is_late ? SK_RULE_NEAR_MS : SK_RULE_AHEAD_MS);
    if (event->level < SK_LEVEL_6 || !(is_late || is_ahead) || event->is_history || event->step_ms) return;
    // Another space does not know whether a query of the default one reads it.
    if ((keyspace->is_default && !sk_rule_table(keyspace)->count) || !may_hold_on(event->series)) return;
    bool replaces = is_late && !event->listed;
    if (replaces && event->to >= event->series->newest.time) return; // the present value, which rules judge
    sk_stuck_clock last = stuck_of(keyspace, event->key, sk_series_newest_before(event));
    if (event->has_arrival_times && !last.end) return; // the site's own stamps never repeat, and need no row
    sk_stuck_clock stuck = {.end = event->to + 1};
    bool is_same = replaces && last.end == stuck.end;
    bool is_stuck = !last.is_stray && last.since_ms <= event->wall_ms && event->wall_ms < last.until_ms;
    if (is_stuck && replaces && !is_same) return; // a correction does not end that suspicion
    if (event->has_arrival_times) {
        // It only ends a suspicion.
    } else if (stands_still(event, is_same)) {
        stuck.since_ms = is_stuck ? last.since_ms : event->wall_ms;
        stuck.until_ms = event->wall_ms + SUSPECT_MS;
    } else if (!replaces && (is_ahead || event->to + SK_SERIES_OLD_MS < event->wall_ms)) {
        stuck.is_stray = true;
        stuck.since_ms = event->wall_ms;
        if (!comes_in_a_row(event, last))
            stuck.until_ms = sk_min(event->wall_ms + SUSPECT_MS, is_ahead ? event->to : SK_TIME_MAX);
        if (stuck.until_ms && repeats_stray(event, last))
            stuck.lasted_ms = last.lasted_ms + sk_minus(event->wall_ms, last.since_ms);
    }
    stuck.is_lone = stuck.until_ms && !comes_in_a_row(event, last) && !has_schedule(event, last);
    put(keyspace, event, stuck);
}

void sk_stuck_clock_follow_move(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(STUCK, .name = event->key), &row)) return;
    // A suspicion that has ended is cleared before the samples go. So any that is left afterwards belongs to the newest.
    bool begins = event->kind == SK_SERIES_REMOVING;
    sk_stuck_clock last = stuck_of(keyspace, event->key, begins ? event->series->newest.time : row.meta);
    if (begins && last.since_ms >= event->from) last.since_ms += (uint64_t)event->step_ms;
    if (begins && last.until_ms >= event->from + SUSPECT_MS) last.until_ms += (uint64_t)event->step_ms;
    put(keyspace, event, last);
}
