#include "redis/registers/unpacked.h"

#include "base/alloc.h"

enum { SIZE_MIN = 1024 };                         // a smaller one is rebuilt in a few microseconds
enum { COUNT_MAX = 64, BYTES_MAX = 1024 * 1024 }; // packed; the trees take two to four times as much again

bool sk_unpacked_is_worth(sk_slice bytes)
{
    return bytes.size >= SIZE_MIN && sk_register_is_image(bytes);
}

static sk_unpacked *entry_at(sk_list *link)
{
    return SK_CONTAINER(link, sk_unpacked, link);
}

sk_unpacked *sk_unpacked_open(sk_list *all, sk_slice key, const sk_keyspace_limits *limits)
{
    sk_list *at = all->next;
    while (at != all && !sk_slice_equal(key, sk_slice_make(entry_at(at)->key, entry_at(at)->key_size))) at = at->next;
    sk_unpacked *entry;
    if (at != all) {
        entry = entry_at(at);
        sk_list_remove(at);
    } else {
        entry = sk_alloc_zeroed(sizeof *entry + key.size);
        entry->keyspace = SK_CONTAINER(sk_keyspace_open(limits), sk_keyspace, machine);
        entry->key_size = key.size;
        if (key.size) memcpy(entry->key, key.data, key.size);
    }
    sk_list_push_front(all, &entry->link);
    return entry;
}

sk_register_packing *sk_unpacked_packing(sk_list *all, const sk_keyspace *keyspace)
{
    return !sk_list_empty(all) && entry_at(all->next)->keyspace == keyspace ? &entry_at(all->next)->packing : NULL;
}

void sk_unpacked_trim(sk_list *all)
{
    size_t count = 0, total = 0;
    for (sk_list *at = all->next; at != all;) {
        sk_unpacked *one = entry_at(at);
        at = at->next;
        total += one->packing.bytes.size;
        count++;
        if (count > 1 && (count > COUNT_MAX || total > BYTES_MAX)) sk_unpacked_close(one);
    }
}

void sk_unpacked_close(sk_unpacked *entry)
{
    sk_list_remove(&entry->link);
    sk_register_packing_deinit(&entry->packing);
    entry->keyspace->machine.ops->close(&entry->keyspace->machine);
    sk_free(entry);
}

void sk_unpacked_close_all(sk_list *all)
{
    for (sk_list *at = all->next, *next; at != all; at = next) {
        next = at->next;
        sk_unpacked_close(entry_at(at));
    }
}
