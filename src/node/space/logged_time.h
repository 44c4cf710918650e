// What timekeeper.c and other_times.c both ask about the time in a space's log. For those two only.
#ifndef SK_NODE_SPACE_LOGGED_TIME_H
#define SK_NODE_SPACE_LOGGED_TIME_H

#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "redis/part.h"
#include "node/space/space.h"

// As an outage's `lost_ms`, this says that the count was interrupted, though no loss could be measured. It is logged.
enum { SK_LOST_SOME_MS = 1 };

enum {
    SK_DARK_MIN_MS = 10 * 1000,        // an election or a restart is no outage
    SK_SECOND_STEP_MIN_MS = 60 * 1000, // a smaller step may be drift
};

static inline const sk_keyspace *sk_keyspace_in(const sk_space *space)
{
    return sk_keyspace_of(space->machine);
}

static inline bool sk_may_keep_time(const sk_space *space)
{
    return space->env->level >= SK_LEVEL_6 && sk_keyspace_in(space);
}

static inline bool sk_keeps_time(const sk_space *space)
{
    return space->clock.leading && sk_may_keep_time(space);
}

static inline bool sk_has_site(const sk_space *space)
{
    return space->clock.is_guess || sk_part_below(sk_keyspace_in(space), NULL);
}

static inline bool sk_may_have_site(const sk_space *space)
{
    return sk_keyspace_in(space) && (sk_has_site(space) || space->applied < space->recovered);
}

static inline uint64_t sk_shifted_ms(uint64_t ms, int64_t more)
{
    return more < 0 ? sk_minus(ms, (uint64_t)-more) : ms + (uint64_t)more;
}

static inline uint64_t sk_logged_now_ms(const sk_space *space)
{
    return sk_shifted_ms(sk_space_clock_now(&space->clock), space->clock.offset.ms);
}

static inline uint64_t sk_stored_until_ms(const sk_space *space)
{
    return sk_shifted_ms(space->clock.applied_ms, space->clock.offset.ms) + 1;
}

// How far the space's clock may have fallen behind in so long, if it was counted without a leader.
static inline uint64_t sk_lag_max_ms(const sk_space *space, uint64_t age_ms)
{
    return age_ms * 2 * space->env->config.lease.drift_ppm / 1000000;
}

static inline sk_outage sk_confirmation_of(sk_outage guess, uint64_t guessed_ms, uint64_t true_ms)
{
    guess.kind = SK_OUTAGE_CONFIRMED;
    guess.now_ms = true_ms;
    guess.step_ms = (int64_t)true_ms - (int64_t)guessed_ms;
    guess.lost_ms = sk_shifted_ms(guess.leap_ms, guess.step_ms);
    guess.leap_ms = 0;
    guess.may_be_pause = false;
    return guess;
}

// Returns false, and writes no order, if the time record already covers the period.
static inline bool sk_write_guessed_period(const sk_space *space, enum sk_time_period_kind kind, sk_time_period period,
                                           sk_buffer *order)
{
    sk_time_period known;
    if (sk_time_period_after(sk_time_record(sk_keyspace_in(space)), kind, period.from_ms, &known) &&
        known.from_ms <= period.from_ms && known.to_ms >= period.to_ms)
        return false;
    sk_write_u8(order, SK_CONTROL_LONE_GUESS);
    sk_write_varint(order, period.from_ms);
    sk_write_varint(order, period.to_ms);
    return true;
}

#endif
