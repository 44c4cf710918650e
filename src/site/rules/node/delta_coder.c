#include "site/rules/node/delta_coder.h"

#include "base/assert.h"

void sk_delta_coder_write(sk_delta_coder *last, const void *record, size_t size, sk_buffer *out)
{
    sk_delta_coder next = {0};
    SK_ASSERT(size <= sizeof next.words);
    memcpy(next.words, record, size);
    for (size_t row = 0; row * sizeof *last->words < size; row++) {
        uint32_t changed = 0;
        for (size_t i = 0; i < SK_DELTA_CODER_ROW_WORDS; i++)
            changed |= (uint32_t)(next.words[row][i] != last->words[row][i]) << i;
        sk_write_varint(out, changed ^ last->changed[row]);
        last->changed[row] = changed;
        for (size_t i = 0; changed; i++, changed >>= 1) {
            uint64_t step = next.words[row][i] - last->words[row][i];
            if (step) sk_write_varint(out, step << 1 ^ -(step >> 63)); // the sign goes last
        }
    }
    memcpy(last->words, next.words, sizeof last->words);
}

void sk_delta_coder_read(sk_delta_coder *last, sk_reader *reader, void *out, size_t size)
{
    for (size_t row = 0; row * sizeof *last->words < size; row++) {
        uint32_t changed = last->changed[row] ^= (uint32_t)sk_read_varint(reader);
        for (size_t i = 0; changed; i++, changed >>= 1) {
            uint64_t step = changed & 1 ? sk_read_varint(reader) : 0;
            last->words[row][i] += step >> 1 ^ -(step & 1);
        }
    }
    SK_ASSERT(!reader->bad);
    memcpy(out, last->words, size);
}
