// Redis's compact encodings: several elements in one string. Read forwards only, so back links are skipped unchecked.
#ifndef SK_RDB_COMPACT_H
#define SK_RDB_COMPACT_H

#include "wire/codec.h"

enum sk_compact_form { SK_LISTPACK, SK_ZIPLIST, SK_ZIPMAP, SK_INTSET };

// After anything malformed `in.bad` is set, and elements are empty. There are more while sk_reader_left(&in).
typedef struct sk_compact {
    sk_reader in;
    enum sk_compact_form form;
    uint32_t width;    // of an intset's numbers
    uint64_t declared; // elements, by the header; UINT64_MAX: it does not say
    uint64_t taken;
} sk_compact;

enum { SK_COMPACT_TEXT_SIZE = 21 };

sk_compact sk_compact_open(enum sk_compact_form form, sk_slice bytes);
sk_slice sk_compact_text(sk_compact *list, char room[SK_COMPACT_TEXT_SIZE]); // a number is printed into `room`
int64_t sk_compact_number(sk_compact *list);                                 // text is malformed here
bool sk_compact_done(const sk_compact *list);                                // all was read, and all was well

// Integers of one to eight bytes: signed and little-endian; unsigned and big-endian.
int64_t sk_rdb_read_signed(sk_reader *in, size_t size);
uint64_t sk_rdb_read_big(sk_reader *in, size_t size);

// Append one element of a listpack.
void sk_listpack_add_text(sk_buffer *out, sk_slice text);
void sk_listpack_add_number(sk_buffer *out, uint64_t bits);

#endif
