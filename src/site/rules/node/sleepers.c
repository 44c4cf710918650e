#include "site/rules/node/sleepers.h"

#include "base/numbers.h"
#include "node/members/wall.h"
#include "promql/request.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/unknown.h"
#include "site/series/state/index.h"

enum { SERIES_MAX = 32, INTERVALS_MAX = 64 };
enum { DARK_WAKES_MAX = 8 };                // cuts that keep step with the wakes must not excuse them for ever
enum { RETURN_MS = SK_PROMQL_LOOKBACK_MS }; // for the network to come back

// Whether an unchanged value has twice been stored within a period. Changes prove nothing, and nor does a burst.
static bool records_wakes(const sk_series *series, uint64_t every_ms)
{
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    sk_sample later = series->newest, earlier;
    size_t repeats = 0;
    for (size_t i = 0; i < INTERVALS_MAX && repeats < 2; i++) {
        if (!later.time || !sk_series_last_until(&reader, later.time - 1, &earlier)) break;
        uint64_t ms = later.time - earlier.time;
        repeats += earlier.value == later.value && ms >= every_ms / 16 && ms <= every_ms * 5 / 4;
        later = earlier;
    }
    return repeats == 2;
}

typedef struct sleeper_trace {
    uint64_t time_ms;
    bool is_last_wake; // a later wake would have been stored too
} sleeper_trace;

static sleeper_trace last_trace(const sk_hearing *hearing, const sk_reading_route *route, uint64_t every_ms)
{
    sk_series_store store = sk_series_store_of(hearing->own);
    sk_slice keys[SERIES_MAX];
    size_t count = sk_series_of_device(&store, route->device, keys, SERIES_MAX).count;
    uint64_t last_ms = route->presence.since_ms <= hearing->now_ms ? route->presence.since_ms : 0, wake_ms = 0;
    for (size_t i = 0; i < count; i++) {
        sk_series series;
        if (!sk_series_get(&store, keys[i], &series) || !series.filled || series.newest.time > hearing->now_ms)
            continue;
        last_ms = sk_rule_later(last_ms, series.newest.time);
        if (series.newest.time > wake_ms && records_wakes(&series, every_ms)) wake_ms = series.newest.time;
    }
    return (sleeper_trace){last_ms, wake_ms && last_ms < wake_ms + every_ms && !hearing->is_full};
}

// How many wakes fell into outages, before two were due that the site could hear.
static uint64_t count_dark_wakes(const sk_tree *record, uint64_t wake_ms, uint64_t every_ms)
{
    uint64_t count = 0;
    for (uint64_t wakes = 0; wakes < count + 2 && count < DARK_WAKES_MAX; wakes++) {
        sk_time_period dark;
        wake_ms += every_ms;
        count += sk_time_period_after(record, SK_PERIOD_DARK, sk_minus(wake_ms, RETURN_MS), &dark) &&
                 dark.from_ms <= wake_ms;
    }
    return count;
}

// Nobody has listened in the time that the clocks have skipped. What was dark is left out of the wait already.
static uint64_t leapt_ms_since(const sk_tree *record, uint64_t from_ms)
{
    uint64_t ms = 0;
    for (sk_time_period leap; sk_time_period_after(record, SK_PERIOD_LEAPT, from_ms, &leap); from_ms = leap.to_ms) {
        ms += leap.to_ms - leap.from_ms;
        sk_time_period dark = {.to_ms = leap.from_ms};
        while (sk_time_period_after(record, SK_PERIOD_DARK, dark.to_ms, &dark) && dark.from_ms < leap.to_ms)
            ms -= sk_min(dark.to_ms, leap.to_ms) - sk_rule_later(dark.from_ms, leap.from_ms);
    }
    return ms;
}

static bool sees_all(const sk_hearing *hearing, sk_slice device)
{
    (void)hearing;
    (void)device;
    return true;
}

static uint64_t end_of_wait(const sk_hearing *hearing, const sk_reading_route *route, uint64_t from_ms,
                            uint64_t wait_ms)
{
    return sk_rule_later(from_ms + wait_ms,
                         route->since_ms + sk_hearing_wait_left_ms(hearing, route, from_ms, wait_ms));
}

uint64_t sk_sleeper_wait_left_ms(sk_broker *broker, sk_slice id, uint64_t every_ms, uint64_t listened_ms)
{
    // Until then the outage may not be on record, and the clocks may yet be set.
    if (listened_ms < SK_GUESS_WAIT_MS) return SK_GUESS_WAIT_MS - listened_ms;
    const sk_keyspace *keyspace = broker->keyspace;
    sk_hearing hearing = {.registry = keyspace, .may_see = sees_all};
    sk_hearing_init(&hearing, keyspace, sk_broker_now_ms(broker), sk_wall_look(broker->members).now_ms);
    sk_reading_route route = sk_reading_route_of_device(&hearing, id);
    sleeper_trace last = last_trace(&hearing, &route, every_ms);
    uint64_t wait_ms = every_ms * 5 / 2 + leapt_ms_since(sk_time_record(keyspace), last.time_ms);
    uint64_t excused_ms = every_ms * count_dark_wakes(sk_time_record(keyspace), last.time_ms, every_ms);
    uint64_t end_ms =
        sk_rule_later(end_of_wait(&hearing, &route, last.time_ms, wait_ms), last.time_ms + excused_ms + wait_ms);
    uint64_t left_ms = sk_minus(end_ms, hearing.now_ms);
    // It would have been lost long ago, unless it was heard. So its clock is behind, or its readings are no longer kept.
    bool is_outlived = end_of_wait(&hearing, &route, last.time_ms, excused_ms + 2 * wait_ms) < hearing.now_ms;
    if (last.is_last_wake && !is_outlived) return left_ms;
    return sk_rule_later(left_ms, sk_minus(SK_GUESS_WAIT_MS + every_ms * 5 / 4, listened_ms));
}
