// Where retention puts a series' horizon (series.h), and how that survives a wrong clock.
//
// A clock that jumps ahead looks just like a sensor that returns after an outage, and the horizon leaps in both cases.
// So from level 4 on, what a leap hides is *spared*: it is freed at the pace at which it would have expired without the
// leap. If the clock goes back meanwhile, so does the horizon, and the samples show again.
#ifndef SK_SITE_SERIES_STATE_RETENTION_H
#define SK_SITE_SERIES_STATE_RETENTION_H

#include "site/series/state/resolutions.h"
#include "site/series/state/series.h"

// For how long a series keeps its history, as samples or in the buckets of `all`. UINT64_MAX: for ever.
uint64_t sk_retention_longest_ms(const sk_series *series, const sk_resolutions *all);
// The same for a stored series, which may have tiers in place of buckets (tiers.h).
uint64_t sk_retention_longest_stored_ms(const sk_series_store *store, sk_slice key, const sk_series *series);

// As a newest sample, the present and the retention put it; never before the series' own.
uint64_t sk_retention_horizon(const sk_series *series, uint64_t newest, uint64_t wall_ms);
// Whether a move of the horizon is a leap of more than a day that the samples have not borne out for an hour, or for
// half of a shorter retention. Readings to which Skein gave their time move it only then.
bool sk_retention_is_unproven(const sk_series *series, uint64_t from, uint64_t to);
// Before the horizon moves there.
void sk_retention_spare(sk_series *series, uint64_t horizon, uint64_t wall_ms);
// Moves the horizon back if a later time than the present has put it where it is. True: spared samples show again.
bool sk_retention_recover(sk_series *series, uint64_t wall_ms);

// The samples before this time may be freed.
static inline uint64_t sk_retention_kept(const sk_series *series)
{
    return series->horizon > series->spared_ms ? series->horizon - series->spared_ms : 0;
}

#endif
