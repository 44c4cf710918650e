// Replies that are for nodes alone: an entry's result that its origin acts upon instead of handing it to the client.
// They begin with a byte that no RESP reply begins with, travel and are kept as replies are (forward.h, dedup.h).
//
//   again   1 'A' varint  not executed: the key belongs to another space for who routes by this version or a later one
//   wait    1 'W' varint varint   begun: answer when the space of that id has come to the end of what this version began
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

// False: not one that we know.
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
