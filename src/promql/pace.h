// For how long a sample's value holds. It holds until the next sample or until its *hold* ends, and then there is a gap.
//
//     sample        sure_ms         held_ms              next sample
//       |--- known ----|---- guess ----|------- gap --------|
//
// A declared hold is taken as it is, and has no guess. Otherwise the hold follows from the preceding SK_PACE_INTERVALS
// intervals between samples. It is 2.5 times the second longest, so that one outage teaches it nothing and a kettle's
// bursts do not hide its silences. Beyond 2.5 times their median the value is a guess, since a failing sensor looks like
// a kettle. Neither is less than `least_ms`, which also applies until there are two intervals.
//
// With `for_sensors`, the readings of a *burst* are one report.
//
// With `holds_on`, a series that has shown no pace keeps its value as a guess. That is one of fewer than three reports,
// which may be a set-point. It is also a contact, which is 0 or 1, until it has twice repeated a value: its changes only
// show when the door was used. A rule needs that, or it would miss an alarm. In a total it would count a dead sensor.
//
//     sk_pace_init(&pace, declared_ms, lookback_ms);
//     for each sample: { sk_held held = sk_pace_held(&pace, next.time - time); ...; sk_pace_add(&pace, next.time - time); }
//
// Invariant: an answer depends only on the settings and on the last SK_PACE_INTERVALS intervals. A reader may
// therefore begin that many samples early, and needs none of them for a silence that sk_pace_needs_intervals denies.
#ifndef SK_PROMQL_PACE_H
#define SK_PROMQL_PACE_H

#include "promql/rollup.h"

enum { SK_PACE_INTERVALS = 256 };

// Two declared holds are no durations. An absence can end any hold early (reception.h).
#define SK_HOLD_OBSERVED INT64_C(0)
#define SK_HOLD_CHANGE   INT64_MAX

// What the values at the two ends of an interval were.
enum sk_pace_step { SK_STEP_MEASURES, SK_STEP_TOGGLES, SK_STEP_REPEATS };

typedef struct sk_pace {
    int64_t declared_ms, least_ms;
    bool for_sensors;   // may be set after sk_pace_init
    bool holds_on;      // likewise
    bool has_measured;  // a bucket has had several reports that were no contact's
    size_t count, next; // of the ring
    int64_t bar_ms;     // somewhat below a recent median, so that a steady series needs no search for the present one
    size_t above;       // the intervals in the ring that are at least `bar_ms`
    int64_t intervals_ms[SK_PACE_INTERVALS];
    uint8_t steps[SK_PACE_INTERVALS];
} sk_pace;

// The parts of a silence, counted from its sample: sure_ms <= held_ms <= the silence.
typedef struct sk_held {
    int64_t sure_ms, held_ms;
} sk_held;

void sk_pace_init(sk_pace *pace, int64_t declared_ms, int64_t least_ms);
void sk_pace_add(sk_pace *pace, int64_t interval_ms); // in the order of time; O(1)
// The same for the way from one point (cursor.h) to the next, which closes that bucket or NULL.
void sk_pace_pass(sk_pace *pace, sk_promql_sample from, sk_promql_sample to, const sk_rollup *bucket);

// Gathers the intervals before some point, backwards.
typedef struct sk_pace_lesson {
    sk_promql_sample later; // with the time INT64_MIN, no interval ends there
    bool has_measured;
    size_t count;
    int64_t intervals_ms[SK_PACE_INTERVALS];
    uint8_t steps[SK_PACE_INTERVALS];
} sk_pace_lesson;

void sk_pace_lesson_begin(sk_pace_lesson *lesson);
void sk_pace_lesson_add(sk_pace_lesson *lesson, sk_promql_sample point, const sk_rollup *bucket); // while it has room
// `joins`: the lesson has come to the point that ended the pace's last interval. Otherwise it replaces what the pace had.
void sk_pace_learn(sk_pace *pace, const sk_pace_lesson *lesson, bool joins);

static inline bool sk_pace_needs_intervals(const sk_pace *pace, int64_t silence_ms)
{
    return pace->declared_ms == SK_HOLD_OBSERVED && silence_ms > pace->least_ms;
}

// Of the silence behind the sample that ended the last interval. With INT64_MAX it gives the limits themselves. It takes
// O(1) for a silence of the usual length, and otherwise a few passes over the intervals.
sk_held sk_pace_held(sk_pace *pace, int64_t silence_ms);
// If the series is steady, widens the range of intervals that are sure without asking. As long as all intervals lie in the
// new range, each of them is sure, whether or not the pace is told of them.
void sk_pace_usual(const sk_pace *pace, int64_t *interval_ms_min, int64_t *interval_ms_max);

#endif
