// What a protocol that orders by mining adds to its row. Such a protocol is also byzantine (byzantine.h): a block is a
// batch, its height is its position, and only final blocks are applied. A batch may name an origin more than once.
#ifndef SK_PROTOCOL_MINING_H
#define SK_PROTOCOL_MINING_H

#include "protocol/byzantine.h"
#include "protocol/protocol.h"

enum { SK_MINING_BLOCKS_SHOWN = 32 };

typedef struct sk_block_facts {
    uint64_t height;
    sk_digest hash;
    sk_node_id miner;
    uint32_t bundles;
    bool side; // not on the best chain
} sk_block_facts;

typedef struct sk_mining_facts {
    uint64_t tip, final; // heights
    sk_digest tip_hash, final_hash;
    bool mining;
    uint32_t power, power_reachable;
    size_t side_blocks, orphans, pool_bundles, pool_bytes;
    // Since this node started.
    uint64_t mined, reorganisations, deepest_reorganisation, refused;
    const char *refused_why; // what did not fit in the last refused block; NULL: there was none
    sk_node_id refused_from;
    sk_node_id disputed_by; // a member that has another final history, or says so
    uint64_t unchecked;     // a final height to which a later snapshot could not be traced back
    bool compare;           // its data came from a snapshot, and all members are there to compare it with
    sk_slice evidence[2];   // after a halt: the signed headers that make two different blocks final. Borrowed
    // The newest of the best chain, highest first; then side blocks.
    sk_block_facts blocks[SK_MINING_BLOCKS_SHOWN];
    size_t block_count;
} sk_mining_facts;

typedef struct sk_mining_ops {
    void (*facts)(const sk_replica *replica, sk_mining_facts *out);
    // Appends the batch at `position` of the best chain, final or not. False: the replica has none there.
    // The batches stay the same for as long as the replica's fingerprint does.
    bool (*batch)(const sk_replica *replica, uint64_t position, sk_buffer *out);
    sk_ns (*patience)(const sk_replica *replica); // how long a request may take to become final; never falls
} sk_mining_ops;

#endif
