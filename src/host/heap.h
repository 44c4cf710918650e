// Huge pages for the heap. With a million keys read at random, TLB misses dominate an operation's time on small pages.
// We never fork, so huge pages cost no extra copying.
//
// A small node must not pay for it: a heap of less than SK_HEAP_PLAIN bytes stays on small pages.
//
// Writes during a snapshot copy the leaves they touch, so a burst can double the heap. malloc keeps those pages for the
// next burst. They go back to the system once the node has been idle for ten seconds.
#ifndef SK_HOST_HEAP_H
#define SK_HOST_HEAP_H

#include <stdbool.h>
#include "base/time.h"

#define SK_HEAP_PLAIN ((uintptr_t)4 * 1024 * 1024)

typedef struct sk_heap {
    uintptr_t start;
    uintptr_t advised; // the end of the range passed to madvise
    uintptr_t page;
    sk_ns sampled_at, cpu; // when the processor time was last read, and what it was
    sk_ns busy_at;
    bool was_busy; // since the last trim
    bool trimmed;  // and not busy since
} sk_heap;

// Before the first allocation: makes the heap begin where a huge page can. Costs address space only.
void sk_heap_align(void);
void sk_heap_init(sk_heap *heap);
// Advises huge pages for whatever the heap has grown by, or trims it. Cheap enough to call every turn. Returns when it
// must be called again, or SK_NEVER.
sk_ns sk_heap_watch(sk_heap *heap, sk_ns now);

#endif
