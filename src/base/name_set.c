#include "base/name_set.h"

#include <stdlib.h>
#include "base/hash.h"

static int compare(const void *left, const void *right)
{
    uint64_t one = *(const uint64_t *)left, other = *(const uint64_t *)right;
    return (one > other) - (one < other);
}

void sk_name_set_add(sk_name_set *set, sk_slice name)
{
    uint64_t hash = sk_hash64(0, name.data, name.size);
    sk_buffer_append(&set->hashes, &hash, sizeof hash);
}

size_t sk_name_set_count(const sk_name_set *set)
{
    return set->hashes.size / sizeof(uint64_t);
}

void sk_name_set_sort(sk_name_set *set)
{
    if (set->hashes.size) qsort(set->hashes.data, sk_name_set_count(set), sizeof(uint64_t), compare);
}

bool sk_name_set_has(const sk_name_set *set, sk_slice name)
{
    uint64_t hash = sk_hash64(0, name.data, name.size);
    return set->hashes.size && bsearch(&hash, set->hashes.data, sk_name_set_count(set), sizeof hash, compare);
}

void sk_name_set_deinit(sk_name_set *set)
{
    sk_buffer_deinit(&set->hashes);
}
