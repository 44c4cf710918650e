// A value that is written where a tree will keep it, so that putting a large one does not copy it again.
#ifndef SK_DATA_DRAFT_H
#define SK_DATA_DRAFT_H

#include "data/tree.h"

// Must not be moved while it is open.
typedef struct sk_draft {
    sk_value value; // to be put, with a tag and meta of the caller's
    uint8_t *data;  // its bytes, which may be written until then
    uint8_t small[SK_VALUE_INLINE_MAX];
} sk_draft;

void sk_draft_open(sk_draft *draft, sk_slice old, size_t size); // a copy of `old`, with zeros up to at least `size`
void sk_draft_close(sk_draft *draft);                           // whether it was put or not

#endif
