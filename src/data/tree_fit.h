// For trees that grow at their end, by few and large entries: the room that a leaf keeps for appends is wasted there.
#ifndef SK_DATA_TREE_FIT_H
#define SK_DATA_TREE_FIT_H

#include "data/tree.h"

void sk_tree_fit_last(sk_tree *tree); // gives back the spare room of the last two leaves, unless they are shared

#endif
