// A value as its differences from an older one, so that a small change to a large value is small in messages and in
// the log. A patch has these two in turn, and begins and ends with the first:
//
//     new bytes   sized
//     a copy      varints: offset and size in the older value
#ifndef SK_PROTOCOL_PAXOS_PATCH_H
#define SK_PROTOCOL_PAXOS_PATCH_H

#include <stdbool.h>
#include "base/bytes.h"

enum { SK_PATCHED_SIZE_MIN = 512, SK_PATCHED_SIZE_MAX = 1024 * 1024 };

// Both replace `out`. False: the value is small, or a patch would not halve it. The time is linear in the sizes.
bool sk_patch_make(sk_slice older, sk_slice newer, sk_buffer *out);
bool sk_patch_apply(sk_slice older, sk_slice patch, sk_buffer *out); // false: malformed

#endif
