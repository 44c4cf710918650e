// Changes one number in a row of varints, and copies the others without decoding them.
#ifndef SK_SITE_UPLINKS_STATE_SPLICE_H
#define SK_SITE_UPLINKS_STATE_SPLICE_H

#include <endian.h>

#include "wire/codec.h"

// Eight bytes at a time, since times and "never" are long.
static inline void sk_skip_varints(sk_reader *reader, size_t count)
{
    const uint8_t *at = reader->at;
    while (count && reader->end - at >= 8) {
        uint64_t word;
        memcpy(&word, at, sizeof word);
        uint64_t ends = ~le64toh(word) & 0x8080808080808080u;
        at += ends ? __builtin_ctzll(ends) / 8 + 1 : 8;
        count -= ends != 0;
    }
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
