// Strings as arrays of bits. Bit 0 is the most significant bit of the first byte.
#include "data/draft.h"
#include "redis/arguments.h"
#include "resp/number.h"
#include "redis/table.h"

// ---- Fields of 1 to 64 bits ----

// Bits beyond the end are zero.
static uint64_t get_bits(sk_slice bytes, uint64_t at, unsigned width)
{
    uint64_t bits = 0;
    for (; width; width--, at++) bits = bits << 1 | (at / 8 < bytes.size && (bytes.data[at / 8] & 0x80 >> at % 8));
    return bits;
}

static void set_bits(uint8_t *bytes, uint64_t at, unsigned width, uint64_t bits)
{
    for (; width--; at++) {
        unsigned mask = 0x80u >> at % 8;
        bytes[at / 8] = (uint8_t)(bits >> width & 1 ? bytes[at / 8] | mask : bytes[at / 8] & ~mask);
    }
}

// With a width, "#n" is the n-th field of that width.
static bool parse_offset(sk_command_call *call, size_t index, unsigned width, uint64_t *out)
{
    sk_slice text = call->argv[index];
    int64_t number;
    if (width && text.size && text.data[0] == '#') text = sk_slice_make(text.data + 1, text.size - 1);
    else width = 1;
    if (!sk_number_parse(text, &number) || number < 0 || number > UINT32_MAX / width)
        return sk_call_fail(call, "ERR bit offset is not an integer or out of range");
    *out = (uint64_t)number * width;
    return true;
}

// Opens a copy of the string with at least so many bits. False: too long; replied.
static bool begin_edit(sk_command_call *call, sk_slice old, uint64_t bits, sk_draft *copy)
{
    size_t size = (size_t)((bits + 7) / 8), more = size > old.size ? size - old.size : 0;
    if (!sk_call_may_grow(call, old.size, more, more)) return false;
    sk_collection_charge(call, 0, old.size);
    sk_draft_open(copy, old, size);
    copy->value.tag = SK_FORM_RAW;
    return true;
}

static void end_edit(sk_command_call *call, const sk_value *old, sk_draft *copy)
{
    copy->value.meta = old->meta;
    if (old->tag != copy->value.tag || !sk_slice_equal(old->bytes, copy->value.bytes))
        sk_keyspace_put(call->keyspace, call->argv[1], copy->value);
    sk_draft_close(copy);
}

void sk_run_getbit(sk_command_call *call)
{
    uint64_t at;
    sk_value value;
    if (!parse_offset(call, 2, 0, &at) || sk_call_string(call, call->argv[1], &value) == SK_WRONG) return;
    sk_reply_integer(&call->reply, (int64_t)get_bits(value.bytes, at, 1));
}

void sk_run_setbit(sk_command_call *call)
{
    uint64_t at;
    sk_value old;
    if (!parse_offset(call, 2, 0, &at)) return;
    if (!sk_call_is(call, 3, "0") && !sk_call_is(call, 3, "1")) {
        sk_reply_error(&call->reply, "ERR bit is not an integer or out of range");
        return;
    }
    if (sk_call_string(call, call->argv[1], &old) == SK_WRONG) return;
    sk_draft copy;
    if (!begin_edit(call, old.bytes, at + 1, &copy)) return;
    sk_reply_integer(&call->reply, (int64_t)get_bits(old.bytes, at, 1));
    set_bits(copy.data, at, 1, sk_call_is(call, 3, "1"));
    end_edit(call, &old, &copy);
}

// ---- BITFIELD ----

typedef struct field_step {
    enum { STEP_OVERFLOW, STEP_GET, STEP_SET, STEP_ADD } kind;
    enum { OVERFLOW_WRAP, OVERFLOW_SATURATE, OVERFLOW_FAIL } overflow; // stays from step to step
    bool is_signed;
    unsigned width;
    uint64_t offset;
    int64_t operand;
} field_step;

static bool parse_type(sk_command_call *call, size_t index, field_step *step)
{
    sk_slice text = call->argv[index];
    int64_t width;
    bool lettered = text.size && (text.data[0] == 'i' || text.data[0] == 'u');
    step->is_signed = lettered && text.data[0] == 'i';
    if (!lettered || !sk_number_parse(sk_slice_make(text.data + 1, text.size - 1), &width) || width < 1 ||
        width > 63 + step->is_signed)
        return sk_call_fail(call, "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not "
                                  "supported but i64 is.");
    step->width = (unsigned)width;
    return true;
}

// Moves *next behind the step.
static bool parse_step(sk_command_call *call, size_t *next, field_step *step)
{
    size_t at = *next;
    if (sk_call_option(call, at, "overflow", 1)) {
        if (sk_call_is(call, at + 1, "wrap")) step->overflow = OVERFLOW_WRAP;
        else if (sk_call_is(call, at + 1, "sat")) step->overflow = OVERFLOW_SATURATE;
        else if (sk_call_is(call, at + 1, "fail")) step->overflow = OVERFLOW_FAIL;
        else return sk_call_fail(call, "ERR Invalid OVERFLOW type specified");
        step->kind = STEP_OVERFLOW;
        *next += 2;
        return true;
    }
    if (sk_call_option(call, at, "get", 2)) step->kind = STEP_GET;
    else if (sk_call_option(call, at, "set", 3)) step->kind = STEP_SET;
    else if (sk_call_option(call, at, "incrby", 3)) step->kind = STEP_ADD;
    else return sk_call_fail(call, SK_ERR_SYNTAX);
    *next += step->kind == STEP_GET ? 3 : 4;
    return parse_type(call, at + 1, step) && parse_offset(call, at + 2, step->width, &step->offset) &&
           (step->kind == STEP_GET || sk_call_integer(call, at + 3, &step->operand));
}

static int64_t get_field(sk_slice bytes, const field_step *step)
{
    uint64_t sign = (uint64_t)step->is_signed << (step->width - 1);
    return (int64_t)((get_bits(bytes, step->offset, step->width) ^ sign) - sign);
}

static void change_field(sk_reply *reply, sk_draft *copy, const field_step *step)
{
    int64_t max = (int64_t)(((uint64_t)1 << (step->width - step->is_signed)) - 1), min = step->is_signed ? -max - 1 : 0;
    int64_t old = get_field(copy->value.bytes, step), result;
    bool sets = step->kind == STEP_SET;
    if (__builtin_add_overflow(sets ? 0 : old, step->operand, &result) || result < min || result > max) {
        if (step->overflow == OVERFLOW_FAIL) {
            sk_reply_null(reply);
            return;
        }
        // Redis takes a negative value for an unsigned field as a very large one.
        if (step->overflow == OVERFLOW_SATURATE) result = step->operand > 0 || (sets && !step->is_signed) ? max : min;
    }
    set_bits(copy->data, step->offset, step->width, (uint64_t)result);
    sk_reply_integer(reply, sets ? old : get_field(copy->value.bytes, step));
}

// Also BITFIELD_RO. The steps are parsed twice: nothing may change before all of them are known to be good.
void sk_run_bitfield(sk_command_call *call)
{
    field_step step = {0};
    uint64_t written_end = 0;
    size_t replies = 0;
    sk_value old;
    for (size_t at = 2; at < call->argc;) {
        if (!parse_step(call, &at, &step)) return;
        replies += step.kind != STEP_OVERFLOW;
        if (step.kind >= STEP_SET && step.offset + step.width > written_end) written_end = step.offset + step.width;
    }
    if (written_end && (call->command->flags & SK_COMMAND_READ)) {
        sk_reply_error(&call->reply, "ERR BITFIELD_RO only supports the GET subcommand");
        return;
    }
    if (sk_call_string(call, call->argv[1], &old) == SK_WRONG) return;
    sk_draft copy;
    if (written_end && !begin_edit(call, old.bytes, written_end, &copy)) return;
    sk_reply_array(&call->reply, replies);
    step.overflow = OVERFLOW_WRAP;
    for (size_t at = 2; at < call->argc && parse_step(call, &at, &step);) {
        if (step.kind >= STEP_SET) change_field(&call->reply, &copy, &step);
        if (step.kind == STEP_GET)
            sk_reply_integer(&call->reply, get_field(written_end ? copy.value.bytes : old.bytes, &step));
    }
    if (written_end) end_edit(call, &old, &copy);
}

// ---- Counting and searching ----

typedef struct bit_range {
    int64_t first, last; // as given: negative counts from the end
    bool in_bits;
    uint64_t from, end; // resolved, in bits
} bit_range;

static bool parse_unit(sk_command_call *call, size_t index, bit_range *range)
{
    range->in_bits = sk_call_is(call, index, "bit");
    return index >= call->argc || range->in_bits || sk_call_is(call, index, "byte") ||
           sk_call_fail(call, SK_ERR_SYNTAX);
}

static bool resolve(sk_command_call *call, sk_slice bytes, bit_range *range)
{
    int64_t unit = range->in_bits ? 1 : 8, size = (int64_t)bytes.size * 8 / unit;
    int64_t first = range->first + (range->first < 0 ? size : 0), last = range->last + (range->last < 0 ? size : 0);
    if (first < 0) first = 0;
    if (last < 0) last = 0;
    if (last >= size) last = size - 1;
    if (first > last) return true;
    range->from = (uint64_t)(first * unit);
    range->end = (uint64_t)((last + 1) * unit);
    return sk_collection_allows_bytes(call, (range->end - range->from) / 8);
}

// The next 64 bits, in any order, if they begin at a byte and are all in the range.
static bool get_word(sk_slice bytes, uint64_t at, uint64_t end, uint64_t *word)
{
    if (at % 8 || end - at < 64) return false;
    memcpy(word, bytes.data + at / 8, sizeof *word);
    return true;
}

static bool parse_count_range(sk_command_call *call, sk_slice bytes, bit_range *range)
{
    if (call->argc > 5 || (call->argc == 3 && call->context->level < SK_LEVEL_3))
        return sk_call_fail(call, SK_ERR_SYNTAX);
    if (call->argc > 2 && !sk_call_integer(call, 2, &range->first)) return false;
    if (call->argc > 3 && !sk_call_integer(call, 3, &range->last)) return false;
    if (range->first < 0 && range->first > range->last) return true;
    return parse_unit(call, 4, range) && resolve(call, bytes, range);
}

void sk_run_bitcount(sk_command_call *call)
{
    bit_range range = {.last = -1};
    sk_value value;
    int64_t count = 0;
    enum sk_found found = sk_call_string(call, call->argv[1], &value);
    if (found == SK_WRONG || (found == SK_FOUND && !parse_count_range(call, value.bytes, &range))) return;
    for (uint64_t at = range.from, word; at < range.end;) {
        if (get_word(value.bytes, at, range.end, &word)) at += 64;
        else word = get_bits(value.bytes, at++, 1);
        count += __builtin_popcountll(word);
    }
    sk_reply_integer(&call->reply, count);
}

static bool parse_search_range(sk_command_call *call, sk_slice bytes, bit_range *range)
{
    if (call->argc > 6) return sk_call_fail(call, SK_ERR_SYNTAX);
    return (call->argc < 4 || sk_call_integer(call, 3, &range->first)) && parse_unit(call, 5, range) &&
           (call->argc < 5 || sk_call_integer(call, 4, &range->last)) && resolve(call, bytes, range);
}

void sk_run_bitpos(sk_command_call *call)
{
    bit_range range = {.last = -1};
    sk_value value;
    int64_t bit;
    if (!sk_call_integer(call, 2, &bit)) return;
    if (bit != 0 && bit != 1) {
        sk_reply_error(&call->reply, "ERR The bit argument must be 1 or 0.");
        return;
    }
    enum sk_found found = sk_call_string(call, call->argv[1], &value);
    if (found == SK_ABSENT) sk_reply_integer(&call->reply, -bit);
    if (found != SK_FOUND || !parse_search_range(call, value.bytes, &range)) return;
    uint64_t at = range.from, word;
    while (at < range.end && get_bits(value.bytes, at, 1) != (uint64_t)bit)
        at += get_word(value.bytes, at, range.end, &word) && word == (bit ? 0 : UINT64_MAX) ? 64 : 1;
    bool zeros_follow = !bit && range.end && call->argc < 5; // a range without an end goes on beyond the string
    sk_reply_integer(&call->reply, at < range.end || zeros_follow ? (int64_t)at : -1);
}

// ---- BITOP ----

enum bitmap_operation { AND, OR, XOR, NOT, OPERATIONS };

static void combine(enum bitmap_operation operation, uint8_t *restrict to, const uint8_t *restrict from, size_t size)
{
    for (size_t i = 0; operation == AND && i < size; i++) to[i] &= from[i];
    for (size_t i = 0; operation == OR && i < size; i++) to[i] |= from[i];
    for (size_t i = 0; operation >= XOR && i < size; i++) to[i] ^= from[i];
}

static bool measure_sources(sk_command_call *call, size_t *shortest, size_t *longest)
{
    uint64_t total = 0;
    for (size_t i = 3; i < call->argc; i++) {
        sk_value value;
        if (sk_call_string(call, call->argv[i], &value) == SK_WRONG) return false;
        if (value.bytes.size < *shortest) *shortest = value.bytes.size;
        if (value.bytes.size > *longest) *longest = value.bytes.size;
        total += value.bytes.size;
    }
    return sk_collection_allows_bytes(call, total);
}

void sk_run_bitop(sk_command_call *call)
{
    static const char *const names[OPERATIONS] = {"and", "or", "xor", "not"};
    enum bitmap_operation operation = AND;
    size_t shortest = SIZE_MAX, longest = 0;
    while (operation < OPERATIONS && !sk_call_is(call, 1, names[operation])) operation++;
    if (operation == OPERATIONS || (operation == NOT && call->argc > 4)) {
        sk_reply_error(&call->reply,
                       operation == NOT ? "ERR BITOP NOT must be called with a single source key." : SK_ERR_SYNTAX);
        return;
    }
    if (!measure_sources(call, &shortest, &longest)) return;
    if (longest) {
        sk_draft result;
        sk_value value;
        if (!begin_edit(call, (sk_slice){0}, (uint64_t)longest * 8, &result)) return;
        if (operation == AND || operation == NOT) memset(result.data, 0xff, shortest);
        for (size_t i = 3; i < call->argc; i++) {
            if (sk_call_string(call, call->argv[i], &value))
                combine(operation, result.data, value.bytes.data, value.bytes.size);
        }
        sk_keyspace_put(call->keyspace, call->argv[2], result.value);
        sk_draft_close(&result);
    } else {
        sk_keyspace_remove(call->keyspace, call->argv[2]);
    }
    sk_reply_integer(&call->reply, (int64_t)longest);
}
