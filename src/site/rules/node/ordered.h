// A map from three numbers to bytes, in the order of those numbers. The leader's indexes of its rules are such maps.
#ifndef SK_SITE_RULES_NODE_ORDERED_H
#define SK_SITE_RULES_NODE_ORDERED_H

#include "data/tree.h"

// Zeroed, it is empty. It must not be moved while it has entries.
typedef struct sk_ordered {
    sk_tree tree;
    sk_tree_garbage garbage;
} sk_ordered;

typedef struct sk_ordered_key {
    uint64_t first, second, third;
} sk_ordered_key;

#define SK_ORDERED_KEY(first, second, third) ((sk_ordered_key){(first), (second), (third)})

void sk_ordered_put(sk_ordered *map, sk_ordered_key key, const void *value, size_t size);
void sk_ordered_remove(sk_ordered *map, sk_ordered_key key);
void sk_ordered_clear(sk_ordered *map); // frees all

// These copy the value to `out`, whose size must be the one that was put. False: there is no such entry.
bool sk_ordered_get(const sk_ordered *map, sk_ordered_key key, void *out, size_t size);
bool sk_ordered_from(const sk_ordered *map, sk_ordered_key *key, void *out, size_t size); // moves `key` up to an entry

// Walks the entries from `key` on, while the map is not written. Each step copies a value to `out`.
void sk_ordered_seek(const sk_ordered *map, sk_ordered_key key, sk_tree_cursor *cursor);
bool sk_ordered_step(sk_tree_cursor *cursor, sk_ordered_key *key, void *out, size_t size); // `key` may be NULL

// The least key that is greater.
static inline sk_ordered_key sk_ordered_after(sk_ordered_key key)
{
    if (!++key.third && !++key.second) key.first++;
    return key;
}

uint64_t sk_ordered_count(const sk_ordered *map, uint64_t first); // counts the keys that begin with `first`

#endif
