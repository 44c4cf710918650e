#include "data/tree_memo.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "data/tree_node.h"

// With eight slots for each key, about one key in ten shares its slot.
enum { SLOTS_OF_KEY = 8, SLOTS_MAX = 32 * 1024 };

_Static_assert(SK_TREE_GUESSED == 4, "a slot holds a guess");

static __attribute__((noinline)) sk_tree_memo *renew_memo(sk_inner *root, uint64_t keys)
{
    uint32_t count = 1;
    while (count < SLOTS_MAX && count < SLOTS_OF_KEY * keys) count *= 2;
    sk_inner_drop_memo(root);
    root->memo = sk_alloc_zeroed(sizeof *root->memo + count * sizeof *root->memo->slots);
    root->memo->references = 1;
    root->memo->count = count;
    return root->memo;
}

// False: the tree is one leaf, or has so many keys that most guesses would be wrong.
static inline bool has_memo(const sk_tree *tree)
{
    return tree->root && tree->root->level && tree->count <= SLOTS_MAX;
}

// Whatever the memo holds, the result is that of a whole search.
static void verify(const sk_tree *tree, sk_slice key, const sk_tree_place *place)
{
#ifdef SK_VERIFY
    sk_tree_place fresh;
    SK_ASSERT(sk_tree_look(tree, key, &fresh, &(sk_value){0}) == place->found && fresh.depth == place->depth);
    for (uint32_t i = 0; i < fresh.depth; i++)
        SK_ASSERT(fresh.node[i] == place->node[i] && fresh.at[i] == place->at[i]);
#endif
}

bool sk_tree_recall(const sk_tree *tree, sk_slice key, sk_tree_guess *guess, sk_value *out)
{
    sk_tree_place place;
    if (!has_memo(tree)) return sk_tree_look_again(tree, key, guess, &place, out);
    sk_inner *root = sk_inner_of(tree->root);
    sk_tree_memo *memo = root->memo;
    if (!memo || (memo->count < SLOTS_OF_KEY * tree->count && memo->count < SLOTS_MAX))
        memo = renew_memo(root, tree->count);
    uint8_t *slot = memo->slots[sk_hash64(0, key.data, key.size) & (memo->count - 1)];
    sk_tree_guess last = *guess = (sk_tree_guess){{slot[0], slot[1], slot[2], slot[3]}};
    bool found = sk_tree_look_again(tree, key, guess, &place, out);
    verify(tree, key, &place);
    if (!found || !memcmp(&last, guess, sizeof last)) return found;
    for (size_t level = 0; level < SK_TREE_GUESSED; level++) slot[level] = (uint8_t)guess->at[level];
    return true;
}
