#include "site/rules/state/seam.h"

#include "redis/keyspace/site_time.h"

enum { OWN_CLOCK_MS = 60 * 1000 }; // a clock that is further ahead of the guess has counted the outage itself

uint64_t sk_seam_of(const sk_keyspace *keyspace, uint64_t look_back_ms, uint64_t ahead_ms)
{
    sk_outage outage = sk_outage_last_return(keyspace);
    // A late confirmation moves no readings, and a window with the seam may still be open.
    bool remains =
        outage.kind == SK_OUTAGE_CONFIRMED && !outage.moves_readings && outage.step_ms >= (int64_t)look_back_ms;
    return (outage.kind == SK_OUTAGE_GUESSED || remains) && ahead_ms <= OWN_CLOCK_MS ? outage.dark.to_ms : 0;
}
