// The rows that an uplink keeps beside its queue (former_keys.h, deletions.h, resend.h). Their names are a letter, the
// uplink's epoch, and a key, which may be empty.
#ifndef SK_SITE_UPLINKS_STATE_SIDE_ROWS_H
#define SK_SITE_UPLINKS_STATE_SIDE_ROWS_H

#include "site/series/state/series.h"
#include "site/uplinks/state/table.h"

// These rows follow their series to a new key. RENAME gives that key only afterwards, so meanwhile they are stored as
//
//     'e', epoch, their letter -> their bytes
enum { SK_ROW_FORMER_KEYS = 'f', SK_ROW_DELETIONS = 't', SK_ROW_CONFIRMED = 'c' };
enum { SK_ROW_TOMBSTONE = 'z' }; // stays with the key (tombstones.h)

void sk_side_rows_leave(sk_keyspace *keyspace, sk_slice key); // These two are for all uplinks.
void sk_side_rows_arrive(sk_keyspace *keyspace, sk_slice key, const sk_series *series);
void sk_side_rows_forget(sk_keyspace *keyspace, const sk_uplink *uplink); // Removes every series' side rows.

sk_slice sk_side_row_get(const sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink,
                         sk_slice key); // borrowed
// Empty `bytes` remove the row.
void sk_side_row_set(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key, sk_slice bytes);
// Removes the row, and appends its bytes to `out`.
void sk_side_row_take(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink, sk_slice key, sk_buffer *out);
void sk_side_rows_clear(sk_keyspace *keyspace, uint8_t letter, const sk_uplink *uplink); // Clears every key's row.

#endif
