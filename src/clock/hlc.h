// A hybrid logical clock (Kulkarni and others 2014): stamps that follow wall time and never go back, even where wall
// time does.
//
//   stamp   wall time in milliseconds in the upper 48 bits, a logical count below
//
// Small machines' clocks can be wrong by years. So the clock follows a remote stamp only up to `drift_max` ahead of
// local wall time, and it goes back if wall time is set back by more than that. Stamps therefore must not be used to
// track what has been seen; dots do that.
#ifndef SK_CLOCK_HLC_H
#define SK_CLOCK_HLC_H

#include <stdbool.h>
#include <stdint.h>

enum { SK_HLC_LOGICAL_BITS = 16 };

typedef struct sk_hlc {
    uint64_t last; // greatest stamp given or followed
    uint64_t drift_max_ms;
    uint64_t steps_back; // how often wall time took it back
    uint64_t refused;    // stamps of others that were too far ahead
} sk_hlc;

void sk_hlc_init(sk_hlc *clock, uint64_t drift_max_ms);
// A new stamp: greater than any this clock gave or followed, unless wall time was set back beyond the drift bound.
uint64_t sk_hlc_tick(sk_hlc *clock, uint64_t wall_ms);
// Observes a remote stamp. False if it is too far ahead of wall time and was ignored.
bool sk_hlc_follow(sk_hlc *clock, uint64_t wall_ms, uint64_t stamp);

static inline uint64_t sk_hlc_ms(uint64_t stamp)
{
    return stamp >> SK_HLC_LOGICAL_BITS;
}

#endif
