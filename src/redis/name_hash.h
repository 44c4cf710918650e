// The hash of command names, shared by the index generator and the lookup.
#ifndef SK_REDIS_NAME_HASH_H
#define SK_REDIS_NAME_HASH_H

#include <stddef.h>
#include <stdint.h>

// FNV-1a over the folded name. The names are ours and the index is constant, so nobody can make them collide.
static inline uint32_t sk_name_hash(const uint8_t *name, size_t size)
{
    uint32_t hash = 2166136261u;
    for (size_t i = 0; i < size; i++) hash = (hash ^ (name[i] | 0x20u)) * 16777619u;
    return hash ^ hash >> 15;
}

#endif
