// Removing many entries that lie close together, as the head of a queue does.
#ifndef SK_DATA_TREE_SWEEP_H
#define SK_DATA_TREE_SWEEP_H

#include "data/tree.h"

// Sees an entry just before it goes. It must not use the tree.
typedef void sk_tree_leaving(void *context, sk_slice key, const sk_value *value);

// As sk_tree_remove of each key. Keys that follow each other in one leaf share one descent and one repair of that leaf.
// They must not be borrowed from the tree.
void sk_tree_sweep(sk_tree *tree, const sk_slice *keys, size_t count, sk_tree_leaving *leaving, void *context);

#endif
