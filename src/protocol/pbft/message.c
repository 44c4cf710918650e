#include "protocol/pbft/message.h"

#include <inttypes.h>

enum { POINT = 1, NUMBER = 2, PROGRESS = 4, SIGNATURE = 8, LOCK = 16, COMMIT = 32, TIMEOUTS = 64, BYTES = 128 };

static const struct {
    const char *name;
    unsigned fields;
    enum sk_message_topic topic;
} kinds[SK_PBFT_KIND_END] = {
    [SK_PBFT_BUNDLE] = {"bundle", BYTES, SK_MESSAGE_DATA},
    [SK_PBFT_PRE_PREPARE] = {"pre-prepare", SIGNATURE | BYTES, SK_MESSAGE_DATA},
    [SK_PBFT_NEW_VIEW] = {"new-view", SIGNATURE | LOCK | TIMEOUTS | BYTES, SK_MESSAGE_ELECTION},
    [SK_PBFT_PREPARE] = {"prepare", POINT | SIGNATURE, SK_MESSAGE_DATA},
    [SK_PBFT_COMMIT] = {"commit", POINT | SIGNATURE, SK_MESSAGE_DATA},
    [SK_PBFT_TIMEOUT] = {"timeout", NUMBER | SIGNATURE | LOCK | TIMEOUTS, SK_MESSAGE_ELECTION},
    [SK_PBFT_STATUS] = {"status", POINT | NUMBER | PROGRESS | LOCK | COMMIT | TIMEOUTS, SK_MESSAGE_HEARTBEAT},
    [SK_PBFT_ASK] = {"ask", POINT | PROGRESS, SK_MESSAGE_DATA},
    [SK_PBFT_BATCHES] = {"batches", POINT | BYTES, SK_MESSAGE_DATA},
    [SK_PBFT_NEED_STATE] = {"need-state", PROGRESS, SK_MESSAGE_DATA},
    [SK_PBFT_CHECKPOINT] = {"checkpoint", POINT | NUMBER | SIGNATURE, SK_MESSAGE_DATA},
    [SK_PBFT_SEND_STATE] = {"send-state", POINT, SK_MESSAGE_DATA},
    [SK_PBFT_ABSTAIN] = {"abstain", NUMBER, SK_MESSAGE_HEARTBEAT},
};

// Views, positions and times stay far from overflow.
static uint64_t read_number(sk_reader *reader)
{
    uint64_t number = sk_read_varint(reader);
    if (number >> 56) reader->bad = true;
    return number;
}

static void read_exactly(sk_reader *reader, void *out, size_t size)
{
    sk_slice bytes = sk_read_bytes(reader, size);
    if (!reader->bad) memcpy(out, bytes.data, size);
}

static uint8_t read_signers(sk_reader *reader)
{
    uint8_t signers = sk_read_u8(reader);
    if (signers >> SK_TRUST_MEMBERS_MAX) reader->bad = true;
    return reader->bad ? 0 : signers;
}

// ---- Parts ----

void sk_pbft_point_write(sk_buffer *out, const sk_pbft_point *point)
{
    sk_write_varint(out, point->view);
    sk_write_varint(out, point->position);
    sk_buffer_append(out, &point->history, sizeof point->history);
}

void sk_pbft_point_read(sk_reader *reader, sk_pbft_point *out)
{
    out->view = read_number(reader);
    out->position = read_number(reader);
    read_exactly(reader, &out->history, sizeof out->history);
}

static void write_certificate(sk_buffer *out, const sk_pbft_certificate *certificate)
{
    sk_pbft_point_write(out, &certificate->point);
    sk_write_u8(out, certificate->commits);
    sk_write_u8(out, certificate->signers);
    for (unsigned i = 0; certificate->signers >> i; i++) {
        if (certificate->signers >> i & 1) sk_buffer_append(out, &certificate->signatures[i], SK_SIGNATURE_SIZE);
    }
}

static void read_certificate(sk_reader *reader, sk_pbft_certificate *out)
{
    sk_pbft_point_read(reader, &out->point);
    out->commits = sk_read_u8(reader) != 0;
    out->signers = read_signers(reader);
    for (unsigned i = 0; out->signers >> i; i++) {
        if (out->signers >> i & 1) read_exactly(reader, &out->signatures[i], SK_SIGNATURE_SIZE);
    }
}

static void write_timeouts(sk_buffer *out, const sk_pbft_timeouts *timeouts)
{
    sk_write_varint(out, timeouts->view);
    sk_write_u8(out, timeouts->signers);
    for (unsigned i = 0; timeouts->signers >> i; i++) {
        if (!(timeouts->signers >> i & 1)) continue;
        sk_write_varint(out, timeouts->claims[i].view);
        sk_write_varint(out, timeouts->claims[i].position);
        sk_buffer_append(out, &timeouts->claims[i].signature, SK_SIGNATURE_SIZE);
    }
}

static void read_timeouts(sk_reader *reader, sk_pbft_timeouts *out)
{
    out->view = read_number(reader);
    out->signers = read_signers(reader);
    for (unsigned i = 0; out->signers >> i; i++) {
        if (!(out->signers >> i & 1)) continue;
        out->claims[i].view = read_number(reader);
        out->claims[i].position = read_number(reader);
        read_exactly(reader, &out->claims[i].signature, SK_SIGNATURE_SIZE);
    }
}

// ---- Bundles and batches ----

enum { COMPLAINS = 0x80 }; // in the byte of the origin

void sk_pbft_bundle_write(sk_buffer *out, const sk_pbft_bundle *bundle)
{
    static const sk_signature zeros;
    sk_write_u8(out, (uint8_t)(bundle->origin | (bundle->complains ? COMPLAINS : 0)));
    sk_write_varint(out, bundle->number);
    sk_write_u64(out, bundle->life);
    sk_write_varint(out, bundle->checkpoint);
    sk_write_sized(out, bundle->requests);
    sk_buffer_append(out, &zeros, sizeof zeros);
}

bool sk_pbft_bundle_read(sk_reader *reader, sk_pbft_bundle *out)
{
    if (!sk_reader_left(reader)) return false;
    const uint8_t *start = reader->at;
    uint8_t first = sk_read_u8(reader);
    out->origin = first % COMPLAINS;
    out->complains = first >= COMPLAINS;
    out->number = read_number(reader);
    out->life = sk_read_u64(reader);
    out->checkpoint = read_number(reader);
    out->requests = sk_read_sized(reader);
    sk_read_bytes(reader, SK_SIGNATURE_SIZE);
    out->bytes = sk_slice_make(start, (size_t)(reader->at - start));
    if (out->origin >= SK_TRUST_MEMBERS_MAX || out->requests.size > SK_BUNDLE_SIZE_MAX) reader->bad = true;
    return !reader->bad;
}

void sk_pbft_batch_write(sk_buffer *out, const sk_pbft_batch *batch)
{
    sk_buffer_append(out, &batch->parent, sizeof batch->parent);
    sk_write_varint(out, batch->view);
    sk_write_varint(out, batch->position);
    sk_write_varint(out, batch->clock_ms);
    sk_buffer_append_slice(out, batch->bundles);
}

bool sk_pbft_batch_read(sk_slice bytes, sk_pbft_batch *out)
{
    sk_reader reader = sk_reader_make(bytes);
    read_exactly(&reader, &out->parent, sizeof out->parent);
    out->view = read_number(&reader);
    out->position = read_number(&reader);
    out->clock_ms = read_number(&reader);
    out->bundles = sk_slice_make(reader.at, sk_reader_left(&reader));
    unsigned next = 0;
    for (sk_pbft_bundle bundle; sk_pbft_bundle_read(&reader, &bundle); next = bundle.origin + 1) {
        if (bundle.origin < next) return false;
    }
    return sk_reader_done(&reader) && out->view && out->position;
}

sk_pbft_point sk_pbft_batch_point(const sk_pbft_batch *batch, sk_slice bytes)
{
    sk_pbft_point point = {.view = batch->view, .position = batch->position};
    point.history = sk_digest_of(bytes);
    return point;
}

// ---- Messages ----

void sk_pbft_message_write(sk_buffer *out, const sk_pbft_message *message)
{
    unsigned fields = kinds[message->kind].fields;
    sk_write_u8(out, (uint8_t)message->kind);
    if (fields & POINT) sk_pbft_point_write(out, &message->point);
    if (fields & NUMBER) sk_write_varint(out, message->number);
    if (fields & PROGRESS) sk_write_varint(out, message->committed);
    if (fields & PROGRESS) sk_write_u8(out, message->asks);
    if (fields & SIGNATURE) sk_buffer_append(out, &message->signature, SK_SIGNATURE_SIZE);
    if (fields & LOCK) write_certificate(out, message->lock);
    if (fields & COMMIT) write_certificate(out, message->commit);
    if (fields & TIMEOUTS) write_timeouts(out, message->timeouts);
    if (fields & BYTES) sk_buffer_append_slice(out, message->bytes);
}

bool sk_pbft_message_read(sk_slice bytes, sk_pbft_message *out, sk_pbft_proofs *room)
{
    sk_reader reader = sk_reader_make(bytes);
    uint8_t kind = sk_read_u8(&reader);
    if (!kind || kind >= SK_PBFT_KIND_END) return false;
    *out = (sk_pbft_message){.kind = (enum sk_pbft_kind)kind};
    unsigned fields = kinds[kind].fields;
    if (fields & POINT) sk_pbft_point_read(&reader, &out->point);
    if (fields & NUMBER) out->number = read_number(&reader);
    if (fields & PROGRESS) out->committed = read_number(&reader);
    if (fields & PROGRESS) out->asks = sk_read_u8(&reader) != 0;
    if (fields & SIGNATURE) read_exactly(&reader, &out->signature, SK_SIGNATURE_SIZE);
    if (fields & LOCK) read_certificate(&reader, out->lock = &room->lock);
    if (fields & COMMIT) read_certificate(&reader, out->commit = &room->commit);
    if (fields & TIMEOUTS) read_timeouts(&reader, out->timeouts = &room->timeouts);
    if (fields & BYTES) out->bytes = sk_read_bytes(&reader, sk_reader_left(&reader));
    return sk_reader_done(&reader);
}

sk_message_facts sk_pbft_describe(sk_slice bytes, sk_buffer *text)
{
    sk_pbft_message message;
    sk_pbft_proofs room;
    sk_pbft_batch batch;
    if (!sk_pbft_message_read(bytes, &message, &room)) return (sk_message_facts){0};
    unsigned fields = kinds[message.kind].fields;
    bool proposal = (fields & SIGNATURE) && sk_pbft_batch_read(message.bytes, &batch);
    if (proposal) message.point = sk_pbft_batch_point(&batch, message.bytes);
    sk_buffer_append_text(text, kinds[message.kind].name);
    if (fields & NUMBER) sk_buffer_printf(text, " %" PRIu64, message.number);
    if (proposal || (fields & POINT))
        sk_buffer_printf(text, " %" PRIu64 ".%" PRIu64 " #%02x", message.point.view, message.point.position,
                         message.point.history.bytes[0]);
    if (fields & PROGRESS) sk_buffer_printf(text, " committed %" PRIu64, message.committed);
    if (message.lock)
        sk_buffer_printf(text, " lock %" PRIu64 ".%" PRIu64, message.lock->point.view, message.lock->point.position);
    if (fields & BYTES) sk_buffer_printf(text, " (%zu bytes)", message.bytes.size);
    return (sk_message_facts){.topic = kinds[message.kind].topic, .votes = message.kind == SK_PBFT_TIMEOUT};
}
