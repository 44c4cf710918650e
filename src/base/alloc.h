// Memory from the libc allocator.
//
// There are two kinds of allocation, both released by sk_free:
//   sk_alloc, sk_realloc   for state that the node cannot do without. On failure they print a line and exit with status
//                          71 (EX_OSERR). The log holds every acknowledged write, so a restart loses nothing, and no
//                          entry is left half applied.
//   sk_try_alloc, ...      for sizes chosen by a client or peer. They return NULL on failure: refuse the request.
#ifndef SK_BASE_ALLOC_H
#define SK_BASE_ALLOC_H

#include <stddef.h>

void *sk_alloc(size_t size); // uninitialised; never NULL
void *sk_alloc_zeroed(size_t size);
void *sk_realloc(void *old, size_t size); // never NULL
void *sk_try_alloc(size_t size);          // NULL when out of memory
void *sk_try_realloc(void *old, size_t size);
void sk_free(void *memory); // NULL is allowed

#endif
