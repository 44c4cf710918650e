#include "wire/codec.h"

#include <endian.h>
#include "base/assert.h"

static const uint8_t *take(sk_reader *reader, size_t size)
{
    if (reader->bad || (size_t)(reader->end - reader->at) < size) {
        reader->bad = true;
        return NULL;
    }
    const uint8_t *at = reader->at;
    reader->at += size;
    return at;
}

uint8_t sk_read_u8(sk_reader *reader)
{
    const uint8_t *at = take(reader, 1);
    return at ? *at : 0;
}

uint16_t sk_read_u16(sk_reader *reader)
{
    const uint8_t *at = take(reader, 2);
    return (uint16_t)(at ? at[0] | at[1] << 8 : 0);
}

uint32_t sk_read_u32(sk_reader *reader)
{
    const uint8_t *at = take(reader, 4);
    return at ? sk_get_u32(at) : 0;
}

uint64_t sk_read_u64(sk_reader *reader)
{
    const uint8_t *at = take(reader, 8);
    return at ? sk_get_u64(at) : 0;
}

static __attribute__((noinline)) uint64_t read_varint_by_bytes(sk_reader *reader)
{
    const uint8_t *at = reader->at;
    uint64_t value = 0;
    for (int shift = 0; shift < 70 && at < reader->end; shift += 7) {
        uint8_t byte = *at++;
        if (shift == 63 && byte > 1) break;
        value |= (uint64_t)(byte & 0x7f) << shift;
        if (byte & 0x80) continue;
        reader->at = at;
        return value;
    }
    reader->bad = true;
    return 0;
}

// Away from the end a varint is read without a loop. Nine and ten bytes are common: the greatest time and "never".
uint64_t sk_read_varint(sk_reader *reader)
{
    if (reader->bad) return 0;
    if (reader->at < reader->end && *reader->at < 0x80) return *reader->at++;
    if (sk_reader_left(reader) < 8) return read_varint_by_bytes(reader);
    uint64_t word;
    memcpy(&word, reader->at, 8);
    word = le64toh(word);
    uint64_t ends = ~word & 0x8080808080808080u;
    uint64_t top = 0;
    if (ends) {
        reader->at += (unsigned)__builtin_ctzll(ends) / 8 + 1;
    } else {
        const uint8_t *at = reader->at;
        if (sk_reader_left(reader) < 10 || (at[8] >= 0x80 && at[9] != 1)) return read_varint_by_bytes(reader);
        top = (uint64_t)at[8] << 56; // the bit that announces a tenth byte is also that byte's value
        reader->at += 9 + (at[8] >> 7);
    }
    word &= ends ^ (ends - 1);
    word = (word & 0x007f007f007f007fu) | (word & 0x7f007f007f007f00u) >> 1;
    word = (word & 0x00003fff00003fffu) | (word & 0x3fff00003fff0000u) >> 2;
    return (word & 0x000000000fffffffu) | (word & 0x0fffffff00000000u) >> 4 | top;
}

sk_slice sk_read_bytes(sk_reader *reader, size_t size)
{
    const uint8_t *at = take(reader, size);
    return at ? sk_slice_make(at, size) : sk_slice_make(NULL, 0);
}

sk_slice sk_read_sized(sk_reader *reader)
{
    uint64_t size = sk_reader_left(reader) && *reader->at < 0x80 ? *reader->at++ : sk_read_varint(reader);
    if (size > sk_reader_left(reader)) {
        reader->bad = true;
        return sk_slice_make(NULL, 0);
    }
    const uint8_t *at = take(reader, (size_t)size);
    return sk_slice_make(at, (size_t)size);
}

uint8_t *sk_put_u16(uint8_t *at, uint16_t value)
{
    at[0] = (uint8_t)value;
    at[1] = (uint8_t)(value >> 8);
    return at + 2;
}

uint8_t *sk_put_u32(uint8_t *at, uint32_t value)
{
    for (int i = 0; i < 4; i++) at[i] = (uint8_t)(value >> (8 * i));
    return at + 4;
}

uint8_t *sk_put_u64(uint8_t *at, uint64_t value)
{
    value = htole64(value);
    memcpy(at, &value, 8);
    return at + 8;
}

uint8_t *sk_put_varint(uint8_t *at, uint64_t value)
{
    for (; value >> 28; value >>= 28, at += 4) { // four bytes at a time, for times
        uint32_t word = (uint32_t)(value & 0x3fff) | (uint32_t)(value & 0x0fffc000) << 2;
        word = htole32((word & 0x007f007f) | (word & 0x3f803f80) << 1 | 0x80808080);
        memcpy(at, &word, 4);
    }
    while (value >= 0x80) {
        *at++ = (uint8_t)(value | 0x80);
        value >>= 7;
    }
    *at++ = (uint8_t)value;
    return at;
}

uint32_t sk_get_u32(const uint8_t *at)
{
    uint32_t value;
    memcpy(&value, at, 4);
    return le32toh(value);
}

uint64_t sk_get_u64(const uint8_t *at)
{
    uint64_t value;
    memcpy(&value, at, 8);
    return le64toh(value);
}

size_t sk_varint_size(uint64_t value)
{
    size_t size = 1;
    while (value >= 0x80) {
        value >>= 7;
        size++;
    }
    return size;
}

void sk_write_u8(sk_buffer *out, uint8_t value)
{
    sk_buffer_append_byte(out, value);
}

void sk_write_u16(sk_buffer *out, uint16_t value)
{
    sk_put_u16(sk_buffer_reserve(out, 2), value);
    out->size += 2;
}

void sk_write_u32(sk_buffer *out, uint32_t value)
{
    sk_put_u32(sk_buffer_reserve(out, 4), value);
    out->size += 4;
}

void sk_write_u64(sk_buffer *out, uint64_t value)
{
    sk_put_u64(sk_buffer_reserve(out, 8), value);
    out->size += 8;
}

void sk_write_varint(sk_buffer *out, uint64_t value)
{
    uint8_t *at = sk_buffer_reserve(out, SK_VARINT_SIZE_MAX);
    out->size += (size_t)(sk_put_varint(at, value) - at);
}

void sk_write_sized(sk_buffer *out, sk_slice bytes)
{
    uint8_t *at = sk_put_varint(sk_buffer_reserve(out, SK_VARINT_SIZE_MAX + bytes.size), bytes.size);
    out->size = (size_t)(sk_slice_put(at, bytes) - out->data);
}
