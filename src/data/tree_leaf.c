// Leaves: slotted blocks of cells.
#include "base/alloc.h"
#include "base/assert.h"
#include "data/tree_fit.h"
#include "data/tree_node.h"

_Static_assert(sizeof(sk_leaf) == 16, "the header of a leaf is 16 bytes");
static uint16_t blobs_of(const sk_entry *entry)
{
    return (uint16_t)((entry->key_blob != NULL) + (entry->value_blob != NULL));
}

static void verify(const sk_leaf *leaf)
{
#ifdef SK_VERIFY
    sk_leaf_check(leaf);
#else
    (void)leaf;
#endif
}

sk_leaf *sk_leaf_open(size_t bytes)
{
    // All of what malloc gives for this size.
    size_t capacity = sk_block_size(sizeof(sk_leaf) + bytes) - 8;
    SK_ASSERT(capacity <= UINT16_MAX);
    sk_leaf *leaf = sk_alloc(capacity);
    *leaf = (sk_leaf){.node = {.references = 1}, .capacity = (uint16_t)capacity, .heap = (uint16_t)capacity};
    return leaf;
}

sk_leaf *sk_leaf_copy(const sk_leaf *leaf)
{
    sk_leaf *copy = sk_alloc(leaf->capacity);
    memcpy(copy, leaf, leaf->capacity);
    copy->node.references = 1;
    for (uint32_t i = 0; leaf->blobs && i < leaf->node.count; i++) {
        sk_entry entry;
        sk_cell_read(sk_leaf_cell(leaf, i), &entry);
        sk_entry_retain(&entry);
    }
    return copy;
}

void sk_leaf_free(sk_leaf *leaf)
{
    sk_free(leaf);
}

void sk_leaf_destroy(sk_leaf *leaf)
{
    for (uint32_t i = 0; leaf->blobs && i < leaf->node.count; i++) {
        sk_entry entry;
        sk_cell_read(sk_leaf_cell(leaf, i), &entry);
        sk_entry_release(&entry);
    }
    sk_leaf_free(leaf);
}

// Among entries [low, high), whose hints are equal.
static bool find_among(const sk_leaf *leaf, sk_slice key, uint32_t low, uint32_t high, uint32_t *index)
{
    while (low < high) {
        uint32_t middle = (low + high) / 2;
        int order = sk_key_order(sk_cell_key(sk_leaf_cell(leaf, middle)), key);
        if (order == 0) {
            *index = middle;
            return true;
        }
        if (order < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    *index = low;
    return false;
}

bool sk_leaf_find(const sk_leaf *leaf, sk_slice key, uint32_t *index)
{
    uint32_t count = leaf->node.count;
    size_t prefix = leaf->node.prefix;
    *index = 0;
    if (count == 0) return false;
    uint32_t wanted = sk_hint_of(key, prefix);
    uint32_t low = sk_hints_below(leaf->hint, count, wanted);
    *index = low;
    if (low < count && leaf->hint[low] == wanted) {
        if (find_among(leaf, key, low, sk_hints_end(leaf->hint, count, low), index)) return true;
    }
    // Not found. The index is right only if the key has the leaf's prefix, which a hit need not check.
    if (prefix == 0) return false;
    int order = sk_prefix_order(key, sk_cell_key(sk_leaf_cell(leaf, low < count ? low : count - 1)), prefix);
    if (order != 0) *index = order < 0 ? 0 : count;
    return false;
}

void sk_leaf_prefetch(const sk_leaf *leaf, sk_slice key)
{
    enum { LINE = 64, LINES = 6 }; // of a cell: most are shorter, and of longer ones the first are read first
    uint32_t at = sk_hints_below(leaf->hint, leaf->node.count, sk_hint_of(key, leaf->node.prefix));
    if (at == leaf->node.count) return;
    const uint8_t *cell = sk_leaf_cell(leaf, at);
    for (size_t i = 0; i < LINES; i++) __builtin_prefetch(cell + i * LINE);
}

// The same entries in a block with room for `bytes`; cells end up in the order of their slots.
static sk_leaf *move(sk_leaf *leaf, size_t bytes)
{
    SK_ASSERT(bytes >= sk_leaf_bytes(leaf));
    sk_leaf *new = sk_leaf_open(bytes);
    new->node = leaf->node;
    new->blobs = leaf->blobs;
    memcpy(new->hint, leaf->hint, leaf->node.count * sizeof leaf->hint[0]);
    const uint16_t *old_slot = sk_leaf_slots(leaf);
    uint16_t *slot = sk_leaf_slots(new);
    if (leaf->dead == 0) {
        uint16_t cells = (uint16_t)(leaf->capacity - leaf->heap);
        uint16_t by = (uint16_t)(new->capacity - leaf->capacity); // may wrap: the sum does not
        new->heap = (uint16_t)(new->capacity - cells);
        memcpy((uint8_t *)new + new->heap, (const uint8_t *)leaf + leaf->heap, cells);
        for (uint32_t i = 0; i < leaf->node.count; i++) slot[i] = (uint16_t)(old_slot[i] + by);
    } else {
        for (uint32_t i = 0; i < leaf->node.count; i++) {
            const uint8_t *cell = sk_leaf_cell(leaf, i);
            size_t size = sk_cell_extent(cell);
            new->heap = (uint16_t)(new->heap - size);
            slot[i] = new->heap;
            memcpy((uint8_t *)new + new->heap, cell, size);
        }
    }
    sk_leaf_free(leaf);
    return new;
}

static size_t room(const sk_leaf *leaf)
{
    return leaf->heap - sizeof *leaf - (size_t)leaf->node.count * SK_SLOT_SIZE;
}

void sk_tree_fit_last(sk_tree *tree)
{
    sk_tree_fit_root(tree);
    sk_tree_node **last = &tree->root;
    size_t leaves = tree->root != NULL;
    for (; leaves && (*last)->level; leaves = 2) {
        if ((*last)->references > 1) return;
        last = &sk_inner_of(*last)->child[(*last)->count - 1];
    }
    for (size_t i = 0; i < leaves; i++) {
        sk_leaf *leaf = sk_leaf_of(*(last - i));
        if (leaf->node.references == 1 && room(leaf) + leaf->dead >= sk_block_size(0))
            *(last - i) = &move(leaf, sk_leaf_bytes(leaf))->node;
    }
}

// The key joins the leaf: the common prefix gets shorter, and hints are made anew, if the key does not have
// it.
static void adopt_prefix(sk_leaf *leaf, uint32_t near, sk_slice key)
{
    uint32_t count = leaf->node.count;
    if (count == 0) {
        leaf->node.prefix = (uint8_t)sk_common_prefix(key, key);
        return;
    }
    size_t common = sk_common_prefix(key, sk_cell_key(sk_leaf_cell(leaf, near < count ? near : count - 1)));
    if (common >= leaf->node.prefix) return;
    leaf->node.prefix = (uint8_t)common;
    for (uint32_t i = 0; i < count; i++) leaf->hint[i] = sk_hint_of(sk_cell_key(sk_leaf_cell(leaf, i)), common);
}

sk_leaf *sk_leaf_insert(sk_leaf *leaf, uint32_t index, const sk_entry *entry)
{
    SK_ASSERT(leaf->node.references == 1 && index <= leaf->node.count);
    size_t size = sk_cell_size(entry);
    if (room(leaf) < size + SK_SLOT_SIZE) {
        size_t bytes = sk_leaf_bytes(leaf) + size + SK_SLOT_SIZE;
        SK_ASSERT(bytes <= SK_LEAF_BYTES_MAX);
        size_t wanted = bytes + bytes / (index == leaf->node.count ? 2 : 8); // appends will probably continue
        leaf = move(leaf, wanted < SK_LEAF_BYTES_MAX ? wanted : SK_LEAF_BYTES_MAX);
    }
    adopt_prefix(leaf, index, entry->key);
    leaf->heap = (uint16_t)(leaf->heap - size);
    sk_cell_write((uint8_t *)leaf + leaf->heap, entry);
    uint32_t behind = leaf->node.count - index;
    uint16_t *old_slot = sk_leaf_slots(leaf);
    leaf->node.count++;
    uint16_t *slot = sk_leaf_slots(leaf);
    memmove(slot + index + 1, old_slot + index, behind * sizeof *slot);
    memmove(slot, old_slot, index * sizeof *slot);
    memmove(leaf->hint + index + 1, leaf->hint + index, behind * sizeof leaf->hint[0]);
    slot[index] = leaf->heap;
    leaf->hint[index] = sk_hint_of(entry->key, leaf->node.prefix);
    leaf->blobs = (uint16_t)(leaf->blobs + blobs_of(entry));
    verify(leaf);
    return leaf;
}

void sk_leaf_vacate(sk_leaf *leaf, uint32_t index, sk_entry *entry)
{
    SK_ASSERT(leaf->node.references == 1 && index < leaf->node.count);
    size_t size = sk_cell_read(sk_leaf_cell(leaf, index), entry);
    if (sk_leaf_slots(leaf)[index] == leaf->heap) {
        leaf->heap = (uint16_t)(leaf->heap + size);
    } else {
        leaf->dead = (uint16_t)(leaf->dead + size);
    }
    leaf->blobs = (uint16_t)(leaf->blobs - blobs_of(entry));
}

void sk_leaf_close_up(sk_leaf *leaf, uint32_t index, uint32_t count)
{
    SK_ASSERT(index + count <= leaf->node.count);
    uint16_t *old_slot = sk_leaf_slots(leaf);
    leaf->node.count = (uint16_t)(leaf->node.count - count);
    uint16_t *slot = sk_leaf_slots(leaf);
    uint32_t behind = leaf->node.count - index;
    memmove(leaf->hint + index, leaf->hint + index + count, behind * sizeof leaf->hint[0]);
    memmove(slot, old_slot, index * sizeof *slot);
    memmove(slot + index, old_slot + index + count, behind * sizeof *slot);
    verify(leaf);
}

void sk_leaf_cut(sk_leaf *leaf, uint32_t index)
{
    sk_entry entry;
    sk_leaf_vacate(leaf, index, &entry);
    sk_leaf_close_up(leaf, index, 1);
}

bool sk_leaf_overwrite(sk_leaf *leaf, uint32_t index, const sk_entry *entry)
{
    SK_ASSERT(leaf->node.references == 1 && index < leaf->node.count);
    sk_entry old;
    size_t old_size = sk_cell_read(sk_leaf_cell(leaf, index), &old);
    size_t size = sk_cell_size(entry);
    uint16_t *slot = &sk_leaf_slots(leaf)[index];
    if (size > old_size) { // the lowest cell can grow downwards, as the head of a series does with each sample
        size_t more = size - old_size;
        if (*slot != leaf->heap || more > room(leaf) || sk_leaf_bytes(leaf) + more > SK_LEAF_BYTES_MAX) return false;
        *slot = leaf->heap = (uint16_t)(leaf->heap - more);
    } else {
        leaf->dead = (uint16_t)(leaf->dead + old_size - size);
    }
    leaf->blobs = (uint16_t)(leaf->blobs - blobs_of(&old) + blobs_of(entry));
    sk_cell_write((uint8_t *)leaf + *slot, entry);
    verify(leaf);
    return true;
}

bool sk_leaf_lengthen(sk_leaf *leaf, uint32_t index, sk_slice bytes)
{
    uint16_t *slot = &sk_leaf_slots(leaf)[index];
    uint8_t *cell = (uint8_t *)leaf + *slot;
    sk_slice key, old;
    if (*slot != leaf->heap || !sk_cell_is_plain(cell)) return false;
    sk_plain_cell_get(cell, &key, &old);
    size_t more = bytes.size - old.size;
    if (bytes.size <= old.size || bytes.size > SK_VALUE_INLINE_MAX || (bytes.size < 128) != (old.size < 128))
        return false;
    if (more > room(leaf) || sk_leaf_bytes(leaf) + more > SK_LEAF_BYTES_MAX) return false;
    *slot = leaf->heap = (uint16_t)(leaf->heap - more);
    uint8_t *at = (uint8_t *)memmove(cell - more, cell, 2 + key.size) + 2 + key.size;
    *at++ = (uint8_t)(bytes.size < 128 ? bytes.size : bytes.size | 0x80);
    if (bytes.size >= 128) *at++ = (uint8_t)(bytes.size >> 7);
    memcpy(at, bytes.data, bytes.size);
    verify(leaf);
    return true;
}

sk_leaf *sk_leaf_reserve(sk_leaf *leaf, size_t bytes)
{
    return sk_leaf_bytes(leaf) + room(leaf) < bytes ? move(leaf, bytes) : leaf;
}

sk_leaf *sk_leaf_shrink(sk_leaf *leaf)
{
    size_t unused = room(leaf) + leaf->dead;
    return unused > 64 && unused > leaf->capacity / 4u ? move(leaf, sk_leaf_bytes(leaf)) : leaf;
}

sk_leaf *sk_leaf_fit(sk_leaf *leaf)
{
    size_t bytes = sk_leaf_bytes(leaf);
    return sk_block_size(sizeof *leaf + bytes) < sk_block_size(leaf->capacity) ? move(leaf, bytes) : leaf;
}

void sk_leaf_check(const sk_leaf *leaf)
{
    size_t cells = 0, blobs = 0;
    SK_ASSERT(leaf->node.level == 0 && leaf->node.references > 0);
    SK_ASSERT(leaf->heap <= leaf->capacity);
    SK_ASSERT(leaf->heap >= sizeof *leaf + (size_t)leaf->node.count * SK_SLOT_SIZE);
    const uint16_t *slot = sk_leaf_slots(leaf);
    sk_slice last = {0};
    for (uint32_t i = 0; i < leaf->node.count; i++) {
        sk_entry entry;
        SK_ASSERT(slot[i] >= leaf->heap && slot[i] < leaf->capacity);
        size_t size = sk_cell_read(sk_leaf_cell(leaf, i), &entry);
        SK_ASSERT(size == sk_cell_size(&entry) && slot[i] + size <= leaf->capacity);
        SK_ASSERT((entry.key_blob != NULL) == (entry.key.size > SK_KEY_INLINE_MAX));
        SK_ASSERT((entry.value_blob != NULL) ==
                  (entry.value.bytes.size > SK_VALUE_INLINE_MAX || sk_value_branch(&entry.value)));
        SK_ASSERT(leaf->hint[i] == sk_hint_of(entry.key, leaf->node.prefix));
        SK_ASSERT(i == 0 || sk_key_follows(last, entry.key));
        last = entry.key;
        cells += size;
        blobs += blobs_of(&entry);
    }
    // The keys ascend, so all have the prefix that the first and the last share.
    SK_ASSERT(!leaf->node.count || sk_common_prefix(sk_cell_key(sk_leaf_cell(leaf, 0)), last) >= leaf->node.prefix);
    SK_ASSERT(cells + leaf->dead == (size_t)(leaf->capacity - leaf->heap));
    SK_ASSERT(blobs == leaf->blobs);
    SK_ASSERT(sk_leaf_bytes(leaf) <= SK_LEAF_BYTES_MAX);
}
