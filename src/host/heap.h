// Huge pages for the heap. With a million keys read at random, TLB misses dominate an operation's time on small pages.
// We never fork, so huge pages cost no extra copying.
//
// A small node must not pay for it: the first SK_HEAP_PLAIN bytes of the heap stay on small pages.
#ifndef SK_HOST_HEAP_H
#define SK_HOST_HEAP_H

#include <stdint.h>

#define SK_HEAP_PLAIN ((uintptr_t)4 * 1024 * 1024)

typedef struct sk_heap {
    uintptr_t start;
    uintptr_t advised; // the end of the range passed to madvise
    uintptr_t page;
} sk_heap;

void sk_heap_init(sk_heap *heap);
// Advises huge pages for whatever the heap has grown by. Cheap enough to call every turn.
void sk_heap_watch(sk_heap *heap);

#endif
