// Compression on links. A node packs what it sends with its own `peer-compression`, once the peer has said that it can
// unpack that. Each direction is agreed by itself, and anew on each link. An older program ignores the question.
//
// The payload of a PACKED frame begins with a verb and a codec, a byte each:
//
//     ASK      may I send this codec? The peer loads its library
//     YES, NO  the answer
//     BLOCK    varint plain size, packed bytes: one chunk of the send queue, which is whole frames of one space
//
// Lengths show through TLS, and can reveal a secret that shares a block with somebody else's text. So blocks share no
// history and never mix spaces, and `allows` names the spaces that are packed at all.
//
// Invariant: a packed link delivers the frames that a plain one would, in the same order.
#ifndef SK_NODE_MEMBERS_COMPRESSION_H
#define SK_NODE_MEMBERS_COMPRESSION_H

#include "node/env/env.h"
#include "wire/frame.h"
#include "wire/packing.h"

enum sk_compression_verb { SK_COMPRESSION_BLOCK, SK_COMPRESSION_ASK, SK_COMPRESSION_YES, SK_COMPRESSION_NO };
enum {
    SK_COMPRESSION_CHUNK_MAX = 64 * 1024,
    SK_COMPRESSION_SIZE_MAX = SK_COMPRESSION_CHUNK_MAX + 64
}; // with the header of a PART

// What a node's links share.
typedef struct sk_packers {
    sk_env *env;
    bool (*allows)(const struct sk_packers *packers, uint32_t space);
    sk_packer *by_codec[SK_CODEC_END]; // NULL until its first use
    sk_buffer packed, plain;
} sk_packers;

// Of a space's bulk. `plain` is what `wire` would have been without packing.
typedef struct sk_data_bytes {
    uint64_t plain, wire;
} sk_data_bytes;

typedef struct sk_compression {
    enum sk_codec asked;
    enum sk_compression_verb answer; // ASK: there is none yet
    bool broken;                     // a block could not be unpacked: the link must be cut
    sk_data_bytes sent;              // on all links to this peer
    uint64_t unpacked;               // bytes of frames that were handed on
} sk_compression;

void sk_packers_deinit(sk_packers *packers);
void sk_compression_reset(sk_compression *link); // the link is gone

// ---- Sending ----

// Appends an ASK, if the setting is new to this link.
void sk_compression_ask(sk_packers *packers, sk_compression *link, sk_buffer *out);
bool sk_compression_is_on(const sk_packers *packers, const sk_compression *link, uint32_t space);
// Replaces the frames in `out` from `start` on with a BLOCK, unless they are too few bytes or do not shrink.
void sk_compression_pack(sk_packers *packers, const sk_compression *link, uint32_t space, sk_buffer *out, size_t start);

// ---- Receiving ----

// Takes a PACKED frame, and appends any answer to `out`. Returns the frames of a BLOCK, valid until the next call.
sk_slice sk_compression_receive(sk_packers *packers, sk_compression *link, sk_node_id peer, const sk_frame *packed,
                                sk_buffer *out);
// Takes the first of those `frames`. False: there is none left, or the link is `broken`.
bool sk_compression_next(sk_compression *link, uint32_t space, sk_slice *frames, sk_frame *frame);

#endif
