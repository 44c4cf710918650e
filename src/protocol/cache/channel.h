// An ordered stream of items to one peer and back, for as long as one link lasts. Messages may be lost, repeated or
// reordered, also from one link to the next; each item arrives once and in order, or its channel ends.
//
//     message   u8 flags, u64 the sender's name, u64 the receiver's, varint epoch, varint received, varint offset, bytes
//     item      u32 size, bytes
//
// Each side draws a new name for each link. A channel is open once a message has come back with our name in it.
// Nothing is sent again until the peer reports a gap, so a slow link is never flooded. A sender that waits too long
// sends an empty message, which shows the gap if there is one.
#ifndef SK_PROTOCOL_CACHE_CHANNEL_H
#define SK_PROTOCOL_CACHE_CHANNEL_H

#include "protocol/protocol.h"

typedef struct sk_cache_channel {
    uint64_t ours, theirs; // 0: no link; not open yet
    uint64_t greeter;      // before it is open: the name to answer
    uint64_t epoch;        // the highest that the peer has announced
    uint8_t flags;         // for the next message
    bool due;              // there must be a next message

    sk_buffer out; // the stream from offset `base` on
    uint64_t base, acknowledged, sent;
    uint64_t confirmed; // acknowledged by a message with our own epoch
    bool rewound;       // since the last progress or probe

    sk_buffer in; // from `taken` on, the items that have not been taken
    size_t taken;
    uint64_t received, reported;
} sk_cache_channel;

void sk_cache_channel_reset(sk_cache_channel *channel, uint64_t name); // 0: the link is gone, and all memory freed

static inline uint64_t sk_cache_channel_end(const sk_cache_channel *channel)
{
    return channel->base + channel->out.size;
}

static inline uint64_t sk_cache_channel_backlog(const sk_cache_channel *channel)
{
    return sk_cache_channel_end(channel) - channel->acknowledged;
}

// An item is what is appended to channel->out between these two. `hurry`: the peer shall acknowledge it at once.
size_t sk_cache_channel_begin(sk_cache_channel *channel);
void sk_cache_channel_finish(sk_cache_channel *channel, size_t begun, bool hurry);
void sk_cache_channel_probe(sk_cache_channel *channel);
void sk_cache_channel_flush(sk_cache_channel *channel, sk_node_id to, uint64_t epoch, size_t size_max, sk_effects *out);

// True: the peer has made progress, by opening the channel, acknowledging more or announcing a newer epoch.
bool sk_cache_channel_receive(sk_cache_channel *channel, sk_slice message, uint64_t epoch);
bool sk_cache_channel_next(sk_cache_channel *channel, sk_slice *item); // borrowed until the next call

sk_message_facts sk_cache_describe(sk_slice message, sk_buffer *text);

#endif
