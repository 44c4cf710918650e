#include "site/series/format/pattern.h"

#include <ctype.h>

#include "base/text.h"

enum sk_pattern_kind sk_pattern_read(sk_slice *pattern)
{
    if (pattern->size >= 2 && pattern->data[0] == '(' && pattern->data[pattern->size - 1] == ')')
        *pattern = sk_slice_make(pattern->data + 1, pattern->size - 2);
    enum sk_pattern_kind kind = SK_PATTERN_LITERALS;
    for (size_t i = 0; i < pattern->size; i++) {
        uint8_t byte = pattern->data[i], next = i + 1 < pattern->size ? pattern->data[i + 1] : 0;
        if (byte == '\\' ? !ispunct(next) : strchr("()[]{}*+?^$", byte) != NULL) return SK_PATTERN_UNSUPPORTED;
        if (byte == '.') kind = SK_PATTERN_WILD;
        i += byte == '\\' || (byte == '.' && (next == '*' || next == '+'));
    }
    return kind;
}

bool sk_pattern_take(sk_slice *rest, sk_slice *alternative)
{
    size_t size = 0;
    while (size < rest->size && rest->data[size] != '|') size += rest->data[size] == '\\' ? 2 : 1;
    *alternative = sk_slice_make(rest->data, size);
    bool more = size < rest->size;
    *rest = sk_text_after(*rest, size + more);
    return more;
}

static sk_slice after_character(sk_slice text)
{
    uint32_t point;
    size_t size = sk_text_read_character(text, &point);
    return sk_text_after(text, size ? size : 1);
}

// On a mismatch only the last repetition takes one more character: an earlier one could gain nothing by it.
static bool matches(sk_slice pattern, sk_slice value, size_t *work)
{
    sk_slice retry_pattern = {0}, retry_value = {0};
    for (; pattern.size || value.size; ++*work) {
        bool dot = pattern.size && pattern.data[0] == '.', escaped = pattern.size && pattern.data[0] == '\\';
        uint8_t repeat = dot && pattern.size > 1 && strchr("*+", pattern.data[1]) ? pattern.data[1] : 0;
        if (dot && (value.size || repeat == '*')) {
            if (repeat != '*') value = after_character(value);
            pattern = sk_text_after(pattern, repeat ? 2 : 1);
            if (repeat) retry_pattern = pattern, retry_value = value;
        } else if (!dot && pattern.size && value.size && pattern.data[escaped] == value.data[0]) {
            pattern = sk_text_after(pattern, escaped ? 2 : 1);
            value = sk_text_after(value, 1);
        } else if (retry_value.size) {
            pattern = retry_pattern;
            value = retry_value = after_character(retry_value);
        } else {
            return false;
        }
    }
    return true;
}

bool sk_pattern_matches(sk_slice pattern, sk_slice value, size_t *work)
{
    for (bool more = true; more;) {
        sk_slice alternative;
        more = sk_pattern_take(&pattern, &alternative);
        if (matches(alternative, value, work)) return true;
    }
    return false;
}
