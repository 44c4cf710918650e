// Small helpers for text in slices.
#ifndef SK_BASE_WORDS_H
#define SK_BASE_WORDS_H

#include "base/bytes.h"

// Without its first `count` bytes, which it must have.
static inline sk_slice sk_text_after(sk_slice text, size_t count)
{
    return count ? sk_slice_make(text.data + count, text.size - count) : text;
}

static inline bool sk_text_begins(sk_slice text, sk_slice prefix)
{
    return text.size >= prefix.size && (!prefix.size || !memcmp(text.data, prefix.data, prefix.size));
}

// Something must stand before the suffix.
static inline bool sk_text_has_suffix(sk_slice text, const char *suffix)
{
    size_t size = strlen(suffix);
    return text.size > size && !memcmp(text.data + text.size - size, suffix, size);
}

// These take `start`, or one of `bytes`, off `text` if it begins so.
static inline bool sk_text_take(sk_slice *text, const char *start)
{
    if (!sk_text_begins(*text, sk_slice_text(start))) return false;
    *text = sk_text_after(*text, strlen(start));
    return true;
}

static inline bool sk_text_take_one_of(sk_slice *text, const char *bytes)
{
    if (!text->size || !text->data[0] || !strchr(bytes, text->data[0])) return false;
    *text = sk_text_after(*text, 1);
    return true;
}

// Takes the part up to the next separator off `text`; it may be empty. False: the text is used up.
bool sk_text_next(sk_slice *text, char separator, sk_slice *part);
// The same for words between blanks, which are never empty.
bool sk_text_next_word(sk_slice *text, sk_slice *word);
bool sk_text_is_among(sk_slice word, const char *words); // which have blanks between them
bool sk_text_is_name(sk_slice text, const char *others); // not empty, and only ASCII letters, digits and `others`

void sk_text_append_hex(sk_buffer *out, const uint8_t *bytes, size_t size);
bool sk_text_read_hex(sk_slice text, uint8_t *out, size_t size); // exactly 2 * size digits in lower case
// In double quotes, with backslash escapes for all but printable ASCII.
void sk_text_append_quoted(sk_buffer *out, sk_slice text);

#endif
