#include "redis/keyspace/watch.h"

#include "base/hash.h"

enum { NAME_SIZE = 8 };

// A mark's number is 2 * ticket, plus 1 if the key existed.
static sk_slice mark_name(sk_slice key, uint8_t name[NAME_SIZE])
{
    uint64_t hash = sk_hash64(0, key.data, key.size);
    for (int i = 0; i < NAME_SIZE; i++) name[i] = (uint8_t)(hash >> (8 * i));
    return sk_slice_make(name, NAME_SIZE);
}

// The ticket of a mark that is still right; 0: there is none.
static uint64_t marked_by(const sk_metadata *metadata, sk_slice name, bool exists)
{
    sk_value mark;
    if (!sk_tree_get(&metadata->tables[SK_TABLE_WATCHED], name, &mark) &&
        !sk_tree_get(&metadata->tables[SK_TABLE_WATCHED_OLD], name, &mark))
        return 0;
    return mark.meta % 2 == exists ? mark.meta / 2 : 0;
}

uint64_t sk_watch_begin(sk_keyspace *keyspace, const sk_slice *keys, size_t count)
{
    sk_metadata *metadata = &keyspace->metadata;
    uint64_t ticket = sk_metadata_next(metadata, "watch", 0);
    for (size_t i = 0; i < count; i++) {
        uint8_t bytes[NAME_SIZE];
        sk_slice name = mark_name(keys[i], bytes);
        bool exists = sk_keyspace_look(keyspace, keys[i], &(sk_value){0});
        uint64_t earlier = marked_by(metadata, name, exists);
        if (metadata->tables[SK_TABLE_WATCHED].count >= SK_WATCH_GENERATION)
            sk_metadata_move(metadata, SK_TABLE_WATCHED, SK_TABLE_WATCHED_OLD);
        sk_metadata_put(metadata, SK_TABLE_WATCHED, name, (sk_slice){0}, 2 * (earlier ? earlier : ticket) + exists);
    }
    keyspace->machine.work += count;
    return ticket;
}

bool sk_watch_holds(const sk_keyspace *keyspace, const sk_slice *keys, size_t count, uint64_t ticket)
{
    for (size_t i = 0; i < count; i++) {
        uint8_t bytes[NAME_SIZE];
        bool exists = sk_keyspace_look(keyspace, keys[i], &(sk_value){0});
        uint64_t since = marked_by(&keyspace->metadata, mark_name(keys[i], bytes), exists);
        if (!since || since > ticket) return false;
    }
    return true;
}

void sk_watch_touch(sk_keyspace *keyspace, sk_slice key)
{
    sk_metadata *metadata = &keyspace->metadata;
    if (!metadata->tables[SK_TABLE_WATCHED].count && !metadata->tables[SK_TABLE_WATCHED_OLD].count) return;
    uint8_t bytes[NAME_SIZE];
    sk_slice name = mark_name(key, bytes);
    sk_metadata_remove(metadata, SK_TABLE_WATCHED, name);
    sk_metadata_remove(metadata, SK_TABLE_WATCHED_OLD, name);
}
