// Keeps the earliest of many times, to find where a batch of series is cut.
#ifndef SK_SITE_UPLINKS_STATE_TIME_HEAP_H
#define SK_SITE_UPLINKS_STATE_TIME_HEAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

// The least times so far, the greatest of them first. The caller owns `times`.
typedef struct sk_time_heap {
    uint64_t *times;
    size_t count, capacity;
} sk_time_heap;

bool sk_time_heap_offer(sk_time_heap *heap, uint64_t time); // False: it is not among the least.

#endif
