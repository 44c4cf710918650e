// The standard's data representations (section 1.5), for the codecs in this folder.
#ifndef SK_MQTT_FIELD_H
#define SK_MQTT_FIELD_H

#include "base/assert.h"
#include "base/bytes.h"

// Reading past the end gives zeros and empty slices and sets `failed`, so that one check at the end is enough.
typedef struct sk_mqtt_reader {
    sk_slice rest;
    bool failed;
} sk_mqtt_reader;

static inline sk_slice sk_mqtt_take(sk_mqtt_reader *reader, size_t size)
{
    if (size > reader->rest.size) reader->failed = true;
    if (reader->failed || size == 0) return sk_slice_make("", 0);
    sk_slice taken = sk_slice_make(reader->rest.data, size);
    reader->rest = sk_slice_make(taken.data + size, reader->rest.size - size);
    return taken;
}

// Big-endian, of 1, 2 or 4 bytes.
static inline uint32_t sk_mqtt_take_number(sk_mqtt_reader *reader, size_t size)
{
    sk_slice bytes = sk_mqtt_take(reader, size);
    uint32_t number = 0;
    for (size_t i = 0; i < bytes.size; i++) number = number << 8 | bytes.data[i];
    return number;
}

// Only the shortest form is accepted [MQTT-1.5.5-1].
static inline uint32_t sk_mqtt_take_varint(sk_mqtt_reader *reader)
{
    uint32_t number = 0;
    for (unsigned shift = 0; shift < 28; shift += 7) {
        uint32_t byte = sk_mqtt_take_number(reader, 1);
        number |= (byte & 0x7F) << shift;
        if (byte == 0 && shift > 0) break;
        if (byte < 0x80) return number;
    }
    reader->failed = true;
    return 0;
}

// A string or binary data, unchecked.
static inline sk_slice sk_mqtt_take_sized(sk_mqtt_reader *reader)
{
    return sk_mqtt_take(reader, sk_mqtt_take_number(reader, 2));
}

static inline size_t sk_mqtt_varint_size(size_t number)
{
    return number < 1U << 7 ? 1 : number < 1U << 14 ? 2 : number < 1U << 21 ? 3 : 4;
}

// Writers fill room that the caller has reserved, and return their end.

static inline uint8_t *sk_mqtt_write_number(uint8_t *to, uint32_t number, size_t size)
{
    for (size_t i = size; i > 0; i--) *to++ = (uint8_t)(number >> (8 * (i - 1)));
    return to;
}

static inline uint8_t *sk_mqtt_write_varint(uint8_t *to, size_t number)
{
    SK_ASSERT(number < 1U << 28);
    for (; number >= 0x80; number >>= 7) *to++ = (uint8_t)(number | 0x80);
    *to++ = (uint8_t)number;
    return to;
}

static inline uint8_t *sk_mqtt_write_sized(uint8_t *to, sk_slice bytes)
{
    SK_ASSERT(bytes.size <= UINT16_MAX);
    return sk_slice_put(sk_mqtt_write_number(to, (uint32_t)bytes.size, 2), bytes);
}

// Takes what was written up to `end` into the buffer.
static inline void sk_mqtt_written(sk_buffer *out, const uint8_t *end)
{
    out->size = (size_t)(end - out->data);
    SK_ASSERT(out->size <= out->capacity);
}

#endif
