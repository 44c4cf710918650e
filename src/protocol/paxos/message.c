#include "protocol/paxos/message.h"

#include <inttypes.h>

enum { VERB_MASK = 7, FLAG_VALUE = 8, FLAG_VOTED = 16, FLAG_SIGNS = 32, FLAG_TIMER = 64, FLAG_PATCH = 128 };

sk_slice sk_paxos_message_write(sk_arena *arena, const sk_paxos_message *message)
{
    uint8_t *bytes = sk_arena_take(arena, SK_PAXOS_HEAD_SIZE_MAX + message->body.size), *at = bytes;
    *at++ = (uint8_t)message->kind;
    at = sk_put_varint(at, message->epoch);
    at = sk_put_varint(at, message->incarnation);
    at = sk_put_varint(at, message->stamp);
    memcpy(at, message->body.data, message->body.size);
    return sk_slice_make(bytes, (size_t)(at - bytes) + message->body.size);
}

bool sk_paxos_message_read(sk_slice bytes, sk_paxos_message *out)
{
    sk_reader reader = sk_reader_make(bytes);
    uint8_t kind = sk_read_u8(&reader);
    if (kind < SK_PAXOS_REQUESTS || kind > SK_PAXOS_PAGE) return false;
    out->kind = (enum sk_paxos_kind)kind;
    out->epoch = sk_read_varint(&reader);
    out->incarnation = sk_read_varint(&reader);
    out->stamp = sk_read_varint(&reader);
    out->body = sk_read_bytes(&reader, sk_reader_left(&reader));
    return !reader.bad;
}

void sk_paxos_item_write(sk_buffer *out, const sk_paxos_item *item)
{
    int flags = item->has_value * FLAG_VALUE | item->voted * FLAG_VOTED | item->signs * FLAG_SIGNS;
    if (item->patch.size) flags |= FLAG_PATCH;
    sk_write_u8(out, (uint8_t)((int)item->verb | flags | (item->timer ? FLAG_TIMER : 0)));
    sk_write_sized(out, item->key);
    sk_write_u64(out, item->nonce);
    sk_ballot_write(out, &item->ballot);
    if (item->verb <= SK_PAXOS_PREPARE || item->patch.size) sk_ballot_write(out, &item->known);
    if (item->timer) {
        sk_write_u64(out, item->timer);
        sk_write_varint(out, item->age_ms);
    }
    sk_paxos_value value = item->value;
    if (item->patch.size) value.bytes = item->patch;
    if (item->has_value) sk_paxos_value_write(out, &value);
}

bool sk_paxos_item_read(sk_reader *reader, sk_paxos_item *out)
{
    if (!sk_reader_left(reader)) return false;
    uint8_t first = sk_read_u8(reader);
    out->verb = (enum sk_paxos_verb)(first & VERB_MASK);
    out->has_value = first & FLAG_VALUE;
    out->voted = first & FLAG_VOTED;
    out->signs = first & FLAG_SIGNS;
    out->key = sk_read_sized(reader);
    out->nonce = sk_read_u64(reader);
    out->ballot = sk_ballot_read(reader);
    out->known = out->verb <= SK_PAXOS_PREPARE || first & FLAG_PATCH ? sk_ballot_read(reader) : (sk_ballot){0};
    out->timer = first & FLAG_TIMER ? sk_read_u64(reader) : 0;
    out->age_ms = first & FLAG_TIMER ? sk_read_varint(reader) : 0;
    out->value = out->has_value ? sk_paxos_value_read(reader) : (sk_paxos_value){0};
    reader->bad |= out->verb == SK_PAXOS_ACCEPT && !out->has_value;
    out->patch = (sk_slice){0};
    if (first & FLAG_PATCH) {
        out->patch = out->value.bytes;
        out->value.bytes = (sk_slice){0};
        reader->bad |= out->verb != SK_PAXOS_ACCEPT || !out->patch.size;
    }
    return !reader->bad;
}

void sk_paxos_state_write(sk_buffer *out, const sk_paxos_state *state)
{
    sk_write_u64(out, state->mark);
    sk_write_varint(out, state->incarnation);
    sk_write_varint(out, state->original);
    sk_paxos_config_write(out, &state->config);
    sk_ballot_write(out, &state->promised);
    sk_ballot_write(out, &state->accepted);
    sk_paxos_config_write(out, &state->proposal);
}

void sk_paxos_state_read(sk_reader *reader, sk_paxos_state *out)
{
    out->mark = sk_read_u64(reader);
    out->incarnation = sk_read_varint(reader);
    out->original = sk_read_varint(reader);
    sk_paxos_config_read(reader, &out->config);
    out->promised = sk_ballot_read(reader);
    out->accepted = sk_ballot_read(reader);
    sk_paxos_config_read(reader, &out->proposal);
    reader->bad |= out->accepted.epoch && out->proposal.epoch != out->config.epoch + 1;
}

static void describe_item(const sk_paxos_item *item, sk_buffer *text)
{
    static const char *const verbs[] = {"read", "prepare", "accept", "forget", "holds", "accepted", "refused", "lacks"};
    sk_buffer_printf(text, "%s ", verbs[item->verb]);
    for (size_t i = 0; i < item->key.size && i < 16; i++)
        sk_buffer_append_byte(text, item->key.data[i] > ' ' && item->key.data[i] <= '~' ? item->key.data[i] : '?');
    const sk_ballot *ballot = &item->ballot;
    if (ballot->epoch)
        sk_buffer_printf(text, " %" PRIu64 ".%" PRIu64 ".%" PRIu64, ballot->round, ballot->node, ballot->step);
    if (item->patch.size) sk_buffer_append_text(text, " as a patch");
}

sk_message_facts sk_paxos_describe(sk_slice bytes, sk_buffer *text)
{
    enum { ITEMS_SHOWN = 3 };
    sk_paxos_message message;
    if (!sk_paxos_message_read(bytes, &message)) return (sk_message_facts){0};
    if (message.kind >= SK_PAXOS_STATE) {
        static const char *const kinds[] = {"state", "pull", "page"};
        sk_buffer_printf(text, "%s epoch %" PRIu64, kinds[message.kind - SK_PAXOS_STATE], message.epoch);
        return (sk_message_facts){.topic = message.kind == SK_PAXOS_STATE ? SK_MESSAGE_ELECTION : SK_MESSAGE_DATA};
    }
    sk_reader reader = sk_reader_make(message.body);
    sk_paxos_item item;
    for (int i = 0; i < ITEMS_SHOWN && sk_paxos_item_read(&reader, &item); i++) {
        if (i) sk_buffer_append_text(text, ", ");
        describe_item(&item, text);
    }
    if (sk_reader_left(&reader)) sk_buffer_append_text(text, ", ...");
    return (sk_message_facts){.topic = SK_MESSAGE_DATA};
}
