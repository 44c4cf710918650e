#include "data/tree_spread.h"

#include "data/tree_node.h"

static inline void spread_leaf(const sk_leaf *leaf, sk_slice *values, size_t count)
{
    for (const uint16_t *slot = sk_leaf_slots(leaf), *end = slot + leaf->node.count; slot < end; slot++) {
        sk_entry entry;
        const uint8_t *cell = (const uint8_t *)leaf + *slot;
        if (sk_cell_is_plain(cell)) sk_plain_cell_get(cell, &entry.key, &entry.value.bytes);
        else sk_cell_get(cell, &entry.key, &entry.value);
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

// The value is kept as the lowest cell of a root leaf, with some room below it.
void sk_tree_put_growing(sk_tree *tree, const sk_tree_place *place, sk_slice key, sk_slice old, sk_slice bytes)
{
    enum { SPARE = 64 };
    sk_leaf *leaf = sk_leaf_of(tree->root);
    SK_ASSERT(place->found);
    if (place->depth > 1 || leaf->node.references > 1 || leaf->blobs || bytes.size <= old.size ||
        bytes.size > SK_VALUE_INLINE_MAX || sk_leaf_bytes(leaf) + SK_CELL_SIZE_MAX + SPARE > SK_LEAF_BYTES_MAX) {
        sk_tree_put_at(tree, place, key, (sk_value){.bytes = bytes});
        return;
    }
    tree->bytes += bytes.size - old.size;
    if (sk_leaf_lengthen(leaf, place->at[0], bytes)) return;
    sk_entry entry = {.key = key, .value.bytes = bytes};
    sk_leaf_cut(leaf, place->at[0]);
    leaf = sk_leaf_reserve(leaf, sk_leaf_bytes(leaf) + sk_cell_size(&entry) + SK_SLOT_SIZE + SPARE);
    tree->root = &sk_leaf_insert(leaf, place->at[0], &entry)->node;
}
