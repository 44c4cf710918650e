// Majorities of voters.
#ifndef SK_PROTOCOL_QUORUM_H
#define SK_PROTOCOL_QUORUM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

static inline size_t sk_quorum_majority(size_t voters)
{
    return voters / 2 + 1;
}

static inline bool sk_quorum_granted(size_t grants, size_t voters)
{
    return grants >= sk_quorum_majority(voters);
}

// The greatest value that at least `needed` voters have reached; 0 if none. O(n^2) over a few voters.
static inline uint64_t sk_quorum_reached(const uint64_t *values, size_t voters, size_t needed)
{
    uint64_t best = 0;
    for (size_t i = 0; i < voters; i++) {
        size_t reached = 0;
        for (size_t k = 0; k < voters; k++) reached += values[k] >= values[i];
        if (reached >= needed && values[i] > best) best = values[i];
    }
    return best;
}

#endif
