// Applies policies (policy.h) to series. Commands and events only leave rows (table.h); later entries work through
// them, a few at a time.
//
// A series is *reviewed* when its policy is given, when it gets its first sample, and when it is renamed or restored. A
// review gives it the resolutions (resolutions.h) that it lacks, with all their buckets stale, so that they are filled as
// deferred work (write.h). Only if it has them all does it get the policy's retention, and a chunk is freed only when its
// buckets are calculated. So a policy loses no sample that has not been downsampled.
//
// Below level 5 each aggregate is a tier (tiers.h) instead. From then on only those are that have no view (views.h).
#ifndef SK_SITE_SERIES_STATE_DOWNSAMPLE_H
#define SK_SITE_SERIES_STATE_DOWNSAMPLE_H

#include "site/series/state/index.h"
#include "site/series/state/policy.h"
#include "site/series/state/write.h"

// Stores the policy, and has the present series reviewed. With `prunes` they lose the tiers that it does not name.
void sk_downsample_set(sk_keyspace *keyspace, const sk_series_policy *policy, bool prunes, uint64_t wall_ms);
void sk_downsample_drop(sk_keyspace *keyspace, sk_slice name); // changes no series
bool sk_downsample_is_filling(const sk_keyspace *keyspace, sk_slice name);
void sk_downsample_review(sk_keyspace *keyspace, sk_slice key, uint64_t wall_ms); // of one series
// Does giving the policy of this name review the series that the search has found? `out` is what the series then gets.
// An exception (policy.h) takes nothing from a copy: it reaches one only if nothing gets shorter, and clears `prunes`.
bool sk_downsample_reaches(sk_keyspace *keyspace, sk_slice name, const sk_series_search *search, sk_series_policy *out,
                           bool *prunes);

// Deferred work does not know the cluster's level. So an entry of level 5 switches its space to buckets, for good, and
// that begins the migration of all tiers (migration.h).
void sk_downsample_use_buckets(sk_keyspace *keyspace);
bool sk_downsample_uses_buckets(const sk_keyspace *keyspace);

void sk_downsample_hear(sk_keyspace *keyspace, const sk_series_event *event);
// Before the open series takes a batch of an import. Old samples can reach tiers only through the raw series, and come in
// any order. So for a series with tiers, the policy's retention is suspended until the import has ended.
void sk_downsample_hold(sk_series_writes *writes);

void sk_downsample_advance(sk_keyspace *keyspace, uint64_t budget); // in samples, as sk_series_advance
uint64_t sk_downsample_deadline(const sk_keyspace *keyspace);       // by the space's clock; UINT64_MAX: none

#endif
