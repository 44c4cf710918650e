// A reading is *stale* if it is its series' newest, but was old when it came: a logger is emptying its buffer. It makes
// alarms, but says nothing of the present (truth.h). All of this decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_STALE_H
#define SK_SITE_RULES_STATE_STALE_H

#include "site/series/format/samples.h"

enum {
    SK_STALE_AGE_MS = 60 * 1000,
    SK_STALE_SETTLES_MS = 30 * 1000,       // when no reading has followed for so long, the buffer is empty
    SK_STALE_FOR_GOOD_MS = 60 * 60 * 1000, // a measurement of this age does not count even then
    SK_STALE_JITTER_MS = 200,
};

// Since the reading before, the series' time has advanced by `moved_ms`, and ours by `passed_ms`. If the two agree, its
// clock is merely behind.
static inline bool sk_reading_is_stale(uint64_t age_ms, uint64_t moved_ms, uint64_t passed_ms)
{
    return age_ms > SK_STALE_AGE_MS && (moved_ms < passed_ms / 2 || moved_ms > 2 * passed_ms + SK_STALE_JITTER_MS);
}

// The present, as a reading with this time knows it. While the site runs slow, a clock that is right is `lead_ms` behind.
static inline uint64_t sk_present_for(uint64_t time, uint64_t now_ms, uint64_t lead_ms)
{
    const uint64_t near_ms = 5000;
    return time + lead_ms <= now_ms + near_ms && now_ms <= time + lead_ms + near_ms && time + near_ms / 10 < now_ms
               ? now_ms - lead_ms
               : now_ms;
}

#endif
