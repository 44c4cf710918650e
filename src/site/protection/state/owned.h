// Which keys of a protected space are the site's (docs/programming/site-keys.md). All of this decides outcomes.
//
//   its data    series with a __name__, and what is downsampled from them; the streams that rules and links write; the boards
//   its notes   what connectors, services and the set-up keep, and the streams in which rules and uplinks record failures
//
// Invariants
//   O1  No eviction removes such a key, and no flush without the option SITE.
//   O2  No command gives its streams or boards another type, even before they exist. Only an administrator may give them a
//       deadline, or give a series' name another type (node/space/site_keys.h).
//   O3  Data that a command of Redis deletes or replaces goes to the trash, and so do streams and boards that expire.
//
// SK_TABLE_PROTECTION has rows exactly while the space is protected. A write must not read every rule and link, so their
// streams are listed there:
//
//     's' key -> who writes it      'r' -> the rules' last serial number and their count, when that list was made
#ifndef SK_SITE_PROTECTION_STATE_OWNED_H
#define SK_SITE_PROTECTION_STATE_OWNED_H

#include "redis/keyspace/data.h"

// `value` is the key's, or NULL if it has none. One of another type, from before the protection, stays a program's.
bool sk_is_site_data(const sk_keyspace *keyspace, sk_slice key, const sk_value *value, enum sk_key_type *type);
bool sk_is_site_note(sk_slice key, enum sk_key_type type);
// Whether a key that does not exist is spelled as a reading's would be.
bool sk_is_name_of_series(const sk_keyspace *keyspace, sk_slice key);

void sk_site_streams_refresh(sk_keyspace *keyspace); // before each entry
void sk_site_streams_outdate(sk_keyspace *keyspace); // a link is about to change
// Outside the default space a link's stream is the site's from its first message until it is deleted.
void sk_site_stream_adopt(sk_keyspace *keyspace, sk_slice key);
void sk_site_stream_disown(sk_keyspace *keyspace, sk_slice key);
bool sk_site_stream_is_adopted(const sk_keyspace *keyspace, sk_slice key);
uint64_t sk_site_streams_bytes(const sk_keyspace *keyspace);

#endif
