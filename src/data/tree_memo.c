#include "data/tree_memo.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "data/tree_node.h"

// With four slots for each key, about one key in five shares its slot.
enum { SLOTS_OF_KEY = 4, SLOTS_MAX = 32 * 1024 };

_Static_assert(SK_TREE_GUESSED == 4, "a slot holds a guess");

// NULL: the tree is one leaf, or has so many keys that most guesses would be wrong.
static sk_tree_memo *memo_of(const sk_tree *tree)
{
    if (!tree->root || !tree->root->level || tree->count > SLOTS_MAX) return NULL;
    sk_inner *root = sk_inner_of(tree->root);
    uint32_t count = root->memo ? root->memo->count : 1;
    while (count < SLOTS_MAX && count < SLOTS_OF_KEY * tree->count) count *= 2;
    if (root->memo && root->memo->count == count) return root->memo;
    sk_inner_drop_memo(root);
    root->memo = sk_alloc_zeroed(sizeof *root->memo + count * sizeof *root->memo->slots);
    root->memo->references = 1;
    root->memo->count = count;
    return root->memo;
}

bool sk_tree_recall(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, sk_value *out)
{
    sk_tree_place place;
    sk_tree_memo *memo = memo_of(tree);
    if (!memo) return sk_tree_look_again(tree, key, guess, &place, out);
    uint8_t *slot = memo->slots[sk_hash64(0, key.data, key.size) & (memo->count - 1)];
    sk_tree_guess last = *guess = (sk_tree_guess){{slot[0], slot[1], slot[2], slot[3]}};
    if (!sk_tree_look_again(tree, key, guess, &place, out)) return false;
    if (!memcmp(&last, guess, sizeof last)) return true;
    for (size_t level = 0; level < SK_TREE_GUESSED; level++) slot[level] = (uint8_t)guess->at[level];
    return true;
}
