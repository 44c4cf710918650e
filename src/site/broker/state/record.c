#include "site/broker/state/record.h"

#include "base/assert.h"
#include "base/hash.h"
#include "site/series/format/account.h"

enum { QOS_BITS = 3, RETAIN_BIT = 4, ARRIVED_BIT = 8, ADMITTED_BIT = 16, GATHERED_BIT = 32, ACCOUNT_BIT = 64 };
enum { WILL_BIT = 128 };
enum { NO_REPLAY_BIT = 1 }; // of the publisher, which is odd, since the flags have no bit left
enum { USER_SHIFT = 8 };    // likewise the user lies above the size of the account, in one number
_Static_assert(SK_ACCOUNT_SIZE_MAX < 1 << USER_SHIFT, "the two must not overlap");

// These two are on every message's way, and most of their numbers are small.
static inline uint8_t *put_number(uint8_t *at, uint64_t number)
{
    if (number >= 0x80) return sk_put_varint(at, number);
    *at = (uint8_t)number;
    return at + 1;
}

static inline uint64_t read_number(sk_reader *reader)
{
    return !reader->bad && reader->at < reader->end && *reader->at < 0x80 ? *reader->at++ : sk_read_varint(reader);
}

static inline sk_slice read_bytes(sk_reader *reader, uint64_t size)
{
    if (size > sk_reader_left(reader)) reader->bad = true;
    if (reader->bad) return sk_slice_make(reader->at, 0);
    reader->at += size;
    return sk_slice_make(reader->at - size, (size_t)size);
}

static inline sk_slice read_sized(sk_reader *reader)
{
    return read_bytes(reader, read_number(reader));
}

uint64_t sk_mqtt_publisher(sk_slice client_id)
{
    return sk_hash64(0, client_id.data, client_id.size) | 1;
}

uint64_t sk_mqtt_message_hash(const sk_mqtt_message *message)
{
    uint64_t of_topic = sk_hash64(0, message->topic.data, message->topic.size);
    return sk_hash64(of_topic, message->payload.data, message->payload.size) | 1;
}

void sk_mqtt_message_write(sk_buffer *out, const sk_mqtt_message *message)
{
    size_t size = message->topic.size + message->properties.size + message->payload.size;
    uint8_t *at = sk_buffer_reserve(out, 1 + 8 + 6 * SK_VARINT_SIZE_MAX + size + message->account.size), *flags = at++;
    *flags = (uint8_t)(message->qos | (message->retain ? RETAIN_BIT : 0));
    uint64_t publisher = message->may_be_replay ? message->publisher & ~(uint64_t)NO_REPLAY_BIT : message->publisher;
    at = put_number(sk_put_u64(at, publisher), message->expires_ms);
    if (message->arrived_ms) {
        *flags |= ARRIVED_BIT | (message->admitted ? ADMITTED_BIT : 0) | (message->gathered ? GATHERED_BIT : 0);
        at = put_number(put_number(at, message->arrived_ms), message->heard);
    }
    if (sk_mqtt_has_sender(message)) {
        *flags |= ACCOUNT_BIT;
        at = put_number(at, (uint64_t)message->user << USER_SHIFT | message->account.size);
        at = sk_slice_put(at, message->account);
    }
    at = sk_slice_put(put_number(at, message->topic.size), message->topic);
    at = sk_slice_put(put_number(at, message->properties.size), message->properties);
    out->size = (size_t)(sk_slice_put(at, message->payload) - out->data);
}

bool sk_mqtt_message_read(sk_slice bytes, sk_mqtt_message *out)
{
    if (bytes.size < 1 + 8) return false;
    out->qos = bytes.data[0] & QOS_BITS;
    out->retain = bytes.data[0] & RETAIN_BIT;
    out->publisher = sk_get_u64(bytes.data + 1);
    out->may_be_replay = out->publisher && !(out->publisher & NO_REPLAY_BIT);
    if (out->may_be_replay) out->publisher |= NO_REPLAY_BIT;
    sk_reader reader = sk_reader_make(sk_slice_make(bytes.data + 9, bytes.size - 9));
    out->expires_ms = read_number(&reader);
    bool arrived = bytes.data[0] & ARRIVED_BIT;
    out->admitted = arrived && (bytes.data[0] & ADMITTED_BIT);
    out->gathered = arrived && (bytes.data[0] & GATHERED_BIT);
    out->is_accepted = false;
    out->basis = 0;
    out->arrived_ms = arrived ? read_number(&reader) : 0;
    out->heard = arrived ? read_number(&reader) : 0;
    uint64_t sender = bytes.data[0] & ACCOUNT_BIT ? read_number(&reader) : 0, size = sender % (1 << USER_SHIFT);
    out->user = (uint32_t)(sender >> USER_SHIFT);
    out->account = size ? read_bytes(&reader, size) : (sk_slice){0};
    if (sender >> USER_SHIFT > UINT32_MAX || (size && !sk_account_is_valid(out->account))) reader.bad = true;
    out->topic = read_sized(&reader);
    out->properties = read_sized(&reader);
    out->payload = sk_slice_make(reader.at, sk_reader_left(&reader));
    return !reader.bad && out->qos <= 2 && out->topic.size && out->topic.size <= UINT16_MAX;
}

void sk_mqtt_message_mark_will(sk_buffer *encoded)
{
    SK_ASSERT(encoded->size);
    encoded->data[0] |= WILL_BIT;
}

bool sk_mqtt_message_is_marked_will(sk_slice bytes)
{
    return bytes.size && (bytes.data[0] & WILL_BIT);
}

void sk_mqtt_record_write(sk_buffer *out, const sk_mqtt_record *record)
{
    uint8_t *at = sk_buffer_reserve(out, 1 + 4 * SK_VARINT_SIZE_MAX + record->name.size + record->bytes.size);
    *at++ = (uint8_t)record->kind;
    at = put_number(put_number(at, record->numbers[0]), record->numbers[1]);
    at = sk_slice_put(put_number(at, record->name.size), record->name);
    at = sk_slice_put(put_number(at, record->bytes.size), record->bytes);
    out->size = (size_t)(at - out->data);
}

bool sk_mqtt_record_next(sk_reader *reader, sk_mqtt_record *out)
{
    if (!sk_reader_left(reader)) return false;
    out->kind = (enum sk_mqtt_record_kind) * reader->at++;
    out->numbers[0] = read_number(reader);
    out->numbers[1] = read_number(reader);
    out->name = read_sized(reader);
    out->bytes = read_sized(reader);
    return !reader->bad;
}

void sk_mqtt_session_write(sk_buffer *out, const sk_mqtt_session *session)
{
    const uint64_t numbers[] = {session->number,     session->generation,   session->attachment, session->token,
                                session->maybe_sent, session->ends_ms,      session->will_ms,    session->user,
                                session->expiry_s,   session->will_delay_s, session->resumed};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) sk_write_varint(out, numbers[i]);
    sk_write_sized(out, session->address);
    sk_write_sized(out, session->will);
    if (session->has_name) sk_write_sized(out, session->name);
}

bool sk_mqtt_session_read(sk_slice bytes, sk_mqtt_session *out)
{
    sk_reader reader = sk_reader_make(bytes);
    out->number = read_number(&reader);
    out->generation = read_number(&reader);
    out->attachment = read_number(&reader);
    out->token = read_number(&reader);
    out->maybe_sent = read_number(&reader);
    out->ends_ms = read_number(&reader);
    out->will_ms = read_number(&reader);
    out->user = (uint32_t)read_number(&reader);
    out->expiry_s = (uint32_t)read_number(&reader);
    out->will_delay_s = (uint32_t)read_number(&reader);
    out->resumed = read_number(&reader) != 0;
    out->address = read_sized(&reader);
    out->will = read_sized(&reader);
    out->has_name = sk_reader_left(&reader) > 0;
    out->name = out->has_name ? read_sized(&reader) : (sk_slice){0};
    return !reader.bad;
}

bool sk_mqtt_progress_read(sk_slice bytes, sk_mqtt_progress *out)
{
    out->open = sk_reader_make(bytes);
    out->floor = read_number(&out->open);
    out->sent = read_number(&out->open);
    return !out->open.bad && out->floor <= out->sent;
}

void sk_mqtt_open_write(sk_buffer *out, uint64_t floor, const sk_mqtt_open *open)
{
    sk_write_varint(out, (open->sequence ? open->sequence - floor : 0) << 3 | open->await);
    if (open->sequence) return;
    sk_write_varint(out, open->id);
    sk_write_varint(out, open->options);
    sk_write_sized(out, open->topic);
    sk_write_sized(out, open->filter);
}

bool sk_mqtt_open_next(sk_mqtt_progress *progress, sk_mqtt_open *out)
{
    sk_reader *reader = &progress->open;
    if (!sk_reader_left(reader)) return false;
    uint64_t head = read_number(reader);
    *out = (sk_mqtt_open){.await = (enum sk_mqtt_await)(head & 7),
                          .sequence = head >> 3 ? progress->floor + (head >> 3) : 0};
    if (!out->sequence) {
        out->id = (uint16_t)read_number(reader);
        out->options = read_number(reader);
        out->topic = read_sized(reader);
        out->filter = read_sized(reader);
    }
    return !reader->bad;
}
