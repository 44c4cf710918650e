#include "site/rules/node/ordered.h"

#include "base/assert.h"
#include "site/series/state/record.h"

enum { NUMBER_SIZE = 8, KEY_SIZE = 3 * NUMBER_SIZE };

static sk_slice spell(uint8_t room[KEY_SIZE], sk_ordered_key key)
{
    (void)sk_time_key(room, key.first);
    (void)sk_time_key(room + NUMBER_SIZE, key.second);
    (void)sk_time_key(room + KEY_SIZE - NUMBER_SIZE, key.third);
    return sk_slice_make(room, KEY_SIZE);
}

static void copy(void *out, size_t size, const sk_value *value)
{
    SK_ASSERT(value->bytes.size == size);
    if (size) memcpy(out, value->bytes.data, size);
}

void sk_ordered_put(sk_ordered *map, sk_ordered_key key, const void *value, size_t size)
{
    uint8_t room[KEY_SIZE];
    map->tree.garbage = &map->garbage;
    (void)sk_tree_put(&map->tree, spell(room, key), (sk_value){.bytes = sk_slice_make(value, size)});
}

void sk_ordered_remove(sk_ordered *map, sk_ordered_key key)
{
    uint8_t room[KEY_SIZE];
    if (map->tree.count && sk_tree_remove(&map->tree, spell(room, key))) sk_tree_collect_since(&map->garbage, 0);
}

void sk_ordered_clear(sk_ordered *map)
{
    if (map->tree.garbage) sk_tree_drop(&map->tree);
    sk_tree_garbage_deinit(&map->garbage);
    *map = (sk_ordered){0};
}

bool sk_ordered_get(const sk_ordered *map, sk_ordered_key key, void *out, size_t size)
{
    uint8_t room[KEY_SIZE];
    sk_value value;
    if (!map->tree.count || !sk_tree_get(&map->tree, spell(room, key), &value)) return false;
    copy(out, size, &value);
    return true;
}

bool sk_ordered_from(const sk_ordered *map, sk_ordered_key *key, void *out, size_t size)
{
    uint8_t room[KEY_SIZE];
    sk_tree_cursor cursor;
    if (!map->tree.count) return false;
    sk_tree_seek(&cursor, &map->tree, spell(room, *key));
    return sk_ordered_step(&cursor, key, out, size);
}

void sk_ordered_seek(const sk_ordered *map, sk_ordered_key key, sk_tree_cursor *cursor)
{
    uint8_t room[KEY_SIZE];
    sk_tree_seek(cursor, &map->tree, spell(room, key));
}

bool sk_ordered_step(sk_tree_cursor *cursor, sk_ordered_key *key, void *out, size_t size)
{
    sk_slice found;
    sk_value value;
    if (!sk_tree_next(cursor, &found, &value)) return false;
    if (key)
        *key = SK_ORDERED_KEY(sk_time_of_key(found.data), sk_time_of_key(found.data + NUMBER_SIZE),
                              sk_time_of_key(found.data + KEY_SIZE - NUMBER_SIZE));
    copy(out, size, &value);
    return true;
}

uint64_t sk_ordered_count(const sk_ordered *map, uint64_t first)
{
    uint8_t room[KEY_SIZE];
    uint64_t before = sk_tree_rank(&map->tree, spell(room, SK_ORDERED_KEY(first, 0, 0)));
    return sk_tree_rank(&map->tree, spell(room, SK_ORDERED_KEY(first, UINT64_MAX, UINT64_MAX))) - before;
}
