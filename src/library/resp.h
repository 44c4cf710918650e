// RESP for the library. Unlike src/resp, it survives a lack of memory, and a reply is one allocation of its own.
#ifndef SK_LIBRARY_RESP_H
#define SK_LIBRARY_RESP_H

#include "skein/skein.h"

enum { SK_LIBRARY_BYTES_MAX = 1 << 29, SK_LIBRARY_DEPTH_MAX = 128, SK_DECIMAL_MAX = 24 };

typedef struct sk_bytes {
    char *data;
    size_t size, capacity;
} sk_bytes;

typedef struct sk_words {
    size_t count;
    const char *const *list;
    const size_t *sizes; // NULL: each ends with a NUL
} sk_words;

#define SK_WORDS(...) \
    ((sk_words){sizeof((const char *[]){__VA_ARGS__}) / sizeof(char *), (const char *[]){__VA_ARGS__}, NULL})

// How far a reply has been read. It begins as zeroes.
typedef struct sk_reading {
    size_t size;     // of the values that are whole
    size_t searched; // for the end of the line after them
    size_t values, announced;
} sk_reading;

bool sk_bytes_reserve(sk_bytes *bytes, size_t more); // false: out of memory, or beyond SK_LIBRARY_BYTES_MAX
void sk_bytes_deinit(sk_bytes *bytes);
size_t sk_words_size(const sk_words *words, size_t index);
const char *sk_decimal(uint64_t number, char room[SK_DECIMAL_MAX]); // somewhere in `room`, with a NUL
bool sk_decimal_read(const char *text, size_t size, int64_t *out);

// Replaces `out` by one request of both lists. False as for sk_bytes_reserve.
bool sk_words_encode(sk_bytes *out, const sk_words *first, const sk_words *second);
// Goes on in `input`, which only grows between calls. 1: a reply of `size` bytes is whole; 0: not yet; -1: not RESP.
int sk_reading_advance(sk_reading *reading, const char *input, size_t size);
// That reply, for skein_reply_free. NULL: out of memory, or nested too deeply.
skein_reply *sk_reading_take(const sk_reading *reading, const char *input);
// The value of a name in a map. What is missing is a nil reply.
const skein_reply *sk_library_field(const skein_reply *map, const char *name);

#endif
