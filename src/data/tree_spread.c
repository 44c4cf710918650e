#include "data/tree_spread.h"

#include "data/tree_node.h"

static void spread(const sk_tree_node *node, sk_slice *values, size_t count) // NOLINT(misc-no-recursion): by levels
{
    for (uint32_t i = 0; node->level && i < node->count; i++) spread(sk_inner_of(node)->child[i], values, count);
    for (uint32_t i = 0; !node->level && i < node->count; i++) {
        sk_entry entry;
        sk_cell_get(sk_leaf_cell(sk_leaf_of(node), i), &entry.key, &entry.value);
        SK_ASSERT(entry.key.size == 1 && entry.key.data[0] < count);
        values[entry.key.data[0]] = entry.value.bytes;
    }
}

void sk_tree_spread(const sk_tree *tree, sk_slice *values, size_t count)
{
    if (tree->root) spread(tree->root, values, count);
}
