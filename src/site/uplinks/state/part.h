// What the key space tells its uplinks, so that no unsent record goes without being counted (U1 in table.h). All of it
// is skipped in a space that has none.
#ifndef SK_SITE_UPLINKS_STATE_PART_H
#define SK_SITE_UPLINKS_STATE_PART_H

#include "site/uplinks/state/table.h"

// ---- Whole keys; from data.c ----

// All before the change. `old` is NULL for a new key.
void sk_uplinks_key_leaves(sk_keyspace *keyspace, sk_slice key, const sk_value *value);
void sk_uplinks_key_replaced(sk_keyspace *keyspace, sk_slice key, const sk_value *old, const sk_value *value);
void sk_uplinks_all_keys_leave(sk_keyspace *keyspace);

// ---- Streams ----

void sk_uplinks_stream_changed(const sk_keyspace *keyspace, sk_slice key);
// Before these entries are removed.
void sk_uplinks_entries_leave(sk_keyspace *keyspace, sk_slice key, const sk_branch *stream, sk_stream_span span);
// The stream's last ID goes back to this one, so IDs may come again.
void sk_uplinks_stream_rewinds(sk_keyspace *keyspace, sk_slice key, sk_stream_id last);

#endif
