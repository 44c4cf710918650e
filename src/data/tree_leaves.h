// For those who remember something about each leaf of a tree. While a snapshot holds a leaf it is never written, so the
// same address means the same entries.
#ifndef SK_DATA_TREE_LEAVES_H
#define SK_DATA_TREE_LEAVES_H

#include "data/tree.h"

// The leaf that begins with the index-th entry, and its number of entries.
const sk_tree_node *sk_tree_leaf_at(const sk_tree *tree, uint64_t index, uint32_t *count);

#endif
