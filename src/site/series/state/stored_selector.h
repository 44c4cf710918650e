// The selector of a policy or an uplink, from level 6 on. It is stored in place of a filter's conditions, as the two words
// "match" and its text. No filter has those, since each condition has an equals sign.
#ifndef SK_SITE_SERIES_STATE_STORED_SELECTOR_H
#define SK_SITE_SERIES_STATE_STORED_SELECTOR_H

#include "site/series/state/selection.h"

#define SK_MATCH_WORD sk_slice_text("match")

sk_slice sk_stored_selector_in(size_t count, const sk_slice *conditions); // Returns the text, or empty for a filter.

// Returns NULL, or why this space cannot follow the selector. The error may lie in the key space's scratch buffer.
const char *sk_stored_selector_check(sk_keyspace *keyspace, sk_slice text, bool may_know_devices);

bool sk_stored_selector_matches(sk_slice text, sk_device_labels devices, sk_slice key, sk_slice labels, uint64_t *work);

#endif
