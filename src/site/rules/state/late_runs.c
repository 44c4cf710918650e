#include "site/rules/state/late_runs.h"

#include "base/level.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/outranked.h"
#include "site/rules/state/track.h"
#include "site/series/format/description.h"
#include "wire/codec.h"

enum { RUN_SIZE_MAX = 4 * SK_VARINT_SIZE_MAX + 1 };
// The row's number: what is stored before the runs.
enum { HAS_DEFERRED = 1, HAS_CLOCK = 2, HAS_STAMPED = 4, HAS_LAG = 8 };
enum { HEAD_SIZE_MAX = 2 * SK_VARINT_SIZE_MAX + SK_DEVICE_CLOCK_SIZE_MAX + SK_LAST_STAMPED_SIZE_MAX + SK_LAG_SIZE_MAX };
enum { IS_BEHIND = 1, WAS_DEFERRED = 2 };

static sk_late_runs stored_runs(const sk_keyspace *keyspace, sk_slice key)
{
    sk_late_runs runs = {0};
    sk_value row;
    if (!sk_rule_row_get(keyspace, SK_RULE_ROW(LATE, .name = key), &row)) return runs;
    sk_reader reader = sk_reader_make(row.bytes);
    if (row.meta & HAS_DEFERRED) {
        runs.deferred.from = sk_read_varint(&reader);
        runs.deferred.end = sk_read_varint(&reader);
    }
    if (row.meta & HAS_CLOCK) runs.clock = sk_device_clock_read(&reader);
    if (row.meta & HAS_STAMPED) runs.stamped = sk_last_stamped_read(&reader);
    if (row.meta & HAS_LAG) runs.lag = sk_lag_read(&reader);
    while (runs.count < SK_LATE_RUNS_MAX && sk_reader_left(&reader)) {
        sk_late_run *run = &runs.list[runs.count];
        run->number = sk_read_varint(&reader);
        run->from = sk_read_varint(&reader);
        run->to = sk_read_varint(&reader);
        run->late_ms = sk_read_varint(&reader);
        uint8_t flags = sk_read_u8(&reader);
        run->is_behind = flags & IS_BEHIND;
        run->was_deferred = flags & WAS_DEFERRED;
        if (reader.bad) break;
        runs.count++;
    }
    return runs;
}

static void put(sk_rule_editor *editor, sk_slice key, const sk_late_runs *runs)
{
    uint8_t bytes[HEAD_SIZE_MAX + SK_LATE_RUNS_MAX * RUN_SIZE_MAX], *end = bytes;
    uint64_t head = (runs->deferred.end ? HAS_DEFERRED : 0) | (runs->clock.newest ? HAS_CLOCK : 0) |
                    (runs->stamped.time ? HAS_STAMPED : 0) | (runs->lag.last.came_at ? HAS_LAG : 0);
    if (head & HAS_DEFERRED) end = sk_put_varint(sk_put_varint(end, runs->deferred.from), runs->deferred.end);
    if (head & HAS_CLOCK) end = sk_device_clock_put(end, &runs->clock);
    if (head & HAS_STAMPED) end = sk_last_stamped_put(end, &runs->stamped);
    if (head & HAS_LAG) end = sk_lag_put(end, &runs->lag);
    for (const sk_late_run *run = runs->list; run < runs->list + runs->count; run++) {
        end = sk_put_varint(sk_put_varint(end, run->number), run->from);
        end = sk_put_varint(sk_put_varint(end, run->to), run->late_ms);
        *end++ = (run->is_behind ? IS_BEHIND : 0) | (run->was_deferred ? WAS_DEFERRED : 0);
    }
    if (end == bytes) sk_rule_row_discard(editor, SK_RULE_ROW(LATE, .name = key));
    else sk_rule_row_put(editor, SK_RULE_ROW(LATE, .name = key), sk_slice_make(bytes, (size_t)(end - bytes)), head);
}

static void join(sk_late_run *run, const sk_late_run *other)
{
    run->from = sk_min(run->from, other->from);
    run->to = sk_rule_later(run->to, other->to);
    run->late_ms = sk_rule_later(run->late_ms, other->late_ms);
    run->is_behind |= other->is_behind;
    run->was_deferred |= other->was_deferred;
}

// Any samples between the run and this write were judged when they came.
static bool continues(const sk_late_run *run, const sk_series_event *event)
{
    sk_series_reader reader;
    sk_sample next;
    if (event->from <= run->to || event->wall_ms >= run->number + SK_LATE_RUN_OPEN_MS) return false;
    sk_series_reader_init(&reader, event->series);
    return !sk_series_first_from(&reader, run->to + 1, &next) || next.time >= event->from;
}

// The oldest run is forgotten, unless it may belong to the same upload as the next.
static void make_room(sk_late_runs *runs)
{
    if (runs->list[1].number < runs->list[0].number + SK_LATE_RUN_OPEN_MS) join(&runs->list[1], &runs->list[0]);
    memmove(runs->list, runs->list + 1, --runs->count * sizeof *runs->list);
}

static void add(sk_late_runs *runs, sk_late_run run)
{
    if (runs->count) run.number = sk_rule_later(run.number, runs->list[runs->count - 1].number + 1);
    runs->list[runs->count++] = run;
    if (runs->count > SK_LATE_RUNS_MAX) make_room(runs);
}

// ---- While the site's time may be wrong ----

static void defer(sk_late_runs *runs, uint64_t from, uint64_t to)
{
    runs->deferred.from = runs->deferred.end ? sk_min(runs->deferred.from, from) : from;
    runs->deferred.end = sk_rule_later(runs->deferred.end, to + 1);
}

// The series' present was taken for `wrong_ms`, and is `now_ms`. What the first has reached has had its turn.
static void release(sk_late_runs *runs, uint64_t number, uint64_t wrong_ms, uint64_t now_ms)
{
    uint64_t from = sk_rule_later(runs->deferred.from, sk_minus(now_ms, SK_LATE_MAX_MS));
    uint64_t end = sk_min(runs->deferred.end, now_ms + 1);
    bool were_too_old = now_ms + SK_STEP_MIN_MS <= wrong_ms;
    if (were_too_old) end = sk_min(end, sk_minus(wrong_ms, SK_LATE_MAX_MS));
    else from = sk_rule_later(from, wrong_ms + 1);
    if (from < end)
        add(runs, (sk_late_run){number, from, end - 1, (were_too_old ? wrong_ms : now_ms) - from, true, true});
    runs->deferred = (sk_window){0};
}

sk_late_runs sk_late_runs_of(const sk_keyspace *keyspace, sk_slice key, uint64_t clock_ms)
{
    sk_late_runs runs = stored_runs(keyspace, key);
    const sk_device_clock before = runs.clock;
    sk_device_clock_advance(&runs.clock, clock_ms);
    uint64_t lead_ms = sk_device_clock_lead(&runs.clock);
    if (lead_ms <= sk_device_clock_lead(&before)) return runs;
    uint64_t wall_ms = before.latest.time - lead_ms + (before.settles_at - before.latest.came_at);
    release(&runs, wall_ms, wall_ms + sk_device_clock_lead(&before), wall_ms + lead_ms);
    return runs;
}

sk_device_clock sk_device_clock_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest, uint64_t clock_ms)
{
    if (sk_site_time_is_sure(keyspace)) return (sk_device_clock){0};
    sk_device_clock clock = sk_late_runs_of(keyspace, key, clock_ms).clock;
    return newest > clock.newest ? (sk_device_clock){0} : clock;
}

uint64_t sk_last_stamped_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest)
{
    if (!(sk_rule_row_number(keyspace, SK_RULE_ROW(LATE, .name = key)) & HAS_STAMPED)) return 0;
    sk_last_stamped stamped = stored_runs(keyspace, key).stamped;
    return sk_last_stamped_time(&stamped, newest);
}

uint64_t sk_series_owes_ms(const sk_keyspace *keyspace, sk_slice key, uint64_t time, uint64_t clock_ms)
{
    if (!(sk_rule_row_number(keyspace, SK_RULE_ROW(LATE, .name = key)) & HAS_LAG)) return 0;
    sk_series_lag lag = stored_runs(keyspace, key).lag;
    return lag.slack_ms && time <= lag.last.time ? sk_minus(lag.last.came_at + SK_UPLOAD_PAUSE_MS, clock_ms) : 0;
}

// A burst has settled without an entry, and the next one must keep what that has shown.
static void keep_present(sk_rule_editor *editor, sk_slice key, const sk_device_clock *clock)
{
    if ((clock->flags & SK_DEVICE_CLOCK_SETTLED) && clock->present < clock->newest)
        sk_outranked_put(editor, key,
                         (sk_outranked){clock->present, clock->newest, .mixed_to = clock->newest,
                                        .step_ms = clock->newest - clock->present});
}

static void follow_clock(sk_late_runs *runs, const sk_series_event *event, uint64_t clock_ms)
{
    sk_device_clock *clock = &runs->clock;
    uint64_t wall_ms = event->wall_ms, now_ms = wall_ms + sk_device_clock_lead(clock);
    if (event->has_arrival_times || sk_description_is_forecast(event->series->description)) {
        *clock = (sk_device_clock){0};
        return;
    }
    sk_device_clock_hear(clock, event, clock_ms);
    if (!clock->settles_at && clock->offset_ms > 0) release(runs, wall_ms, now_ms, event->to);
    if (clock->settles_at && event->to > now_ms + SK_RULE_NEAR_MS) defer(runs, event->from, event->to);
}

// Whether the sample would be young enough if the site's last leap were undone.
static bool may_be_young(const sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_time_period leap;
    return sk_time_period_before(sk_time_record(keyspace), SK_PERIOD_LEAPT, event->wall_ms + SK_LEAP_MIN_MS, &leap) &&
           event->to + SK_LATE_MAX_MS >= leap.from_ms;
}

void sk_late_runs_follow_outage(sk_keyspace *keyspace, const sk_outage *outage, sk_series_rejudge *judge_again)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_buffer key = {0};
    sk_slice name;
    sk_value row;
    const sk_rule_row *all = SK_RULE_ROW(LATE, .id = 0);
    // Backwards, since a row may go.
    for (uint64_t i = sk_rule_row_count(keyspace, all); i && sk_rule_row_at(keyspace, all, i - 1, &name, &row); i--) {
        keyspace->machine.work++;
        if (!row.meta) continue;
        sk_buffer_set(&key, name);
        sk_late_runs runs = sk_late_runs_of(keyspace, sk_buffer_slice(&key), keyspace->clock_ms);
        uint64_t wrong_ms = outage->now_ms - (uint64_t)outage->step_ms + sk_device_clock_lead(&runs.clock);
        if (outage->kind == SK_OUTAGE_CONFIRMED) release(&runs, outage->now_ms, wrong_ms, outage->now_ms);
        keep_present(&editor, sk_buffer_slice(&key), &runs.clock);
        if (outage->kind == SK_OUTAGE_GUESSED) sk_device_clock_restart(&runs.clock);
        else runs.clock = (sk_device_clock){0};
        sk_lag_follow_outage(&runs.lag, outage, keyspace->clock_ms);
        uint64_t newest = runs.stamped.newest;
        if (sk_last_stamped_follow_outage(&runs.stamped, outage)) judge_again(&editor, sk_buffer_slice(&key), newest);
        put(&editor, sk_buffer_slice(&key), &runs);
    }
    sk_buffer_deinit(&key);
}

// ---- A write ----

static void note_run(sk_late_runs *runs, const sk_series_event *event, uint64_t now_ms)
{
    sk_late_run *last = runs->count ? &runs->list[runs->count - 1] : NULL;
    sk_late_run run = {event->wall_ms, event->from, sk_min(event->to, now_ms), now_ms - event->from,
                       .is_behind = event->kind == SK_SERIES_LATE};
    if (last && !last->was_deferred && continues(last, event)) join(last, &run);
    else add(runs, run);
}

// The site has stamped the newest sample in this guess, which has left no row.
static void know_sites_clock(const sk_keyspace *keyspace, const sk_series_event *event, sk_device_clock *clock)
{
    uint64_t newest = event->series->newest.time;
    if (event->to < newest && newest > clock->newest && newest <= event->wall_ms &&
        newest >= sk_outage_latest(keyspace).dark.to_ms)
        *clock = (sk_device_clock){SK_DEVICE_CLOCK_KNOWN, .present = newest, .newest = newest};
}

void sk_late_runs_note(sk_keyspace *keyspace, const sk_series_event *event)
{
    if (event->level < SK_LEVEL_6 || event->is_history || event->step_ms) return;
    // Samples that only replace others make no run. But a clock that has gone back may stamp on the same grid as before.
    bool only_replaces = event->kind == SK_SERIES_LATE && !event->listed;
    if (only_replaces && (sk_site_time_is_sure(keyspace) || event->from == event->series->newest.time)) return;
    // Another space does not know whether a query of the default one reads it.
    if (keyspace->is_default && !sk_rule_table(keyspace)->count) return;
    bool is_guess = !sk_site_time_is_sure(keyspace), is_too_old = event->to + SK_LATE_MAX_MS < event->wall_ms;
    bool is_ahead = event->to > event->wall_ms + SK_RULE_NEAR_MS;
    bool is_late = is_too_old ? may_be_young(keyspace, event) : event->from + SK_SERIES_OLD_MS < event->wall_ms;
    if (!is_guess && !is_ahead && !is_late && !sk_lag_may_change(keyspace, event)) return;
    sk_late_runs runs = sk_late_runs_of(keyspace, event->key, keyspace->clock_ms);
    uint64_t heard = runs.clock.newest;
    if (is_guess) know_sites_clock(keyspace, event, &runs.clock);
    // A clock that has given the newest sample in this guess has not gone back: these are corrections.
    if (only_replaces && (runs.clock.flags & SK_DEVICE_CLOCK_KNOWN) && runs.clock.present == event->series->newest.time)
        return;
    sk_rule_editor editor = {.keyspace = keyspace};
    keep_present(&editor, event->key, &runs.clock);
    if (is_guess) follow_clock(&runs, event, keyspace->clock_ms);
    else if (is_ahead) defer(&runs, event->from, event->to);
    if (is_guess) sk_last_stamped_hear(&runs.stamped, keyspace, event, heard, &runs.clock);
    uint64_t now_ms = event->wall_ms + sk_device_clock_lead(&runs.clock);
    if (!only_replaces && is_too_old) defer(&runs, event->from, event->to);
    else if (!only_replaces && event->from + SK_SERIES_OLD_MS < now_ms) note_run(&runs, event, now_ms);
    sk_lag_hear(&runs.lag, keyspace, event);
    if (is_guess && runs.clock.present == event->to && event->to < runs.lag.last.time)
        runs.lag = (sk_series_lag){0}; // its clock has gone back
    put(&editor, event->key, &runs);
    keyspace->machine.work++;
}

// ---- Places ----

sk_slice sk_late_place_encode(sk_late_place place, uint8_t *room)
{
    uint8_t *end = sk_put_u64(sk_put_u64(room, place.run), place.time);
    if (place.to || place.holes.size) {
        end = sk_put_u64(sk_put_u64(sk_put_u64(end, place.from), place.to), place.last);
        *end++ = place.is_behind;
        end = sk_slice_put(end, place.holes);
    }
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
    if (!reader.bad) place.holes = sk_slice_make(row.bytes.data + SK_LATE_PLACE_SIZE, sk_reader_left(&reader));
    return place;
}

sk_late_place sk_late_place_of(const sk_keyspace *keyspace, uint64_t rule, sk_slice name, uint64_t wall_ms)
{
    sk_late_place first = stored_place(keyspace, rule, (sk_slice){0}), own = stored_place(keyspace, rule, name);
    // A definition that lies ahead is from before the clock was set back.
    return first.run > own.run && first.run <= wall_ms ? first : own;
}
