#include "site/rules/node/stamping.h"

#include "base/numbers.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/state/outranked.h"
#include "site/rules/state/stale.h"
#include "site/series/state/restamp.h"

// The sample has arrived at most `waited_ms` ago. One that is late by either time says nothing of its clock.
static void note(const sk_wall *wall, sk_watched_input *input, uint64_t time, uint64_t waited_ms)
{
    uint64_t age_ms = sk_minus(wall->now_ms, time);
    if (age_ms > wall->lead_ms + SK_WALL_APART_MS + waited_ms) return;
    input->lag_ms = age_ms > wall->lead_ms / 2 && age_ms > waited_ms ? (int64_t)sk_min(wall->lead_ms, age_ms) : 0;
}

static uint64_t clock_of(const sk_space *space, const sk_watched_input *input)
{
    return sk_space_clock_now(&sk_spaces_find(space->all, input->space)->clock);
}

sk_late_runs sk_stamping_runs(const sk_space *space, const sk_watched_input *input, const sk_keyspace *keyspace)
{
    return sk_late_runs_of(keyspace, input->key, clock_of(space, input));
}

// The confirmation ends a device's clock, but not the burst that was on its way. Returns how long more of that is awaited.
static uint64_t burst_left_ms(const sk_space *space, const sk_watched_input *input, const sk_keyspace *keyspace,
                              uint64_t newest)
{
    sk_outage outage = sk_outage_latest(keyspace);
    uint64_t now_ms = sk_space_clock_now(&space->clock) + (uint64_t)space->clock.offset.ms;
    if (outage.kind != SK_OUTAGE_CONFIRMED || now_ms - outage.now_ms >= SK_STALE_SETTLES_MS) return 0;
    // A reading that is older still would stay stale for good, and might never trip its cut-out.
    uint64_t end_ms = outage.now_ms + SK_STALE_SETTLES_MS;
    if (newest + SK_STALE_AGE_MS >= outage.now_ms || newest + SK_STALE_FOR_GOOD_MS <= end_ms + SK_STALE_AGE_MS)
        return 0;
    sk_late_runs runs = sk_stamping_runs(space, input, keyspace);
    const sk_late_run *last = runs.count ? &runs.list[runs.count - 1] : NULL;
    return last && last->was_deferred && last->number >= outage.now_ms && last->to == newest ? end_ms - now_ms : 0;
}

static void follow_guess(const sk_space *space, sk_watched_input *input, const sk_keyspace *keyspace, uint64_t newest)
{
    sk_device_clock clock = {0};
    uint64_t clock_ms = keyspace ? clock_of(space, input) : 0;
    if (keyspace) clock = sk_device_clock_of(keyspace, input->key, newest, clock_ms);
    // What has passed for the present by the earlier offset is an old reading.
    if (SK_RULE_NEAR_MS - clock.offset_ms < input->lag_ms) input->memory.future = (sk_series_future){0};
    input->lag_ms = -clock.offset_ms;
    input->guess = (sk_input_guess){.settles_in_ms = sk_minus(clock.settles_at, clock_ms),
                                    .present_time = sk_device_clock_outranking(&clock),
                                    .has_offset = clock.offset_ms != 0,
                                    .is_unordered = keyspace && sk_restamp_is_unordered(keyspace, input->key, newest),
                                    .is_stale = sk_device_clock_is_stale(&clock),
                                    .ends_nothing = sk_device_clock_ends_nothing(&clock)};
    uint64_t left_ms = keyspace ? burst_left_ms(space, input, keyspace, newest) : 0;
    if (left_ms) input->guess = (sk_input_guess){.settles_in_ms = left_ms, .is_stale = true};
}

void sk_stamping_hear(const sk_space *space, sk_watched_input *input, uint64_t time)
{
    if (!space->members->wall.runs_slow) {
        follow_guess(space, input, sk_keyspace_of(space->machine), time);
        return;
    }
    sk_wall wall = sk_wall_look(space->members);
    note(&wall, input, time, 0);
}

void sk_stamping_follow(const sk_space *space, sk_watched_input *input, const sk_keyspace *keyspace,
                        const sk_series *series, bool is_polled)
{
    if (!space->members->wall.runs_slow || !is_polled) {
        follow_guess(space, input, keyspace, series->newest.time);
        return;
    }
    input->guess = (sk_input_guess){0};
    sk_wall wall = sk_wall_look(space->members);
    sk_outranked outranked = keyspace ? sk_outranked_of(keyspace, input->key) : (sk_outranked){0};
    uint64_t time = sk_is_outranked(&outranked, series->newest.time) ? outranked.present : series->newest.time;
    if (!input->wall_ms) note(&wall, input, time, SK_STALE_AGE_MS);
    else if (input->space != space->id && time != input->verdict.reading.time)
        note(&wall, input, time, sk_minus(sk_space_clock_now(&space->clock), input->clock_ms));
    input->lag_ms = input->lag_ms < 0 ? 0 : (int64_t)sk_min((uint64_t)input->lag_ms, wall.lead_ms);
}
