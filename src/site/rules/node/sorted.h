// A map from three numbers to bytes, in the order of those numbers. The leader's indexes of its rules are such maps.
#ifndef SK_SITE_RULES_NODE_SORTED_H
#define SK_SITE_RULES_NODE_SORTED_H

#include "data/tree.h"

// Zeroed, it is empty. It must not be moved while it has entries.
typedef struct sk_sorted {
    sk_tree tree;
    sk_tree_garbage garbage;
} sk_sorted;

typedef struct sk_sorted_key {
    uint64_t first, second, third;
} sk_sorted_key;

#define SK_SORTED_KEY(first, second, third) ((sk_sorted_key){(first), (second), (third)})

void sk_sorted_put(sk_sorted *map, sk_sorted_key key, const void *value, size_t size);
void sk_sorted_remove(sk_sorted *map, sk_sorted_key key);
void sk_sorted_clear(sk_sorted *map); // frees all

// These copy the value to `out`, whose size must be the one that was put. False: there is no such entry.
bool sk_sorted_get(const sk_sorted *map, sk_sorted_key key, void *out, size_t size);
bool sk_sorted_from(const sk_sorted *map, sk_sorted_key *key, void *out, size_t size); // moves `key` up to an entry

// The least key that is greater.
static inline sk_sorted_key sk_sorted_after(sk_sorted_key key)
{
    if (!++key.third && !++key.second) key.first++;
    return key;
}

uint64_t sk_sorted_count(const sk_sorted *map, uint64_t first); // of the entries whose keys begin so

#endif
