// Any rule over any values. The first byte: even, the rest up to the first NUL is the text, what lies between NULs
// behind it are values; odd, each byte of it is a word of Lua, so that more of the texts can be run.
//
// Beyond not crashing: it ends within its steps and its memory; twice the same gives the same; a failure is one line;
// an answer is only appended.
#include <stdlib.h>

#include "base/assert.h"
#include "redis/conflict/rule.h"
#include "test/support/fuzz.h"

enum { VALUES_MAX = 16, STEPS_HARD_MAX = 8 * 1000 * 1000, NEAR_A_LIMIT = 200 * 1000 };

static const char *const words[] = {
    "return ",
    "s",
    "s[1]",
    "s[2]",
    "#",
    "local ",
    "a",
    "b",
    "t",
    "=",
    "==",
    "~=",
    "<",
    ">",
    "+",
    "-",
    "*",
    "/",
    "//",
    "%",
    "..",
    "...",
    ",",
    ";",
    "(",
    ")",
    "{",
    "}",
    "[",
    "]",
    ":",
    ".",
    "0",
    "1",
    "2",
    "100",
    "7.5",
    "1e308",
    "'x'",
    "','",
    "''",
    "true",
    "false",
    "nil",
    "not ",
    "and ",
    "or ",
    " do ",
    " end ",
    "while ",
    "repeat ",
    " until ",
    "for ",
    " in ",
    "if ",
    " then ",
    " else ",
    " elseif ",
    "function ",
    "break ",
    "goto a ",
    "::a:: ",
    "&",
    "|",
    "<<",
    ">>",
    "~",
    "1 << 40",
    "ipairs(s)",
    "pairs(t)",
    "tostring(",
    "tonumber(",
    "type(",
    "error(",
    "assert(",
    "string.rep('x', 1000)",
    ":rep(",
    ":sub(",
    ":byte(",
    ":find(",
    ":split(",
    ":upper()",
    ":reverse()",
    "table.concat(s)",
    "table.concat(t, ",
    "table.insert(t, ",
    "table.remove(t",
    "table.sort(t",
    "table.unpack(t",
    "math.max(",
    "math.floor(",
    "math.huge",
    "math.mininteger",
    "for i = 1, 1 << 40 do ",
    "while true do ",
    "local function f(...) ",
    "f(",
    "return f(..., ...)",
    "t[#t + 1] = ",
    "local t = {}",
    "i",
    "\n",
    "function(a, b) return ",
    "a = a .. a ",
    "t = {t, t} ",
    "for k, v in pairs(s) do ",
    "for _, v in ipairs(s) do ",
    "v",
    "k",
    " local a = ",
};

static void write_words(sk_slice bytes, sk_buffer *text)
{
    for (size_t i = 0; i < bytes.size; i++)
        sk_buffer_append_text(text, words[bytes.data[i] % (sizeof words / sizeof *words)]);
}

static int compare(const void *a, const void *b)
{
    return sk_slice_compare(*(const sk_slice *)a, *(const sk_slice *)b);
}

static size_t take_values(sk_slice rest, sk_slice *values)
{
    size_t count = 0;
    values[count++] = sk_slice_text("1");
    values[count++] = sk_slice_text("2");
    while (rest.size && count < VALUES_MAX) {
        const uint8_t *end = memchr(rest.data, 0, rest.size);
        size_t size = end ? (size_t)(end - rest.data) : rest.size;
        values[count++] = sk_slice_make(rest.data, size);
        size += end != NULL;
        rest = sk_slice_make(rest.data + size, rest.size - size);
    }
    qsort(values, count, sizeof *values, compare);
    return count;
}

static bool run_once(sk_slice text, const sk_slice *values, size_t count, uint64_t *steps, sk_buffer *out)
{
    sk_buffer_append_text(out, "before");
    *steps = 0;
    bool good = sk_rule_run(text, values, count, steps, out);
    SK_ASSERT(*steps > 0 && *steps < STEPS_HARD_MAX);
    SK_ASSERT(out->size >= 6 && memcmp(out->data, "before", 6) == 0 && out->size - 6 <= SK_RULE_MEMORY_MAX);
    if (good) return good;
    SK_ASSERT(out->size > 6 && out->size < 300);
    for (size_t i = 6; i < out->size; i++) SK_ASSERT(out->data[i] >= ' ');
    return good;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    sk_slice rest = sk_slice_make(data + 1, size - 1);
    const uint8_t *end = rest.size ? memchr(rest.data, 0, rest.size) : NULL;
    sk_slice text = sk_slice_make(rest.data, end ? (size_t)(end - rest.data) : rest.size);
    size_t used = text.size + (end != NULL);
    sk_slice values[VALUES_MAX];
    size_t count = take_values(sk_slice_make(rest.data + used, rest.size - used), values);
    sk_buffer made = {0}, first = {0}, second = {0};
    if (data[0] % 2) {
        write_words(text, &made);
        text = sk_buffer_slice(&made);
    }
    if (text.size > SK_RULE_SIZE_MAX) text.size = SK_RULE_SIZE_MAX;
    uint64_t steps, again;
    bool good = run_once(text, values, count, &steps, &first);
    bool good_again = run_once(text, values, count, &again, &second);
    // Lua's hash seeds differ, and with them a few bytes here and there: they may decide who meets a limit, nothing
    // else.
    if (good != good_again) SK_ASSERT(steps > NEAR_A_LIMIT || again > NEAR_A_LIMIT);
    else if (good || steps < NEAR_A_LIMIT) SK_ASSERT(sk_slice_equal(sk_buffer_slice(&first), sk_buffer_slice(&second)));
    sk_buffer_deinit(&made);
    sk_buffer_deinit(&first);
    sk_buffer_deinit(&second);
    return 0;
}
