#include "detect/probe.h"

#include "wire/codec.h"

void sk_probe_write(sk_buffer *out, const sk_probe_message *probe)
{
    sk_write_u8(out, (uint8_t)probe->kind);
    sk_write_varint(out, probe->origin);
    sk_write_varint(out, probe->target);
    sk_write_varint(out, probe->number);
    sk_write_varint(out, probe->incarnation);
    for (const sk_rumour *rumour = probe->rumours; rumour < probe->rumours + probe->rumour_count; rumour++) {
        sk_write_u8(out, (uint8_t)rumour->verdict);
        sk_write_varint(out, rumour->about);
        sk_write_varint(out, rumour->accuser);
        sk_write_varint(out, rumour->incarnation);
    }
}

static uint32_t read_number(sk_reader *reader)
{
    uint64_t value = sk_read_varint(reader);
    if (value > UINT32_MAX) reader->bad = true;
    return (uint32_t)value;
}

bool sk_probe_read(sk_slice message, sk_probe_message *out)
{
    sk_reader reader = sk_reader_make(message);
    uint8_t kind = sk_read_u8(&reader);
    if (kind >= SK_PROBE_KIND_END) return false;
    *out = (sk_probe_message){.kind = (enum sk_probe_kind)kind};
    out->origin = read_number(&reader);
    out->target = read_number(&reader);
    out->number = read_number(&reader);
    out->incarnation = sk_read_varint(&reader);
    while (sk_reader_left(&reader) && out->rumour_count < SK_RUMOURS_MAX) {
        sk_rumour *rumour = &out->rumours[out->rumour_count++];
        uint8_t verdict = sk_read_u8(&reader);
        if (verdict > SK_DEAD) return false;
        rumour->verdict = (enum sk_liveness)verdict;
        rumour->about = read_number(&reader);
        rumour->accuser = read_number(&reader);
        rumour->incarnation = sk_read_varint(&reader);
    }
    return sk_reader_done(&reader);
}

void sk_probe_send(sk_detector *detector, sk_monitored *to, sk_probe_message probe)
{
    probe.incarnation = detector->incarnation;
    probe.rumour_count = 0;
    // Also without a connection: what we concluded while cut off must not be fresh news when we return.
    if (detector->method->add_rumours) detector->method->add_rumours(detector, to, &probe);
    if (!to->link.connected) return;
    sk_buffer *out = &detector->outbox;
    sk_write_u32(out, to->id);
    sk_write_u32(out, 0);
    size_t start = out->size;
    sk_probe_write(out, &probe);
    sk_put_u32(out->data + start - 4, (uint32_t)(out->size - start));
}

void sk_probe_ping(sk_detector *detector, sk_monitored *peer)
{
    if (++detector->number == 0) detector->number = 1;
    peer->ping = detector->number;
    peer->pinged_at = detector->clock;
    sk_probe_send(
        detector, peer,
        (sk_probe_message){.kind = SK_PROBE_PING, .origin = detector->self, .target = peer->id, .number = peer->ping});
}

void sk_probe_all(sk_detector *detector)
{
    if (detector->ticks % SK_PROBE_TICKS) return;
    for (size_t i = 0; i < detector->peer_count; i++) sk_probe_ping(detector, &detector->peers[i]);
}

bool sk_probe_is_direct_answer(const sk_detector *detector, const sk_monitored *from, const sk_probe_message *probe)
{
    return probe->kind == SK_PROBE_ACK && probe->origin == detector->self && probe->target == from->id;
}
