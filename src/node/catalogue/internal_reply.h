// Results of an entry that its origin acts on instead of passing them to the client. They start with a byte that no
// RESP reply starts with, and are forwarded and deduplicated like other replies.
//
//   again   1 'A' version      not executed: route it again by this catalogue version or a later one
//   wait    1 'W' version id   a CREATE or DROP has begun: answer when the catalogue has its outcome
#ifndef SK_NODE_INTERNAL_REPLY_H
#define SK_NODE_INTERNAL_REPLY_H

#include "wire/codec.h"

enum sk_internal_reply_kind { SK_INTERNAL_NONE = 0, SK_INTERNAL_AGAIN = 'A', SK_INTERNAL_WAIT = 'W' };

typedef struct sk_internal_reply {
    enum sk_internal_reply_kind kind;
    uint64_t version;
    uint32_t id; // WAIT
} sk_internal_reply;

static inline bool sk_is_internal_reply(sk_slice reply)
{
    return reply.size && reply.data[0] == 1;
}

static inline void sk_internal_reply_write(sk_buffer *out, const sk_internal_reply *reply)
{
    sk_write_u8(out, 1);
    sk_write_u8(out, (uint8_t)reply->kind);
    sk_write_varint(out, reply->version);
    if (reply->kind == SK_INTERNAL_WAIT) sk_write_varint(out, reply->id);
}

// False: malformed, or of an unknown kind.
static inline bool sk_internal_reply_read(sk_slice reply, sk_internal_reply *out)
{
    sk_reader reader = sk_reader_make(reply);
    if (sk_read_u8(&reader) != 1) return false;
    uint8_t kind = sk_read_u8(&reader);
    *out = (sk_internal_reply){.kind = (enum sk_internal_reply_kind)kind, .version = sk_read_varint(&reader)};
    if (kind == SK_INTERNAL_WAIT) out->id = (uint32_t)sk_read_varint(&reader);
    return sk_reader_done(&reader) && (kind == SK_INTERNAL_AGAIN || kind == SK_INTERNAL_WAIT);
}

#endif
