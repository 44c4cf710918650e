// No rule judges a reading that a wrong clock has put far from the present. A regular sensor then falls silent, or shows
// its clock (arrivals.h). But a value that holds until it changes does neither, and one change may be the only sign. From
// level 6 on such a series is *suspect* after
//
//     two old writes in a row with one time and different values, since its clock may stand still,
//     a write whose time precedes all others, and the newest by more than a year, since its next ones may be refused, or
//     a *stray*: a new sample that is late by over a minute or five minutes ahead, and is no part of an upload or a schedule.
//
// A person may write the same, so no rule holds by it (node/passed_over.h). The suspicion ends with a sample at another
// time, when the stray's time comes, or a day after its last sign.
#ifndef SK_SITE_RULES_STATE_STUCK_CLOCK_H
#define SK_SITE_RULES_STATE_STUCK_CLOCK_H

#include "site/series/state/events.h"

typedef struct sk_stuck_clock {
    uint64_t end; // 1 + the time of the last sample that was late or far ahead; 0: there is none
    // The rest is zeroed by a newer sample.
    uint64_t since_ms, until_ms; // wall times; the second is 0 if it is not suspect
    bool is_stray;               // that sample is far from the present, and has come at `since_ms`
    uint64_t lasted_ms;          // for how long strays had kept its value or the pace of a clock before it
    bool is_lone;                // it has made the series suspect, and no upload or schedule is in sight
} sk_stuck_clock;

void sk_stuck_clock_note(sk_keyspace *keyspace, const sk_series_event *event);        // it decides outcomes
void sk_stuck_clock_follow_move(sk_keyspace *keyspace, const sk_series_event *event); // likewise; of each with a step
sk_stuck_clock sk_stuck_clock_of(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);
const char *sk_stuck_clock_complaint(sk_stuck_clock stuck); // between the names of the rule and the series

#endif
