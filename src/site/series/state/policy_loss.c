#include "site/series/state/policy_loss.h"

#include "base/numbers.h"
#include "site/series/format/description.h"
#include "site/series/state/copies.h"
#include "site/series/state/tiers.h"
#include "site/series/state/views.h"

// The aggregates of one width share their buckets, which stay for the longest of their times. Leaving one out of the
// policy shortens nothing, unless it is pruned.
void sk_policy_apply_to_resolution(sk_resolution *one, const sk_series_policy *policy, bool prunes)
{
    uint64_t views = 0, longest_ms = 0;
    for (const sk_policy_tier *wanted = policy->tiers; wanted < policy->tiers + policy->tier_count; wanted++) {
        uint64_t retention_ms = wanted->retention_ms ? wanted->retention_ms : UINT64_MAX;
        if (wanted->bucket_ms != one->bucket_ms) continue;
        if (sk_view_field(wanted->aggregator)) views |= UINT64_C(1) << wanted->aggregator;
        if (retention_ms > longest_ms) longest_ms = retention_ms;
    }
    if (!longest_ms) return;
    if (!prunes && (one->views & ~views) && (!one->retention_ms || one->retention_ms > longest_ms))
        longest_ms = one->retention_ms;
    if (longest_ms == UINT64_MAX) longest_ms = 0;
    if (longest_ms != one->retention_ms) one->spared_ms = one->spared_until = 0; // as after TS.ALTER
    one->retention_ms = longest_ms;
    one->views = prunes ? views : one->views | views;
    one->is_pruned = false;
}

bool sk_policy_names_width(const sk_series_policy *policy, uint64_t bucket_ms)
{
    size_t i = 0;
    while (i < policy->tier_count && policy->tiers[i].bucket_ms != bucket_ms) i++;
    return i < policy->tier_count;
}

// ---- What a series loses ----

typedef struct loss {
    uint64_t retention_ms; // of its raw samples, afterwards
    bool shortens;         // any of its retentions
    uint64_t buckets;      // at most
} loss;

static uint64_t buckets_before(const sk_series *series, const sk_resolution *one, uint64_t horizon)
{
    uint8_t room[SK_TIME_KEY_SIZE];
    sk_tree_cursor cursor;
    sk_slice key;
    sk_tree_seek(&cursor, &series->branch->tree[SK_SERIES_CHUNKS], sk_time_key(room, sk_lane_key(one->lane, 0)));
    if (!sk_tree_next(&cursor, &key, NULL) || sk_lane_of(sk_time_of_key(key.data)) != one->lane) return 0;
    uint64_t first = sk_lane_time(sk_time_of_key(key.data));
    return sk_minus(sk_min(horizon, series->newest.time), first > one->horizon ? first : one->horizon) / one->bucket_ms;
}

// A state keeps its samples for as long as its buckets (writer.c).
static void lengthen(uint64_t *retention_ms, uint64_t of_buckets_ms)
{
    if (sk_retention_is_shorter(*retention_ms, of_buckets_ms)) *retention_ms = of_buckets_ms;
}

static loss loss_of(const sk_series *series, const sk_series_policy *policy, bool prunes, uint64_t latest)
{
    sk_resolutions all;
    sk_description description = sk_description_of(series->description);
    bool is_state = sk_description_type(&description) == SK_QUANTITY_STATE;
    loss sum = {.retention_ms = policy->sets_retention ? policy->retention_ms : series->settings.retention_ms};
    for (size_t i = 0; is_state && i < policy->tier_count; i++)
        lengthen(&sum.retention_ms, policy->tiers[i].retention_ms);
    sk_resolutions_read(series->resolutions, &all);
    for (const sk_resolution *one = all.list; one < all.list + all.count; one++) {
        sk_resolution then = *one;
        sk_policy_apply_to_resolution(&then, policy, prunes);
        then.is_pruned |= prunes && !sk_policy_names_width(policy, one->bucket_ms);
        if (is_state && !then.is_pruned) lengthen(&sum.retention_ms, then.retention_ms);
        if (!then.is_pruned && !sk_retention_is_shorter(then.retention_ms, one->retention_ms)) continue;
        sum.shortens = true;
        sum.buckets += buckets_before(series, one, then.is_pruned ? SK_TIME_MAX : sk_minus(latest, then.retention_ms));
    }
    sum.shortens |= sk_retention_is_shorter(sum.retention_ms, series->settings.retention_ms);
    return sum;
}

// One that is pruned keeps next to nothing.
static uint64_t retention_of_tier(const sk_tier *tier, const sk_series_policy *policy, bool prunes)
{
    for (const sk_policy_tier *wanted = policy->tiers; wanted < policy->tiers + policy->tier_count; wanted++) {
        if (wanted->aggregator == tier->aggregator && wanted->bucket_ms == tier->bucket_ms) return wanted->retention_ms;
    }
    return prunes ? 1 : tier->series.settings.retention_ms;
}

void sk_policy_loss_keep(sk_keyspace *keyspace, sk_slice key, const sk_series_policy *policy, bool prunes,
                         uint64_t wall_ms)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    sk_deletion open;
    if (!sk_deletion_find_open(keyspace, SK_BY_POLICY, sk_series_policy_name(policy), &open) ||
        !sk_series_get(&store, key, &series))
        return;
    loss sum = loss_of(&series, policy, prunes, wall_ms);
    if (!wall_ms) {
        if (open.copies) sk_series_keep(keyspace, open.id, key, SK_KEEP_SETTINGS_OF_NEW, sum.retention_ms);
        return;
    }
    enum sk_keeping what = sum.buckets ? SK_KEEP_COPY : sk_keeping_for(&series, sum.retention_ms, wall_ms);
    for (size_t i = sk_series_tiers(&store, key, &series, tiers); i--;) {
        uint64_t retention_ms = retention_of_tier(&tiers[i], policy, prunes);
        if (!sk_retention_is_shorter(retention_ms, tiers[i].series.settings.retention_ms)) continue;
        enum sk_keeping of_tier = sk_keeping_for(&tiers[i].series, retention_ms, wall_ms);
        sk_series_keep(keyspace, open.id, tiers[i].key, of_tier, retention_ms);
        if (of_tier == SK_KEEP_COPY) what = SK_KEEP_COPY; // it has the tier's rule
    }
    if (sum.shortens || what == SK_KEEP_COPY) sk_series_keep(keyspace, open.id, key, what, sum.retention_ms);
}

bool sk_policy_shortens(const sk_series_store *store, sk_slice key, const sk_series *series,
                        const sk_series_policy *policy)
{
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    bool shortens = loss_of(series, policy, false, 0).shortens;
    for (size_t i = sk_series_tiers(store, key, series, tiers); i--;) {
        shortens |=
            sk_retention_is_shorter(retention_of_tier(&tiers[i], policy, false), tiers[i].series.settings.retention_ms);
    }
    return shortens;
}

static uint64_t samples_beyond(const sk_series *series, uint64_t retention_ms, uint64_t latest)
{
    if (sk_keeping_for(series, retention_ms, latest) != SK_KEEP_COPY) return 0;
    return sk_series_count(series, 0, latest - retention_ms - 1);
}

sk_policy_loss sk_policy_loss_count(const sk_series_store *store, sk_slice key, const sk_series *series,
                                    const sk_series_policy *policy, bool prunes, uint64_t wall_ms)
{
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    uint64_t latest = sk_min(series->newest.time, wall_ms);
    loss sum = loss_of(series, policy, prunes, latest);
    for (size_t i = sk_series_tiers(store, key, series, tiers); i--;)
        sum.buckets += samples_beyond(&tiers[i].series, retention_of_tier(&tiers[i], policy, prunes), latest);
    return (sk_policy_loss){samples_beyond(series, sum.retention_ms, latest), sum.buckets};
}

// ---- Keeping as much as another policy ----

// The longest time for which the series keeps buckets of that width now, or `least_ms`.
static uint64_t present_retention(const sk_series_store *store, sk_slice key, const sk_series *series,
                                  uint64_t bucket_ms, uint64_t least_ms)
{
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    sk_resolutions all;
    sk_resolutions_read(series->resolutions, &all);
    for (const sk_resolution *one = all.list; one < all.list + all.count; one++) {
        if (one->bucket_ms == bucket_ms && !one->is_pruned) lengthen(&least_ms, one->retention_ms);
    }
    for (size_t i = sk_series_tiers(store, key, series, tiers); i--;) {
        if (tiers[i].bucket_ms == bucket_ms) lengthen(&least_ms, tiers[i].series.settings.retention_ms);
    }
    return least_ms;
}

static void keep_raw(sk_series_policy *policy, const sk_series *series, uint64_t retention_ms)
{
    if (!policy->sets_retention) policy->retention_ms = series->settings.retention_ms;
    policy->sets_retention = true;
    lengthen(&policy->retention_ms, retention_ms);
}

static bool takes_width(sk_resolutions *all, uint64_t bucket_ms)
{
    return sk_resolution_of(all, bucket_ms) || sk_resolutions_add(all, bucket_ms);
}

// The other policy may have given the series 1w, which rules out 30d. No query reads the tier that is made instead, so
// the raw samples stand in for those buckets.
static void replace_crowded_out(sk_series_policy *policy, const sk_series *series)
{
    sk_resolutions present, alone = {0};
    sk_resolutions_read(series->resolutions, &present);
    for (const sk_policy_tier *tier = policy->tiers; tier < policy->tiers + policy->tier_count; tier++) {
        if (takes_width(&alone, tier->bucket_ms) && !takes_width(&present, tier->bucket_ms))
            keep_raw(policy, series, tier->retention_ms);
    }
}

void sk_policy_extend(const sk_series_store *store, sk_slice key, const sk_series *series, sk_series_policy *policy,
                      const sk_series_policy *other)
{
    replace_crowded_out(policy, series);
    if (other->sets_retention) keep_raw(policy, series, other->retention_ms);
    for (const sk_policy_tier *wanted = other->tiers; wanted < other->tiers + other->tier_count; wanted++) {
        sk_policy_tier *tier = policy->tiers, *end = tier + policy->tier_count;
        while (tier < end && (tier->aggregator != wanted->aggregator || tier->bucket_ms != wanted->bucket_ms)) tier++;
        if (tier < end) {
            lengthen(&tier->retention_ms, wanted->retention_ms);
        } else if (policy->tier_count == SK_DOWNSAMPLINGS_MAX) {
            keep_raw(policy, series, wanted->retention_ms); // the raw samples stand in for it
        } else {
            policy->tiers[policy->tier_count++] = *wanted;
            tier->retention_ms = present_retention(store, key, series, wanted->bucket_ms, wanted->retention_ms);
        }
    }
}
