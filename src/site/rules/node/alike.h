// Writes structs that are much alike, such as one rule's inputs, in about a tenth of their size. Each is written as the
// words in which it differs from the one before. They may have addresses, so the bytes must not leave the process.
#ifndef SK_SITE_RULES_NODE_ALIKE_H
#define SK_SITE_RULES_NODE_ALIKE_H

#include "wire/codec.h"

enum { SK_ALIKE_ROW_WORDS = 32, SK_ALIKE_ROWS = 4, SK_ALIKE_SIZE_MAX = 8 * SK_ALIKE_ROW_WORDS * SK_ALIKE_ROWS };

// The last struct that was written or read. Zero it before the first. All must have the same size.
typedef struct sk_alike {
    uint64_t words[SK_ALIKE_ROWS][SK_ALIKE_ROW_WORDS];
    uint32_t changed[SK_ALIKE_ROWS]; // a bit for each word
} sk_alike;

void sk_alike_write(sk_alike *last, const void *record, size_t size, sk_buffer *out);
void sk_alike_read(sk_alike *last, sk_reader *reader, void *out, size_t size);

#endif
