// What a policy (policy.h) does to the retentions of one series, and what the series loses by that.
#ifndef SK_SITE_SERIES_STATE_POLICY_LOSS_H
#define SK_SITE_SERIES_STATE_POLICY_LOSS_H

#include "site/series/state/policy.h"
#include "site/series/state/resolutions.h"

void sk_policy_apply_to_resolution(sk_resolution *one, const sk_series_policy *policy, bool prunes);
bool sk_policy_names_width(const sk_series_policy *policy, uint64_t bucket_ms);

// Before a series is reviewed: keeps what it and its tiers are about to lose. A `wall_ms` of 0: the series is new.
void sk_policy_loss_keep(sk_keyspace *keyspace, sk_slice key, const sk_series_policy *policy, bool prunes,
                         uint64_t wall_ms);

// Whether it would shorten any of the series' retentions, without pruning.
bool sk_policy_shortens(const sk_series_store *store, sk_slice key, const sk_series *series,
                        const sk_series_policy *policy);
// Makes `policy` keep all that `other` keeps. It then takes nothing from the series that it would not have taken before.
void sk_policy_extend(const sk_series_store *store, sk_slice key, const sk_series *series, sk_series_policy *policy,
                      const sk_series_policy *other);

typedef struct sk_policy_loss {
    uint64_t samples;
    uint64_t buckets; // at most
} sk_policy_loss;

// It may read files.
sk_policy_loss sk_policy_loss_count(const sk_series_store *store, sk_slice key, const sk_series *series,
                                    const sk_series_policy *policy, bool prunes, uint64_t wall_ms);

#endif
