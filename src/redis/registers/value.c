#include "redis/registers/value.h"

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
    const sk_branch *branch = sk_collection_types[value.tag & SK_TYPE_MASK].packs ? sk_value_branch(&value) : NULL;
    if (!branch) return SIZE_MAX;
    const sk_tree *tree = branch->tree;
    return (size_t)(FRAME_MAX + key.size + tree->bytes + tree->bytes / 128 + 3 * tree->count +
                    (branch->count > 1 ? 8 * tree[1].count : 0));
}

bool sk_register_pack(sk_keyspace *keyspace, sk_slice key, size_t size_max, sk_buffer *out)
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
    keyspace->clock_ms = keyspace->changes = 0;
    sk_machine_image *image = sk_keyspace_image_open(&keyspace->machine);
    bool more = sk_keyspace_image_next(image, out, size_max);
    sk_keyspace_image_close(image);
    return !more;
}
