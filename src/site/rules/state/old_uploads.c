#include "site/rules/state/old_uploads.h"

#include "base/level.h"
#include "base/numbers.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/search.h"
#include "site/rules/state/stale.h"
#include "wire/codec.h"

// These decide outcomes.
enum { PAUSE_MS = 60 * 60 * 1000 };
#define HISTORY_MS ((uint64_t)31 * 24 * 60 * 60 * 1000)

sk_old_upload sk_old_upload_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(UPLOADED, .name = key), &row)) return (sk_old_upload){0};
    sk_old_upload upload = {.came_ms = row.meta};
    for (sk_reader reader = sk_reader_make(row.bytes); upload.count < SK_OLD_PERIODS_MAX && sk_reader_left(&reader);) {
        sk_old_period *period = &upload.periods[upload.count++];
        period->from = sk_read_u64(&reader);
        period->to = sk_read_u64(&reader);
        period->passed_by = sk_read_u8(&reader);
    }
    return upload;
}

static void put(sk_keyspace *keyspace, sk_slice key, const sk_old_upload *upload)
{
    uint8_t bytes[SK_OLD_PERIODS_MAX * (2 * 8 + 1)], *end = bytes;
    for (const sk_old_period *period = upload->periods; period < upload->periods + upload->count; period++) {
        end = sk_put_u64(sk_put_u64(end, period->from), period->to);
        *end++ = period->passed_by;
    }
    sk_rule_row_put(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(UPLOADED, .name = key),
                    sk_slice_make(bytes, (size_t)(end - bytes)), upload->came_ms);
    keyspace->machine.work++;
}

// It is empty if `from` lies after `to`.
static sk_old_period period_of(const sk_series_event *event)
{
    sk_old_period period = {event->from, event->to, SK_PASSED_BY_POLLED};
    uint64_t present = event->wall_ms;
    if (event->kind == SK_SERIES_LATE) {
        period = (sk_old_period){SK_TIME_MAX, 0, SK_PASSED_BY_POLLED | SK_PASSED_BY_WOKEN};
        present = sk_min(present, event->series->newest.time);
        for (size_t i = 0; i < event->listed; i++) {
            period.from = sk_min(period.from, event->list[i].time);
            period.to = sk_rule_later(period.to, event->list[i].time);
        }
    }
    period.from = sk_rule_later(period.from, sk_minus(event->wall_ms, HISTORY_MS) + 1);
    period.to = sk_min(period.to, sk_minus(present, SK_LATE_MAX_MS + 1));
    return period;
}

// A plain rule still judges the windows that it has not come to, and the readings of a clock that it has followed back.
static uint8_t plain_rules_beyond(sk_keyspace *keyspace, const sk_series_event *event, uint64_t time)
{
    uint8_t kinds = 0;
    sk_rule_search search;
    for (sk_rule_search_begin(&search, keyspace, event->key, false); sk_rule_search_next(&search);) {
        if (!search.has_track || (search.track.flags & SK_TRACK_SET_BACK)) continue;
        if (search.rule->window_ms && search.track.next > sk_rule_first_end(search.rule, time))
            kinds |= SK_PASSED_BY_WINDOWS;
        if (!search.rule->window_ms && event->kind == SK_SERIES_LATE && !event->has_arrival_times)
            kinds |= SK_PASSED_BY_PLAIN;
    }
    keyspace->machine.work += search.work;
    return kinds;
}

// Samples between two periods have been judged.
static bool adjoins(const sk_series *series, sk_old_period one, sk_old_period other)
{
    uint64_t from = sk_min(one.to, other.to) + 1, end = sk_rule_later(one.from, other.from);
    return one.passed_by == other.passed_by && (from >= end || !sk_series_count(series, from, end - 1));
}

void sk_old_upload_note(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->level < SK_LEVEL_6 || event->is_history || event->step_ms) return;
    // Another space does not know whether a query of the default one reads it.
    if (keyspace->is_default && !sk_rule_table(keyspace)->count) return;
    sk_old_period more = period_of(event);
    if (more.from > more.to) return;
    more.passed_by |= plain_rules_beyond(keyspace, event, more.from);
    sk_old_upload upload = sk_old_upload_of(keyspace, event->key);
    if (upload.came_ms + PAUSE_MS < event->wall_ms || event->wall_ms + PAUSE_MS < upload.came_ms) upload.count = 0;
    if (!upload.count ||
        (upload.count < SK_OLD_PERIODS_MAX && !adjoins(event->series, upload.periods[upload.count - 1], more)))
        upload.periods[upload.count++] = more;
    sk_old_period *last = &upload.periods[upload.count - 1];
    last->from = sk_min(last->from, more.from);
    last->to = sk_rule_later(last->to, more.to);
    last->passed_by |= more.passed_by;
    upload.came_ms = event->wall_ms;
    put(keyspace, event->key, &upload);
}

// A warning lasts for a day from the step back, however far the date was ahead. Under a date that was over a day ahead,
// even present readings have seemed old. They become a late run now (late_runs.h).
void sk_old_uploads_follow_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    if (outage->kind != SK_OUTAGE_CONFIRMED || outage->step_ms >= 0) return;
    uint64_t last = outage->step_ms < -SK_LATE_MAX_MS ? sk_minus(outage->now_ms, SK_LATE_MAX_MS + 1) : SK_TIME_MAX;
    sk_buffer key = {0};
    sk_slice name;
    sk_value row;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, SK_RULE_ROW(UPLOADED, .id = 0), i, &name, &row); i++) {
        keyspace->machine.work++;
        if (row.meta <= outage->now_ms) continue;
        sk_buffer_set(&key, name);
        sk_old_upload old = sk_old_upload_of(keyspace, name);
        sk_old_upload upload = {.came_ms = sk_minus(outage->now_ms, SK_STALE_SETTLES_MS)}; // so that a warning goes on
        for (sk_old_period *period = old.periods; period < old.periods + old.count; period++) {
            period->to = sk_min(period->to, last);
            if (period->from <= period->to) upload.periods[upload.count++] = *period;
        }
        put(keyspace, sk_buffer_slice(&key), &upload);
    }
    sk_buffer_deinit(&key);
}
