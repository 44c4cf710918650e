#include "base/words.h"

static const char digits[] = "0123456789abcdef";

bool sk_text_next(sk_slice *text, char separator, sk_slice *part)
{
    if (!text->size) return false;
    const uint8_t *end = memchr(text->data, separator, text->size);
    *part = sk_slice_make(text->data, end ? (size_t)(end - text->data) : text->size);
    *text = sk_text_after(*text, part->size + (end != NULL));
    return true;
}

bool sk_text_next_word(sk_slice *text, sk_slice *word)
{
    while (sk_text_next(text, ' ', word)) {
        if (word->size) return true;
    }
    return false;
}

bool sk_text_is_among(sk_slice word, const char *words)
{
    for (sk_slice rest = sk_slice_text(words), one; sk_text_next_word(&rest, &one);) {
        if (sk_slice_equal(one, word)) return true;
    }
    return false;
}

bool sk_text_is_name(sk_slice text, const char *others)
{
    for (size_t i = 0; i < text.size; i++) {
        uint8_t byte = text.data[i], lower = byte | 0x20;
        if (!(lower >= 'a' && lower <= 'z') && !(byte >= '0' && byte <= '9') && !(byte && strchr(others, byte)))
            return false;
    }
    return text.size > 0;
}

void sk_text_append_hex(sk_buffer *out, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size; i++) sk_buffer_append(out, (char[]){digits[bytes[i] >> 4], digits[bytes[i] & 15]}, 2);
}

bool sk_text_read_hex(sk_slice text, uint8_t *out, size_t size)
{
    if (text.size != 2 * size) return false;
    for (size_t i = 0; i < size; i++) {
        const char *high = memchr(digits, text.data[2 * i], 16), *low = memchr(digits, text.data[2 * i + 1], 16);
        if (!high || !low) return false;
        out[i] = (uint8_t)((high - digits) << 4 | (low - digits));
    }
    return true;
}

void sk_text_append_quoted(sk_buffer *out, sk_slice text)
{
    static const char special[] = "\\\"\n\r\t\a\b", letters[] = "\\\"nrtab";
    sk_buffer_append_byte(out, '"');
    for (size_t i = 0; i < text.size; i++) {
        const char *found = memchr(special, text.data[i], sizeof special - 1);
        if (found) {
            sk_buffer_append(out, (char[]){'\\', letters[found - special]}, 2);
        } else if (text.data[i] < ' ' || text.data[i] > '~') {
            sk_buffer_append_text(out, "\\x");
            sk_text_append_hex(out, &text.data[i], 1);
        } else {
            sk_buffer_append_byte(out, text.data[i]);
        }
    }
    sk_buffer_append_byte(out, '"');
}
