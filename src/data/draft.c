#include "data/draft.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "data/tree_node.h"

void sk_draft_open(sk_draft *draft, sk_slice old, size_t size)
{
    SK_ASSERT(size <= SIZE_MAX - sizeof(sk_blob));
    if (size < old.size) size = old.size;
    sk_blob *blob = size > sizeof draft->small ? sk_alloc(sizeof *blob + size) : NULL;
    if (blob) *blob = (sk_blob){.references = 1, .size = size};
    draft->data = blob ? blob->data : draft->small;
    draft->value = (sk_value){.bytes = sk_slice_make(draft->data, size), .shared = blob};
    if (old.size) memcpy(draft->data, old.data, old.size);
    memset(draft->data + old.size, 0, size - old.size);
}

void sk_draft_close(sk_draft *draft)
{
    if (draft->value.shared) sk_blob_release(draft->value.shared);
}
