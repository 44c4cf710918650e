#include "data/tree_spread.h"

#include "data/tree_node.h"

static inline void spread_leaf(const sk_leaf *leaf, sk_slice *values, size_t count)
{
    for (const uint16_t *slot = sk_leaf_slots(leaf), *end = slot + leaf->node.count; slot < end; slot++) {
        sk_entry entry;
        sk_cell_get((const uint8_t *)leaf + *slot, &entry.key, &entry.value);
        SK_ASSERT(entry.key.size == 1 && entry.key.data[0] < count);
        values[entry.key.data[0]] = entry.value.bytes;
    }
}

static void spread(const sk_tree_node *node, sk_slice *values, size_t count) // NOLINT(misc-no-recursion): by levels
{
    if (!node->level) spread_leaf(sk_leaf_of(node), values, count);
    for (uint32_t i = 0; node->level && i < node->count; i++) spread(sk_inner_of(node)->child[i], values, count);
}

void sk_tree_spread(const sk_tree *tree, sk_slice *values, size_t count)
{
    if (tree->root && !tree->root->level) spread_leaf(sk_leaf_of(tree->root), values, count);
    else if (tree->root) spread(tree->root, values, count);
}
