// Life numbers, and the headers of operations.
#ifndef SK_PROTOCOL_MERGER_LIVES_H
#define SK_PROTOCOL_MERGER_LIVES_H

#include "clock/vector.h"

// The upper bits of a life number count the directories that held this node's seat before (protocol.h). The lower 48
// bits are the start time. So a replacement directory never reuses a lost one's life, whatever its clock says.
enum { SK_LIFE_TIME_BITS = 48 };

static inline uint64_t sk_life_times(uint64_t life)
{
    return life >> SK_LIFE_TIME_BITS;
}

static inline uint64_t sk_life_time(uint64_t life)
{
    return life & (((uint64_t)1 << SK_LIFE_TIME_BITS) - 1);
}

// sk_life_choose returns a number above `beyond` and above every known life of the node. It is the time in milliseconds
// followed by a hash of the boot number, so two starts almost never collide even if the first one's records are
// lost. If the clock went back or shows a year after 2054, a time within half a second after the last life is used;
// two starts from one backup then choose the same only if they draw the same boot number.
// Boot numbers alone would not do: a restored backup repeats them, and large ones do not fit.
//
// No correct node has a life whose time part exceeds this (sk_merger_is_implausible).
#define SK_LIFE_PLAUSIBLE_MAX (((uint64_t)7 << SK_LIFE_TIME_BITS) / 8)
uint64_t sk_life_choose(uint32_t node, uint64_t boot, uint64_t wall_ms, const sk_vector *seen, uint64_t beyond);

// The `beyond` for a start after log damage. The log may have lost some of our lives, and writes in a life that peers
// have retired would be lost. The result is above all time-based lives (until 2054) and ordered by the boot number,
// which is stored outside the log.
uint64_t sk_life_beyond_time(uint64_t boot);

// The first operation of a run, as a machine's prepare appends them (machine.h).
//   operation   actor, first (varint), more (varint: 0 or 1 counters besides), sized piece
typedef struct sk_operation_head {
    sk_actor actor;
    uint64_t first, last;
} sk_operation_head;
sk_operation_head sk_operation_head_read(sk_reader *reader); // skips the piece; malformed input makes the reader bad
// Takes whole operations, about `size` bytes, from a non-empty run made by our own machine. Sets `last` to the last
// one's header.
sk_slice sk_operations_take(sk_reader *reader, size_t size, sk_operation_head *last);

#endif
