#include "node/space/envelope.h"

#include "base/assert.h"

enum { HAS_LEAD = 128, LEAD_MAX_MS = 1 << 20 };

static uint64_t zigzag(int64_t value)
{
    return ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0);
}

static int64_t unzigzag(uint64_t value)
{
    return (int64_t)(value >> 1) ^ -(int64_t)(value & 1);
}

static size_t put_head(uint8_t *start, const sk_envelope *envelope)
{
    SK_ASSERT(envelope->answered <= envelope->number);
    uint8_t *at = start;
    bool leveled = envelope->level > SK_LEVEL_FIRST;
    *at++ = leveled ? (uint8_t)((envelope->flags | SK_ENVELOPE_TYPES) & ~SK_ENVELOPE_GROWN) : envelope->flags;
    at = sk_put_varint(at, envelope->clock_ms);
    if (envelope->flags & SK_ENVELOPE_OFFSET) at = sk_put_varint(at, zigzag(envelope->wall_offset_ms));
    if (envelope->flags & SK_ENVELOPE_ORIGIN) {
        at = sk_put_varint(at, envelope->origin);
        at = sk_put_varint(at, envelope->boot);
        at = sk_put_varint(at, envelope->number);
        at = sk_put_varint(at, envelope->number - envelope->answered);
    }
    if (envelope->flags & SK_ENVELOPE_ROUTED) at = sk_put_varint(at, envelope->routing);
    if (leveled) *at++ = (uint8_t)(envelope->level | (envelope->lead_ms ? HAS_LEAD : 0));
    if (leveled && envelope->lead_ms) at = sk_put_varint(at, envelope->lead_ms);
    return (size_t)(at - start);
}

void sk_envelope_write(sk_buffer *out, const sk_envelope *envelope)
{
    uint8_t *start = sk_buffer_reserve(out, SK_ENVELOPE_SIZE_MAX + envelope->command.size);
    out->size += put_head(start, envelope);
    sk_buffer_append_slice(out, envelope->command);
}

sk_slice sk_envelope_wrap(const sk_envelope *envelope)
{
    SK_ASSERT(envelope->has_room);
    uint8_t head[SK_ENVELOPE_SIZE_MAX];
    size_t size = put_head(head, envelope);
    uint8_t *start = (uint8_t *)(uintptr_t)envelope->command.data - size;
    return sk_slice_make(memcpy(start, head, size), size + envelope->command.size);
}

bool sk_envelope_peek(sk_slice payload, uint8_t *flags, uint64_t *clock_ms)
{
    sk_reader reader = sk_reader_make(payload);
    *flags = sk_read_u8(&reader);
    *clock_ms = sk_read_varint(&reader);
    return !reader.bad;
}

int sk_envelope_read(sk_slice payload, sk_envelope *out)
{
    sk_reader reader = sk_reader_make(payload);
    sk_envelope envelope = {0};
    envelope.flags = sk_read_u8(&reader);
    envelope.clock_ms = sk_read_varint(&reader);
    if (envelope.flags & SK_ENVELOPE_OFFSET) envelope.wall_offset_ms = unzigzag(sk_read_varint(&reader));
    if (envelope.flags & SK_ENVELOPE_ORIGIN) {
        uint64_t origin = sk_read_varint(&reader);
        envelope.boot = sk_read_varint(&reader);
        envelope.number = sk_read_varint(&reader);
        uint64_t behind = sk_read_varint(&reader);
        if (origin == 0 || origin > SK_NODE_ID_MAX || envelope.number == 0 || behind > envelope.number)
            return SK_EPROTOCOL;
        envelope.origin = (sk_node_id)origin;
        envelope.answered = envelope.number - behind;
    }
    if (envelope.flags & SK_ENVELOPE_ROUTED) envelope.routing = sk_read_varint(&reader);
    envelope.level = SK_LEVEL_FIRST;
    if ((envelope.flags & (SK_ENVELOPE_GROWN | SK_ENVELOPE_TYPES)) == SK_ENVELOPE_TYPES) {
        envelope.flags |= SK_ENVELOPE_GROWN;
        uint8_t level = sk_read_u8(&reader);
        uint64_t lead_ms = level & HAS_LEAD ? sk_read_varint(&reader) : 0;
        envelope.level = level & (HAS_LEAD - 1);
        envelope.lead_ms = (uint32_t)lead_ms;
        if ((level & HAS_LEAD) && (envelope.level < SK_LEVEL_6 || !lead_ms || lead_ms > LEAD_MAX_MS))
            return SK_EPROTOCOL;
        if (envelope.level <= SK_LEVEL_FIRST || envelope.level > SK_LEVEL) return SK_EPROTOCOL;
    }
    if (reader.bad) return SK_EPROTOCOL;
    envelope.command = sk_slice_make(reader.at, sk_reader_left(&reader));
    *out = envelope;
    return 0;
}
