// Private to data/tree*.c: what the nodes of a tree look like in memory.
//
// Leaf: one block. Hints and slots grow up, cells grow down; it is allocated to fit and grown in small steps,
// so that a leaf that is only half full costs only half.
//
//     | header | hint hint hint | slot slot slot | ->     free     <- | cell | cell | cell |
//                                                                     ^ heap               ^ capacity
//
// Cell: flags, [tag], key size and key (or a blob), [meta], value size and value (or a blob).
//
// Inner: fixed arrays of children, counts and separators. separator[i] is greater than all keys below
// child[i - 1] and not greater than any below child[i]; it is the shortest such prefix. separator[0] is
// unused and empty.
//
// Hints: all keys of a leaf (all separators of an inner node) begin with the same `prefix` bytes. A hint is
// the four bytes behind those, big-endian and padded with 0, so hints are ordered as the keys are, except
// that different keys can have equal hints. A search compares hints, and keys only where hints are equal.
//
// Minimum fill: SK_LEAF_BYTES_MIN bytes for a leaf, SK_INNER_CHILDREN_MIN children for an inner node, one entry or two
// children for the root. Cells are small enough that both halves of a split always reach it.
#ifndef SK_DATA_TREE_NODE_H
#define SK_DATA_TREE_NODE_H

#include <endian.h>

#include "base/assert.h"
#include "data/tree.h"

enum {
    SK_LEAF_BYTES_MAX = 4000,
    SK_LEAF_BYTES_MIN = SK_LEAF_BYTES_MAX / 4,
    SK_INNER_CHILDREN_MAX = 64,
    SK_INNER_CHILDREN_MIN = SK_INNER_CHILDREN_MAX / 4,
    SK_KEY_INLINE_MAX = 511, // a larger key is a blob, as a larger value is
    SK_SEPARATOR_INLINE_MAX = 23,
    SK_CELL_SIZE_MAX = 1 + 1 + 2 + SK_KEY_INLINE_MAX + 8 + 2 + SK_VALUE_INLINE_MAX,
    SK_SLOT_SIZE = 6, // with the hint
    SK_PREFIX_MAX = 255,
    SK_CELLS_MAX = 640, // in two leaves being joined; a cell with its slot has at least 9 bytes
};

// Bytes that are shared instead of copied, or a branch.
typedef struct sk_blob {
    uint32_t references;
    bool branch; // `data` is a sk_branch, and `size` 0
    size_t size;
    _Alignas(8) uint8_t data[];
} sk_blob;

struct sk_tree_node {
    uint32_t references; // parents and roots
    uint16_t count;      // entries of a leaf, children of an inner node
    uint8_t level;       // 0: leaf
    uint8_t prefix;      // how many bytes all its keys or separators have in common, at least
};

typedef struct sk_leaf {
    sk_tree_node node;
    uint16_t capacity; // of the whole block; offsets count from its start
    uint16_t heap;     // where the lowest cell begins
    uint16_t dead;     // bytes behind `heap` that belong to no cell
    uint16_t blobs;    // that its cells point to
    uint32_t hint[];   // node.count, then as many uint16_t slots: the offsets of the cells
} sk_leaf;

typedef struct sk_separator {
    uint8_t size; // SK_SEPARATOR_IN_BLOB: `bytes` holds a pointer
    uint8_t bytes[SK_SEPARATOR_INLINE_MAX];
} sk_separator;

enum { SK_SEPARATOR_IN_BLOB = 255 };

// See tree_memo.h.
typedef struct sk_tree_memo {
    uint32_t references, count; // of slots: a power of two
    uint8_t slots[][4];         // an index beyond a byte only makes a wrong guess
} sk_tree_memo;

typedef struct sk_inner {
    sk_tree_node node;
    uint32_t hint[SK_INNER_CHILDREN_MAX];
    sk_tree_node *child[SK_INNER_CHILDREN_MAX];
    uint64_t entries[SK_INNER_CHILDREN_MAX];
    sk_tree_memo *memo; // of a root, shared with its copies; mostly NULL
    size_t capacity;    // in separators; less than SK_INNER_CHILDREN_MAX only in a root (tree_fit.h)
    sk_separator separator[];
} sk_inner;

static inline sk_leaf *sk_leaf_of(const sk_tree_node *node)
{
    return (sk_leaf *)(void *)node;
}

static inline sk_inner *sk_inner_of(const sk_tree_node *node)
{
    return (sk_inner *)(void *)node;
}

// Prefetches the cache lines that a search reads first.
static inline void sk_node_prefetch(const sk_tree_node *node)
{
    for (size_t i = 0; i < 4; i++) __builtin_prefetch((const uint8_t *)node + i * 64);
}

// ---- tree_hint.c ----
static inline uint32_t sk_hint_of(sk_slice key, size_t prefix)
{
    uint32_t hint = 0;
    if (key.size >= prefix + 4) {
        const uint8_t *at = key.data + prefix;
        return (uint32_t)at[0] << 24 | (uint32_t)at[1] << 16 | (uint32_t)at[2] << 8 | at[3];
    }
    for (size_t i = prefix, shift = 24; i < key.size; i++, shift -= 8) hint |= (uint32_t)key.data[i] << shift;
    return hint;
}

// How many of the ascending hints are less than `wanted`. Without branches: the outcomes are as random as the
// keys.
static inline uint32_t sk_hints_below(const uint32_t *hint, uint32_t count, uint32_t wanted)
{
    const uint32_t *low = hint;
    if (count == 0) return 0;
    while (count > 1) {
        uint32_t half = count / 2;
        low += half & -(uint32_t)(low[half - 1] < wanted); // gcc makes a branch of ?:
        count -= half;
    }
    return (uint32_t)(low - hint) + (*low < wanted);
}

// The end of the hints that equal hint[first]. Usually that one is alone.
static inline uint32_t sk_hints_end(const uint32_t *hint, uint32_t count, uint32_t first)
{
    if (first + 1 == count || hint[first + 1] != hint[first]) return first + 1;
    return hint[first] == UINT32_MAX ? count : first + sk_hints_below(hint + first, count - first, hint[first] + 1);
}

size_t sk_common_prefix(sk_slice a, sk_slice b); // at most SK_PREFIX_MAX
// Whether `key` may follow `last`: it is greater, or both are empty.
static inline bool sk_key_follows(sk_slice last, sk_slice key)
{
    return (last.size | key.size) == 0 || sk_slice_compare(last, key) < 0;
}
// The order of their first `size` bytes. Keys are short, and calling memcmp would cost more than comparing them.
static inline int sk_bytes_order(const uint8_t *a, const uint8_t *b, size_t size)
{
    if (size > 64) return memcmp(a, b, size);
    for (size_t i = 0; size < 8 && i < size; i++) {
        if (a[i] != b[i]) return a[i] < b[i] ? -1 : 1;
    }
    if (size < 8) return 0;
    uint64_t one, other;
    size_t i = 0;
    for (; i + 8 < size; i += 8) {
        memcpy(&one, a + i, 8);
        memcpy(&other, b + i, 8);
        if (one != other) return be64toh(one) < be64toh(other) ? -1 : 1;
    }
    memcpy(&one, a + size - 8, 8);
    memcpy(&other, b + size - 8, 8);
    if (one != other) return be64toh(one) < be64toh(other) ? -1 : 1;
    return 0;
}

static inline int sk_key_order(sk_slice a, sk_slice b) // as sk_slice_compare
{
    int order = sk_bytes_order(a.data, b.data, a.size < b.size ? a.size : b.size);
    return order ? order : (a.size > b.size) - (a.size < b.size);
}

// `known` starts with the node's prefix. Returns 0 if `key` does too; negative if it sorts before the node, else
// positive.
static inline int sk_prefix_order(sk_slice key, sk_slice known, size_t prefix)
{
    int order = sk_bytes_order(key.data, known.data, key.size < prefix ? key.size : prefix);
    return order ? order : -(key.size < prefix);
}

// ---- tree_blob.c ----
sk_blob *sk_blob_make(sk_slice bytes); // one reference, the caller's
void sk_blob_retain(sk_blob *blob);
void sk_blob_release(sk_blob *blob);
// Retains and returns the blob of a value taken unchanged from a tree; otherwise NULL.
sk_blob *sk_blob_share(const sk_value *value);

static inline sk_slice sk_blob_slice(const sk_blob *blob)
{
    return sk_slice_make(blob->data, blob->size);
}

// What malloc really takes for a block of `size` bytes.
static inline size_t sk_block_size(size_t size)
{
    size_t rounded = (size + 8 + 15) & ~(size_t)15;
    return rounded < 32 ? 32 : rounded;
}

// ---- tree_cell.c ----
// A cell, read. With a blob the slice points into it.
typedef struct sk_entry {
    sk_slice key;
    sk_value value;
    sk_blob *key_blob;
    sk_blob *value_blob;
} sk_entry;

size_t sk_cell_size(const sk_entry *entry);
void sk_cell_write(uint8_t *cell,
                   const sk_entry *entry);                 // sk_cell_size bytes; takes over the blobs' references
size_t sk_cell_read(const uint8_t *cell, sk_entry *entry); // the cell's size; borrowed
void sk_cell_get(const uint8_t *cell, sk_slice *key, sk_value *value);
size_t sk_cell_extent(const uint8_t *cell); // its size
uint16_t sk_cell_blobs(const uint8_t *cell);
sk_slice sk_cell_any_key(const uint8_t *cell);

enum { SK_CELL_KEY_MOVED = 0x50 }; // flags with which the key's size is not the second byte

static inline sk_slice sk_cell_key(const uint8_t *cell)
{
    return (cell[0] & SK_CELL_KEY_MOVED) || cell[1] >= 128 ? sk_cell_any_key(cell) : sk_slice_make(cell + 2, cell[1]);
}

// A *plain* cell has no tag, meta or blob, and a key of less than 128 bytes.
static inline bool sk_cell_is_plain(const uint8_t *cell)
{
    return !cell[0] && cell[1] < 128;
}

static inline void sk_plain_cell_get(const uint8_t *cell, sk_slice *key, sk_slice *bytes)
{
    const uint8_t *size = cell + 2 + cell[1];
    *key = sk_slice_make(cell + 2, cell[1]);
    *bytes = *size < 128 ? sk_slice_make(size + 1, *size)
                         : sk_slice_make(size + 2, (size[0] & 0x7fu) | (size_t)size[1] << 7);
}

bool sk_cell_change_meta(uint8_t *cell, uint64_t meta);          // in place; false: the cell's size would change
bool sk_cell_change_value(uint8_t *cell, const sk_value *value); // likewise; also false for a blob or another tag
// Moves a key or value that is too large for a cell into a blob.
void sk_entry_prepare(sk_entry *entry);
void sk_entry_retain(const sk_entry *entry);
void sk_entry_release(const sk_entry *entry);

// ---- tree_leaf.c ----
static inline uint16_t *sk_leaf_slots(const sk_leaf *leaf)
{
    return (uint16_t *)(void *)(leaf->hint + leaf->node.count);
}

static inline const uint8_t *sk_leaf_cell(const sk_leaf *leaf, size_t index)
{
    return (const uint8_t *)leaf + sk_leaf_slots(leaf)[index];
}

// Bytes of hints, slots and cells, without what is dead.
static inline size_t sk_leaf_bytes(const sk_leaf *leaf)
{
    return (size_t)leaf->node.count * SK_SLOT_SIZE + leaf->capacity - leaf->heap - leaf->dead;
}

sk_leaf *sk_leaf_open(size_t bytes);        // empty, with room for that many bytes of slots and cells
sk_leaf *sk_leaf_copy(const sk_leaf *leaf); // retains blobs
void sk_leaf_free(sk_leaf *leaf);           // the block alone
void sk_leaf_destroy(sk_leaf *leaf);        // and its references to blobs
// Prefetches the cell that a search would read.
void sk_leaf_prefetch(const sk_leaf *leaf, sk_slice key);
bool sk_leaf_find(const sk_leaf *leaf, sk_slice key, uint32_t *index); // the first not less; true: equal
// There must be room by SK_LEAF_BYTES_MAX. The leaf may be moved: returns where it is.
sk_leaf *sk_leaf_insert(sk_leaf *leaf, uint32_t index, const sk_entry *entry);
void sk_leaf_cut(sk_leaf *leaf, uint32_t index); // the entry is gone; its blobs are the caller's
// A cut of neighbours, in two steps: each is vacated, which reads it, and then their slots go together.
void sk_leaf_vacate(sk_leaf *leaf, uint32_t index, sk_entry *entry);
void sk_leaf_close_up(sk_leaf *leaf, uint32_t index, uint32_t count);
// The entry's cell is written anew in its place; false if it has no room there. Blobs as with cut.
bool sk_leaf_overwrite(sk_leaf *leaf, uint32_t index, const sk_entry *entry);
// The same for a plain cell that is the lowest, and gets more bytes than it has. False: that is not the case.
bool sk_leaf_lengthen(sk_leaf *leaf, uint32_t index, sk_slice bytes);
sk_leaf *sk_leaf_reserve(sk_leaf *leaf, size_t bytes); // for slots and cells in all; returns where the leaf is
sk_leaf *sk_leaf_shrink(sk_leaf *leaf);                // gives memory back when it pays; returns where the leaf is
sk_leaf *sk_leaf_fit(sk_leaf *leaf);                   // gives all back that it can
void sk_leaf_check(const sk_leaf *leaf);

// ---- tree_cells.c ----
// A sorted list of cells from one or two leaves, perhaps with a new one. Used to split, merge and redistribute.
typedef struct sk_cells {
    const uint8_t *cell[SK_CELLS_MAX];
    uint16_t size[SK_CELLS_MAX];
    uint32_t count;
    size_t bytes; // with slots
} sk_cells;

void sk_cells_add(sk_cells *cells, const uint8_t *cell, size_t size);
void sk_cells_add_leaf(sk_cells *cells, const sk_leaf *leaf, uint32_t from, uint32_t to);
enum sk_split { SK_SPLIT_EVEN, SK_SPLIT_FULL_LEFT, SK_SPLIT_FULL_RIGHT };
uint32_t sk_cells_split(const sk_cells *cells, enum sk_split how); // how many go left
sk_leaf *sk_cells_build(const sk_cells *cells, uint32_t from, uint32_t to);

// ---- tree_inner.c ----
// left < right, or both empty; owns a blob when it is long
sk_separator sk_separator_between(sk_slice left, sk_slice right);
void sk_separator_release(sk_separator *separator);

static inline sk_blob *sk_separator_blob(const sk_separator *separator) // NULL: none
{
    sk_blob *blob = NULL;
    if (separator->size == SK_SEPARATOR_IN_BLOB) memcpy(&blob, separator->bytes, sizeof blob);
    return blob;
}

static inline sk_slice sk_separator_slice(const sk_separator *separator)
{
    if (separator->size == SK_SEPARATOR_IN_BLOB) return sk_blob_slice(sk_separator_blob(separator));
    return sk_slice_make(separator->bytes, separator->size);
}

static inline size_t sk_inner_size(size_t capacity)
{
    return sizeof(sk_inner) + capacity * sizeof(sk_separator);
}

sk_inner *sk_inner_open(uint8_t level);
sk_inner *sk_inner_resize(sk_inner *inner, size_t capacity); // returns where it is
sk_inner *sk_inner_copy(const sk_inner *inner);              // retains children and blobs
void sk_inner_free(sk_inner *inner);                         // the block alone
uint32_t sk_inner_find(const sk_inner *inner, sk_slice key); // the child below which `key` belongs
void sk_inner_insert(sk_inner *inner, uint32_t at, sk_tree_node *child,
                     sk_separator separator); // takes both over
// The separator of child `at` > 0, taken over; the old one is the caller's.
void sk_inner_set_separator(sk_inner *inner, uint32_t at, sk_separator separator);
void sk_inner_cut(sk_inner *inner,
                  uint32_t at); // child `at` > 0 leaves, its separator is released; not the child
// Inserts into a full node: a new right sibling, and its separator in `up`.
sk_inner *sk_inner_split(sk_inner *inner, uint32_t at, sk_tree_node *child, sk_separator separator, sk_separator *up);
// Joins two neighbours and takes ownership of their separator. True if everything fits in `left`. Otherwise the
// children are redistributed and `up` is the new separator.
bool sk_inner_join(sk_inner *left, sk_inner *right, sk_separator between, sk_separator *up);

void sk_inner_drop_memo(sk_inner *inner);
void sk_inner_check(const sk_inner *inner);

uint64_t sk_node_entries(const sk_tree_node *node);

// ---- tree_garbage.c ----
void sk_node_release(sk_tree_garbage *garbage, sk_tree_node *node); // one reference less; at 0 it is garbage

static inline void sk_node_retain(sk_tree_node *node)
{
    SK_ASSERT(node->references > 0 && node->references < UINT32_MAX);
    node->references++;
}

// ---- tree.c ----
// The way from the root to a leaf.
typedef sk_tree_place sk_path;

void sk_tree_own(sk_tree *tree, sk_path *path); // copies what is shared on it

// A root above few leaves is nearly as large as they are. This cuts it to size, or does without it.
void sk_tree_fit_root(sk_tree *tree);

// Joins the node at `level` (0: the root) with a sibling if it is underfull, and so on upwards. The path must be owned.
void sk_tree_rebalance(sk_tree *tree, sk_path *path, uint32_t level);

#endif
