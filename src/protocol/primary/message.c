#include "protocol/primary/message.h"

#include <inttypes.h>
#include "wire/codec.h"

#define FIELDS(X) \
    X(epoch)      \
    X(round)      \
    X(commit)     \
    X(at.index)   \
    X(at.term) X(id) X(verified) X(durable) X(applied.index) X(applied.term) X(rejected) X(needs) X(reluctant)

enum { FIELD_COUNT = 13, NUMBER_BITS = 56 };

sk_slice sk_primary_encode(const sk_primary_message *message, sk_arena *arena)
{
    uint8_t *bytes = sk_arena_take(arena, 1 + FIELD_COUNT * SK_VARINT_SIZE_MAX + message->entries.size), *end = bytes;
    *end++ = (uint8_t)message->kind;
#define X(field) end = sk_put_varint(end, message->field);
    FIELDS(X)
#undef X
    if (message->entries.size) memcpy(end, message->entries.data, message->entries.size);
    return sk_slice_make(bytes, (size_t)(end - bytes) + message->entries.size);
}

bool sk_primary_decode(sk_slice bytes, sk_primary_message *out)
{
    sk_reader reader = sk_reader_make(bytes);
    uint8_t kind = sk_read_u8(&reader);
    if (!kind || kind >= SK_PRIMARY_KIND_END) return false;
    out->kind = (enum sk_primary_kind)kind;
#define X(field) out->field = sk_read_varint(&reader);
    FIELDS(X)
#undef X
    out->entries = sk_slice_make(reader.at, sk_reader_left(&reader));
    for (uint64_t before = out->at.term; sk_reader_left(&reader);) {
        uint64_t epoch = sk_read_varint(&reader);
        (void)sk_read_sized(&reader);
        if (!epoch || epoch < before || epoch > out->epoch) return false;
        before = epoch;
    }
    bool absurd = (out->epoch | out->id | out->at.index | out->applied.index | out->needs) >> NUMBER_BITS;
    return !reader.bad && !absurd && out->epoch && out->durable <= out->verified;
}

sk_message_facts sk_primary_describe(sk_slice bytes, sk_buffer *text)
{
    static const struct {
        const char *name;
        enum sk_message_topic topic;
    } kinds[] = {{"HEARTBEAT", SK_MESSAGE_HEARTBEAT}, {"APPEND", SK_MESSAGE_DATA}, {"REPORT", SK_MESSAGE_DATA},
                 {"TAKE_OVER", SK_MESSAGE_ELECTION},  {"READ", SK_MESSAGE_READ},   {"READ_AT", SK_MESSAGE_READ},
                 {"DURABLE", SK_MESSAGE_DATA}};
    sk_primary_message message;
    if (!sk_primary_decode(bytes, &message)) return (sk_message_facts){0};
    sk_buffer_append_text(text, kinds[message.kind - 1].name);
#define X(field) \
    if (message.field) sk_buffer_printf(text, " " #field "=%" PRIu64, message.field);
    FIELDS(X)
#undef X
    if (message.entries.size) sk_buffer_printf(text, " bytes=%zu", message.entries.size);
    return (sk_message_facts){.topic = kinds[message.kind - 1].topic};
}
