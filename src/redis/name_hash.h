// The hash of command names, shared by the index generator and the lookup.
#ifndef SK_REDIS_NAME_HASH_H
#define SK_REDIS_NAME_HASH_H

#include <stddef.h>
#include <stdint.h>

enum { SK_NAME_EXACT_MAX = 8 }; // up to this size, two names of one size and one hash differ at most in case

static inline uint64_t sk_name_four(const uint8_t *at)
{
    return at[0] | (uint32_t)at[1] << 8 | (uint32_t)at[2] << 16 | (uint32_t)at[3] << 24;
}

// The first and the last four bytes, in lower case. The name is not empty.
static inline uint64_t sk_name_hash(const uint8_t *name, size_t size)
{
    const uint64_t ones = 0x0101010101010101u;
    uint64_t bytes = size < 4 ? name[0] | (uint32_t)name[size / 2] << 8 | (uint32_t)name[size - 1] << 16
                              : sk_name_four(name) | sk_name_four(name + size - 4) << 32;
    uint64_t low = bytes & 0x7f * ones;
    uint64_t capitals = (low + (0x80 - 'A') * ones) & ~(low + (0x7f - 'Z') * ones) & ~bytes & 0x80 * ones;
    return bytes | capitals >> 2;
}

// Where the search begins. The names are ours and the index is constant, so nobody can make it long.
static inline uint32_t sk_name_slot(uint64_t hash)
{
    return (uint32_t)(hash * 0x9e3779b97f4a7c15u >> 48);
}

// FNV-1a of all of a row's name. Never 0.
static inline uint32_t sk_name_hash_whole(const char *name)
{
    uint32_t hash = 0x811c9dc5;
    for (; *name; name++) hash = (hash ^ (uint8_t)*name) * 0x01000193;
    return hash | 1u << 31;
}

#endif
