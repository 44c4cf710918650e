// Buffers that a disk can take its bytes from directly, without a copy in the page cache (`uncached` in disk.h).
#ifndef SK_STORE_PAGES_H
#define SK_STORE_PAGES_H

#include "base/bytes.h"

enum { SK_PAGE_SIZE = 4096 };        // a multiple of nearly every device's sector
enum { SK_UNCACHED_MIN = 64 << 10 }; // the size of a value from which it pays for snapshots

// As sk_buffer_reserve, and the buffer then begins at a page. It stays an ordinary buffer, which may move if it grows
// otherwise.
void sk_pages_reserve(sk_buffer *buffer, size_t more);

#endif
