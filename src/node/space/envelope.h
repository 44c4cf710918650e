// A log entry of an ordered space: a request, and what the leader chose for it.
//
//   flags     u8
//   clock     varint  the space's clock after this entry, in milliseconds
//   offset    zigzag  (OFFSET) wall time minus clock from here on; ALONE: by the leader's wall clock only
//   origin    varint  (ORIGIN) the node that the request came in at
//   boot      varint  (ORIGIN) that node's life
//   number    varint  (ORIGIN) the request's number in that life
//   behind    varint  (ORIGIN) number minus `answered`
//   routing   varint  (ROUTED) the catalogue version that it was routed by
//   level     u8      (TYPES without GROWN) the cluster's level when it was ordered; else SK_LEVEL_FIRST
//   lead      varint  (128 added to the level) how far the wall time is ahead of the clocks while it runs slow
//   command   the rest, as sk_command_encode writes it. If empty, the entry only moves the clock or uses a number
//
// CONTROL: the command is an order for controls.h. GROWN: it may not grow a string beyond SK_GROWN_MAX below level 3; entries of
// older versions lack this flag and run without the limit. TYPES: the version that ordered it has more types than
// strings; without this flag, what older versions refused stays refused (apply.c).
#ifndef SK_NODE_ENVELOPE_H
#define SK_NODE_ENVELOPE_H

#include "acl/user.h"
#include "protocol/protocol.h"
#include "redis/command.h"
#include "wire/codec.h"

enum {
    SK_ENVELOPE_ORIGIN = 1,
    SK_ENVELOPE_OFFSET = 2,
    SK_ENVELOPE_RESP3 = 4,
    SK_ENVELOPE_ROUTED = 8,
    SK_ENVELOPE_CONTROL = 16,
    SK_ENVELOPE_ALONE = 32,
    SK_ENVELOPE_GROWN = 64,
    SK_ENVELOPE_TYPES = 128,
    SK_ENVELOPE_SIZE_MAX = 80,
};

enum { SK_GROWN_MAX = 4 * 1024 * 1024 }; // never changes

typedef struct sk_envelope {
    uint8_t flags;
    uint64_t clock_ms;
    int64_t wall_offset_ms;
    sk_node_id origin;
    uint32_t lead_ms; // from level 6 on
    uint64_t boot;
    uint64_t number;
    uint64_t answered; // every number up to here has been answered
    uint64_t routing;
    unsigned level; // decides what the command means. In memory, GROWN and TYPES are both set beside it
    sk_slice command;
    sk_caller caller; // not in the entry: see rights.h
    // Not in the entry, and only set for this node's own proposals:
    const sk_command *row; // of the command; NULL: not known
    bool has_room;         // SK_ENVELOPE_SIZE_MAX bytes in front of the command may be written
} sk_envelope;

void sk_envelope_write(sk_buffer *out, const sk_envelope *envelope);
// The entry of an envelope that has room, made without copying the command.
sk_slice sk_envelope_wrap(const sk_envelope *envelope);
// Reads only flags and clock. False: malformed.
bool sk_envelope_peek(sk_slice payload, uint8_t *flags, uint64_t *clock_ms);
// 0 or SK_EPROTOCOL; command is borrowed.
int sk_envelope_read(sk_slice payload, sk_envelope *out);

#endif
