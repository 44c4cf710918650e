#include "wire/lz77.h"

#include <endian.h>

enum { MATCH_MIN = 4, HASH_BITS = 10, WAYS = 4 };

// Where bytes with each hash were seen last, plus 1.
typedef uint32_t sightings[1 << HASH_BITS][WAYS];

static inline uint64_t word_at(const uint8_t *at, size_t size)
{
    uint64_t word = 0;
    memcpy(&word, at, size);
    return le64toh(word);
}

static inline uint32_t *row_for(sightings seen, const uint8_t *at)
{
    return seen[(uint32_t)word_at(at, MATCH_MIN) * 2654435761u >> (32 - HASH_BITS)];
}

static inline void note(sightings seen, sk_slice bytes, size_t at)
{
    if (at + MATCH_MIN > bytes.size) return;
    uint32_t *row = row_for(seen, bytes.data + at);
    uint32_t kept[WAYS - 1];
    memcpy(kept, row, sizeof kept);
    memcpy(row + 1, kept, sizeof kept);
    row[0] = (uint32_t)at + 1;
}

static size_t common_size(const uint8_t *one, const uint8_t *other, size_t most)
{
    size_t size = 0;
    for (; size + 8 <= most; size += 8) {
        uint64_t differences = word_at(one + size, 8) ^ word_at(other + size, 8);
        if (differences) return size + (size_t)__builtin_ctzll(differences) / 8;
    }
    while (size < most && one[size] == other[size]) size++;
    return size;
}

static size_t longest_match(sightings seen, sk_slice bytes, size_t at, size_t *back)
{
    const uint32_t *row = row_for(seen, bytes.data + at);
    size_t best = 0;
    for (size_t way = 0; way < WAYS && row[way]; way++) {
        size_t from = row[way] - 1, size = common_size(bytes.data + from, bytes.data + at, bytes.size - at);
        if (size <= best) continue;
        best = size;
        *back = at - from;
    }
    return best;
}

void sk_lz77_pack(sk_buffer *out, sk_slice bytes)
{
    sightings seen = {0};
    size_t written = 0;
    for (size_t at = 0, back = 0; at + MATCH_MIN <= bytes.size;) {
        size_t size = longest_match(seen, bytes, at, &back);
        if (size < MATCH_MIN) {
            note(seen, bytes, at++);
            continue;
        }
        sk_write_sized(out, sk_slice_make(bytes.data + written, at - written));
        sk_write_varint(out, size);
        sk_write_varint(out, back);
        for (written = at + size; at < written; at++) note(seen, bytes, at);
    }
    if (written < bytes.size) sk_write_sized(out, sk_slice_make(bytes.data + written, bytes.size - written));
}

bool sk_lz77_unpack(sk_buffer *out, sk_slice packed, size_t size_max)
{
    sk_buffer_clear(out);
    for (sk_reader in = sk_reader_make(packed); sk_reader_left(&in);) {
        sk_slice plain = sk_read_sized(&in);
        if (in.bad || plain.size > size_max - out->size) return false;
        sk_buffer_append_slice(out, plain);
        if (!sk_reader_left(&in)) break;
        uint64_t size = sk_read_varint(&in), back = sk_read_varint(&in);
        if (in.bad || !back || back > out->size || size > size_max - out->size) return false;
        uint8_t *to = sk_buffer_reserve(out, (size_t)size);
        const uint8_t *from = to - back;
        if (back >= size) memcpy(to, from, (size_t)size);
        for (size_t i = 0; back < size && i < size; i++) to[i] = from[i]; // the copy repeats itself
        out->size += (size_t)size;
    }
    return true;
}
