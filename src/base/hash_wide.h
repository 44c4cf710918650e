// For hash.c: sk_hash64 of long inputs, twice as fast and with the same result.
#ifndef SK_BASE_HASH_WIDE_H
#define SK_BASE_HASH_WIDE_H

#include <stddef.h>
#include <stdint.h>

#if defined(__x86_64__) && !defined(__clang__) // clang has no way to change the target of a whole file
#define SK_HASH_WIDE 1
#else
#define SK_HASH_WIDE 0
#endif

enum { SK_HASH_WIDE_MIN = 241 }; // shorter inputs do not use vectors

uint64_t sk_hash64_wide(uint64_t seed, const void *data, size_t size); // needs AVX2, and SK_HASH_WIDE_MIN bytes

#endif
