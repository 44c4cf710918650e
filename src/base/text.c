#include "base/text.h"

#include "base/assert.h"
#include "base/error.h"

static bool is_surrogate(uint32_t point)
{
    return point >= 0xd800 && point <= 0xdfff;
}

size_t sk_text_read_character(sk_slice text, uint32_t *point)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000}; // by size: a longer form than needed is not valid
    if (!text.size) return 0;
    *point = text.data[0];
    if (*point < 0x80) return 1;
    size_t size = *point >= 0xf8 ? 0 : *point >= 0xf0 ? 4 : *point >= 0xe0 ? 3 : *point >= 0xc0 ? 2 : 0;
    if (!size || size > text.size) return 0;
    *point &= 0x7fU >> size;
    for (size_t i = 1; i < size; i++) {
        if ((text.data[i] & 0xc0) != 0x80) return 0;
        *point = *point << 6 | (text.data[i] & 0x3fU);
    }
    return *point < least[size] || *point > 0x10ffff || is_surrogate(*point) ? 0 : size;
}

bool sk_text_is_utf8(sk_slice text)
{
    for (size_t size; (size = sk_text_read_character(text, &(uint32_t){0}));) text = sk_text_after(text, size);
    return !text.size;
}

void sk_text_append_character(sk_buffer *out, uint32_t point)
{
    static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
    SK_ASSERT(point <= 0x10ffff);
    unsigned more = point < 0x80 ? 0 : point < 0x800 ? 1 : point < 0x10000 ? 2 : 3;
    sk_buffer_append_byte(out, (uint8_t)(lead[more] | point >> 6 * more));
    while (more--) sk_buffer_append_byte(out, (uint8_t)(0x80 | (point >> 6 * more & 0x3f)));
}

// Which byte of a UTF-16 unit is the high one, or -1. Without a mark, a file is known by its first character being ASCII.
static int high_byte(sk_slice text)
{
    if (text.size < 2) return -1;
    if (text.data[0] == 0xff && text.data[1] == 0xfe) return 1;
    if (text.data[0] == 0xfe && text.data[1] == 0xff) return 0;
    if (text.size < 4 || text.size % 2) return -1;
    for (int high = 0; high < 2; high++) {
        if (!text.data[high] && !text.data[high + 2] && text.data[1 - high] && text.data[3 - high]) return high;
    }
    return -1;
}

static bool from_utf16(sk_slice text, int high, sk_buffer *out)
{
    uint32_t first = 0; // of a surrogate pair
    for (size_t i = 0; i + 1 < text.size; i += 2) {
        uint32_t unit = (uint32_t)text.data[i + (size_t)high] << 8 | text.data[i + 1 - (size_t)high];
        if ((first != 0) != (unit >= 0xdc00 && unit <= 0xdfff)) return false;
        if (first) unit = 0x10000 + ((first - 0xd800) << 10 | (unit - 0xdc00));
        first = is_surrogate(unit) ? unit : 0;
        if (!unit) return false;
        if (!first) sk_text_append_character(out, unit);
    }
    return !first && text.size % 2 == 0;
}

const char *sk_text_decode(sk_buffer *text)
{
    int high = high_byte(sk_buffer_slice(text));
    if (high >= 0) {
        sk_buffer plain = {0};
        bool good = from_utf16(sk_buffer_slice(text), high, &plain);
        sk_buffer_deinit(good ? text : &plain);
        if (!good) return "is UTF-32 or damaged UTF-16: save it as UTF-8";
        *text = plain;
    }
    if (!text->size) return NULL;
    if (memchr(text->data, 0, text->size)) return "is not text: it holds a zero byte";

    const sk_slice mark = sk_slice_text("\xef\xbb\xbf");
    bool has_lf = memchr(text->data, '\n', text->size) != NULL;
    size_t size = 0, returns = 0; // CRs that were copied last
    for (size_t i = 0; i < text->size;) {
        // Files that were joined with cat have a mark at the start of later lines too.
        if ((!size || text->data[size - 1] == '\n') && sk_text_begins(sk_buffer_part(text, i, text->size - i), mark)) {
            i += mark.size;
            continue;
        }
        uint8_t byte = text->data[i++];
        if (byte == '\r' && !has_lf) byte = '\n';
        if (byte == '\n') size -= returns;
        returns = byte == '\r' ? returns + 1 : 0;
        text->data[size++] = byte;
    }
    text->size = size;
    return NULL;
}

size_t sk_text_blank_size(sk_slice text)
{
    uint32_t point;
    size_t size = sk_text_read_character(text, &point);
    if (!size) return 0;
    bool ascii = point == ' ' || (point >= '\t' && point <= '\r');
    bool wide =
        point == 0xa0 || (point >= 0x2000 && point <= 0x200b) || point == 0x202f || point == 0x2060 || point == 0x3000;
    return ascii || wide || point == 0xfeff ? size : 0;
}

sk_slice sk_text_trim(sk_slice text)
{
    for (size_t size; (size = sk_text_blank_size(text));) text = sk_text_after(text, size);
    for (size_t size = 1; size <= 3 && size <= text.size; size++) {
        if (sk_text_blank_size(sk_text_after(text, text.size - size)) != size) continue;
        text.size -= size;
        size = 0;
    }
    return text;
}

bool sk_text_next_line(sk_slice *text, sk_slice *line, size_t *number)
{
    if (!sk_text_next(text, '\n', line)) return false;
    *line = sk_text_trim(*line);
    ++*number;
    return true;
}

static bool separates(uint8_t byte)
{
    return byte == ' ' || byte == '\t';
}

static void skip_separators(sk_slice *text)
{
    while (text->size && separates(text->data[0])) *text = sk_text_after(*text, 1);
}

bool sk_text_next_field(sk_slice *text, sk_slice *field)
{
    skip_separators(text);
    *field = sk_slice_make(text->data, 0);
    while (field->size < text->size && !separates(text->data[field->size])) field->size++;
    *text = sk_text_after(*text, field->size);
    skip_separators(text);
    return field->size != 0;
}

sk_slice sk_text_unquote(sk_slice text)
{
    static const char pairs[][2][4] = {
        {"\"", "\""}, {"'", "'"}, {"\u201c", "\u201d"}, {"\u2018", "\u2019"}, {"\u201e", "\u201c"}};
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        sk_slice open = sk_slice_text(pairs[i][0]), close = sk_slice_text(pairs[i][1]);
        if (text.size < open.size + close.size || !sk_text_begins(text, open)) continue;
        if (sk_slice_equal(sk_text_after(text, text.size - close.size), close))
            return sk_slice_make(text.data + open.size, text.size - open.size - close.size);
    }
    return text;
}

void sk_text_append_pasted(sk_buffer *out, sk_slice text)
{
    for (text = sk_text_unquote(sk_text_trim(text)); text.size;) {
        size_t blank = sk_text_blank_size(text);
        if (!blank) sk_buffer_append_byte(out, text.data[0]);
        text = sk_text_after(text, blank ? blank : 1);
    }
}

bool sk_text_read_pasted_hex(sk_slice text, uint8_t *out, size_t size)
{
    sk_buffer digits = {0};
    sk_text_append_pasted(&digits, text);
    for (size_t i = 0; i < digits.size; i++) digits.data[i] |= digits.data[i] >= 'A' ? 0x20 : 0;
    bool good = sk_text_read_hex(sk_buffer_slice(&digits), out, size);
    sk_buffer_deinit(&digits);
    return good;
}

// Takes one byte's worth off `text`, which is not empty, inside `quote` or (0) outside.
static uint8_t take_byte(sk_slice *text, uint8_t quote)
{
    static const char letters[] = "nrtab", meanings[] = "\n\r\t\a\b";
    const uint8_t *at = text->data;
    uint8_t byte = at[0];
    size_t size = 1;
    if (byte == '\\' && text->size > 1 && (quote == '"' || (quote && at[1] == quote))) {
        const char *letter = memchr(letters, at[1], sizeof letters - 1);
        byte = letter ? (uint8_t)meanings[letter - letters] : at[1];
        size = 2;
        if (at[1] == 'x' && text->size > 3 && at[2] >= '0' && at[3] >= '0' &&
            sk_text_read_hex(sk_slice_make((uint8_t[]){at[2] | 0x20, at[3] | 0x20}, 2), &byte, 1))
            size = 4;
    }
    *text = sk_text_after(*text, size);
    return byte;
}

int sk_text_next_argument(sk_slice *text, sk_buffer *word)
{
    sk_buffer_clear(word);
    skip_separators(text);
    if (!text->size) return 0;
    uint8_t quote = 0;
    while (text->size && (quote || !separates(text->data[0]))) {
        uint8_t byte = text->data[0];
        if (quote && byte == quote) {
            *text = sk_text_after(*text, 1);
            return !text->size || separates(text->data[0]) ? 1 : SK_EINVAL;
        }
        if (!quote && (byte == '"' || byte == '\'')) {
            quote = byte;
            *text = sk_text_after(*text, 1);
        } else {
            sk_buffer_append_byte(word, take_byte(text, quote));
        }
    }
    return quote ? SK_EINVAL : 1;
}
