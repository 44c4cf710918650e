// The fields of a Protocol Buffers message. To write one, use codec.h: a tag, then its value.
#ifndef SK_WIRE_PROTOBUF_H
#define SK_WIRE_PROTOBUF_H

#include "wire/codec.h"

#define SK_PROTO_VARINT(number)  ((number) << 3)
#define SK_PROTO_FIXED64(number) ((number) << 3 | 1)
#define SK_PROTO_BYTES(number)   ((number) << 3 | 2)

typedef struct sk_proto_field {
    uint64_t tag; // its number and wire type, as the macros above join them
    uint64_t number;
    sk_slice bytes;
} sk_proto_field;

// False: the message has ended, or is malformed and the reader is bad.
static inline bool sk_proto_next(sk_reader *message, sk_proto_field *out)
{
    if (message->bad || !sk_reader_left(message)) return false;
    *out = (sk_proto_field){.tag = sk_read_varint(message)};
    switch (out->tag & 7) {
    case 0: out->number = sk_read_varint(message); break;
    case 1: out->number = sk_read_u64(message); break;
    case 2: out->bytes = sk_read_sized(message); break;
    case 5: out->number = sk_read_u32(message); break;
    default: message->bad = true;
    }
    if (out->tag < 8) message->bad = true;
    return !message->bad;
}

#endif
