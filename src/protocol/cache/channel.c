#include "protocol/cache/channel.h"

#include "base/assert.h"
#include "wire/codec.h"

enum { ANSWER_WANTED = 1, GAP = 2 };
enum { HEADER_MAX = 1 + 2 * 8 + 3 * SK_VARINT_SIZE_MAX, PIECE_MAX = 64 * 1024, ITEM_MAX = 8 * 1024 * 1024 };
enum { UNREPORTED_MAX = 32 * 1024, BUFFER_KEPT = 64 * 1024 };

typedef struct cache_header {
    uint8_t flags;
    uint64_t from, to, epoch, received, offset;
    sk_slice bytes;
} cache_header;

static bool read_header(sk_slice message, cache_header *out)
{
    sk_reader reader = sk_reader_make(message);
    out->flags = sk_read_u8(&reader);
    out->from = sk_read_u64(&reader);
    out->to = sk_read_u64(&reader);
    out->epoch = sk_read_varint(&reader);
    out->received = sk_read_varint(&reader);
    out->offset = sk_read_varint(&reader);
    out->bytes = sk_read_bytes(&reader, sk_reader_left(&reader));
    return !reader.bad && out->from;
}

void sk_cache_channel_reset(sk_cache_channel *channel, uint64_t name)
{
    sk_buffer_deinit(&channel->out);
    sk_buffer_deinit(&channel->in);
    *channel = (sk_cache_channel){.ours = name, .due = name != 0};
}

// ---- Sending ----

size_t sk_cache_channel_begin(sk_cache_channel *channel)
{
    SK_ASSERT(channel->theirs);
    sk_write_u32(&channel->out, 0);
    return channel->out.size;
}

void sk_cache_channel_finish(sk_cache_channel *channel, size_t begun, bool hurry)
{
    SK_ASSERT(channel->out.size - begun <= ITEM_MAX);
    sk_put_u32(channel->out.data + begun - 4, (uint32_t)(channel->out.size - begun));
    if (hurry) channel->flags |= ANSWER_WANTED;
}

void sk_cache_channel_probe(sk_cache_channel *channel)
{
    channel->flags |= ANSWER_WANTED;
    channel->due = channel->ours != 0;
    channel->rewound = false;
}

void sk_cache_channel_flush(sk_cache_channel *channel, sk_node_id to, uint64_t epoch, size_t size_max, sk_effects *out)
{
    if (size_max > PIECE_MAX) size_max = PIECE_MAX;
    SK_ASSERT(size_max > HEADER_MAX);
    while (channel->due || channel->sent < sk_cache_channel_end(channel)) {
        size_t left = (size_t)(sk_cache_channel_end(channel) - channel->sent);
        size_t size = left < size_max - HEADER_MAX ? left : size_max - HEADER_MAX;
        uint8_t *message = sk_arena_take(&out->arena, HEADER_MAX + size), *at = message;
        *at++ = size == left ? channel->flags : 0;
        at = sk_put_u64(sk_put_u64(at, channel->ours), channel->theirs ? channel->theirs : channel->greeter);
        at = sk_put_varint(sk_put_varint(sk_put_varint(at, epoch), channel->received), channel->sent);
        if (size) memcpy(at, channel->out.data + (channel->sent - channel->base), size);
        sk_effect *effect = sk_effects_add(out, SK_EFFECT_SEND);
        effect->send.to = to;
        effect->send.class = SK_SEND_BULK;
        effect->send.message = sk_slice_make(message, (size_t)(at - message) + size);
        channel->sent += size;
        channel->reported = channel->received;
        channel->due = false;
        if (size == left) channel->flags = 0;
    }
}

// ---- Receiving ----

static bool take_acknowledgement(sk_cache_channel *channel, const cache_header *head, uint64_t epoch)
{
    if (head->received > sk_cache_channel_end(channel)) return false;
    if (head->epoch == epoch && head->received > channel->confirmed) channel->confirmed = head->received;
    bool progress = head->received > channel->acknowledged;
    if (progress) {
        channel->acknowledged = head->received;
        channel->rewound = false;
        if (channel->sent < head->received) channel->sent = head->received;
        size_t done = (size_t)(head->received - channel->base);
        if (2 * done >= channel->out.size) {
            sk_buffer_consume(&channel->out, done);
            channel->base += done;
        }
        if (!channel->out.size) sk_buffer_reset(&channel->out, BUFFER_KEPT);
    }
    if ((head->flags & GAP) && !channel->rewound && head->received == channel->acknowledged) {
        channel->sent = channel->acknowledged;
        channel->flags |= ANSWER_WANTED;
        channel->rewound = true;
    }
    return progress;
}

static void take_bytes(sk_cache_channel *channel, const cache_header *head)
{
    if (head->offset > channel->received) {
        channel->flags |= GAP;
        channel->due = true;
        return;
    }
    uint64_t known = channel->received - head->offset;
    if (known >= head->bytes.size || channel->in.size > ITEM_MAX + 4) return;
    sk_buffer_append(&channel->in, head->bytes.data + known, head->bytes.size - (size_t)known);
    channel->received = head->offset + head->bytes.size;
    channel->due |= channel->received - channel->reported > UNREPORTED_MAX;
}

bool sk_cache_channel_receive(sk_cache_channel *channel, sk_slice message, uint64_t epoch)
{
    cache_header head;
    if (!channel->ours || !read_header(message, &head)) return false;
    bool progress = !channel->theirs;
    if (!channel->theirs) {
        channel->due = true;
        channel->greeter = head.from;
        if (head.to == channel->ours) channel->theirs = head.from;
    }
    if (head.to != channel->ours || head.from != channel->theirs) return false;
    progress |= head.epoch > channel->epoch;
    if (head.epoch > channel->epoch) channel->epoch = head.epoch;
    channel->due |= head.flags & ANSWER_WANTED;
    progress |= take_acknowledgement(channel, &head, epoch);
    take_bytes(channel, &head);
    return progress;
}

bool sk_cache_channel_next(sk_cache_channel *channel, sk_slice *item)
{
    sk_reader reader = sk_reader_make(sk_buffer_part(&channel->in, channel->taken, channel->in.size - channel->taken));
    *item = sk_read_bytes(&reader, sk_read_u32(&reader));
    if (!reader.bad) {
        channel->taken += 4 + item->size;
        return true;
    }
    if (channel->taken) sk_buffer_consume(&channel->in, channel->taken);
    if (!channel->in.size) sk_buffer_reset(&channel->in, BUFFER_KEPT);
    channel->taken = 0;
    return false;
}

sk_message_facts sk_cache_describe(sk_slice message, sk_buffer *text)
{
    cache_header head;
    if (read_header(message, &head))
        sk_buffer_printf(text, "epoch %llu, received %llu, %zu bytes at %llu%s", (unsigned long long)head.epoch,
                         (unsigned long long)head.received, head.bytes.size, (unsigned long long)head.offset,
                         head.flags & GAP ? ", gap" : "");
    return (sk_message_facts){.topic = SK_MESSAGE_DATA};
}
