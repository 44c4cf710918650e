// Writing a value from its items, uncompressed, in the oldest version of the format that can hold it.
#ifndef SK_RDB_WRITE_H
#define SK_RDB_WRITE_H

#include "rdb/format.h"
#include "rdb/item.h"

// Bytes that wait until it is known how many things they hold.
typedef struct sk_rdb_part {
    sk_buffer bytes;
    uint64_t count;
} sk_rdb_part;

typedef struct sk_rdb_writer {
    sk_rdb_sink sink; // takes the items, in the order of item.h; never refuses
    uint64_t items;
    bool for_7_0;    // streams go without the time when each consumer was last active, so that Redis 7.0 reads them
    bool for_valkey; // it has a type of its own for hashes with deadlines

    // private
    enum sk_rdb_kind kind; // of the last item
    sk_rdb_part body;      // elements, or the nodes of a stream
    int64_t earliest_ms;   // deadline of a field
    sk_rdb_part node, groups, pending, consumers, owned;
    sk_rdb_id first, base;
    uint64_t node_elements;
} sk_rdb_writer;

void sk_rdb_writer_init(sk_rdb_writer *writer);
// Replaces `out` by the value as DUMP gives it. Returns its version. There must have been an item.
uint32_t sk_rdb_writer_finish(sk_rdb_writer *writer, sk_buffer *out);
void sk_rdb_writer_deinit(sk_rdb_writer *writer);

void sk_rdb_write_string(sk_buffer *out, sk_slice bytes);
void sk_rdb_write_footer(sk_buffer *payload, uint32_t version);

#endif
