// The names and numbers of a series' rows in the table of uplinks. series.c says what they mean.
#ifndef SK_SITE_UPLINKS_STATE_ROW_H
#define SK_SITE_UPLINKS_STATE_ROW_H

#include "redis/keyspace/data.h"
#include "site/series/state/chunks.h"
#include "wire/codec.h"

enum { SK_UPLINK_BY_KEY = 'k', SK_UPLINK_BY_NUMBER = 'r' };
enum { SK_UPLINK_NAME_START = 1 + SK_TIME_KEY_SIZE, SK_UPLINK_ROOM_SIZE = 384 };

// Varints, before the series' key. shortcut.c depends on their order.
#define SK_UPLINK_ROW_NUMBERS(X) \
    X(queued)                    \
    X(count)                     \
    X(version)                   \
    X(again.from)                \
    X(again.to)                  \
    X(spans[FRESH].from)         \
    X(spans[FRESH].to)           \
    X(touched.from)              \
    X(touched.to)                \
    X(touched_serial)

#define X(field) +SK_VARINT_SIZE_MAX // NOLINT(bugprone-macro-parentheses)
enum { SK_UPLINK_ROW_NUMBERS_SIZE_MAX = SK_UPLINK_ROW_NUMBERS(X) };
#undef X

// Room for a row or its name: in `small` if that will do, so that a sample allocates nothing.
static inline uint8_t *sk_uplink_room(sk_buffer *large, uint8_t small[static SK_UPLINK_ROOM_SIZE], size_t size)
{
    if (size <= SK_UPLINK_ROOM_SIZE) return small;
    sk_buffer_clear(large);
    return sk_buffer_reserve(large, size);
}

// Rows that stay when nothing waits save work, but each is a third of a young series. So they stay only in a small table.
static inline bool sk_uplink_rows_may_stay(const sk_keyspace *keyspace, uint64_t space_bytes)
{
    enum { STAYING_BYTES = 160 * 1024, STAYING_PART = 16 }; // decide outcomes
    uint64_t bytes = keyspace->metadata.tables[SK_TABLE_UPLINKS].bytes;
    return bytes <= STAYING_BYTES || bytes <= space_bytes / STAYING_PART;
}

// Writes the start of a row's name, and returns the position after it.
static inline uint8_t *sk_uplink_name_begin(uint8_t *at, uint8_t letter, uint64_t epoch)
{
    *at++ = letter;
    return at + sk_time_key(at, epoch).size;
}

#endif
