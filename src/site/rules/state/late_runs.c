#include "site/rules/state/late_runs.h"

#include "base/level.h"
#include "base/numbers.h"
#include "site/rules/state/track.h"
#include "wire/codec.h"

// A run grows only for so long. Else that of a backlog would take in all later readings of a clock that is behind.
enum { RUN_OPEN_MS = 10 * 60 * 1000, RUN_SIZE_MAX = 4 * SK_VARINT_SIZE_MAX + 1 };

sk_late_runs sk_late_runs_of(const sk_keyspace *keyspace, sk_slice key)
{
    sk_late_runs runs = {0};
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(LATE, .name = key), &row)) return runs;
    for (sk_reader reader = sk_reader_make(row.bytes); runs.count < SK_LATE_RUNS_MAX && sk_reader_left(&reader);) {
        sk_late_run *run = &runs.list[runs.count];
        run->number = sk_read_varint(&reader);
        run->from = sk_read_varint(&reader);
        run->to = sk_read_varint(&reader);
        run->late_ms = sk_read_varint(&reader);
        run->is_behind = sk_read_u8(&reader);
        if (reader.bad) break;
        runs.count++;
    }
    return runs;
}

static void put(sk_rule_editor *editor, sk_slice key, const sk_late_runs *runs)
{
    uint8_t bytes[SK_LATE_RUNS_MAX * RUN_SIZE_MAX], *end = bytes;
    for (const sk_late_run *run = runs->list; run < runs->list + runs->count; run++) {
        end = sk_put_varint(sk_put_varint(end, run->number), run->from);
        end = sk_put_varint(sk_put_varint(end, run->to), run->late_ms);
        *end++ = run->is_behind;
    }
    sk_rule_row_put(editor, SK_RULE_ROW(LATE, .name = key), sk_slice_make(bytes, (size_t)(end - bytes)), 0);
}

static void join(sk_late_run *run, const sk_late_run *other)
{
    run->from = sk_min(run->from, other->from);
    run->to = sk_rule_later(run->to, other->to);
    run->late_ms = sk_rule_later(run->late_ms, other->late_ms);
    run->is_behind |= other->is_behind;
}

// Samples between the two have been judged when they came.
static bool continues(const sk_late_run *run, const sk_series_event *event)
{
    sk_series_reader reader;
    sk_sample next;
    if (event->from <= run->to || event->wall_ms >= run->number + RUN_OPEN_MS) return false;
    sk_series_reader_init(&reader, event->series);
    return !sk_series_first_from(&reader, run->to + 1, &next) || next.time >= event->from;
}

// The oldest is forgotten, unless it may be of the same upload as the next.
static void make_room(sk_late_runs *runs)
{
    if (runs->list[1].number < runs->list[0].number + RUN_OPEN_MS) join(&runs->list[1], &runs->list[0]);
    memmove(runs->list, runs->list + 1, --runs->count * sizeof *runs->list);
}

void sk_late_runs_note(sk_keyspace *keyspace, const sk_series_event *event)
{
    uint64_t wall_ms = event->wall_ms;
    if (event->level < SK_LEVEL_6 || event->is_history || event->step_ms || event->to + SK_LATE_MAX_MS < wall_ms)
        return;
    // Samples that are sent a second time only replace themselves.
    if (event->kind == SK_SERIES_LATE && !event->listed) return;
    // Another space does not know whether a query of the default one reads it.
    if (keyspace->is_default && !sk_rule_table(keyspace)->count) return;
    sk_late_runs runs = sk_late_runs_of(keyspace, event->key);
    sk_late_run *last = runs.count ? &runs.list[runs.count - 1] : NULL;
    sk_late_run run = {sk_rule_later(wall_ms, last ? last->number + 1 : 0), event->from, sk_min(event->to, wall_ms),
                       wall_ms - event->from, event->kind == SK_SERIES_LATE};
    if (last && continues(last, event)) join(last, &run);
    else runs.list[runs.count++] = run;
    if (runs.count > SK_LATE_RUNS_MAX) make_room(&runs);
    put(&(sk_rule_editor){.keyspace = keyspace}, event->key, &runs);
    keyspace->machine.work++;
}

// ---- Places ----

sk_slice sk_late_place_encode(sk_late_place place, uint8_t room[SK_LATE_PLACE_SIZE])
{
    uint8_t *end = sk_put_u64(sk_put_u64(room, place.run), place.time);
    if (place.to) end = sk_put_u64(sk_put_u64(sk_put_u64(end, place.from), place.to), place.last);
    if (place.to) *end++ = place.is_behind;
    return sk_slice_make(room, (size_t)(end - room));
}

void sk_late_places_begin(sk_rule_editor *editor, uint64_t rule, uint64_t wall_ms)
{
    uint8_t room[SK_LATE_PLACE_SIZE];
    sk_rule_row_put(editor, SK_RULE_ROW(REPLAYED, .id = rule),
                    sk_late_place_encode((sk_late_place){wall_ms, .time = SK_TIME_MAX}, room), 0);
}

static sk_late_place stored_place(const sk_keyspace *keyspace, uint64_t rule, sk_slice name)
{
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(REPLAYED, .id = rule, .name = name), &row)) return (sk_late_place){0};
    sk_reader reader = sk_reader_make(row.bytes);
    sk_late_place place = {.run = sk_read_u64(&reader)};
    place.time = sk_read_u64(&reader);
    if (!sk_reader_left(&reader)) return place;
    place.from = sk_read_u64(&reader);
    place.to = sk_read_u64(&reader);
    place.last = sk_read_u64(&reader);
    place.is_behind = sk_read_u8(&reader);
    return place;
}

sk_late_place sk_late_place_of(const sk_keyspace *keyspace, uint64_t rule, sk_slice name, uint64_t wall_ms)
{
    sk_late_place first = stored_place(keyspace, rule, (sk_slice){0}), own = stored_place(keyspace, rule, name);
    // A definition that lies ahead is from before the clock was set back.
    return first.run > own.run && first.run <= wall_ms ? first : own;
}
