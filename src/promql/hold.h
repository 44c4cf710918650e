// For how long the values of the open series hold (pace.h), and what ends them early (reception.h).
//
// A query may begin anywhere in a series, and may jump. So the pace is not kept up to date: when a silence needs it, the
// intervals that it lacks are read backwards. A silence within the lookback, or under a declared hold, reads nothing.
#ifndef SK_PROMQL_HOLD_H
#define SK_PROMQL_HOLD_H

#include "promql/cursor.h"
#include "promql/pace.h"

typedef struct sk_sample_hold {
    sk_evaluation *evaluation;
    int64_t paced_until; // the time of the point that ended the pace's last interval

    // The last answer of sk_sample_hold_of.
    int64_t time, silence_ms;
    sk_held held;

    // Behind each point from `steady_from` to `steady_until`, a silence of up to `steady_ms_max` is sure (sk_pace_usual).
    int64_t steady_from, steady_until, steady_ms_min, steady_ms_max;

    // These two hold from `presence_from` until before `presence_end`.
    sk_reception reception;
    double scale; // of a meter's steps
    int64_t presence_from, presence_end;
    bool has_presence; // the series has that track
    sk_sample_cursor presence;
    int line;

    // While it learns: the next time to look at, and what it has seen.
    bool learns, keeps_up;
    int64_t back_at;
    size_t short_count;
    size_t
        short_count_max; // may be set after opening: so many short intervals are passed over, once they fill half of it
    // May be set after opening: the part of an interval that sk_sample_hold_learn does not count.
    int64_t (*unheard_ms)(const sk_promql_source *source, int64_t from, int64_t to);
    sk_pace_lesson lesson;
    sk_pace pace;
} sk_sample_hold;

// `hold` is zeroed up to its lesson, or is that of an earlier series. The first two numbers are those of sk_pace_init. The values
// of a subquery have no `least_ms`, and no absences.
void sk_sample_hold_open(sk_sample_hold *hold, sk_evaluation *evaluation, int64_t declared_ms, int64_t least_ms,
                         bool has_presence);

// Whether sk_sample_hold_of must wait for sk_sample_hold_learn.
static inline bool sk_sample_hold_must_learn(const sk_sample_hold *hold, int64_t time, int64_t silence_ms)
{
    return hold->paced_until != time && sk_pace_needs_intervals(&hold->pace, silence_ms);
}

// Reads the intervals up to the point at `time`, and moves the cursor. May pause.
bool sk_sample_hold_learn(sk_sample_hold *hold, sk_sample_cursor *cursor, int64_t time);
sk_held sk_sample_hold_of(sk_sample_hold *hold, int64_t time,
                          int64_t silence_ms); // of the silence behind the point at `time`

// A selector jumps from step to step. Where a series is steady, these spare it the learning at each of them.

static inline bool sk_sample_hold_is_steady(const sk_sample_hold *hold, int64_t time, int64_t silence_ms)
{
    return time >= hold->steady_from && time <= hold->steady_until && silence_ms <= hold->steady_ms_max;
}

// After learning: finds how far the series stays steady within the next block. Moves the cursor, and may pause.
bool sk_sample_hold_look_ahead(sk_sample_hold *hold, sk_sample_cursor *cursor);
// Before the cursor seeks `time`: goes on to the next block, if the series has been steady so far and the time is likely
// to lie there. May pause.
bool sk_sample_hold_keep_up(sk_sample_hold *hold, sk_sample_cursor *cursor, int64_t time);

// Makes the reception that of this time. May pause.
bool sk_sample_hold_find_presence(sk_sample_hold *hold, int64_t time);
static inline bool sk_sample_hold_follow_presence(sk_sample_hold *hold, int64_t time)
{
    return (time >= hold->presence_from && time < hold->presence_end) || sk_sample_hold_find_presence(hold, time);
}

// False: the sample holds as its pace says, and needs no note for the reception.
static inline bool sk_sample_hold_is_lost(const sk_sample_hold *hold, int64_t sample_time)
{
    return sample_time <= hold->reception.affected || hold->reception.is_time_guessed;
}

static inline sk_value_span sk_sample_hold_span(const sk_sample_hold *hold, int64_t sample_time, sk_held held)
{
    return sk_reception_cut(&hold->reception, hold->pace.declared_ms, sample_time, held);
}

// Whether the present reception has ended a declared hold within the bucket.
static inline bool sk_sample_hold_ends_in(const sk_sample_hold *hold, const sk_rollup *bucket)
{
    int64_t first = bucket->first.time;
    return sk_sample_hold_is_lost(hold, first) &&
           sk_sample_hold_span(hold, first, (sk_held){INT64_MAX, INT64_MAX}).held_end <= bucket->last.time;
}

// Notes what is a guess or a gap from `from` until before `end`, within the present reception.
void sk_sample_hold_note(const sk_sample_hold *hold, const sk_value_span *span, int64_t from, int64_t end,
                         bool gaps_only);

#endif
