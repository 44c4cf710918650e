// The numbers of the RDB format, and its checksum.
#ifndef SK_RDB_FORMAT_H
#define SK_RDB_FORMAT_H

#include "base/bytes.h"

enum sk_rdb_version {
    SK_RDB_REDIS_5 = 9,
    SK_RDB_REDIS_7_0 = 10,
    SK_RDB_REDIS_7_2 = 11,
    SK_RDB_REDIS_7_4 = 12,
    SK_RDB_REDIS_8_8 = 14,
    SK_RDB_REDIS_8_10 = 15,
    SK_RDB_VALKEY_9 = 80,
};

static inline bool sk_rdb_version_known(uint32_t version)
{
    return version <= SK_RDB_REDIS_8_10 || version == SK_RDB_VALKEY_9;
}

// The byte that begins a value, or another record of a file.
enum sk_rdb_code {
    SK_RDB_TYPE_STRING = 0,
    SK_RDB_TYPE_LIST = 1,
    SK_RDB_TYPE_SET = 2,
    SK_RDB_TYPE_ZSET_TEXT = 3,
    SK_RDB_TYPE_HASH = 4,
    SK_RDB_TYPE_ZSET = 5,
    SK_RDB_TYPE_MODULE = 7,
    SK_RDB_TYPE_HASH_ZIPMAP = 9,
    SK_RDB_TYPE_LIST_ZIPLIST = 10,
    SK_RDB_TYPE_SET_INTSET = 11,
    SK_RDB_TYPE_ZSET_ZIPLIST = 12,
    SK_RDB_TYPE_HASH_ZIPLIST = 13,
    SK_RDB_TYPE_LIST_ZIPLISTS = 14,
    SK_RDB_TYPE_STREAM_1 = 15,
    SK_RDB_TYPE_HASH_LISTPACK = 16,
    SK_RDB_TYPE_ZSET_LISTPACK = 17,
    SK_RDB_TYPE_LIST_LISTPACKS = 18,
    SK_RDB_TYPE_STREAM_2 = 19, // adds the counters behind a group's lag
    SK_RDB_TYPE_SET_LISTPACK = 20,
    SK_RDB_TYPE_STREAM_3 = 21, // adds when a consumer was last active
    SK_RDB_TYPE_HASH_TIMED_VALKEY = 22,
    SK_RDB_TYPE_HASH_TIMED = 24,
    SK_RDB_TYPE_HASH_TIMED_LISTPACK = 25,
    SK_RDB_TYPE_STREAM_4 = 26, // adds idempotent producers
    SK_RDB_TYPE_STREAM_5 = 27, // adds pending entries without a consumer
    SK_RDB_TYPE_ARRAY = 28,
    SK_RDB_TYPE_TEMPLATE_LISTPACK = 29, // hashes whose names stand apart from their values (read_template.c)
    SK_RDB_TYPE_TEMPLATE_LISTPACK_SHARED = 30,
    SK_RDB_TYPE_TEMPLATE = 31,
    SK_RDB_TYPE_TEMPLATE_SHARED = 32,
    SK_RDB_TEMPLATE = 242,
    SK_RDB_SLOT_INFO = 244,
    SK_RDB_FUNCTION = 245,
    SK_RDB_MODULE_AUX = 247,
    SK_RDB_IDLE = 248,
    SK_RDB_FREQUENCY = 249,
    SK_RDB_AUX = 250,
    SK_RDB_RESIZE = 251,
    SK_RDB_DEADLINE_MS = 252,
    SK_RDB_DEADLINE_S = 253,
    SK_RDB_SELECT = 254,
    SK_RDB_END = 255,
};

enum {
    SK_RDB_HEADER_SIZE = 9,  // of a file: "REDIS0011" or "VALKEY080"
    SK_RDB_FOOTER_SIZE = 10, // of a payload: version in two bytes, checksum in eight
    SK_RDB_ID_SIZE = 16,
};

// CRC-64 with Jones's polynomial, reflected. Continues from `crc` (0 to start).
uint64_t sk_rdb_checksum(uint64_t crc, sk_slice bytes);

#endif
