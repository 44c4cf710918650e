// Giving a policy (policy.h) so that it can be taken back. Its deletion (redis/keyspace/trash.h) has the
// policy's name as its subject, and the former and the given row as its detail.
#ifndef SK_SITE_SERIES_STATE_POLICY_CHANGES_H
#define SK_SITE_SERIES_STATE_POLICY_CHANGES_H

#include "site/series/state/downsample.h"

// As sk_downsample_set, in an entry of level 5.
void sk_policy_change(sk_keyspace *keyspace, const sk_series_policy *policy, bool prunes, uint64_t wall_ms);
// Puts the former policy back. False: a third one has been given since, and stays.
bool sk_policy_change_undo(sk_keyspace *keyspace, uint64_t id);
// Replies what it would take.
void sk_policy_change_preview(sk_command_call *call, const sk_series_policy *policy, bool prunes, uint64_t wall_ms);

// The registry has changed what selectors see of a series, which was `former`. A policy that selects it only now takes
// it up, and what it loses by that goes to the trash.
void sk_policy_follow_labels(sk_keyspace *keyspace, sk_slice key, sk_slice labels, sk_slice former, uint64_t wall_ms);

#endif
