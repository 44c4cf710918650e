// Which series an uplink sends.
//
// A filter on stored labels is asked for each sample. An uplink with a selector, or with a filter of level 6 that names a
// device's kind, name or place, keeps the answers instead. Its *members* are judged when they appear, and when their device
// changes:
//
//     'm', epoch, key -> nothing
#ifndef SK_SITE_UPLINKS_STATE_MEMBERS_H
#define SK_SITE_UPLINKS_STATE_MEMBERS_H

#include "site/series/format/labels.h"
#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

sk_slice sk_uplink_selector(const sk_uplink *uplink); // empty: it has a filter
// Returns NULL, or what is wrong with the filter. `out` is empty if the uplink has a selector.
const char *sk_uplink_filter(const sk_uplink *uplink, sk_filter *out);
// As in a query, whoever may read all keys may know the devices. A maker with KEYS may read only some.
static inline bool sk_uplink_may_know_devices(const sk_uplink *uplink)
{
    return !uplink->maker || !uplink->keys_size;
}

bool sk_uplink_selects(const sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, const sk_series *series);

// These do nothing unless the uplink has members. Without `series`, the key is no member any more.
void sk_uplink_judge_member(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, const sk_series *series);
// The same. True: it has joined or left.
bool sk_uplink_rejudge_member(sk_keyspace *keyspace, const sk_uplink *uplink, sk_slice key, const sk_series *series);
void sk_uplink_forget_members(sk_keyspace *keyspace, const sk_uplink *uplink);

#endif
