#include "site/rules/state/lag.h"

#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/delay.h"
#include "site/rules/state/device_clock.h"
#include "site/rules/state/track.h"
#include "site/series/format/description.h"

enum { INTERVALS = 8, REPEATS = 2 }; // a value that holds until it changes shows a timer by so many repeats
enum { LEVEL_INTERVALS = 4, FRESHEST_MS = 20 * 60 * 1000 }; // see has_levelled_off

// The median of the last intervals. UINT64_MAX: the series has shown none, or reports only changes.
static uint64_t interval_of(const sk_series *series)
{
    sk_description description = sk_description_of(series->description);
    sk_series_reader reader;
    sk_sample later = series->newest, earlier;
    uint64_t sorted[INTERVALS];
    size_t count = 0, repeats = 0;
    bool is_contact = later.value == 0 || later.value == 1;
    sk_series_reader_init(&reader, series);
    for (; count < INTERVALS && later.time && sk_series_last_until(&reader, later.time - 1, &earlier);
         later = earlier) {
        size_t at = count++;
        for (; at && sorted[at - 1] > later.time - earlier.time; at--) sorted[at] = sorted[at - 1];
        sorted[at] = later.time - earlier.time;
        repeats += earlier.value == later.value;
        is_contact &= earlier.value == 0 || earlier.value == 1;
    }
    bool holds_on = is_contact || sk_description_hold_ms(&description) == SK_HOLD_CHANGE;
    return count && (!holds_on || repeats >= REPEATS) ? sorted[(count - 1) / 2] : UINT64_MAX;
}

static bool has_same_lag(sk_device_write earlier, sk_device_write later)
{
    uint64_t span_ms = later.came_at - earlier.came_at;
    return earlier.came_at && span_ms >= SK_RULE_PACE_MS && sk_writes_drift_ms(earlier, later) <= span_ms / 10;
}

// By how much the later write's lag is less.
static uint64_t gain_ms(sk_device_write earlier, sk_device_write later)
{
    return sk_minus(later.time + earlier.came_at, earlier.time + later.came_at);
}

// A backlog gains on the present. A lag that only wavers does not, though no two writes in a row may agree.
// The freshest write is forgotten in time, since the lag may have grown for good.
static bool has_levelled_off(sk_series_lag *lag, sk_device_write write)
{
    uint64_t span_ms = write.came_at - lag->freshest.came_at, level_ms = LEVEL_INTERVALS * lag->slack_ms;
    bool is_forgotten = !lag->freshest.came_at || span_ms > FRESHEST_MS + 2 * level_ms;
    if (!is_forgotten && gain_ms(lag->freshest, write) <= lag->slack_ms)
        return lag->slack_ms && span_ms >= level_ms && gain_ms(write, lag->freshest) <= lag->slack_ms;
    lag->freshest = write;
    return false;
}

static uint64_t age_of(const sk_keyspace *keyspace, const sk_series_event *event)
{
    return sk_minus(event->wall_ms, keyspace->lead_ms + event->to);
}

bool sk_lag_may_change(const sk_keyspace *keyspace, const sk_series_event *event)
{
    return event->kind == SK_SERIES_ADDED && !event->has_arrival_times &&
           (!sk_site_time_is_sure(keyspace) || age_of(keyspace, event) > SK_DELAY_MS);
}

void sk_lag_hear(sk_series_lag *lag, const sk_keyspace *keyspace, const sk_series_event *event)
{
    if (!sk_lag_may_change(keyspace, event)) return;
    const sk_device_write write = {event->to, keyspace->clock_ms ? keyspace->clock_ms : 1};
    if (lag->last.time != sk_series_newest_before(event)) *lag = (sk_series_lag){0};
    bool follows_pause = write.came_at >= lag->last.came_at + SK_BATCH_GAP_MS;
    if (follows_pause) lag->paused = lag->last;
    // A fast sensor never pauses.
    if (has_same_lag(lag->paused, write) || has_same_lag(lag->last, write)) lag->usual = write;
    lag->last = write;
    uint64_t off_ms = sk_site_time_is_sure(keyspace) ? age_of(keyspace, event) : UINT64_MAX;
    if (lag->usual.came_at) off_ms = sk_min(off_ms, sk_writes_drift_ms(lag->usual, write));
    uint64_t slack_ms = off_ms > SK_DELAY_MS ? sk_rule_later(interval_of(event->series), SK_DELAY_MS) : UINT64_MAX;
    lag->slack_ms = off_ms > slack_ms ? slack_ms : 0;
    if (!has_levelled_off(lag, write)) return;
    lag->usual = lag->freshest;
    lag->slack_ms = 0;
}

// The space's clock does not count an outage. The usual lag outlasts a measured one, and a confirmation shows the last lag.
void sk_lag_follow_outage(sk_series_lag *lag, const sk_outage *outage, uint64_t clock_ms)
{
    if (outage->kind == SK_OUTAGE_CONFIRMED) {
        uint64_t came_ms = sk_minus(outage->now_ms, sk_minus(clock_ms, lag->last.came_at));
        if (came_ms <= lag->last.time + sk_rule_later(lag->slack_ms, SK_DELAY_MS)) *lag = (sk_series_lag){0};
        return;
    }
    lag->paused = lag->freshest = (sk_device_write){0};
    if (outage->kind == SK_OUTAGE_MEASURED) lag->usual.time += outage->lost_ms;
    else lag->usual = (sk_device_write){0};
}

#define FIELDS(X)   \
    X(last.time)    \
    X(last.came_at) \
    X(paused.time) X(paused.came_at) X(usual.time) X(usual.came_at) X(freshest.time) X(freshest.came_at) X(slack_ms)

uint8_t *sk_lag_put(uint8_t *at, const sk_series_lag *lag)
{
#define X(field) at = sk_put_varint(at, lag->field);
    FIELDS(X)
#undef X
    return at;
}

sk_series_lag sk_lag_read(sk_reader *reader)
{
    sk_series_lag lag;
#define X(field) lag.field = sk_read_varint(reader);
    FIELDS(X)
#undef X
    return lag;
}
