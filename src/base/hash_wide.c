// XXH3 once more, for processors with AVX2. xxhash.h chooses its instructions when it is compiled.
#include "base/hash_wide.h"

#if SK_HASH_WIDE
#pragma GCC target("avx2")
#define XXH_INLINE_ALL
#include <xxhash.h>

uint64_t sk_hash64_wide(uint64_t seed, const void *data, size_t size)
{
    if (size < SK_HASH_WIDE_MIN) __builtin_unreachable(); // leaves out the code for short inputs
    return XXH3_64bits_withSeed(data, size, seed);
}
#endif
