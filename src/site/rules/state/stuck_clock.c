#include "site/rules/state/stuck_clock.h"

#include "base/level.h"
#include "site/series/format/description.h"
#include "wire/codec.h"

// These decide outcomes.
enum { SUSPECT_MS = 24 * 60 * 60 * 1000 };
#define RESET_MS ((uint64_t)365 * 24 * 60 * 60 * 1000) // no buffer is so old

typedef struct last_late {
    uint64_t time; // plus 1; 0: there is none
    sk_stuck_clock stuck;
} last_late;

// The time outlasts newer samples, since a clock may fall back to the same one again.
static last_late last_late_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest)
{
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(STUCK, .name = key), &row)) return (last_late){0};
    sk_reader reader = sk_reader_make(row.bytes);
    last_late last = {.time = sk_read_u64(&reader)};
    if (row.meta != newest) return last;
    last.stuck.since_ms = sk_read_u64(&reader);
    last.stuck.until_ms = sk_read_u64(&reader);
    return last;
}

static void put(sk_keyspace *keyspace, const sk_series_event *event, last_late last)
{
    uint8_t bytes[3 * 8];
    sk_put_u64(sk_put_u64(sk_put_u64(bytes, last.time), last.stuck.since_ms), last.stuck.until_ms);
    sk_rule_row_put(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(STUCK, .name = event->key),
                    sk_slice_make(bytes, sizeof bytes), event->series->newest.time);
    keyspace->machine.work++;
}

sk_stuck_clock sk_stuck_clock_of(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    return last_late_of(keyspace, key, series->newest.time).stuck;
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
static bool is_sign(const sk_series_event *event, bool is_same)
{
    const sk_series *series = event->series;
    if (event->from != event->to || event->has_arrival_times || event->to + SK_SERIES_OLD_MS >= event->wall_ms)
        return false;
    if (is_same || event->count > 1) return true;
    return event->to + RESET_MS < series->newest.time && sk_series_count(series, 0, event->to) == 1;
}

void sk_stuck_clock_note(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->level < SK_LEVEL_6 || event->kind != SK_SERIES_LATE || event->is_history || event->step_ms) return;
    // Another space does not know whether a query of the default one reads it.
    if ((keyspace->is_default && !sk_rule_table(keyspace)->count) || !may_hold_on(event->series)) return;
    uint64_t newest = event->series->newest.time;
    if (event->to >= newest && !event->listed) return; // the present value, which rules judge
    last_late last = last_late_of(keyspace, event->key, newest);
    if (event->has_arrival_times && !last.time) return; // the site's own stamps never repeat, and need no row
    bool is_same = !event->listed && last.time == event->to + 1;
    bool is_suspect = last.stuck.since_ms <= event->wall_ms && event->wall_ms < last.stuck.until_ms;
    if (is_suspect && !event->listed && !is_same) return; // a correction ends no suspicion
    sk_stuck_clock stuck = {0};
    if (is_sign(event, is_same))
        stuck = (sk_stuck_clock){is_suspect ? last.stuck.since_ms : event->wall_ms, event->wall_ms + SUSPECT_MS};
    put(keyspace, event, (last_late){event->to + 1, stuck});
}

void sk_stuck_clock_follow_move(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(STUCK, .name = event->key), &row)) return;
    // A suspicion that has ended is cleared before the samples go. So any that is left afterwards belongs to the newest.
    bool begins = event->kind == SK_SERIES_REMOVING;
    last_late last = last_late_of(keyspace, event->key, begins ? event->series->newest.time : row.meta);
    if (begins && last.stuck.since_ms >= event->from) last.stuck.since_ms += (uint64_t)event->step_ms;
    if (begins && last.stuck.until_ms >= event->from + SUSPECT_MS) last.stuck.until_ms += (uint64_t)event->step_ms;
    put(keyspace, event, last);
}
