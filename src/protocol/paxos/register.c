#include "protocol/paxos/register.h"

enum { FLAG_VOTED = 1, FLAG_COUNTED = 2, FLAG_PROMISED_MORE = 4 };

// A number that can be added to another without overflow.
static uint64_t read_bounded(sk_reader *reader)
{
    uint64_t number = sk_read_varint(reader);
    reader->bad |= number > INT64_MAX;
    return number;
}

int sk_ballot_compare(const sk_ballot *a, const sk_ballot *b)
{
    if (a->epoch != b->epoch) return a->epoch < b->epoch ? -1 : 1;
    if (a->round != b->round) return a->round < b->round ? -1 : 1;
    if (a->node != b->node) return a->node < b->node ? -1 : 1;
    if (a->boot != b->boot) return a->boot < b->boot ? -1 : 1;
    return (a->step > b->step) - (a->step < b->step);
}

void sk_ballot_write(sk_buffer *out, const sk_ballot *ballot)
{
    uint8_t *at = sk_put_varint(sk_buffer_reserve(out, 5 * SK_VARINT_SIZE_MAX), ballot->epoch);
    if (ballot->epoch) {
        at = sk_put_varint(at, ballot->round);
        *at++ = (uint8_t)ballot->node;
        at = sk_put_varint(sk_put_varint(at, ballot->boot), ballot->step);
    }
    out->size = (size_t)(at - out->data);
}

sk_ballot sk_ballot_read(sk_reader *reader)
{
    sk_ballot ballot = {.epoch = sk_read_varint(reader)};
    if (!ballot.epoch) return ballot;
    ballot.round = read_bounded(reader);
    ballot.node = sk_read_u8(reader);
    ballot.boot = sk_read_varint(reader);
    ballot.step = read_bounded(reader);
    return ballot;
}

void sk_paxos_value_write(sk_buffer *out, const sk_paxos_value *value)
{
    sk_write_varint(out, value->timer.id);
    if (value->timer.id) {
        sk_write_varint(out, value->timer.clock_ms);
        sk_write_varint(out, value->timer.due_ms);
        sk_write_varint(out, value->timer.wall_ms);
    }
    sk_write_sized(out, value->authors);
    sk_write_sized(out, value->bytes);
}

sk_paxos_value sk_paxos_value_read(sk_reader *reader)
{
    sk_paxos_value value = {.timer.id = sk_read_varint(reader)};
    if (value.timer.id) {
        value.timer.clock_ms = read_bounded(reader);
        value.timer.due_ms = read_bounded(reader);
        value.timer.wall_ms = read_bounded(reader);
    }
    value.authors = sk_read_sized(reader);
    value.bytes = sk_read_sized(reader);
    reader->bad |= value.authors.size % SK_PAXOS_AUTHOR_SIZE != 0;
    return reader->bad ? (sk_paxos_value){0} : value;
}

uint64_t sk_paxos_value_attempt(const sk_paxos_value *value, sk_node_id node)
{
    for (size_t at = 0; at < value->authors.size; at += SK_PAXOS_AUTHOR_SIZE) {
        if (value->authors.data[at] == node) return sk_get_u64(value->authors.data + at + 1);
    }
    return 0;
}

void sk_paxos_register_write(sk_buffer *out, const sk_paxos_register *reg)
{
    bool more = !sk_ballot_equal(&reg->promised, &reg->accepted);
    sk_write_u8(out, (uint8_t)(reg->voted * FLAG_VOTED | reg->counted * FLAG_COUNTED | more * FLAG_PROMISED_MORE));
    sk_ballot_write(out, &reg->accepted);
    if (more) sk_ballot_write(out, &reg->promised);
    sk_write_varint(out, reg->number);
    sk_write_u64(out, reg->changed);
    sk_write_varint(out, reg->value.timer.id ? reg->changed - reg->since : 0);
    sk_paxos_value_write(out, &reg->value);
}

sk_paxos_register sk_paxos_register_read(sk_reader *reader)
{
    sk_paxos_register reg;
    uint8_t flags = sk_read_u8(reader);
    reg.voted = flags & FLAG_VOTED;
    reg.counted = flags & FLAG_COUNTED;
    reg.accepted = sk_ballot_read(reader);
    reg.promised = flags & FLAG_PROMISED_MORE ? sk_ballot_read(reader) : reg.accepted;
    reg.number = sk_read_varint(reader);
    reg.changed = sk_read_u64(reader);
    reg.since = reg.changed - sk_read_varint(reader);
    reg.value = sk_paxos_value_read(reader);
    return reg;
}
