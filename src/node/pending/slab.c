#include "node/pending/slab.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/prefetch.h"
#include "node/space/envelope.h"

typedef struct sk_slab_block {
    size_t pieces;   // not freed yet
    uint8_t bytes[]; // each piece: the block's address, room for the envelope, the command
} block;

enum { BLOCK_SIZE = 16 * 1024, SHARED_MAX = 1024, FRONT = sizeof(block *) + SK_ENVELOPE_SIZE_MAX };

static block *open_block(size_t size)
{
    block *made = sk_alloc(sizeof *made + size);
    made->pieces = 0;
    return made;
}

static uint8_t *cut(block *from, size_t at)
{
    from->pieces++;
    memcpy(from->bytes + at, &from, sizeof(block *));
    return from->bytes + at + FRONT;
}

uint8_t *sk_slab_alloc(sk_slab *slab, size_t size)
{
    size += FRONT;
    if (size > SHARED_MAX) return cut(open_block(size), 0);
    if (!slab->current || slab->used + size > BLOCK_SIZE) *slab = (sk_slab){.current = open_block(BLOCK_SIZE)};
    slab->used += size;
    return cut(slab->current, slab->used - size);
}

void sk_slab_prefetch(const uint8_t *bytes)
{
    if (bytes) sk_prefetch(bytes - FRONT, 1);
}

void sk_slab_free(sk_slab *slab, const uint8_t *bytes)
{
    if (!bytes) return;
    block *from;
    memcpy(&from, bytes - FRONT, sizeof(block *));
    SK_ASSERT(from->pieces > 0);
    if (--from->pieces) return;
    if (slab->current == from) slab->current = NULL;
    sk_free(from);
}
