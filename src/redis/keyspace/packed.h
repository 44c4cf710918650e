// The packed form of a small set, hash, list or sorted set: a few bytes in the key's own leaf instead of trees.
//
//     head      hash of the collection, its logical bytes, count, form
//     element   [size, name] [size, value] [score]      whichever the type has, in the order of the first tree
//
// The form exists in memory only. Digest, logical size and image are those of the trees, so replicas need not agree on
// what is packed. recent.h says when a collection changes its form.
#ifndef SK_REDIS_KEYSPACE_PACKED_H
#define SK_REDIS_KEYSPACE_PACKED_H

#include "redis/keyspace/elements.h"

enum { SK_PACKED_COUNT_MAX = 128, SK_PACKED_SIZE_MAX = SK_VALUE_INLINE_MAX };

static inline bool sk_is_packed(const sk_value *value)
{
    return sk_type_of(value->tag)->packs && !value->shared;
}

// What is known of a collection in either form, in O(1).
typedef struct sk_summary {
    uint64_t hash, bytes, count;
    uint32_t form;
} sk_summary;
bool sk_value_summary(const sk_value *value, sk_summary *out); // false: it is no collection

// A quick estimate. False: sk_packed_make would refuse it.
bool sk_packed_may_fit(const sk_value *value);
// Replaces the branch in *value by its packed form, written to `room`. False: it does not fit, or is no branch.
bool sk_packed_make(sk_value *value, uint8_t room[SK_PACKED_SIZE_MAX]);
// The trees again. The reference is the caller's.
sk_branch *sk_packed_unpack(const sk_value *value, sk_tree_garbage *garbage);

// A member or field by its name.
bool sk_packed_get(const sk_value *packed, sk_slice name, sk_value *out);

typedef struct sk_packed_cursor {
    sk_slice rest;
    uint8_t packs;
    uint8_t key[SK_NAME_PLACE_SIZE + SK_PACKED_SIZE_MAX];
} sk_packed_cursor;
void sk_packed_seek(sk_packed_cursor *cursor, const sk_value *packed);
// The next entry as the first tree would give it, borrowed until the next call.
bool sk_packed_next(sk_packed_cursor *cursor, sk_slice *key, sk_value *value);

#endif
