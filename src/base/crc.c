#include "base/crc.h"

#include <string.h>

// Four bits a turn: 16 constants, no table to build and so no state to guard. Only the fallback uses it.
static uint32_t crc_portable(uint32_t crc, const uint8_t *data, size_t size)
{
    static const uint32_t table[16] = {
        0x00000000, 0x105EC76F, 0x20BD8EDE, 0x30E349B1, 0x417B1DBC, 0x5125DAD3, 0x61C69362, 0x7198540D,
        0x82F63B78, 0x92A8FC17, 0xA24BB5A6, 0xB21572C9, 0xC38D26C4, 0xD3D3E1AB, 0xE330A81A, 0xF36E6F75,
    };
    for (size_t i = 0; i < size; i++) {
        crc ^= data[i];
        crc = (crc >> 4) ^ table[crc & 15];
        crc = (crc >> 4) ^ table[crc & 15];
    }
    return crc;
}

#if defined(__x86_64__)
#include <immintrin.h>

enum { ROUNDS = 16, FOLDED = 64 * ROUNDS, LANE = 16 * ROUNDS, BLOCK = FOLDED + 3 * LANE };
enum { WIDE = 256, WIDE_MIN = 4096 };

// Multiplying by x^(8n - 33) mod P moves a sum past the n bytes that follow it. This moves two, and adds them.
__attribute__((target("pclmul"))) static inline __m128i move_sums(__m128i sums, long long low_by, long long high_by)
{
    __m128i by = _mm_set_epi64x(high_by, low_by);
    return _mm_xor_si128(_mm_clmulepi64_si128(sums, by, 0x00), _mm_clmulepi64_si128(sums, by, 0x11));
}

// Some processors are faster at carry-less multiplication and some at the CRC instruction, so a block uses both side by
// side. Its front is folded into 64 bytes by multiplication. The rest is summed as three independent lanes.
__attribute__((target("sse4.2,pclmul"))) static uint32_t crc_block(uint32_t crc, const uint8_t *data)
{
    const long long past_64 = 0x9E4ADDF8, past_72 = 0x740EEF02, past_lanes[] = {0xB9E02B86, 0xDD7E3B0C, 0xD7A4825C};
    __m128i folded[4] = {_mm_cvtsi64_si128(crc)};
    uint64_t lanes[3] = {0};
    for (size_t round = 0; round < ROUNDS; round++) {
#pragma GCC unroll 4
        for (size_t i = 0; i < 4; i++) {
            if (round) folded[i] = move_sums(folded[i], past_72, past_64);
            folded[i] = _mm_xor_si128(folded[i], _mm_loadu_si128((const void *)(data + 64 * round + 16 * i)));
        }
#pragma GCC unroll 6
        for (size_t i = 0; i < 6; i++) {
            uint64_t word;
            memcpy(&word, data + FOLDED + i % 3 * LANE + 16 * round + i / 3 * 8, 8);
            lanes[i % 3] = _mm_crc32_u64(lanes[i % 3], word);
        }
    }
    uint64_t front = 0;
#pragma GCC unroll 4
    for (size_t i = 0; i < 4; i++)
        front = _mm_crc32_u64(_mm_crc32_u64(front, (uint64_t)folded[i][0]), (uint64_t)folded[i][1]);
    __m128i moved = move_sums(_mm_set_epi64x((long long)lanes[0], (long long)lanes[1]), past_lanes[0], past_lanes[1]);
    moved = _mm_xor_si128(moved, move_sums(_mm_cvtsi64_si128((long long)front), past_lanes[2], 0));
    return (uint32_t)(_mm_crc32_u64(0, (uint64_t)moved[0]) ^ lanes[2]);
}

// Folds a multiple of WIDE bytes into WIDE. Reading in order, it is twice as fast as blocks on bytes that no cache has.
__attribute__((target("sse4.2,avx2,vpclmulqdq"))) static uint32_t crc_wide(uint32_t crc, const uint8_t *data,
                                                                           size_t size)
{
    const long long past_256 = 0xB9E02B86, past_264 = 0xDCB17AA4;
    const __m256i by = _mm256_set_epi64x(past_256, past_264, past_256, past_264);
    __m256i folded[WIDE / 32];
    memcpy(folded, data, WIDE);
    folded[0] ^= _mm256_set_epi64x(0, 0, 0, crc);
    for (size_t at = WIDE; at < size; at += WIDE) {
#pragma GCC unroll 8
        for (size_t i = 0; i < WIDE / 32; i++)
            folded[i] = _mm256_clmulepi64_epi128(folded[i], by, 0x00) ^ _mm256_clmulepi64_epi128(folded[i], by, 0x11) ^
                        _mm256_loadu_si256((const void *)(data + at + 32 * i));
    }
    uint64_t words[WIDE / 8], sum = 0;
    memcpy(words, folded, WIDE);
    for (size_t i = 0; i < WIDE / 8; i++) sum = _mm_crc32_u64(sum, words[i]);
    return (uint32_t)sum;
}

__attribute__((target("sse4.2"))) static uint32_t crc_hardware(uint32_t crc, const uint8_t *data, size_t size)
{
    if (size >= WIDE_MIN && __builtin_cpu_supports("avx2") && __builtin_cpu_supports("vpclmulqdq")) {
        crc = crc_wide(crc, data, size - size % WIDE);
        data += size - size % WIDE;
        size %= WIDE;
    }
    for (; size >= BLOCK && __builtin_cpu_supports("pclmul"); data += BLOCK, size -= BLOCK) crc = crc_block(crc, data);
    uint64_t wide = crc;
    while (size >= 8) {
        uint64_t word;
        memcpy(&word, data, 8);
        wide = _mm_crc32_u64(wide, word);
        data += 8;
        size -= 8;
    }
    crc = (uint32_t)wide;
    while (size--) crc = _mm_crc32_u8(crc, *data++);
    return crc;
}

static int have_hardware(void)
{
    return __builtin_cpu_supports("sse4.2");
}
#elif defined(__ARM_FEATURE_CRC32)
#include <arm_acle.h>

static uint32_t crc_hardware(uint32_t crc, const uint8_t *data, size_t size)
{
    while (size >= 8) {
        uint64_t word;
        memcpy(&word, data, 8);
        crc = __crc32cd(crc, word);
        data += 8;
        size -= 8;
    }
    while (size--) crc = __crc32cb(crc, *data++);
    return crc;
}

static int have_hardware(void)
{
    return 1;
}
#else
static uint32_t crc_hardware(uint32_t crc, const uint8_t *data, size_t size)
{
    return crc_portable(crc, data, size);
}

static int have_hardware(void)
{
    return 0;
}
#endif

uint32_t sk_crc32c(uint32_t crc, const void *data, size_t size)
{
    crc = ~crc;
    crc = have_hardware() ? crc_hardware(crc, data, size) : crc_portable(crc, data, size);
    return ~crc;
}
