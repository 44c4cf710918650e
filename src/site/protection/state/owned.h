// Which keys of a protected space are the site's (docs/programming/site-keys.md). All of this decides outcomes.
//
//   its data    series with a __name__, and what is downsampled from them; the streams that rules and links write; the boards
//   its notes   what connectors, services and the set-up keep, and the streams in which rules and uplinks record failures
//
// Invariants
//   O1  No eviction removes such a key, and no flush without the option SITE.
//   O2  No command gives its data another type, or its streams and boards a deadline. That holds for these before they exist.
//   O3  A series, or the boards, that a command of Redis deletes or replaces goes to the trash.
//
// SK_TABLE_PROTECTION has rows exactly while the space is protected. A write must not read every rule, so their streams are
// listed there:
//
//     's' key -> nothing            'r' -> the rules' last serial number and their count, when that list was made
#ifndef SK_SITE_PROTECTION_STATE_OWNED_H
#define SK_SITE_PROTECTION_STATE_OWNED_H

#include "redis/keyspace/data.h"

// `value` is the key's, or NULL if it has none. One of another type, from before the protection, stays a program's.
bool sk_is_site_data(const sk_keyspace *keyspace, sk_slice key, const sk_value *value, enum sk_key_type *type);
bool sk_is_site_note(sk_slice key, enum sk_key_type type);
void sk_site_streams_refresh(sk_keyspace *keyspace);         // before each entry
uint64_t sk_site_streams_bytes(const sk_keyspace *keyspace); // it reads all links

#endif
