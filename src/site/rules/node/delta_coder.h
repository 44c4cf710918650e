// Writes structs that are much alike, such as one rule's inputs, in about a tenth of their size. Each is written as the
// words in which it differs from the one before. They may have addresses, so the bytes must not leave the process.
#ifndef SK_SITE_RULES_NODE_DELTA_CODER_H
#define SK_SITE_RULES_NODE_DELTA_CODER_H

#include "wire/codec.h"

enum {
    SK_DELTA_CODER_ROW_WORDS = 32,
    SK_DELTA_CODER_ROWS = 4,
    SK_DELTA_CODER_SIZE_MAX = 8 * SK_DELTA_CODER_ROW_WORDS * SK_DELTA_CODER_ROWS
};

// The last struct that was written or read. Zero it before the first. All must have the same size.
typedef struct sk_delta_coder {
    uint64_t words[SK_DELTA_CODER_ROWS][SK_DELTA_CODER_ROW_WORDS];
    uint32_t changed[SK_DELTA_CODER_ROWS]; // a bit for each word
} sk_delta_coder;

void sk_delta_coder_write(sk_delta_coder *last, const void *record, size_t size, sk_buffer *out);
void sk_delta_coder_read(sk_delta_coder *last, sk_reader *reader, void *out, size_t size);

#endif
