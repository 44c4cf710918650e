#include "tlog/merkle.h"

#include "base/assert.h"

sk_merkle_hash sk_merkle_leaf(sk_slice entry)
{
    sk_merkle_hash hash;
    sk_sha256_parts((sk_slice[]){sk_slice_make("\0", 1), entry}, 2, hash.bytes);
    return hash;
}

sk_merkle_hash sk_merkle_join(const sk_merkle_hash *left, const sk_merkle_hash *right)
{
    sk_merkle_hash hash;
    sk_slice parts[] = {sk_slice_make("\1", 1), sk_slice_make(left, sizeof *left), sk_slice_make(right, sizeof *right)};
    sk_sha256_parts(parts, 3, hash.bytes);
    return hash;
}

// ---- Proving ----

static uint64_t left_size(uint64_t size)
{
    SK_ASSERT(size > 1);
    return (uint64_t)1 << (63 - __builtin_clzll(size - 1));
}

// Of the leaves from `begin` to before `end`, which are a subtree: one complete part for each bit of its size.
static sk_merkle_hash subtree(sk_merkle_tree tree, uint64_t begin, uint64_t end)
{
    sk_merkle_hash hash = {0};
    for (uint64_t at = end; at > begin;) {
        unsigned level = (unsigned)__builtin_ctzll(at - begin);
        sk_merkle_hash part = tree.subtree(tree.owner, level, (at >> level) - 1);
        hash = at == end ? part : sk_merkle_join(&part, &hash);
        at -= (uint64_t)1 << level;
    }
    return hash;
}

sk_merkle_hash sk_merkle_root(sk_merkle_tree tree, uint64_t size)
{
    if (size) return subtree(tree, 0, size);
    sk_merkle_hash empty;
    sk_sha256((sk_slice){0}, empty.bytes);
    return empty;
}

// Goes down one level towards a leaf, and notes the other child.
static void descend(sk_merkle_tree tree, uint64_t leaf, uint64_t *begin, uint64_t *end, sk_merkle_path *path)
{
    uint64_t middle = *begin + left_size(*end - *begin);
    path->hashes[path->count++] = leaf < middle ? subtree(tree, middle, *end) : subtree(tree, *begin, middle);
    *(leaf < middle ? end : begin) = middle;
}

static void reverse(sk_merkle_path *path)
{
    for (size_t i = 0; i < path->count / 2; i++) {
        sk_merkle_hash kept = path->hashes[i];
        path->hashes[i] = path->hashes[path->count - 1 - i];
        path->hashes[path->count - 1 - i] = kept;
    }
}

void sk_merkle_prove_inclusion(sk_merkle_tree tree, uint64_t index, uint64_t size, sk_merkle_path *out)
{
    SK_ASSERT(index < size);
    out->count = 0;
    for (uint64_t begin = 0, end = size; end - begin > 1;) descend(tree, index, &begin, &end, out);
    reverse(out);
}

void sk_merkle_prove_consistency(sk_merkle_tree tree, uint64_t old_size, uint64_t size, sk_merkle_path *out)
{
    SK_ASSERT(old_size && old_size <= size);
    uint64_t begin = 0, end = size;
    out->count = 0;
    while (end != old_size) descend(tree, old_size - 1, &begin, &end, out);
    if (begin) out->hashes[out->count++] = subtree(tree, begin, end); // else it is the old root, which the verifier has
    reverse(out);
}

// ---- Verifying (sections 2.1.3.2 and 2.1.4.2) ----

typedef struct climb {
    uint64_t node, last;     // indexes within the level
    sk_merkle_hash all, old; // of the subtree so far, and of its part that ends with the first node
} climb;

static const char *climb_to_root(climb *at, const sk_merkle_path *path, size_t from)
{
    for (size_t i = from; i < path->count; i++, at->node >>= 1, at->last >>= 1) {
        if (!at->last) return "the proof has too many hashes for these sizes";
        if (!(at->node & 1) && at->node != at->last) {
            at->all = sk_merkle_join(&at->all, &path->hashes[i]);
            continue;
        }
        at->all = sk_merkle_join(&path->hashes[i], &at->all);
        at->old = sk_merkle_join(&path->hashes[i], &at->old);
        for (; !(at->node & 1); at->node >>= 1) at->last >>= 1; // levels at which it had no sibling
    }
    return at->last ? "the proof has too few hashes for these sizes" : NULL;
}

const char *sk_merkle_check_inclusion(const sk_merkle_hash *leaf, uint64_t index, const sk_merkle_path *path,
                                      const sk_merkle_head *head)
{
    if (index >= head->size) return "the index is not below the tree's size";
    climb at = {.node = index, .last = head->size - 1, .all = *leaf};
    const char *problem = climb_to_root(&at, path, 0);
    if (problem || sk_merkle_equal(&at.all, &head->root)) return problem;
    return "the entry, its index and the proof's hashes do not lead to the root";
}

const char *sk_merkle_check_consistency(const sk_merkle_head *old, const sk_merkle_path *path,
                                        const sk_merkle_head *head)
{
    if (old->size > head->size) return "the tree has become smaller";
    if (!old->size) return "an empty tree proves nothing about a later one";
    if (old->size == head->size) {
        if (path->count) return "the proof has too many hashes for these sizes";
        return sk_merkle_equal(&old->root, &head->root) ? NULL : "two trees of one size have different roots";
    }
    if (!path->count) return "the proof has too few hashes for these sizes";
    unsigned level = (unsigned)__builtin_ctzll(old->size);
    bool complete = old->size >> level == 1;
    climb at = {.node = (old->size - 1) >> level, .last = (head->size - 1) >> level};
    at.all = at.old = complete ? old->root : path->hashes[0];
    const char *problem = climb_to_root(&at, path, !complete);
    if (problem) return problem;
    if (!sk_merkle_equal(&at.old, &old->root)) return "the proof does not lead to the old root";
    return sk_merkle_equal(&at.all, &head->root) ? NULL : "the old root and the proof do not lead to the new root";
}

// ---- Edges ----

void sk_merkle_edge_add(sk_merkle_edge *edge, sk_merkle_hash leaf)
{
    sk_merkle_hash hash = leaf;
    unsigned level = 0;
    for (; edge->size >> level & 1; level++) {
        sk_merkle_hash left = edge->last[level];
        edge->last[level] = hash;
        hash = sk_merkle_join(&left, &hash);
    }
    edge->last[level] = hash;
    edge->size++;
}

static sk_merkle_hash last_subtree(const void *edge, unsigned level, uint64_t index)
{
    return ((const sk_merkle_edge *)edge)->last[level];
}

sk_merkle_hash sk_merkle_edge_root(const sk_merkle_edge *edge)
{
    return sk_merkle_root((sk_merkle_tree){edge, last_subtree}, edge->size);
}
