#include "base/hash.h"
#include "base/hash_wide.h"

#include <string.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

typedef struct sip_state {
    uint64_t v0, v1, v2, v3;
} sip_state;

static inline uint64_t rotate(uint64_t x, int k)
{
    return (x << k) | (x >> (64 - k));
}

static inline void sip_round(sip_state *s)
{
    s->v0 += s->v1;
    s->v1 = rotate(s->v1, 13) ^ s->v0;
    s->v0 = rotate(s->v0, 32);
    s->v2 += s->v3;
    s->v3 = rotate(s->v3, 16) ^ s->v2;
    s->v0 += s->v3;
    s->v3 = rotate(s->v3, 21) ^ s->v0;
    s->v2 += s->v1;
    s->v1 = rotate(s->v1, 17) ^ s->v2;
    s->v2 = rotate(s->v2, 32);
}

uint64_t sk_siphash(sk_hash_key key, const void *data, size_t size)
{
    sip_state s = {key.k0 ^ 0x736f6d6570736575u, key.k1 ^ 0x646f72616e646f6du, key.k0 ^ 0x6c7967656e657261u,
                   key.k1 ^ 0x7465646279746573u};
    const uint8_t *at = data;
    size_t left = size;
    for (; left >= 8; left -= 8, at += 8) {
        uint64_t m = 0;
        for (int i = 0; i < 8; i++) m |= (uint64_t)at[i] << (8 * i);
        s.v3 ^= m;
        sip_round(&s);
        s.v0 ^= m;
    }
    uint64_t last = (uint64_t)size << 56;
    for (size_t i = 0; i < left; i++) last |= (uint64_t)at[i] << (8 * i);
    s.v3 ^= last;
    sip_round(&s);
    s.v0 ^= last;
    s.v2 ^= 0xff;
    for (int i = 0; i < 3; i++) sip_round(&s);
    return s.v0 ^ s.v1 ^ s.v2 ^ s.v3;
}

uint64_t sk_hash64(uint64_t seed, const void *data, size_t size)
{
#if SK_HASH_WIDE
    if (size >= SK_HASH_WIDE_MIN && __builtin_cpu_supports("avx2")) return sk_hash64_wide(seed, data, size);
#endif
    return XXH3_64bits_withSeed(data, size, seed);
}

uint64_t sk_hash_mix(uint64_t hash, uint64_t word)
{
    hash ^= word;
    hash *= 0x9FB21C651E98DF25u;
    return hash ^ (hash >> 28);
}
