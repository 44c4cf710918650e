// A clock that has fallen back and stands still puts each reading into one old sample, which no rule judges. A regular
// sensor then falls silent (arrivals.c), but a value that holds until it changes never does. A write of the same value
// leaves no trace, so the first change may be the only sign. From level 6 on such a series is *suspect* after
//
//     two old writes in a row with one time and different values, or
//     a write whose time precedes all others, and the newest by more than a year.
//
// A person may write the same. So a rule only warns, in its alarm SK_SUBJECT_CLOCK, and judges and switches as before.
// The suspicion ends with a sample at another time, or a day after its last sign.
#ifndef SK_SITE_RULES_STATE_STUCK_CLOCK_H
#define SK_SITE_RULES_STATE_STUCK_CLOCK_H

#include "site/rules/state/table.h"
#include "site/series/state/events.h"

// Wall times. Zeroed: it has not been suspect since its newest sample.
typedef struct sk_stuck_clock {
    uint64_t since_ms, until_ms;
} sk_stuck_clock;

void sk_stuck_clock_note(sk_keyspace *keyspace, const sk_series_event *event);        // it decides outcomes
void sk_stuck_clock_follow_move(sk_keyspace *keyspace, const sk_series_event *event); // likewise; of each with a step
sk_stuck_clock sk_stuck_clock_of(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);

#endif
