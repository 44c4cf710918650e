// Plain LZ77, for readings on their way into the log, whose keys and times are much alike. Reading the log must not need
// a library that may be absent, and the same input must give the same bytes, which liblzf does not promise.
//
//     again and again: sized bytes; unless they are the last, two varints: how many to copy, and from how far back
#ifndef SK_WIRE_LZ77_H
#define SK_WIRE_LZ77_H

#include "wire/codec.h"

void sk_lz77_pack(sk_buffer *out, sk_slice bytes); // appends
// Replaces `out`. False: it is malformed, or has more than `size_max` bytes.
bool sk_lz77_unpack(sk_buffer *out, sk_slice packed, size_t size_max);

#endif
