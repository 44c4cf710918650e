// Asks for memory ahead of its use, so that cache misses overlap.
#ifndef SK_BASE_PREFETCH_H
#define SK_BASE_PREFETCH_H

#include <stddef.h>
#include <stdint.h>

enum { SK_CACHE_LINE = 64 };

// Only a hint: the range need not be valid memory.
static inline void sk_prefetch(const void *from, size_t size)
{
    for (size_t at = 0; at < size; at += SK_CACHE_LINE) __builtin_prefetch((const void *)((uintptr_t)from + at));
    __asm__ volatile(""); // or gcc removes calls of functions that do nothing but prefetch
}

#endif
