// Reading values in any of Redis's encodings. The bytes are not trusted: no memory is taken for a count that they
// claim, and a small input cannot cause more work than the bounds allow. Duplicate members are left for the sink to
// find.
#ifndef SK_RDB_READ_H
#define SK_RDB_READ_H

#include "rdb/format.h"
#include "rdb/item.h"
#include "wire/codec.h"

enum sk_rdb_result {
    SK_RDB_OK,
    SK_RDB_BAD_FOOTER, // a wrong checksum, or an unknown version
    SK_RDB_MALFORMED,  // or refused by the sink
    SK_RDB_UNSUPPORTED,
    SK_RDB_TOO_LARGE,
};
const char *sk_rdb_result_text(enum sk_rdb_result result);

// Set the first four and leave the rest zero.
typedef struct sk_rdb_reader {
    sk_rdb_sink *sink;             // NULL: only check
    uint64_t items_max, bytes_max; // 0: no bound. The second holds for `bytes` and for `inflated`
    bool before_15;                // refuse version 15, as programs below level 3 do
    uint64_t items, bytes, inflated;
    uint32_t version;
    sk_reader in;              // bad after any failure
    enum sk_rdb_result result; // of the first failure, unless that was a short read
} sk_rdb_reader;

// What DUMP gave. After a failure the sink may have taken a part of the value.
enum sk_rdb_result sk_rdb_read_payload(sk_rdb_reader *reader, sk_slice payload);

// ---- The parts of that. After a failure they read zeros ----

enum sk_rdb_result sk_rdb_open_payload(sk_rdb_reader *reader, sk_slice payload); // checks the footer, sets `in`
void sk_rdb_fail(sk_rdb_reader *reader, enum sk_rdb_result result);
enum sk_rdb_result sk_rdb_result_of(const sk_rdb_reader *reader);
static inline bool sk_rdb_require(sk_rdb_reader *reader, bool condition)
{
    if (!condition) sk_rdb_fail(reader, SK_RDB_MALFORMED);
    return !reader->in.bad;
}
bool sk_rdb_charge(sk_rdb_reader *reader, uint64_t items, uint64_t bytes);
void sk_rdb_give(sk_rdb_reader *reader, const sk_rdb_item *item);

uint64_t sk_rdb_read_length(sk_rdb_reader *reader);
sk_slice sk_rdb_read_string(sk_rdb_reader *reader, sk_buffer *room); // borrowed from the input or from `room`
void sk_rdb_skip(sk_rdb_reader *reader, int strings, int lengths);   // in this order
void sk_rdb_read_value(sk_rdb_reader *reader, uint8_t type);
void sk_rdb_read_stream(sk_rdb_reader *reader, uint8_t type);
void sk_rdb_read_template(sk_rdb_reader *reader, uint8_t type);

#endif
