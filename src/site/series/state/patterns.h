// TS.DESCRIBE: the patterns by which a space describes its new series (site/series/format/description_pattern.h). A pattern
// counts as a key, so it chooses the space, and it takes the rights to all keys that it could match (acl/check.c).
#ifndef SK_SITE_SERIES_STATE_PATTERNS_H
#define SK_SITE_SERIES_STATE_PATTERNS_H

#include "redis/keyspace/data.h"
#include "site/series/format/description.h"

// Gives an empty `out` the owner's fields of a new series.
void sk_series_description_by_patterns(sk_keyspace *keyspace, sk_slice key, sk_slice labels, sk_buffer *out);
bool sk_series_patterns_have_prefix(const sk_keyspace *keyspace, sk_slice prefix);

void sk_reply_given_fields(sk_reply *reply, const sk_description *description, enum sk_author author); // as a map

#endif
