#include "site/rules/state/set_back.h"

#include "base/level.h"
#include "base/numbers.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/table.h"
#include "wire/codec.h"

enum { RELEASE_SPAN_MS = 10 * 60 * 1000 }; // as for a plain rule; it decides outcomes

#define FIELDS(X)        \
    X(last.time)         \
    X(last.came_at)      \
    X(recent.time)       \
    X(recent.came_at)    \
    X(old.first.time)    \
    X(old.first.came_at) \
    X(old.agreed_at) X(present) X(lag_ms) X(unmixed_ms) X(is_long_steady) X(may_release)
enum { ROW_SIZE_MAX = 12 * SK_VARINT_SIZE_MAX };

sk_set_back sk_set_back_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest)
{
    sk_set_back clock = {0};
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(SET_BACK, .name = key), &row) || row.meta != newest) return clock;
    sk_reader reader = sk_reader_make(row.bytes);
#define X(field) clock.field = sk_read_varint(&reader);
    FIELDS(X)
#undef X
    return clock;
}

static void put(sk_keyspace *keyspace, const sk_series_event *event, const sk_set_back *clock)
{
    uint8_t bytes[ROW_SIZE_MAX], *end = bytes;
#define X(field) end = sk_put_varint(end, clock->field);
    FIELDS(X)
#undef X
    sk_rule_row_put(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(SET_BACK, .name = event->key),
                    sk_slice_make(bytes, (size_t)(end - bytes)), event->series->newest.time);
    keyspace->machine.work++;
}

// Behind samples that lie in the future, outranked.h says which is the present one.
static bool is_old(const sk_series_event *event)
{
    return !event->has_arrival_times && event->to + SK_STALE_AGE_MS < event->wall_ms &&
           event->series->newest.time <= event->wall_ms + SK_RULE_NEAR_MS;
}

// Of the write's samples, those that have replaced no other.
static uint64_t new_count(const sk_series_event *event)
{
    return event->kind == SK_SERIES_ADDED ? event->count : event->listed;
}

// A batch is steady by its first write.
static bool continues_batch(const sk_set_back *clock, sk_device_write write)
{
    return clock->present && clock->present == clock->last.time && write.time > clock->present &&
           write.time <= clock->present + SK_STALE_AGE_MS && write.came_at < clock->last.came_at + SK_RULE_PACE_MS;
}

// Whether the write has brought all samples from this time up to its last.
static bool has_brought(const sk_series_event *event, uint64_t from)
{
    return from <= event->from && sk_series_count(event->series, from, event->to) == new_count(event);
}

void sk_set_back_note(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->level < SK_LEVEL_6 || event->is_history || event->step_ms) return;
    // Another space does not know whether a query of the default one reads it.
    if (keyspace->is_default && !sk_rule_table(keyspace)->count) return;
    if (event->kind == SK_SERIES_ADDED && !sk_rule_row_exists(keyspace, SK_RULE_ROW(SET_BACK, .name = event->key)))
        return;
    sk_set_back clock = sk_set_back_of(keyspace, event->key, sk_series_newest_before(event));
    bool is_behind = event->to < event->series->newest.time;
    if (!is_old(event) || !(is_behind || clock.present)) {
        if (clock.last.came_at)
            sk_rule_row_remove(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(SET_BACK, .name = event->key));
        return;
    }
    const sk_device_write write = {event->to, keyspace->clock_ms ? keyspace->clock_ms : 1};
    uint64_t first_at = clock.old.first.came_at;
    enum sk_steadiness steadiness = sk_steadiness_of(&clock.old, clock.recent, write);
    if (clock.old.first.came_at != first_at) clock.is_long_steady = clock.may_release = false;
    if (steadiness != SK_UNSTEADY || continues_batch(&clock, write)) {
        clock.present = event->to;
        clock.lag_ms = event->wall_ms - event->to;
    } else if (!is_behind) {
        return; // a newer sample outdates the row
    }
    if (!clock.last.came_at || !has_brought(event, clock.last.time + 1))
        clock.unmixed_ms = has_brought(event, event->from) ? event->from : event->to;
    if (steadiness == SK_LONG_STEADY) {
        clock.is_long_steady = true;
        clock.may_release |= new_count(event) && write.came_at >= clock.old.first.came_at + RELEASE_SPAN_MS;
    }
    if (!clock.recent.came_at || write.time <= clock.recent.time ||
        write.came_at >= clock.recent.came_at + SK_RULE_PACE_MS)
        clock.recent = write;
    clock.last = write;
    put(keyspace, event, &clock);
}
