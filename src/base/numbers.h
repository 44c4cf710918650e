// Arithmetic on counts.
#ifndef SK_BASE_NUMBERS_H
#define SK_BASE_NUMBERS_H

#include <stdint.h>

static inline uint64_t sk_min(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

// Stops at 0.
static inline uint64_t sk_minus(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

#endif
