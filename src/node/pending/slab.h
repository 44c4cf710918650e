// Memory for the commands of proposals. They are freed in about the order in which they were made, so small ones are
// cut from a shared block, which is freed with its last command. An idle slab holds nothing. Zeroed is empty.
#ifndef SK_NODE_PENDING_SLAB_H
#define SK_NODE_PENDING_SLAB_H

#include <stddef.h>
#include <stdint.h>

typedef struct sk_slab {
    struct sk_slab_block *current;
    size_t used; // bytes of it
} sk_slab;

// `size` bytes, with SK_ENVELOPE_SIZE_MAX more in front of them for the envelope.
uint8_t *sk_slab_alloc(sk_slab *slab, size_t size);
void sk_slab_free(sk_slab *slab, const uint8_t *bytes); // NULL is allowed
void sk_slab_prefetch(const uint8_t *bytes);            // what sk_slab_free will read

#endif
