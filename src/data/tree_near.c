#include "data/tree_near.h"

#include "data/tree_node.h"

enum { STEPS_MAX = 2 }; // entries of a leaf that are tried beside the guessed one

static uint32_t child_near(const sk_inner *inner, sk_slice key, sk_tree_guess *guess)
{
    if (inner->node.level >= SK_TREE_GUESSED) return sk_inner_find(inner, key);
    uint32_t at = guess->at[inner->node.level], count = inner->node.count;
    if (at < count && (at == 0 || sk_key_order(sk_separator_slice(&inner->separator[at]), key) <= 0) &&
        (at + 1 == count || sk_key_order(sk_separator_slice(&inner->separator[at + 1]), key) > 0))
        return at;
    at = sk_inner_find(inner, key);
    guess->at[inner->node.level] = (uint16_t)at;
    return at;
}

// As sk_leaf_find.
static bool entry_near(const sk_leaf *leaf, sk_slice key, uint32_t at, uint32_t *index)
{
    uint32_t low = 0, high = leaf->node.count; // the index is within these, inclusively
    if (at >= high) at = high - 1;
    for (int step = 0; low < high; step++) {
        if (step > STEPS_MAX) return sk_leaf_find(leaf, key, index);
        int order = sk_key_order(sk_cell_key(sk_leaf_cell(leaf, at)), key);
        if (order == 0) {
            *index = at;
            return true;
        }
        if (order < 0) low = ++at;
        else high = at--;
    }
    *index = low;
    return false;
}

static bool find_near(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, sk_tree_place *place)
{
    place->depth = 0;
    for (sk_tree_node *node = tree->root; node;) {
        SK_ASSERT(place->depth < SK_TREE_DEPTH_MAX);
        uint32_t *at = &place->at[place->depth];
        place->node[place->depth++] = node;
        if (node->level == 0) {
            bool found = entry_near(sk_leaf_of(node), key, guess->at[0], at);
            guess->at[0] = (uint16_t)*at;
            return found;
        }
        *at = child_near(sk_inner_of(node), key, guess);
        node = sk_inner_of(node)->child[*at];
    }
    return false;
}

bool sk_tree_look_near(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, sk_tree_place *place, sk_value *out)
{
    place->found = find_near(tree, key, guess, place);
    if (!place->found) return false;
    sk_entry entry;
    sk_cell_read(sk_leaf_cell(sk_leaf_of(place->node[place->depth - 1]), place->at[place->depth - 1]), &entry);
    *out = entry.value;
    return true;
}

// Keys are unique, so a way that ends at the key is the right one. Returns its cell, or NULL.
static inline const uint8_t *follow_guess(const sk_tree *tree, sk_slice key, const sk_tree_guess *guess,
                                          sk_tree_place *place)
{
    sk_tree_node *node = tree->root;
    if (!node || node->level >= SK_TREE_GUESSED) return NULL;
    uint32_t depth = 0, at;
    for (uint32_t level = node->level;; level--, node = sk_inner_of(node)->child[at]) {
        at = guess->at[level];
        if (at >= node->count) return NULL;
        place->node[depth] = node;
        place->at[depth++] = at;
        if (level == 0) break;
    }
    place->depth = depth;
    const uint8_t *cell = sk_leaf_cell(sk_leaf_of(node), at);
    sk_slice found = sk_cell_key(cell);
    return found.size == key.size && (!key.size || !memcmp(found.data, key.data, key.size)) ? cell : NULL;
}

static __attribute__((noinline)) bool look_anew(const sk_tree *tree, sk_slice key, sk_tree_guess *guess,
                                                sk_tree_place *place, sk_value *out)
{
    sk_tree_look(tree, key, place, out);
    for (uint32_t level = 0; level < place->depth && level < SK_TREE_GUESSED; level++)
        guess->at[level] = (uint16_t)place->at[place->depth - 1 - level];
    return place->found;
}

bool sk_tree_look_again(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, sk_tree_place *place, sk_value *out)
{
    const uint8_t *cell = follow_guess(tree, key, guess, place);
    if (!cell) return look_anew(tree, key, guess, place, out);
    sk_slice found;
    sk_cell_get(cell, &found, out);
    return place->found = true;
}

void sk_tree_seek_near(sk_tree_cursor *cursor, const sk_tree *tree, sk_slice from, sk_tree_guess *guess)
{
    sk_tree_place place;
    find_near(tree, from, guess, &place);
    cursor->tree = tree;
    cursor->depth = place.depth;
    for (uint32_t i = 0; i < place.depth; i++) {
        cursor->node[i] = place.node[i];
        cursor->at[i] = place.at[i];
    }
}
