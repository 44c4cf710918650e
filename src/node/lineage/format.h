// What a node stores of its lineage, and what it says of it in a hello. The fields are written in the order given.
#ifndef SK_NODE_LINEAGE_FORMAT_H
#define SK_NODE_LINEAGE_FORMAT_H

#include "node/catalogue/past.h"
#include "node/members/runs.h"

// The lineage is stored in the log, as the STATE record of a space that does not exist.
#define SK_LINEAGE_SPACE (UINT32_MAX - 1)

typedef struct sk_lineage_record {
    sk_mark mark;     // `is_copy`, `runs` and `sightings` belong to this mark
    bool is_copy;     // the next start draws another mark
    bool is_replaced; // this directory has been replaced for good
    sk_runs runs;
    sk_sightings sightings;
    sk_successor successor;
    sk_fork_point unordered; // the last write to a leaderless space, as a term and position of the default space
    uint64_t loss_boot;      // the start that lost a snapshot, until the backups are disowned; else 0
    uint64_t damage_boot;    // the last start that lost any writes for good; 0: none
} sk_lineage_record;

typedef struct sk_lineage_hello {
    bool acts; // the node is not retired
    bool knows_successor;
    sk_runs runs;
    sk_sightings sightings;
    sk_replaced replaced;
    sk_ancestry ancestry;
    bool is_ahead; // see sk_lineage_is_retired_ahead
} sk_lineage_hello;

void sk_lineage_record_write(const sk_lineage_record *record, sk_buffer *out);
void sk_lineage_hello_write(const sk_lineage_hello *hello, sk_buffer *out);
// Both leave `out` zeroed if the bytes are malformed or empty. Bytes that follow are left to later releases.
void sk_lineage_record_read(sk_slice bytes, sk_lineage_record *out);
void sk_lineage_hello_read(sk_slice bytes, sk_lineage_hello *out);

#endif
