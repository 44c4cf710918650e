// Reads a whole tree whose keys are single bytes, such as the parts of a series, with less work than a cursor.
#ifndef SK_DATA_TREE_SPREAD_H
#define SK_DATA_TREE_SPREAD_H

#include "data/tree.h"

// Sets values[key] to the bytes of each entry, borrowed. All keys are below `count`.
void sk_tree_spread(const sk_tree *tree, sk_slice *values, size_t count);

#endif
