#include "rdb/format.h"

uint64_t sk_rdb_checksum(uint64_t crc, sk_slice bytes)
{
    const uint64_t polynomial = 0x95ac9329ac4bc9b5;
    // A CRC is linear, so the table costs one XOR an entry: cheap enough to make it at each call.
    uint64_t table[256], of_bit = polynomial;
    table[0] = 0;
    for (size_t bit = 128; bit; bit /= 2) {
        for (size_t i = 0; i < 256; i += 2 * bit) table[i + bit] = table[i] ^ of_bit;
        of_bit = of_bit >> 1 ^ (of_bit & 1 ? polynomial : 0);
    }
    for (size_t i = 0; i < bytes.size; i++) crc = table[(uint8_t)crc ^ bytes.data[i]] ^ crc >> 8;
    return crc;
}
