// Hashes, whose fields may have deadlines in the space's clock.
//
//     tree[0]   place, field -> value, with its deadline in `meta` (0: none)
//     tree[1]   deadline, field -> nothing, for the fields that have one
//
// As with keys, a field whose deadline is not after the clock is absent at once, and removed by bounded work in apply
// and advance. The key goes when its last field is removed.
#ifndef SK_REDIS_KEYSPACE_HASH_H
#define SK_REDIS_KEYSPACE_HASH_H

#include "redis/keyspace/collection.h"

// A live field, borrowed until the next write. `hash` may be NULL.
bool sk_hash_get(sk_keyspace *keyspace, const sk_branch *hash, sk_slice field, sk_value *out);
// Sets value and deadline; a deadline that has passed removes the field. True if there was no such live field.
// `value` may be borrowed from the hash, `field` may not.
bool sk_hash_put(sk_keyspace *keyspace, sk_branch *hash, sk_slice field, sk_value value);
void sk_hash_remove(sk_keyspace *keyspace, sk_branch *hash, sk_slice field);

// Fields that are absent but not yet removed. O(log n).
uint64_t sk_hash_expired_count(const sk_keyspace *keyspace, const sk_branch *hash);
// The earliest deadline of a field. 0: there is none, or the value is no hash.
uint64_t sk_hash_first_deadline(const sk_value *value);
// Removes at most `budget` expired fields of any hashes. All expired keys must have been removed.
void sk_hash_remove_expired(sk_keyspace *keyspace, size_t budget);

// For the row in elements.c.
bool sk_hash_valid(uint32_t tree, sk_slice key, const sk_value *value);
void sk_hash_add(sk_branch *hash, sk_slice key, const sk_value *value);

#endif
