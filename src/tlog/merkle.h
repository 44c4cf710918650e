// The Merkle tree of RFC 9162, section 2.1: SHA-256, with 0x00 before a leaf and 0x01 before two children. The left child
// of a tree holds the largest power of two below its size, so appending never changes a *complete* subtree:
//
//     level 2        *
//     level 1      *   *    *            a tree of 7: its root joins (2, 0), (1, 2) and (0, 6)
//     level 0     0 1 2 3  4 5  6
//
// Whoever keeps the complete subtrees can make a root or a proof for any earlier size from O(log n) of them.
#ifndef SK_TLOG_MERKLE_H
#define SK_TLOG_MERKLE_H

#include "crypto/sha256.h"

enum { SK_MERKLE_LEVELS = 64, SK_MERKLE_PATH_MAX = SK_MERKLE_LEVELS + 1 };

typedef struct sk_merkle_hash {
    uint8_t bytes[SK_SHA256_SIZE];
} sk_merkle_hash;

typedef struct sk_merkle_head {
    uint64_t size;
    sk_merkle_hash root;
} sk_merkle_head;

// A proof, from the leaves upwards.
typedef struct sk_merkle_path {
    size_t count;
    sk_merkle_hash hashes[SK_MERKLE_PATH_MAX];
} sk_merkle_path;

sk_merkle_hash sk_merkle_leaf(sk_slice entry);
sk_merkle_hash sk_merkle_join(const sk_merkle_hash *left, const sk_merkle_hash *right);

static inline bool sk_merkle_equal(const sk_merkle_hash *a, const sk_merkle_hash *b)
{
    return !memcmp(a, b, sizeof *a);
}

// ---- Proving. Sizes must be within the tree ----

typedef struct sk_merkle_tree {
    const void *owner;
    sk_merkle_hash (*subtree)(const void *owner, unsigned level, uint64_t index); // a complete one
} sk_merkle_tree;

sk_merkle_hash sk_merkle_root(sk_merkle_tree tree, uint64_t size);
void sk_merkle_prove_inclusion(sk_merkle_tree tree, uint64_t index, uint64_t size, sk_merkle_path *out);
void sk_merkle_prove_consistency(sk_merkle_tree tree, uint64_t old_size, uint64_t size, sk_merkle_path *out); // old > 0

// ---- Verifying. NULL, or static text that says what does not fit ----

const char *sk_merkle_check_inclusion(const sk_merkle_hash *leaf, uint64_t index, const sk_merkle_path *path,
                                      const sk_merkle_head *head);
const char *sk_merkle_check_consistency(const sk_merkle_head *old, const sk_merkle_path *path,
                                        const sk_merkle_head *head);

// ---- The root of leaves that are seen once, in order. Zeroed is empty ----

typedef struct sk_merkle_edge {
    uint64_t size;
    sk_merkle_hash last[SK_MERKLE_LEVELS]; // the latest complete subtree of each level
} sk_merkle_edge;

void sk_merkle_edge_add(sk_merkle_edge *edge, sk_merkle_hash leaf);
sk_merkle_hash sk_merkle_edge_root(const sk_merkle_edge *edge);

#endif
