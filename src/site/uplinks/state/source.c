#include "site/uplinks/state/source.h"

#include <inttypes.h>

void sk_uplink_cursor_add(sk_buffer *cursor, uint64_t number)
{
    sk_buffer_printf(cursor, ".%" PRIu64, number);
}

bool sk_uplink_cursor_take(sk_slice *cursor, uint64_t *number)
{
    size_t at = 0;
    for (*number = 0; at < cursor->size && cursor->data[at] != '.'; at++) {
        unsigned digit = cursor->data[at] - (unsigned)'0';
        if (digit > 9 || *number > (UINT64_MAX - digit) / 10) return false;
        *number = *number * 10 + digit;
    }
    if (!at) return false;
    at += at + 1 < cursor->size;
    *cursor = sk_slice_make(cursor->data + at, cursor->size - at);
    return true;
}

void sk_uplink_recount(sk_uplink *uplink, uint64_t present, uint64_t count)
{
    uint64_t arrived = count > present ? count - present : 0;
    uplink->lost -= arrived < uplink->lost ? arrived : uplink->lost;
}
