#include "store/pages.h"

#include <stdlib.h>
#include "base/assert.h"

void sk_pages_reserve(sk_buffer *buffer, size_t more)
{
    SK_ASSERT(buffer->size <= buffer->capacity && more <= SIZE_MAX / 4 - buffer->size);
    if (more <= buffer->capacity - buffer->size && (uintptr_t)buffer->data % SK_PAGE_SIZE == 0) return;
    size_t capacity = more + 2 * buffer->size;
    void *memory;
    if (posix_memalign(&memory, SK_PAGE_SIZE, capacity)) {
        (void)sk_buffer_reserve(buffer, more);
        return;
    }
    sk_buffer moved = {.data = memory, .capacity = capacity};
    sk_buffer_append_slice(&moved, sk_buffer_slice(buffer));
    sk_buffer_deinit(buffer);
    *buffer = moved;
}
