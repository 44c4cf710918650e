// Cuts the elements of a series into runs (stub.h) while an image is restored, so that they are never all in memory.
// The newest stay elements, since the next write needs them.
#ifndef SK_REDIS_KEYSPACE_SPILL_H
#define SK_REDIS_KEYSPACE_SPILL_H

#include "redis/keyspace/stub.h"

typedef struct sk_spill sk_spill;

// Its owner sets `keep`, and zeroes the rest.
struct sk_spill {
    // Stores a run of the series `key`, and returns its id. The owner sees to it that it is durable before its stub.
    sk_run_id (*keep)(sk_spill *spill, sk_slice key, sk_slice run);
    sk_buffer run, newest;   // elements that the tree has not got yet, both encoded as runs
    sk_extent extent;        // of the first
    uint64_t newest_samples; // of the second
    uint64_t end;            // the time behind the last sample
};

// A series that is being built.
typedef struct sk_spilled_series {
    sk_slice key;
    const sk_paging *paging;
    sk_branch *branch;
    sk_tree_builder *builder; // of its first tree
    sk_flash *flash;
} sk_spilled_series;

// In place of sk_tree_builder_add, for a valid element. False: it does not lie behind the one before.
bool sk_spill_add(sk_spill *spill, const sk_spilled_series *series, sk_slice key, const sk_value *value, bool is_last);
// Before the caller adds a stub to the tree itself. False as above.
bool sk_spill_skip(sk_spill *spill, const sk_spilled_series *series, const sk_extent *extent, bool is_last);
void sk_spill_deinit(sk_spill *spill);

#endif
