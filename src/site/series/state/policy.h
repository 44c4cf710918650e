// A downsampling policy (TS.DOWNSAMPLE): which series it is for, how long they keep their raw samples, and which tiers
// (tiers.h) they get. downsample.h applies it.
//
// Its *name* is its pattern and its conditions, encoded as a command's arguments. A series follows one policy: of those
// that select it, the one with the most plain characters in its pattern, then with the most conditions.
//
// A policy acts with the rights of the user who gave it, its *maker*. While that user could not give it again, it is
// *stopped*, and selects no series. An administrator's policy has no maker. Only nodes may put a zero byte into the
// pattern of TS.DOWNSAMPLE SET (site/series/node/makers.h):
//
//     pattern 0 id              the router names the maker, in digits
//     pattern 0 id 0 verdict    the leader has judged that maker's policy: "stop" or "go"
//     pattern 0 0 verdict       changes no policy, but tells the space that it is at level 5 (downsample.h)
#ifndef SK_SITE_SERIES_STATE_POLICY_H
#define SK_SITE_SERIES_STATE_POLICY_H

#include "site/series/format/labels.h"
#include "site/series/state/record.h"

enum { SK_SERIES_POLICIES_MAX = 64, SK_SERIES_POLICY_NAME_MAX = 1024 };

typedef struct sk_policy_tier {
    enum sk_aggregator aggregator;
    uint64_t bucket_ms;
    uint64_t retention_ms; // 0: for ever
} sk_policy_tier;

// A copy: it stays good when the table is written.
typedef struct sk_series_policy {
    bool sets_retention;
    uint64_t retention_ms; // of the raw samples; 0: for ever
    uint64_t found;        // series, when it was last given
    uint32_t maker;        // 0: none
    bool is_stopped;
    size_t tier_count, name_size;
    sk_policy_tier tiers[SK_DOWNSAMPLINGS_MAX];
    uint8_t name[SK_SERIES_POLICY_NAME_MAX];
} sk_series_policy;

static inline sk_slice sk_series_policy_name(const sk_series_policy *policy)
{
    return sk_slice_make(policy->name, policy->name_size);
}

// Both borrow from the name. NULL, or what is wrong with the conditions.
const char *sk_series_policy_selector(sk_slice name, sk_slice *pattern, sk_filter *filter);
// The selector that it has in place of conditions (stored_selector.h), so that its filter is empty. Empty: none.
sk_slice sk_series_policy_match(sk_slice name);

bool sk_series_policy_get(const sk_keyspace *keyspace, sk_slice name, sk_series_policy *out);
bool sk_series_policy_at(const sk_keyspace *keyspace, size_t index, sk_series_policy *out); // false: there are no more
void sk_series_policy_put(sk_keyspace *keyspace, const sk_series_policy *policy);
// The one that a series follows. Counts its work.
bool sk_series_policy_of(sk_keyspace *keyspace, sk_slice key, sk_slice labels, sk_series_policy *out);
// The policy `*` takes another site's copies, which its exceptions do not unless they name the site (site_scope.h).
// This finds the one that such a copy would follow if it were this site's own. The copy keeps at least as much.
bool sk_series_policy_exception(sk_keyspace *keyspace, sk_slice key, sk_slice labels, const sk_series_policy *followed,
                                sk_series_policy *out);

bool sk_series_policies_exist(const sk_keyspace *keyspace);
bool sk_series_policies_have_prefix(const sk_keyspace *keyspace, sk_slice prefix); // in a pattern

#endif
