// Redis's serialization format (RDB), as in DUMP payloads and dump.rdb files. This folder knows nothing of key spaces.
//
// Whatever its encoding, a value is read and written as a sequence of items:
//
//     string        STRING
//     list          ELEMENT...             and likewise MEMBER, SCORED and FIELD for sets, sorted sets and hashes
//     stream        ENTRY... HEAD (GROUP (CONSUMER PENDING...)...)...
#ifndef SK_RDB_ITEM_H
#define SK_RDB_ITEM_H

#include "base/bytes.h"

enum sk_rdb_kind {
    SK_RDB_STRING,   // value
    SK_RDB_ELEMENT,  // value
    SK_RDB_MEMBER,   // name
    SK_RDB_SCORED,   // name, score
    SK_RDB_FIELD,    // name, value, time_ms (its deadline; 0: none)
    SK_RDB_ENTRY,    // id, fields
    SK_RDB_HEAD,     // id (the last that was added), deleted_max, count (entries ever added)
    SK_RDB_GROUP,    // group, id (the last that was delivered), count (entries read; UINT64_MAX: unknown)
    SK_RDB_CONSUMER, // group, name, time_ms (last seen), active_ms (-1: never)
    SK_RDB_PENDING,  // group, name (of the consumer), id, time_ms (of the delivery), count (of deliveries)
};

typedef struct sk_rdb_id {
    uint64_t ms, sequence;
} sk_rdb_id;

// What a kind does not use is zero. Times are wall time.
typedef struct sk_rdb_item {
    enum sk_rdb_kind kind;
    sk_slice group, name, value;
    double score;
    int64_t time_ms, active_ms;
    sk_rdb_id id, deleted_max;
    uint64_t count;
    const sk_slice *fields; // names and values in turn
    size_t field_count;
} sk_rdb_item;

// Takes items, each borrowed for the call. Embed it as the first member. False refuses the item and ends the value.
typedef struct sk_rdb_sink sk_rdb_sink;
struct sk_rdb_sink {
    bool (*take)(sk_rdb_sink *sink, const sk_rdb_item *item);
};

enum { SK_RDB_FIELD_OVERHEAD = 16 };

// What an item counts towards a bound in bytes.
static inline uint64_t sk_rdb_item_size(const sk_rdb_item *item)
{
    uint64_t size = (uint64_t)item->group.size + item->name.size + item->value.size;
    for (size_t i = 0; i < item->field_count; i++) size += item->fields[i].size + SK_RDB_FIELD_OVERHEAD;
    return size;
}

#endif
