#include "base/json_read.h"

#include <endian.h>

#include "base/text.h"

// ---- Checking. Each function takes what it is named after off `rest`, or returns false ----

static inline void skip_space(sk_slice *rest)
{
    const uint64_t spaces = 1ull << ' ' | 1 << '\t' | 1 << '\r' | 1 << '\n';
    while (rest->size && rest->data[0] <= ' ' && (spaces >> rest->data[0] & 1)) *rest = sk_text_after(*rest, 1);
}

static bool take_digits(sk_slice *rest)
{
    size_t count = 0;
    while (count < rest->size && rest->data[count] >= '0' && rest->data[count] <= '9') count++;
    *rest = sk_text_after(*rest, count);
    return count > 0;
}

static bool take_number(sk_slice *rest)
{
    sk_text_take(rest, "-");
    if (!sk_text_take(rest, "0") && !take_digits(rest)) return false;
    if (sk_text_take(rest, ".") && !take_digits(rest)) return false;
    if (!sk_text_take_one_of(rest, "eE")) return true;
    sk_text_take_one_of(rest, "+-");
    return take_digits(rest);
}

static bool take_code_unit(sk_slice *rest, uint32_t *unit)
{
    *unit = 0;
    if (!sk_text_take(rest, "\\u")) return false;
    for (int i = 0; i < 4; i++) {
        uint32_t digit = rest->size ? rest->data[0] : 0U;
        if (!sk_text_take_one_of(rest, "0123456789abcdefABCDEF")) return false;
        *unit = *unit << 4 | (digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10);
    }
    return true;
}

// One character of a string, escaped or not.
static bool take_character(sk_slice *rest, uint32_t *point)
{
    static const char escapes[] = "\"\\/bfnrt", meanings[] = "\"\\/\b\f\n\r\t";
    if (!rest->size || rest->data[0] < ' ' || rest->data[0] == '"') return false;
    if (rest->data[0] != '\\') {
        size_t size = sk_text_read_character(*rest, point);
        *rest = sk_text_after(*rest, size);
        return size > 0;
    }
    const char *escape = rest->size > 1 ? memchr(escapes, rest->data[1], sizeof escapes - 1) : NULL;
    if (escape) {
        *point = (uint8_t)meanings[escape - escapes];
        *rest = sk_text_after(*rest, 2);
        return true;
    }
    sk_slice after = *rest;
    if (!take_code_unit(&after, point)) return false;
    *rest = after;
    uint32_t low;
    if (*point >> 10 == 0xD800 >> 10 && take_code_unit(&after, &low) && low >> 10 == 0xDC00 >> 10) {
        *point = 0x10000 + ((*point & 0x3FF) << 10 | (low & 0x3FF));
        *rest = after;
    } else if (*point >> 11 == 0xD800 >> 11) {
        *point = 0xFFFD;
    }
    return true;
}

static bool is_plain(uint8_t byte)
{
    return byte >= ' ' && byte < 0x80 && byte != '"' && byte != '\\';
}

// How many plain bytes it begins with. Eight at a time: a borrow can mark a byte wrongly only behind one that is marked.
static inline size_t count_plain(sk_slice text)
{
    const uint64_t ones = 0x0101010101010101u;
    size_t count = 0;
    for (uint64_t word; text.size - count >= sizeof word; count += sizeof word) {
        memcpy(&word, text.data + count, sizeof word);
        word = le64toh(word);
        uint64_t marks = word | (word - ones * ' ') | ((word ^ ones * '"') - ones) | ((word ^ ones * '\\') - ones);
        if (marks & ones << 7) return count + (size_t)__builtin_ctzll(marks & ones << 7) / 8;
    }
    while (count < text.size && is_plain(text.data[count])) count++;
    return count;
}

static bool take_string(sk_slice *rest)
{
    if (!sk_text_take(rest, "\"")) return false;
    *rest = sk_text_after(*rest, count_plain(*rest));
    if (sk_text_take(rest, "\"")) return true;
    for (uint32_t point; take_character(rest, &point);) continue;
    return sk_text_take(rest, "\"");
}

static bool take_value(sk_slice *rest, unsigned depth)
{
    bool is_object = sk_text_take(rest, "{");
    if (!is_object && !sk_text_take(rest, "[")) {
        if (rest->size && rest->data[0] == '"') return take_string(rest);
        return sk_text_take(rest, "true") || sk_text_take(rest, "false") || sk_text_take(rest, "null") ||
               take_number(rest);
    }
    const char *end = is_object ? "}" : "]";
    if (depth == SK_JSON_DEPTH_MAX) return false;
    skip_space(rest);
    if (sk_text_take(rest, end)) return true;
    do {
        skip_space(rest);
        if (is_object && !take_string(rest)) return false;
        skip_space(rest);
        if (is_object && !sk_text_take(rest, ":")) return false;
        skip_space(rest);
        if (!take_value(rest, depth + 1)) return false;
        skip_space(rest);
    } while (sk_text_take(rest, ","));
    return sk_text_take(rest, end);
}

bool sk_json_read(sk_slice text, sk_slice *value)
{
    *value = (sk_slice){0};
    sk_text_take(&text, "\xEF\xBB\xBF");
    skip_space(&text);
    sk_slice whole = text;
    if (!take_value(&text, 0)) return false;
    whole.size -= text.size;
    skip_space(&text);
    if (!text.size) *value = whole;
    return !text.size;
}

// ---- Finding one's way in what has been checked ----

enum sk_json_type sk_json_type_of(sk_slice value)
{
    if (!value.size) return SK_JSON_NONE;
    switch (value.data[0]) {
    case 'n': return SK_JSON_NULL;
    case 'f': return SK_JSON_FALSE;
    case 't': return SK_JSON_TRUE;
    case '"': return SK_JSON_STRING;
    case '[': return SK_JSON_ARRAY;
    case '{': return SK_JSON_OBJECT;
    default: return SK_JSON_NUMBER;
    }
}

// Takes a value and the white space around it.
static sk_slice pass_value(sk_slice *rest)
{
    static const bool matters[256] = {['"'] = true, ['\\'] = true, ['{'] = true, ['['] = true,
                                      ['}'] = true, [']'] = true,  [','] = true, [':'] = true};
    skip_space(rest);
    size_t size = 0, depth = 0;
    for (bool quoted = false; size < rest->size; size++) {
        uint8_t byte = rest->data[size];
        if (!matters[byte] && byte > ' ') continue;
        if (byte == '"') quoted = !quoted;
        else if (quoted) size += byte == '\\' && size + 1 < rest->size;
        else if (byte == '{' || byte == '[') depth++;
        else if (!depth && (byte <= ' ' || byte == ',' || byte == ':' || byte == '}' || byte == ']')) break;
        else if (byte == '}' || byte == ']') depth--;
    }
    sk_slice value = sk_slice_make(rest->data, size);
    *rest = sk_text_after(*rest, size);
    skip_space(rest);
    return value;
}

bool sk_json_next(sk_slice *rest, sk_slice *name, sk_slice *value)
{
    if (!sk_text_take_one_of(rest, "{[,")) return false;
    sk_slice first = pass_value(rest);
    bool named = sk_text_take(rest, ":");
    if (name) *name = named ? first : (sk_slice){0};
    *value = named ? pass_value(rest) : first;
    return value->size > 0;
}

static bool spells(sk_slice string, sk_slice text)
{
    sk_text_take(&string, "\"");
    for (uint32_t point, wanted; take_character(&string, &point);) {
        size_t size = text.size ? sk_text_read_character(text, &wanted) : 0;
        if (!size || point != wanted) return false;
        text = sk_text_after(text, size);
    }
    return !text.size;
}

sk_slice sk_json_member(sk_slice object, sk_slice name)
{
    sk_slice found = {0};
    if (sk_json_type_of(object) != SK_JSON_OBJECT) return found;
    for (sk_slice its_name, value; sk_json_next(&object, &its_name, &value);) {
        if (spells(its_name, name)) found = value;
    }
    return found;
}

void sk_json_append_unquoted(sk_buffer *out, sk_slice value)
{
    if (!sk_text_take(&value, "\"")) sk_buffer_append_slice(out, value);
    else
        for (uint32_t point; take_character(&value, &point);) sk_text_append_character(out, point);
}
