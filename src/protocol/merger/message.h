// The encoding of crdt and causal messages. Each protocol's message.h lists its kinds and their fields. Integers are
// varints, vectors are as in clock/vector.h, and the fields that a kind has appear in the order below.
#ifndef SK_PROTOCOL_MERGER_MESSAGE_H
#define SK_PROTOCOL_MERGER_MESSAGE_H

#include "clock/vector.h"

enum { SK_MERGER_VECTOR_MAX = 65536 }; // entries; retirement keeps them few

enum {
    SK_HAS_REPORT = 1, // wall, life, digest; and at the very end the version, unless it is 0
    SK_HAS_HEARD = 2,  // after the life: heard life, wanted
    SK_HAS_SESSION = 4,
    SK_HAS_NUMBER = 8,
    SK_HAS_FLAG = 16,  // one bit
    SK_HAS_FLAGS = 32, // two
    SK_HAS_SEEN = 64,
    SK_HAS_BASE = 128,
    SK_HAS_BYTES = 256, // the rest
};

// The fields of each of a protocol's message kinds; 0 for an unused number.
typedef struct sk_merger_form {
    const uint16_t *fields;
    uint8_t kind_end;
} sk_merger_form;

typedef struct sk_merger_message {
    uint8_t kind;
    uint64_t wall_ms, life, heard_life, digest;
    uint64_t session, number;
    uint64_t version; // of the sender's membership
    bool wanted;
    uint8_t flag;
    sk_vector seen, base; // owned by whoever read the message
    sk_slice bytes;
} sk_merger_message;

// Writes everything except `bytes`.
void sk_merger_message_write_head(const sk_merger_form *form, const sk_merger_message *message, sk_buffer *out);
void sk_merger_message_write(const sk_merger_form *form, const sk_merger_message *message, sk_buffer *out);
// 0 or SK_EPROTOCOL; bytes borrowed; deinit in any case.
int sk_merger_message_read(const sk_merger_form *form, sk_slice bytes, sk_merger_message *out);
void sk_merger_message_deinit(sk_merger_message *message);

#endif
