#include "site/series/state/retention.h"

#include "site/series/state/tiers.h"

enum { LEAP_MS = 60 * 1000, JITTER_MS = 1000, HOUR_MS = 60 * 60 * 1000, DAY_MS = 24 * HOUR_MS }; // decide outcomes

static uint64_t longer(uint64_t kept_ms, uint64_t retention_ms)
{
    return !retention_ms ? UINT64_MAX : retention_ms > kept_ms ? retention_ms : kept_ms;
}

uint64_t sk_retention_longest_ms(const sk_series *series, const sk_resolutions *all)
{
    uint64_t kept_ms = longer(0, series->settings.retention_ms);
    for (const sk_resolution *one = all->list; one < all->list + all->count; one++) {
        if (!one->is_pruned) kept_ms = longer(kept_ms, one->retention_ms);
    }
    return kept_ms;
}

uint64_t sk_retention_longest_stored_ms(const sk_series_store *store, sk_slice key, const sk_series *series)
{
    sk_resolutions all;
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    sk_resolutions_read(series->resolutions, &all);
    uint64_t kept_ms = sk_retention_longest_ms(series, &all);
    size_t count = sk_series_tiers(store, key, series, tiers);
    for (size_t i = 0; i < count; i++) kept_ms = longer(kept_ms, tiers[i].series.settings.retention_ms);
    return kept_ms;
}

uint64_t sk_retention_horizon(const sk_series *series, uint64_t newest, uint64_t wall_ms)
{
    uint64_t retention = series->settings.retention_ms, latest = newest < wall_ms ? newest : wall_ms;
    if (!retention || !series->stored || latest < retention) return series->horizon;
    return latest - retention > series->horizon ? latest - retention : series->horizon;
}

bool sk_retention_is_unproven(const sk_series *series, uint64_t from, uint64_t to)
{
    uint64_t retention = series->settings.retention_ms, probation = retention / 2 < HOUR_MS ? retention / 2 : HOUR_MS;
    if (to <= from + DAY_MS) return false;
    uint64_t first = from + retention + DAY_MS, last = to + retention - probation;
    return first > last || !sk_series_count(series, first, last);
}

// Only the greatest leap counts, so a slow sensor, whose every sample is one, keeps one more and not all.
void sk_retention_spare(sk_series *series, uint64_t horizon, uint64_t wall_ms)
{
    bool is_import = series->newest.time + DAY_MS < wall_ms; // its times are not the clock's
    uint64_t leap = series->horizon && !is_import ? horizon - series->horizon : 0;
    if (series->horizon >= series->spared_until) series->spared_ms = 0;
    if (leap <= LEAP_MS || leap <= series->spared_ms) return;
    series->spared_ms = leap;
    series->spared_until = horizon + series->settings.retention_ms;
}

// Without a sample from the future, a horizon that is too late comes from a shorter retention in the past, and stays.
bool sk_retention_recover(sk_series *series, uint64_t wall_ms)
{
    uint64_t retention = series->settings.retention_ms, kept = sk_retention_kept(series);
    uint64_t horizon = retention && wall_ms > retention ? wall_ms - retention : 0;
    uint64_t latest = retention && series->newest.time > series->horizon ? series->newest.time : series->horizon;
    // With the samples from the future deleted, what was spared still shows that there was a leap.
    bool leapt = series->spared_ms && series->spared_until > wall_ms + JITTER_MS;
    if ((latest <= wall_ms + JITTER_MS && !leapt) || series->horizon <= horizon + JITTER_MS) return false;
    bool spared = series->spared_ms;
    series->horizon = horizon;
    series->spared_ms = spared && horizon > kept ? horizon - kept : 0;
    series->spared_until = horizon + retention;
    series->filled = series->stored && series->newest.time >= horizon;
    return spared;
}
