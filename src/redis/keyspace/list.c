#include "redis/keyspace/list.h"

#include "base/assert.h"
#include "base/hash.h"

// ---- Content ----

// What a neighbour is told by: its size and first bytes, so that a small element beside a large one costs little. Never
// 0, which is "none".
static uint64_t brief_of(sk_slice element)
{
    enum { BRIEF_SIZE = 32 };
    return sk_hash64(element.size, element.data, element.size < BRIEF_SIZE ? element.size : BRIEF_SIZE) | 1;
}

uint64_t sk_list_hash(sk_slice key, const sk_value *value, uint64_t *last)
{
    uint64_t before = *last;
    *last = brief_of(value->bytes);
    return sk_hash64(0, value->bytes.data, value->bytes.size) + sk_hash_mix(before, *last);
}

bool sk_list_valid(uint32_t tree, sk_slice key, const sk_value *value)
{
    return !key.size && !value->meta && !value->tag;
}

static uint64_t brief_at(const sk_branch *list, uint64_t index)
{
    sk_slice element;
    return sk_list_at(list, index, &element) ? brief_of(element) : 0;
}

// What the elements from `index` on, `count` of them (0 or 1), and their pairs with the neighbours add to the content.
static uint64_t share_of(const sk_branch *list, uint64_t index, bool one)
{
    sk_slice element;
    uint64_t sum = 0, last = index ? brief_at(list, index - 1) : 0;
    if (one) {
        bool there = sk_list_at(list, index, &element);
        SK_ASSERT(there);
        sum = sk_list_hash((sk_slice){0}, &(sk_value){.bytes = element}, &last);
    }
    uint64_t next = brief_at(list, index + one);
    return next ? sum + sk_hash_mix(last, next) : sum;
}

// ---- Elements ----

bool sk_list_at(const sk_branch *list, uint64_t index, sk_slice *element)
{
    sk_slice key;
    sk_value value;
    if (!sk_tree_at(&list->tree[0], index, &key, &value)) return false;
    *element = value.bytes;
    return true;
}

void sk_list_insert(sk_branch *list, uint64_t index, sk_slice element)
{
    sk_tree_place place;
    sk_value old;
    SK_ASSERT(index <= list->tree[0].count);
    list->content -= share_of(list, index, false);
    sk_tree_look_at(&list->tree[0], index, &place, &old);
    place.found = false;
    sk_tree_put_at(&list->tree[0], &place, (sk_slice){0}, (sk_value){.bytes = element});
    list->content += share_of(list, index, true);
}

void sk_list_set(sk_branch *list, uint64_t index, sk_slice element)
{
    sk_tree_place place;
    sk_value old;
    list->content -= share_of(list, index, true);
    bool there = sk_tree_look_at(&list->tree[0], index, &place, &old);
    SK_ASSERT(there);
    sk_tree_put_at(&list->tree[0], &place, (sk_slice){0}, (sk_value){.bytes = element});
    list->content += share_of(list, index, true);
}

void sk_list_remove(sk_branch *list, uint64_t index)
{
    sk_tree_place place;
    sk_value old;
    list->content -= share_of(list, index, true);
    bool there = sk_tree_look_at(&list->tree[0], index, &place, &old);
    SK_ASSERT(there);
    sk_tree_remove_at(&list->tree[0], &place);
    list->content += share_of(list, index, false);
}

void sk_list_keep(const sk_keyspace *keyspace, sk_branch *list, uint64_t index, uint64_t count)
{
    uint64_t size = list->tree[0].count;
    SK_ASSERT(index + count <= size);
    if (size - count <= count) {
        for (; size > count; size--) {
            sk_list_remove(list, size > index + count ? size - 1 : 0);
            if (size <= index + count) index--;
            sk_keyspace_pace(keyspace, 1);
        }
        return;
    }
    sk_tree_builder *builder = sk_tree_builder_open_list(list->tree[0].garbage);
    sk_tree_cursor cursor;
    sk_value value;
    uint64_t last = 0;
    list->content = 0;
    sk_tree_seek_at(&cursor, &list->tree[0], index);
    while (count-- && sk_tree_next(&cursor, NULL, &value)) {
        sk_keyspace_pace(keyspace, 1);
        sk_tree_builder_add(builder, (sk_slice){0}, value);
        list->content += sk_list_hash((sk_slice){0}, &value, &last);
    }
    sk_tree_drop(&list->tree[0]);
    sk_tree_builder_finish(builder, &list->tree[0]);
}
