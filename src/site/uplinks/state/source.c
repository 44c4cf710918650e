#include "site/uplinks/state/source.h"

void sk_uplink_cursor_add(sk_buffer *cursor, uint64_t number)
{
    char text[sizeof ".18446744073709551615"], *end = text + sizeof text, *at = end;
    do *--at = (char)('0' + number % 10);
    while (number /= 10);
    *--at = '.';
    sk_buffer_append(cursor, at, (size_t)(end - at));
}

bool sk_uplink_cursor_take(sk_slice *cursor, uint64_t *number)
{
    enum { SAFE_DIGITS = 19 }; // so many cannot overflow
    size_t at = 0, safe = cursor->size < SAFE_DIGITS ? cursor->size : SAFE_DIGITS;
    uint64_t value = 0;
    for (unsigned digit; at < safe && (digit = cursor->data[at] - (unsigned)'0') <= 9; at++) value = value * 10 + digit;
    for (; at < cursor->size && cursor->data[at] != '.'; at++) {
        unsigned digit = cursor->data[at] - (unsigned)'0';
        if (digit > 9 || (value >= UINT64_MAX / 10 && value > (UINT64_MAX - digit) / 10)) return false;
        value = value * 10 + digit;
    }
    *number = value;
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
