// What the parts of the site are told of an outage (site_time.h).
#ifndef SK_REDIS_KEYSPACE_OUTAGE_H
#define SK_REDIS_KEYSPACE_OUTAGE_H

#include <stdbool.h>
#include <stdint.h>

// In ms since 1970, excluding `to_ms`. Periods of a kind are disjoint and not empty. An open guess ends at UINT64_MAX.
typedef struct sk_time_period {
    uint64_t from_ms, to_ms;
} sk_time_period;

// The numbers are stored.
enum sk_outage_kind {
    SK_OUTAGE_NONE,
    SK_OUTAGE_MEASURED,  // the site is back, and knows the time
    SK_OUTAGE_GUESSED,   // the site is back, and any deadline from before may have passed
    SK_OUTAGE_CONFIRMED, // the guess is over
};

// Outside the default space a guess may begin among what is stored. Then `dark` ends before it begins.
typedef struct sk_outage {
    enum sk_outage_kind kind;
    sk_time_period dark;    // as the site believed at its return; the true end is `step_ms` later
    uint64_t back_clock_ms; // the space's clock at the return: what was set earlier is from before the outage
    uint64_t lost_ms;       // the part of the outage that the space's clock has not counted; 0 while it is GUESSED
    uint64_t now_ms;        // the time of this entry, after the step
    int64_t step_ms;        // if CONFIRMED, the true time minus the guess
    bool moves_readings;    // if CONFIRMED, the confirmation came early enough to move readings
    bool ends_guess;        // if CONFIRMED, the parts were told of this outage as GUESSED; not stored
    bool may_be_pause;      // a time server had borne out the clocks before their step, so they may have stood still
    uint64_t leap_ms;       // not of CONFIRMED: how far unsure clocks have put the time ahead of the log's count
    uint64_t number;        // the default space counts them, so that other spaces know which they have copied
    uint64_t awake_ms;      // in such a copy, since when the space's leader has been running; 0: it is not known
    uint64_t first_back_clock_ms; // the first return of several outages that may each have lost the time; not stored
} sk_outage;

enum { SK_OUTAGE_BRIEF_MS = 60 * 1000 }; // it decides outcomes

// The site heard nothing, for more than a moment or for a time that is not known. One machine with a battery hears nothing
// either, so a time without a majority counts too.
static inline bool sk_outage_may_outdate(const sk_outage *outage)
{
    int64_t length_ms = (int64_t)(outage->dark.to_ms - outage->dark.from_ms) + outage->step_ms;
    return outage->kind == SK_OUTAGE_GUESSED || ((outage->lost_ms || outage->kind == SK_OUTAGE_MEASURED) &&
                                                 !outage->ends_guess && length_ms > SK_OUTAGE_BRIEF_MS);
}

// What becomes of a deadline that was set at `set_clock_ms`. Both are by the space's clock. It may then be overdue.
static inline uint64_t sk_outage_deadline(const sk_outage *outage, uint64_t set_clock_ms, uint64_t deadline_ms)
{
    if (set_clock_ms >= outage->back_clock_ms || deadline_ms <= set_clock_ms || deadline_ms == UINT64_MAX)
        return deadline_ms;
    return deadline_ms - set_clock_ms > outage->lost_ms ? deadline_ms - outage->lost_ms : set_clock_ms + 1;
}

// The same for a deadline that must not come early. It loses only what has surely passed since it was set, and a pause
// looks just like a time server's slip.
static inline uint64_t sk_outage_late_deadline(const sk_outage *outage, uint64_t set_clock_ms, uint64_t deadline_ms)
{
    bool may_be_slip = outage->kind == SK_OUTAGE_MEASURED && outage->may_be_pause;
    if (may_be_slip || (outage->first_back_clock_ms && set_clock_ms >= outage->first_back_clock_ms)) return deadline_ms;
    return sk_outage_deadline(outage, set_clock_ms, deadline_ms);
}

#endif
