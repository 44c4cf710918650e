// Changes one number in a row of varints, and copies the others without decoding them.
#ifndef SK_SITE_UPLINKS_STATE_SPLICE_H
#define SK_SITE_UPLINKS_STATE_SPLICE_H

#include "wire/codec.h"

static inline void sk_skip_varints(sk_reader *reader, size_t count)
{
    const uint8_t *at = reader->at;
    for (; count && at < reader->end; at++) count -= *at < 0x80;
    reader->at = at;
    reader->bad |= count > 0;
}

// Copies what lies from `from` to before `end`. Returns the place behind the copy.
static inline uint8_t *sk_splice(uint8_t *to, const uint8_t *from, const uint8_t *end)
{
    return sk_slice_put(to, sk_slice_make(from, (size_t)(end - from)));
}

#endif
