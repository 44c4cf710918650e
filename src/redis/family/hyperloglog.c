// HyperLogLog, in Redis's string format, so that GET and SET move a counter between the two.
//
//     header   "HYLL", 0 (dense) or 1 (sparse), 3 unused bytes, a cached count (8 bytes, least significant first)
//     dense    16,384 registers of 6 bits, least significant first
//     sparse   runs:  00nnnnnn            n + 1 zeros
//                     01nnnnnn nnnnnnnn   n + 1 zeros
//                     1vvvvvnn            n + 1 times the value v + 1
//
// The top bit of the cached count marks it as stale. Every write here sets that bit, and PFCOUNT never clears it: it
// is a read.
#include <math.h>

#include "redis/arguments.h"
#include "redis/table.h"

enum { INDEX_BITS = 14, REGISTERS = 1 << INDEX_BITS, RANK_MAX = 64 - INDEX_BITS + 1 };
enum { ENCODING_AT = 4, HEADER_SIZE = 16, STALE = 0x80 };
enum { DENSE_SIZE = HEADER_SIZE + REGISTERS * 6 / 8, SPARSE_SIZE_MAX = 3000, SPARSE_VALUE_MAX = 32 };

typedef struct sketch {
    bool dense; // one of its sources was
    uint8_t registers[REGISTERS];
} sketch;

// ---- Elements ----

static uint64_t little_endian(const uint8_t *bytes, size_t size)
{
    uint64_t number = 0;
    while (size--) number = number << 8 | bytes[size];
    return number;
}

// Appleby's MurmurHash64A with Redis's seed: part of the format.
static uint64_t hash_element(sk_slice element)
{
    const uint64_t factor = 0xc6a4a7935bd1e995;
    uint64_t hash = 0xadc83b19 ^ (element.size * factor);
    for (size_t at = 0; at < element.size; at += 8) {
        size_t size = element.size - at < 8 ? element.size - at : 8;
        uint64_t word = little_endian(element.data + at, size);
        if (size == 8) word = (word * factor ^ word * factor >> 47) * factor;
        hash = (hash ^ word) * factor;
    }
    hash = (hash ^ hash >> 47) * factor;
    return hash ^ hash >> 47;
}

// The value that an element gives to its register, *index.
static uint8_t rank_of(sk_slice element, size_t *index)
{
    uint64_t hash = hash_element(element);
    *index = (size_t)(hash % REGISTERS);
    return hash >> INDEX_BITS ? (uint8_t)(__builtin_ctzll(hash >> INDEX_BITS) + 1) : (uint8_t)RANK_MAX;
}

// ---- The two encodings ----

static bool is_dense(sk_slice bytes)
{
    return bytes.size && bytes.data[ENCODING_AT] == 0;
}

// Four registers share three bytes.
static uint8_t dense_get(const uint8_t *bytes, size_t index)
{
    return little_endian(bytes + HEADER_SIZE + index / 4 * 3, 3) >> index % 4 * 6 & 63;
}

static void dense_set(uint8_t *bytes, size_t index, uint8_t value)
{
    uint32_t flipped = (uint32_t)(dense_get(bytes, index) ^ value) << index % 4 * 6;
    for (size_t i = 0; i < 3; i++) bytes[HEADER_SIZE + index / 4 * 3 + i] ^= (uint8_t)(flipped >> 8 * i);
}

// True if the register was lower.
static bool raise_register(sketch *to, size_t index, uint8_t value)
{
    bool lower = to->registers[index] < value;
    to->registers[index] = lower ? value : to->registers[index];
    return lower;
}

// False: the runs do not cover exactly all registers.
static bool merge_sparse(sketch *to, sk_slice bytes)
{
    size_t index = 0;
    for (size_t at = HEADER_SIZE; at < bytes.size; at++) {
        uint8_t code = bytes.data[at], value = code & 0x80 ? (uint8_t)((code >> 2 & 31) + 1) : 0;
        size_t run = code & (value ? 3u : 63u);
        if (code >> 6 == 1) {
            if (++at == bytes.size) return false;
            run = run << 8 | bytes.data[at];
        }
        if (++run > REGISTERS - index) return false;
        for (size_t i = 0; value && i < run; i++) raise_register(to, index + i, value);
        index += run;
    }
    return index == REGISTERS;
}

static size_t run_at(const sketch *from, size_t index)
{
    const uint8_t *at = from->registers + index;
    size_t run = 1, most = *at && REGISTERS - index > 4 ? 4 : REGISTERS - index;
    while (run + 8 <= most && memcmp(at + run, &(uint64_t){0}, 8) == 0) run += 8;
    while (run < most && at[run] == *at) run++;
    return run;
}

// False: it needs the dense encoding.
static bool append_sparse(sk_buffer *out, const sketch *from)
{
    for (size_t index = 0; index < REGISTERS; index++) {
        size_t value = from->registers[index], more = run_at(from, index) - 1;
        if (more > 63) sk_buffer_append_byte(out, (uint8_t)(0x40 | more >> 8));
        sk_buffer_append_byte(out, (uint8_t)(value ? 0x80 | (value - 1) << 2 | more : more));
        if (value > SPARSE_VALUE_MAX || out->size > SPARSE_SIZE_MAX) return false;
        index += more;
    }
    return true;
}

static void encode(sk_buffer *out, const sketch *from)
{
    static const uint8_t header[HEADER_SIZE] = {'H', 'Y', 'L', 'L', 1};
    sk_buffer_clear(out);
    sk_buffer_reserve(out, DENSE_SIZE);
    sk_buffer_append(out, header, sizeof header);
    if (!from->dense && append_sparse(out, from)) return;
    memset(out->data + ENCODING_AT, 0, DENSE_SIZE - ENCODING_AT);
    out->size = DENSE_SIZE;
    for (size_t i = 0; i < REGISTERS; i++) dense_set(out->data, i, from->registers[i]);
}

// ---- Counting: Ertl, "New cardinality estimation algorithms for HyperLogLog sketches" (2017), algorithm 6 ----
// It needs only operations that IEEE 754 rounds exactly, so every processor gives the same count.

static double sigma(double x)
{
    double sum = x;
    for (double weight = 1, before = -1; sum != before; weight *= 2) {
        before = sum;
        x *= x;
        sum += x * weight;
    }
    return sum;
}

static double tau(double x)
{
    double sum = 1 - x;
    for (double weight = 0.5, before = -1; sum != before; weight /= 2) {
        before = sum;
        x = sqrt(x);
        sum -= (1 - x) * (1 - x) * weight;
    }
    return sum / 3;
}

static int64_t estimate(const sketch *of)
{
    const double m = REGISTERS;
    uint32_t histogram[64] = {0};
    for (size_t i = 0; i < REGISTERS; i++) histogram[of->registers[i]]++;
    if (histogram[0] == REGISTERS) return 0;
    double sum = m * tau(1 - histogram[RANK_MAX] / m);
    for (int rank = RANK_MAX - 1; rank > 0; rank--) sum = (sum + histogram[rank]) / 2;
    sum += m * sigma(histogram[0] / m);
    double count = sum > 0 ? M_LOG2E / 2 * m * m / sum : HUGE_VAL;
    return count < 0x1p63 ? llround(count) : INT64_MAX;
}

// ---- Commands ----

// An absent key has no bytes. False: replied.
static bool find(sk_command_call *call, size_t key, sk_value *out)
{
    enum sk_found found = sk_call_string(call, call->argv[key], out);
    sk_slice bytes = out->bytes;
    if (found != SK_FOUND) return found == SK_ABSENT;
    bool has_header = bytes.size >= HEADER_SIZE && memcmp(bytes.data, "HYLL", 4) == 0;
    if (has_header && (is_dense(bytes) ? bytes.size == DENSE_SIZE : bytes.data[ENCODING_AT] == 1)) return true;
    return sk_call_fail(call, "WRONGTYPE Key is not a valid HyperLogLog string value.");
}

static bool merge(sk_command_call *call, sketch *to, sk_slice bytes)
{
    if (!is_dense(bytes))
        return !bytes.size || merge_sparse(to, bytes) || sk_call_fail(call, "INVALIDOBJ Corrupted HLL object detected");
    to->dense = true;
    for (size_t i = 0; i < REGISTERS; i++) raise_register(to, i, dense_get(bytes.data, i));
    return true;
}

// All the command's keys; *first is the value of argv[1].
static bool merge_keys(sk_command_call *call, sketch *to, sk_value *first)
{
    sk_value value;
    if (!sk_collection_allows_bytes(call, (uint64_t)(call->argc - 1) * REGISTERS)) return false;
    if (!find(call, 1, first) || !merge(call, to, first->bytes)) return false;
    for (size_t key = 2; key < call->argc; key++) {
        if (!find(call, key, &value) || !merge(call, to, value.bytes)) return false;
    }
    return true;
}

// Puts the scratch buffer at argv[1].
static void store(sk_command_call *call, uint64_t deadline)
{
    sk_buffer *bytes = &call->keyspace->scratch;
    bytes->data[HEADER_SIZE - 1] |= STALE;
    sk_keyspace_put(call->keyspace, call->argv[1],
                    (sk_value){.bytes = sk_buffer_slice(bytes), .meta = deadline, .tag = SK_FORM_RAW});
}

// True if a register changed; the new string is in the scratch buffer then. Most additions to a large counter change
// nothing, and copy nothing.
static bool add_dense(sk_command_call *call, sk_slice old)
{
    sk_buffer *copy = &call->keyspace->scratch;
    sk_buffer_clear(copy);
    for (size_t i = 2, index; i < call->argc; i++) {
        uint8_t rank = rank_of(call->argv[i], &index);
        if (rank <= dense_get(copy->size ? copy->data : old.data, index)) continue;
        if (!copy->size) sk_buffer_append_slice(copy, old);
        dense_set(copy->data, index, rank);
    }
    return copy->size > 0;
}

void sk_run_pfadd(sk_command_call *call)
{
    sk_value old;
    if (!find(call, 1, &old)) return;
    bool changed = !old.bytes.size;
    if (is_dense(old.bytes)) {
        changed = add_dense(call, old.bytes);
    } else {
        sketch all = {0};
        sk_collection_charge(call, 0, REGISTERS);
        if (!merge(call, &all, old.bytes)) return;
        for (size_t i = 2, index; i < call->argc; i++) {
            uint8_t rank = rank_of(call->argv[i], &index);
            changed |= raise_register(&all, index, rank);
        }
        if (changed) encode(&call->keyspace->scratch, &all);
    }
    if (changed) store(call, old.meta);
    sk_reply_integer(&call->reply, changed);
}

void sk_run_pfcount(sk_command_call *call)
{
    sketch all = {0};
    sk_value first;
    if (merge_keys(call, &all, &first)) sk_reply_integer(&call->reply, estimate(&all));
}

void sk_run_pfmerge(sk_command_call *call)
{
    sketch all = {0};
    sk_value first;
    if (!merge_keys(call, &all, &first)) return;
    encode(&call->keyspace->scratch, &all);
    store(call, first.meta);
    sk_reply_simple(&call->reply, "OK");
}
