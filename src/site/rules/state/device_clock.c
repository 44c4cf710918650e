#include "site/rules/state/device_clock.h"

#include "base/numbers.h"
#include "site/rules/state/stale.h"
#include "site/series/format/description.h"

enum {
    SAVED_DATE_MS = 60 * 60 * 1000, // a machine without a battery saves its date so often
    WAIT_MAX_MS = 3 * 60 * 1000,    // the longest wait for a reading that would show a sample to be a stray
};

static bool has(const sk_device_clock *clock, uint64_t flag)
{
    return clock->flags & flag;
}

static bool is_near(int64_t one_ms, int64_t other_ms)
{
    return one_ms <= other_ms + SK_RULE_NEAR_MS && other_ms <= one_ms + SK_RULE_NEAR_MS;
}

bool sk_rule_keeps_pace(uint64_t written, uint64_t time, uint64_t passed_ms)
{
    uint64_t moved_ms = time - written;
    return passed_ms >= SK_RULE_PACE_MS && time > written && moved_ms >= passed_ms / 2 && moved_ms <= 2 * passed_ms;
}

static void take_present(sk_device_clock *clock, uint64_t time, int64_t offset_ms, uint64_t doubts)
{
    clock->flags &= ~(uint64_t)(SK_DEVICE_CLOCK_DOUBTED | SK_DEVICE_CLOCK_LONE | SK_DEVICE_CLOCK_FORECAST);
    clock->flags |= doubts ? doubts : SK_DEVICE_CLOCK_KNOWN;
    clock->present = time;
    clock->offset_ms = is_near(offset_ms, 0) ? 0 : offset_ms;
    if (!doubts) clock->undoubted_ms = clock->offset_ms;
}

// ---- A write ----

static bool keeps_pace(const sk_device_clock *clock, const sk_series_event *event, uint64_t clock_ms)
{
    uint64_t passed_ms = clock_ms - clock->recent.came_at;
    bool may_renew_forecast = has(clock, SK_DEVICE_CLOCK_HOLDS) && !has(clock, SK_DEVICE_CLOCK_KNOWN) &&
                              event->count > 1 && passed_ms > SK_STALE_SETTLES_MS;
    return clock->recent.came_at && !may_renew_forecast && sk_rule_keeps_pace(clock->recent.time, event->to, passed_ms);
}

// Without this check, the clock of a device that sends batches would follow each batch's oldest reading.
static bool continues_batch(const sk_device_clock *clock, uint64_t time, uint64_t clock_ms)
{
    return has(clock, SK_DEVICE_CLOCK_PACED) && !clock->settles_at && time > clock->present &&
           time <= clock->recent.time + SK_STALE_AGE_MS && clock_ms - clock->recent.came_at < SK_RULE_PACE_MS;
}

// C5: whether the series had several samples in the future before this write.
static bool had_forecast(const sk_device_clock *clock, const sk_series_event *event)
{
    uint64_t from = sk_device_clock_now(clock, event->wall_ms) + SK_RULE_NEAR_MS, to = event->series->newest.time;
    if (!has(clock, SK_DEVICE_CLOCK_HOLDS) || to < from) return false;
    uint64_t written = event->to >= from ? event->count : 0;
    return sk_series_count(event->series, from, to) > written + 1;
}

static void join_burst(sk_device_clock *clock, const sk_series_event *event, int64_t offset_ms, uint64_t clock_ms)
{
    if (!clock->settles_at || event->to > clock->latest.time) {
        clock->latest = (sk_device_write){event->to, clock_ms};
        clock->latest_ms = offset_ms;
    }
    clock->burst_size = (clock->settles_at ? clock->burst_size : 0) + event->count;
    // A sensor without a hold sends again, and so shows whether a lone sample was a stray.
    bool awaits_next = clock->burst_size == 1 && !has(clock, SK_DEVICE_CLOCK_HOLDS);
    uint64_t wait_ms = awaits_next ? sk_min(2 * clock->interval_ms, WAIT_MAX_MS) : 0;
    clock->settles_at = clock_ms + (wait_ms > SK_STALE_SETTLES_MS ? wait_ms : SK_STALE_SETTLES_MS);
}

void sk_device_clock_hear(sk_device_clock *clock, const sk_series_event *event, uint64_t clock_ms)
{
    sk_description description = sk_description_of(event->series->description);
    uint64_t time = event->to;
    int64_t offset_ms = (int64_t)time - (int64_t)event->wall_ms;
    clock->flags &= ~(uint64_t)(SK_DEVICE_CLOCK_SETTLED | SK_DEVICE_CLOCK_HOLDS);
    if (sk_description_hold_ms(&description)) clock->flags |= SK_DEVICE_CLOCK_HOLDS;
    if (!clock->recent.came_at && had_forecast(clock, event)) clock->flags |= SK_DEVICE_CLOCK_FORECAST;
    clock->newest = event->series->newest.time;
    if (time > SK_TIME_MAX / 2) return; // no clock says that, and sums would overflow

    const sk_device_write write = {time, clock_ms ? clock_ms : 1};
    bool is_old = time < clock->newest, goes_back = is_old && offset_ms + SK_RULE_NEAR_MS < clock->undoubted_ms;
    // The write before may have been sent again, and then shows no clock. So the first that follows it must be steady too.
    bool must_be_steady = goes_back || clock->old.first.came_at;
    enum sk_steadiness steadiness = must_be_steady ? sk_steadiness_of(&clock->old, clock->recent, write) : SK_UNSTEADY;
    if (!goes_back) clock->old = (sk_old_writes){0};
    bool is_paced = must_be_steady ? steadiness != SK_UNSTEADY : keeps_pace(clock, event, clock_ms);
    if (is_paced) {
        clock->flags |= SK_DEVICE_CLOCK_PACED;
        clock->interval_ms = clock_ms - clock->recent.came_at;
    }
    bool sets_offset = is_paced || continues_batch(clock, time, clock_ms);
    if (sets_offset || (has(clock, SK_DEVICE_CLOCK_KNOWN) && is_near(offset_ms, clock->undoubted_ms))) {
        bool is_doubted = is_paced ? must_be_steady && steadiness != SK_LONG_STEADY
                                   : has(clock, SK_DEVICE_CLOCK_DOUBTED) && (goes_back || sets_offset);
        uint64_t doubts = is_doubted ? SK_DEVICE_CLOCK_DOUBTED | SK_DEVICE_CLOCK_LONE : 0;
        take_present(clock, time, sets_offset ? offset_ms : clock->undoubted_ms, doubts);
        clock->settles_at = 0;
    } else {
        join_burst(clock, event, offset_ms, clock_ms);
    }
    if (clock->recent.came_at && time > clock->recent.time && clock_ms - clock->recent.came_at < SK_RULE_PACE_MS)
        return;
    clock->recent = write;
}

// ---- Settling ----

static bool is_burst_ahead(const sk_device_clock *clock, int64_t by_ms)
{
    return clock->latest_ms > clock->undoubted_ms + by_ms;
}

// C3. Their date is the guess, or the one that they have saved. A reading that is merely late comes from near the known clock.
static bool may_have_machines_date(const sk_device_clock *clock)
{
    if (clock->latest_ms > SK_RULE_NEAR_MS || clock->latest_ms < -SAVED_DATE_MS) return false;
    return !has(clock, SK_DEVICE_CLOCK_KNOWN) || is_near(clock->latest_ms, 0) ||
           clock->latest_ms < clock->undoubted_ms - SAVED_DATE_MS;
}

// C6: whether the clock is unknown, and the burst ends well behind the guess.
static bool has_unknown_age(const sk_device_clock *clock)
{
    return !has(clock, SK_DEVICE_CLOCK_KNOWN) && clock->latest_ms + SK_STALE_AGE_MS < clock->undoubted_ms;
}

static uint64_t doubts_about_lead(const sk_device_clock *clock)
{
    bool is_lone = clock->burst_size == 1;
    if (has(clock, SK_DEVICE_CLOCK_FORECAST)) return SK_DEVICE_CLOCK_DOUBTED | SK_DEVICE_CLOCK_LONE;
    bool may_be_forecast = has(clock, SK_DEVICE_CLOCK_HOLDS) && (!is_lone || has(clock, SK_DEVICE_CLOCK_DOUBTED));
    if (!has(clock, SK_DEVICE_CLOCK_PACED)) return may_be_forecast ? SK_DEVICE_CLOCK_DOUBTED : 0;
    return is_lone && is_burst_ahead(clock, SK_STALE_AGE_MS) ? SK_DEVICE_CLOCK_DOUBTED | SK_DEVICE_CLOCK_LONE : 0;
}

void sk_device_clock_advance(sk_device_clock *clock, uint64_t clock_ms)
{
    uint64_t doubts;
    if (!clock->settles_at || clock->settles_at > clock_ms) return;
    clock->settles_at = 0;
    // Otherwise each batch would keep pace by its oldest sample.
    clock->recent = clock->latest;
    bool is_in_order = clock->latest.time == clock->newest;
    bool refutes_lag = has(clock, SK_DEVICE_CLOCK_DOUBTED) && clock->offset_ms < clock->latest_ms &&
                       clock->latest_ms + SK_STALE_AGE_MS >= clock->undoubted_ms;
    // What looks like a forecast may be a sensor's earlier readings, so a lone sample beyond them is only doubted.
    if (has(clock, SK_DEVICE_CLOCK_FORECAST) && (clock->burst_size > 1 || !is_in_order)) return;
    if (is_in_order && has_unknown_age(clock)) clock->flags |= SK_DEVICE_CLOCK_DOUBTED;
    if (is_burst_ahead(clock, SK_RULE_NEAR_MS) && clock->latest.time > clock->present)
        doubts = doubts_about_lead(clock);
    else if (is_in_order && (is_near(clock->latest_ms, clock->undoubted_ms) || refutes_lag)) doubts = 0;
    else if (!is_in_order && may_have_machines_date(clock)) doubts = SK_DEVICE_CLOCK_DOUBTED | SK_DEVICE_CLOCK_LONE;
    else return;
    take_present(clock, clock->latest.time, clock->latest_ms, doubts);
    clock->flags |= SK_DEVICE_CLOCK_SETTLED;
}

void sk_device_clock_restart(sk_device_clock *clock)
{
    clock->flags &= ~(uint64_t)(SK_DEVICE_CLOCK_KNOWN | SK_DEVICE_CLOCK_PACED);
    clock->recent = (sk_device_write){0};
    clock->old = (sk_old_writes){0};
    clock->interval_ms = 0;
    if (clock->offset_ms < 0) clock->offset_ms = 0;
    if (clock->undoubted_ms < 0) clock->undoubted_ms = 0;
}

bool sk_device_clock_is_stale(const sk_device_clock *clock)
{
    if (has(clock, SK_DEVICE_CLOCK_DOUBTED)) return true;
    if (!clock->settles_at) return false;
    if (!has(clock, SK_DEVICE_CLOCK_KNOWN)) return true;
    return is_burst_ahead(clock, has(clock, SK_DEVICE_CLOCK_PACED) ? SK_STALE_AGE_MS : SK_RULE_NEAR_MS);
}

uint64_t sk_device_clock_outranking(const sk_device_clock *clock)
{
    bool may_be_stray = clock->settles_at && is_burst_ahead(clock, SK_STALE_AGE_MS);
    return clock->present < clock->newest && (may_be_stray || has(clock, SK_DEVICE_CLOCK_SETTLED)) ? clock->present : 0;
}

// ---- Storing ----

uint8_t *sk_device_clock_put(uint8_t *at, const sk_device_clock *clock)
{
    const uint64_t numbers[] = {clock->flags,
                                (uint64_t)clock->offset_ms,
                                (uint64_t)clock->undoubted_ms,
                                clock->present,
                                clock->newest,
                                clock->interval_ms,
                                clock->recent.time,
                                clock->recent.came_at,
                                clock->settles_at,
                                clock->burst_size,
                                clock->latest.time,
                                clock->latest.came_at,
                                (uint64_t)clock->latest_ms,
                                clock->old.first.time,
                                clock->old.first.came_at,
                                clock->old.agreed_at};
    _Static_assert(sizeof numbers / sizeof *numbers * SK_VARINT_SIZE_MAX == SK_DEVICE_CLOCK_SIZE_MAX, "all have room");
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) at = sk_put_varint(at, numbers[i]);
    return at;
}

sk_device_clock sk_device_clock_read(sk_reader *reader)
{
    sk_device_clock clock = {.flags = sk_read_varint(reader)};
    clock.offset_ms = (int64_t)sk_read_varint(reader);
    clock.undoubted_ms = (int64_t)sk_read_varint(reader);
    clock.present = sk_read_varint(reader);
    clock.newest = sk_read_varint(reader);
    clock.interval_ms = sk_read_varint(reader);
    clock.recent.time = sk_read_varint(reader);
    clock.recent.came_at = sk_read_varint(reader);
    clock.settles_at = sk_read_varint(reader);
    clock.burst_size = sk_read_varint(reader);
    clock.latest.time = sk_read_varint(reader);
    clock.latest.came_at = sk_read_varint(reader);
    clock.latest_ms = (int64_t)sk_read_varint(reader);
    clock.old.first.time = sk_read_varint(reader);
    clock.old.first.came_at = sk_read_varint(reader);
    clock.old.agreed_at = sk_read_varint(reader);
    return clock;
}
