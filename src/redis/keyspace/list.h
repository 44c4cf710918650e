// Lists: one tree without keys, whose entries are found by their index, at both ends and in between.
//
// `content` sums hashes of the elements and of each adjacent pair, so it depends on the order and is updated in O(1).
#ifndef SK_REDIS_LIST_H
#define SK_REDIS_LIST_H

#include "redis/keyspace/collection.h"

bool sk_list_at(const sk_branch *list, uint64_t index, sk_slice *element);
void sk_list_insert(sk_branch *list, uint64_t index, sk_slice element); // before the index-th, or at the end
void sk_list_set(sk_branch *list, uint64_t index, sk_slice element);
void sk_list_remove(sk_branch *list, uint64_t index);
// Keeps `count` elements from an index on: as much work as there are kept or removed ones, whichever are fewer.
void sk_list_keep(const sk_keyspace *keyspace, sk_branch *list, uint64_t index, uint64_t count);

// For the row in elements.c.
bool sk_list_valid(uint32_t tree, sk_slice key, const sk_value *value);
uint64_t sk_list_hash(sk_slice key, const sk_value *value, uint64_t *last);

#endif
