// The messages of chain, as bytes.
#ifndef SK_PROTOCOL_CHAIN_MESSAGE_H
#define SK_PROTOCOL_CHAIN_MESSAGE_H

#include "protocol/chain/block.h"
#include "protocol/protocol.h"

enum sk_chain_kind {
    SK_CHAIN_BUNDLE = 1, // bytes
    SK_CHAIN_BLOCKS,     // bytes: sized blocks, lowest first. With ANSWERS and none: those asked for are gone
    SK_CHAIN_STATUS,     // point: its tip; final; number: of the receiver's last bundle that it has
    SK_CHAIN_ASK,        // for the blocks above `point`, or above `final` if that is not on the receiver's best chain
    SK_CHAIN_PROOF,      // bytes: a proof; more: one that contradicts it, or nothing. DISPUTES: see rule 10
    SK_CHAIN_NEED_STATE, // final. With ASKS: take a new snapshot
    SK_CHAIN_CHECKPOINT, // point: height and digest of a snapshot; number: its size; bytes: its state; more: a signature
    SK_CHAIN_SEND_STATE, // point: as in the CHECKPOINT
    SK_CHAIN_KIND_END
};

enum { SK_CHAIN_ASKS = 1, SK_CHAIN_ANSWERS = 2, SK_CHAIN_RECOVERING = 4, SK_CHAIN_DISPUTES = 8 };

// Slices are borrowed. Only the fields of its kind are used.
typedef struct sk_chain_message {
    enum sk_chain_kind kind;
    uint8_t flags;
    sk_chain_point point, final;
    uint64_t number;
    sk_slice bytes, more;
} sk_chain_message;

void sk_chain_message_write(sk_buffer *out, const sk_chain_message *message);
bool sk_chain_message_read(sk_slice bytes, sk_chain_message *out); // checks the form only
sk_message_facts sk_chain_describe(sk_slice bytes, sk_buffer *text);

#endif
