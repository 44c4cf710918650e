// Small trees whose keys are single bytes, such as the parts of a series. They are read whole, and one value grows.
#ifndef SK_DATA_TREE_SPREAD_H
#define SK_DATA_TREE_SPREAD_H

#include "data/tree.h"

// Sets values[key] to the bytes of each entry, borrowed. All keys are below `count`.
void sk_tree_spread(const sk_tree *tree, sk_slice *values, size_t count);

// As sk_tree_put_at, for a value `old` that mostly grows, and is written far more often than its neighbours. Neither `key` nor
// `bytes` may be borrowed from the tree.
void sk_tree_put_growing(sk_tree *tree, const sk_tree_place *place, sk_slice key, sk_slice old, sk_slice bytes);

#endif
