#include "redis/registers/value.h"

#include "base/assert.h"
#include "data/tree_leaves.h"
#include "redis/keyspace/image.h"
#include "redis/pack.h"

enum { FORM_STRING = 1, FORM_IMAGE, FORM_METADATA, FORM_LOCKED = 16 };

bool sk_register_has_key(sk_slice bytes)
{
    return bytes.size && (bytes.data[0] & ~FORM_LOCKED) != FORM_METADATA;
}

bool sk_register_is_image(sk_slice bytes)
{
    return bytes.size && bytes.data[0] == FORM_IMAGE;
}

bool sk_register_is_locked(sk_slice bytes)
{
    return bytes.size && (bytes.data[0] & FORM_LOCKED);
}

static bool unpack_string(sk_keyspace *keyspace, sk_slice key, sk_slice bytes)
{
    if (!bytes.size) return false;
    sk_value value = {.tag = bytes.data[0], .bytes = sk_slice_make(bytes.data + 1, bytes.size - 1)};
    if ((value.tag & SK_TYPE_MASK) != SK_TYPE_STRING || (value.tag & SK_FORM_MASK) > SK_FORM_RAW) return false;
    if (sk_unpack(&value.bytes, &value.meta) != 1) return false;
    sk_keyspace_put(keyspace, key, value);
    return true;
}

bool sk_register_unpack(sk_keyspace *keyspace, sk_slice key, sk_slice bytes)
{
    if (sk_metadata_count(&keyspace->metadata)) sk_metadata_drop(&keyspace->metadata);
    sk_keyspace_remove_all(keyspace);
    sk_tree_collect_since(keyspace->garbage, 0);
    keyspace->clock_ms = 0;
    if (!bytes.size) return true;
    sk_slice rest = sk_slice_make(bytes.data + 1, bytes.size - 1);
    if (bytes.data[0] == FORM_STRING) return unpack_string(keyspace, key, rest);
    sk_machine_restore *restore = sk_keyspace_restore_open(&keyspace->machine);
    (void)sk_keyspace_restore_add(restore, rest); // finish reports it
    return sk_keyspace_restore_finish(restore) == 0;
}

// An element has two sizes and a tag (image.h), and eight bytes more if it has a deadline or score. Exactly those are
// in the second tree. A size takes another byte for no less than 128.
size_t sk_register_size_bound(const sk_keyspace *keyspace, sk_slice key)
{
    enum { FRAME_MAX = 64 };
    sk_value value;
    if (sk_metadata_count(&keyspace->metadata) || !sk_tree_get(&keyspace->keys, key, &value)) return SIZE_MAX;
    const sk_branch *branch = sk_type_of(value.tag)->packs ? sk_value_branch(&value) : NULL;
    if (!branch) return SIZE_MAX;
    const sk_tree *tree = branch->tree;
    return (size_t)(FRAME_MAX + key.size + tree->bytes + tree->bytes / 128 + 3 * tree->count +
                    (branch->count > 1 ? 8 * tree[1].count : 0));
}

// ---- Packing ----

typedef struct packed_leaf {
    const sk_tree_node *leaf;
    size_t at, size; // of its elements in the packed bytes
} packed_leaf;

static void forget_leaves(sk_register_packing *packing)
{
    sk_buffer_deinit(&packing->leaves);
    if (packing->keys.root) sk_tree_drop(&packing->keys);
}

void sk_register_packing_set(sk_register_packing *packing, sk_slice bytes)
{
    forget_leaves(packing);
    sk_buffer_clear(&packing->bytes);
    sk_buffer_append_slice(&packing->bytes, bytes);
}

void sk_register_packing_deinit(sk_register_packing *packing)
{
    forget_leaves(packing);
    sk_buffer_deinit(&packing->bytes);
}

// Empty: the leaf is new. A value has a few dozen at most.
static sk_slice bytes_of_leaf(const sk_register_packing *last, const sk_tree_node *leaf)
{
    const packed_leaf *known = (const packed_leaf *)(const void *)last->leaves.data;
    for (size_t i = 0; i < last->leaves.size / sizeof *known; i++) {
        if (known[i].leaf == leaf) return sk_buffer_part(&last->bytes, known[i].at, known[i].size);
    }
    return (sk_slice){0};
}

// Appends a tree's elements, and notes each leaf in `leaves`. Gives up once `out` has reached `end`.
static void pack_tree(const sk_tree *tree, const sk_register_packing *last, size_t end, sk_buffer *leaves,
                      sk_buffer *out)
{
    uint32_t count;
    for (uint64_t index = 0; index < tree->count && out->size < end; index += count) {
        packed_leaf made = {.leaf = sk_tree_leaf_at(tree, index, &count), .at = out->size};
        sk_slice known = bytes_of_leaf(last, made.leaf), name;
        sk_buffer_append_slice(out, known);
        sk_tree_cursor cursor;
        sk_value value;
        sk_tree_seek_at(&cursor, tree, index);
        for (uint32_t i = 0; !known.size && i < count && out->size < end && sk_tree_next(&cursor, &name, &value); i++)
            sk_keyspace_image_element(out, name, &value);
        made.size = out->size - made.at;
        sk_buffer_append(leaves, &made, sizeof made);
    }
}

static bool pack_image(sk_keyspace *keyspace, size_t size_max, const sk_register_packing *last, sk_buffer *leaves,
                       sk_buffer *out)
{
    keyspace->clock_ms = keyspace->changes = 0;
    sk_machine_image *image = sk_keyspace_image_open(&keyspace->machine);
    bool more = true;
    for (size_t end = out->size + size_max; more && out->size < end;) {
        const sk_tree *tree = NULL;
        more = sk_keyspace_image_next_tree(image, out, end - out->size, last ? &tree : NULL);
        if (tree) pack_tree(tree, last, end, leaves, out);
    }
    sk_keyspace_image_close(image);
    return !more;
}

static bool pack(sk_keyspace *keyspace, sk_slice key, size_t size_max, const sk_register_packing *last,
                 sk_buffer *leaves, sk_buffer *out)
{
    sk_value value;
    bool exists = sk_tree_get(&keyspace->keys, key, &value), plain = !sk_metadata_count(&keyspace->metadata);
    if (plain && !exists) return true;
    if (plain && (value.tag & SK_TYPE_MASK) == SK_TYPE_STRING) {
        if (value.bytes.size > size_max) return false;
        sk_buffer_append_byte(out, FORM_STRING);
        sk_buffer_append_byte(out, value.tag);
        sk_pack_append(out, value.meta);
        sk_buffer_append_slice(out, value.bytes);
        return true;
    }
    int locked = sk_keyspace_is_locked(keyspace, key) ? FORM_LOCKED : 0;
    sk_buffer_append_byte(out, (uint8_t)((exists ? FORM_IMAGE : FORM_METADATA) | locked));
    return pack_image(keyspace, size_max, last, leaves, out);
}

bool sk_register_pack(sk_keyspace *keyspace, sk_slice key, size_t size_max, sk_register_packing *last, sk_buffer *out)
{
    sk_buffer leaves = {0};
    sk_buffer_clear(out);
    bool fits = pack(keyspace, key, size_max, last, &leaves, out);
#ifdef SK_VERIFY
    sk_buffer plain = {0};
    SK_ASSERT(!last || fits == pack(keyspace, key, size_max, NULL, NULL, &plain));
    SK_ASSERT(!last || !fits || sk_slice_equal(sk_buffer_slice(&plain), sk_buffer_slice(out)));
    sk_buffer_deinit(&plain);
#endif
    if (!fits || !last) {
        sk_buffer_deinit(&leaves);
        return fits;
    }
    sk_register_packing_set(last, sk_buffer_slice(out));
    last->leaves = leaves;
    last->keys = sk_tree_snapshot(&keyspace->keys);
    return true;
}
