#include "protocol/chain/message.h"

#include <inttypes.h>

enum { POINT = 1, FINAL = 2, NUMBER = 4, BYTES = 8, MORE = 16 };

static const struct {
    char name[12];
    unsigned fields;
} kinds[SK_CHAIN_KIND_END] = {
    [SK_CHAIN_BUNDLE] = {"bundle", BYTES},
    [SK_CHAIN_BLOCKS] = {"blocks", BYTES},
    [SK_CHAIN_STATUS] = {"status", POINT | FINAL | NUMBER},
    [SK_CHAIN_ASK] = {"ask", POINT | FINAL},
    [SK_CHAIN_PROOF] = {"proof", BYTES | MORE},
    [SK_CHAIN_NEED_STATE] = {"need-state", FINAL},
    [SK_CHAIN_CHECKPOINT] = {"checkpoint", POINT | NUMBER | BYTES | MORE},
    [SK_CHAIN_SEND_STATE] = {"send-state", POINT},
};

void sk_chain_message_write(sk_buffer *out, const sk_chain_message *message)
{
    unsigned fields = kinds[message->kind].fields;
    sk_write_u8(out, (uint8_t)message->kind);
    sk_write_u8(out, message->flags);
    if (fields & POINT) sk_chain_point_write(out, &message->point);
    if (fields & FINAL) sk_chain_point_write(out, &message->final);
    if (fields & NUMBER) sk_write_varint(out, message->number);
    if (fields & BYTES) sk_write_sized(out, message->bytes);
    if (fields & MORE) sk_write_sized(out, message->more);
}

bool sk_chain_message_read(sk_slice bytes, sk_chain_message *out)
{
    sk_reader reader = sk_reader_make(bytes);
    uint8_t kind = sk_read_u8(&reader);
    if (!kind || kind >= SK_CHAIN_KIND_END) return false;
    unsigned fields = kinds[kind].fields;
    *out = (sk_chain_message){.kind = (enum sk_chain_kind)kind, .flags = sk_read_u8(&reader)};
    if (fields & POINT) sk_chain_point_read(&reader, &out->point);
    if (fields & FINAL) sk_chain_point_read(&reader, &out->final);
    if (fields & NUMBER) out->number = sk_read_varint(&reader);
    if (fields & BYTES) out->bytes = sk_read_sized(&reader);
    if (fields & MORE) out->more = sk_read_sized(&reader);
    return sk_reader_done(&reader);
}

sk_message_facts sk_chain_describe(sk_slice bytes, sk_buffer *text)
{
    sk_chain_message message;
    if (!sk_chain_message_read(bytes, &message)) return (sk_message_facts){0};
    unsigned fields = kinds[message.kind].fields;
    if (text) sk_buffer_append_text(text, kinds[message.kind].name);
    if (text && (fields & POINT)) sk_buffer_printf(text, " at=%" PRIu64, message.point.height);
    if (text && (fields & FINAL)) sk_buffer_printf(text, " final=%" PRIu64, message.final.height);
    return (sk_message_facts){.topic = message.kind == SK_CHAIN_STATUS ? SK_MESSAGE_HEARTBEAT : SK_MESSAGE_DATA};
}
