// Searches for keys that come again and again, but not in runs, such as the series of a site's sensors. Their long
// common starts make a whole search dear.
//
// The root keeps a *memo*: by a hash of each key, the guess (tree_near.h) that found it last. Since any guess gives the
// right result, writes need not know of the memo. It is made at the first such search, and takes at most 128 KiB.
#ifndef SK_DATA_TREE_MEMO_H
#define SK_DATA_TREE_MEMO_H

#include "data/tree_near.h"

// As sk_tree_get. Sets `guess` for a write that follows.
bool sk_tree_recall(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, sk_value *out);

#endif
