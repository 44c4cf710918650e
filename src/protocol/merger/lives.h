// Lives of nodes, and the heads of operations.
#ifndef SK_PROTOCOL_MERGER_LIVES_H
#define SK_PROTOCOL_MERGER_LIVES_H

#include "clock/vector.h"

// A life's number says first how many directories had the node's number before this one (protocol.h, seats), then, in
// its lower 48 bits, when it began. So no directory lives what a lost one has lived, whatever the clock says.
enum { SK_LIFE_TIME_BITS = 48 };

static inline uint64_t sk_life_times(uint64_t life)
{
    return life >> SK_LIFE_TIME_BITS;
}

static inline uint64_t sk_life_time(uint64_t life)
{
    return life & (((uint64_t)1 << SK_LIFE_TIME_BITS) - 1);
}

// A greater number than any life of this node has had, as far as can be known, and than `beyond`: the time in
// milliseconds (or, where a clock went back or shows a time beyond 2054, one of the half second behind the last
// life's), and below it some of the boot number, which no other start of this directory has: so hardly ever do two
// starts have the same life, even if all that the first one wrote is lost. Boot numbers are no order by themselves: a
// directory restored from a backup uses them again, and of great ones there is room for a part only.
// of its time; who claims a greater one of another node lies: see sk_merger_is_implausible
#define SK_LIFE_PLAUSIBLE_MAX (((uint64_t)7 << SK_LIFE_TIME_BITS) / 8)
uint64_t sk_life_choose(uint32_t node, uint64_t boot, uint64_t wall_ms, const sk_vector *seen, uint64_t beyond);

// The `beyond` of a start behind damage, with this boot number: our own lives may be lost there, and what is written in
// one that is over for the others would be lost, too. It is above all lives that are numbered by time (until 2054);
// boot numbers, which are not in the log, are an order by themselves.
uint64_t sk_life_beyond_time(uint64_t boot);

// The first operation of a run, as a machine's prepare appends them (machine.h).
//   operation   actor, first (varint), more (varint: 0 or 1 counters besides), sized piece
typedef struct sk_operation_head {
    sk_actor actor;
    uint64_t first, last;
} sk_operation_head;
sk_operation_head sk_operation_head_read(sk_reader *reader); // steps over it; makes the reader bad when malformed
// Whole operations of our own machine, of which some are left: about so many bytes, or all there are. last: the last
// one's head.
sk_slice sk_operations_take(sk_reader *reader, size_t size, sk_operation_head *last);

#endif
