#include "redis/keyspace/packed.h"

#include "base/assert.h"
#include "redis/pack.h"

typedef struct __attribute__((packed)) head {
    uint64_t hash;
    uint16_t bytes;
    uint8_t count, form;
} head;

static const sk_collection_type *type_of(const sk_value *value)
{
    return sk_type_of(value->tag);
}

bool sk_value_summary(const sk_value *value, sk_summary *out)
{
    if (sk_is_packed(value)) {
        head packed;
        SK_ASSERT(value->bytes.size > sizeof packed);
        memcpy(&packed, value->bytes.data, sizeof packed);
        *out = (sk_summary){.hash = packed.hash, .bytes = packed.bytes, .count = packed.count, .form = packed.form};
        return true;
    }
    const sk_branch *branch = sk_value_branch(value);
    if (!branch) return false;
    *out = (sk_summary){.hash = sk_collection_hash(branch),
                        .bytes = sk_collection_bytes(branch),
                        .count = sk_collection_count(branch),
                        .form = branch->form};
    return true;
}

// ---- Packing ----

bool sk_packed_may_fit(const sk_value *value)
{
    if (!type_of(value)->packs || sk_is_packed(value)) return false;
    const sk_branch *branch = sk_value_branch(value);
    const sk_tree *tree = &branch->tree[0];
    return tree->count && tree->count <= SK_PACKED_COUNT_MAX && branch->form <= UINT8_MAX &&
           tree->bytes <= SK_PACKED_SIZE_MAX + tree->count * SK_NAME_PLACE_SIZE;
}

static uint8_t *put_sized(uint8_t *at, sk_slice bytes)
{
    at = sk_pack(at, bytes.size);
    if (bytes.size) memcpy(at, bytes.data, bytes.size);
    return at + bytes.size;
}

bool sk_packed_make(sk_value *value, uint8_t room[SK_PACKED_SIZE_MAX])
{
    enum { SIZES_MAX = 2 + SK_PACK_SIZE_MAX }; // of one element: two sizes, or a size and a score
    if (!sk_packed_may_fit(value)) return false;
    const sk_branch *branch = sk_value_branch(value);
    uint8_t packs = type_of(value)->packs;
    uint8_t *at = room + sizeof(head);
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value element;
    sk_tree_seek_at(&cursor, &branch->tree[0], 0);
    while (sk_tree_next(&cursor, &key, &element)) {
        if ((size_t)(at - room) + key.size + element.bytes.size + SIZES_MAX > SK_PACKED_SIZE_MAX) return false;
        if (element.meta && !(packs & SK_PACKS_SCORE)) return false; // a field with a deadline
        if (packs & SK_PACKS_NAME) at = put_sized(at, sk_name_of(key));
        if (packs & SK_PACKS_VALUE) at = put_sized(at, element.bytes);
        // Round numbers end in zero bytes. Swapped, they make short varints.
        if (packs & SK_PACKS_SCORE) at = sk_pack(at, __builtin_bswap64(element.meta));
    }
    SK_ASSERT(sk_collection_bytes(branch) <= UINT16_MAX);
    head packed = {.hash = sk_collection_hash(branch),
                   .bytes = (uint16_t)sk_collection_bytes(branch),
                   .count = (uint8_t)sk_collection_count(branch),
                   .form = (uint8_t)branch->form};
    memcpy(room, &packed, sizeof packed);
    value->bytes = sk_slice_make(room, (size_t)(at - room));
    value->shared = NULL;
    return true;
}

// ---- Reading ----

static uint64_t take_number(sk_slice *rest)
{
    uint64_t number = 0;
    int taken = sk_unpack(rest, &number);
    SK_ASSERT(taken == 1);
    return number;
}

static sk_slice take_sized(sk_slice *rest)
{
    size_t size = (size_t)take_number(rest);
    SK_ASSERT(size <= rest->size);
    *rest = sk_slice_make(rest->data + size, rest->size - size);
    return sk_slice_make(rest->data - size, size);
}

static bool take_element(sk_packed_cursor *cursor, sk_slice *name, sk_value *value)
{
    if (!cursor->rest.size) return false;
    *name = cursor->packs & SK_PACKS_NAME ? take_sized(&cursor->rest) : (sk_slice){0};
    *value = (sk_value){0};
    if (cursor->packs & SK_PACKS_VALUE) value->bytes = take_sized(&cursor->rest);
    if (cursor->packs & SK_PACKS_SCORE) value->meta = __builtin_bswap64(take_number(&cursor->rest));
    return true;
}

void sk_packed_seek(sk_packed_cursor *cursor, const sk_value *packed)
{
    SK_ASSERT(sk_is_packed(packed));
    cursor->rest = sk_slice_make(packed->bytes.data + sizeof(head), packed->bytes.size - sizeof(head));
    cursor->packs = type_of(packed)->packs;
}

bool sk_packed_next(sk_packed_cursor *cursor, sk_slice *key, sk_value *value)
{
    if (!take_element(cursor, key, value)) return false;
    if (cursor->packs & SK_PACKS_NAME) *key = sk_name_write(cursor->key, *key);
    return true;
}

bool sk_packed_get(const sk_value *packed, sk_slice name, sk_value *out)
{
    sk_packed_cursor cursor;
    sk_slice found;
    sk_packed_seek(&cursor, packed);
    while (take_element(&cursor, &found, out)) {
        if (sk_slice_equal(found, name)) return true;
    }
    return false;
}

sk_branch *sk_packed_unpack(const sk_value *value, sk_tree_garbage *garbage)
{
    const sk_collection_type *type = type_of(value);
    sk_branch *branch = sk_branch_open(type->trees, garbage);
    sk_packed_cursor cursor;
    sk_slice key;
    sk_value element, none;
    uint64_t last = 0;
    sk_packed_seek(&cursor, value);
    while (sk_packed_next(&cursor, &key, &element)) {
        sk_tree_place end;
        sk_tree_look_at(&branch->tree[0], UINT64_MAX, &end, &none);
        sk_tree_put_at(&branch->tree[0], &end, key, element);
        branch->content += type->hash ? type->hash(key, &element, &last) : sk_element_hash(key, &element);
        if (type->add) type->add(branch, key, &element);
    }
    head packed;
    memcpy(&packed, value->bytes.data, sizeof packed);
    branch->form = packed.form;
    SK_ASSERT(sk_collection_hash(branch) == packed.hash && sk_collection_bytes(branch) == packed.bytes);
    return branch;
}
