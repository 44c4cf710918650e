// Finds the parts that have state in a key space. It is asked several times for each entry, so its loops are unrolled,
// which makes them too long to be inline.
#include "redis/part.h"

#define PART(name, ...) [SK_PART_##name] = &sk_part_##name,
static const sk_part *const parts[] = {
#include "redis/parts.def"
};

static inline bool has_state(const sk_keyspace *keyspace, int part)
{
    if (!keyspace) return true;
    switch (part) {
#define TABLE(name) keyspace->metadata.tables[SK_TABLE_##name]
#define PART(name, has_some, ...) \
    case SK_PART_##name: return has_some;
#include "redis/parts.def"
    default: return false;
    }
}

const sk_part *sk_part_below(const sk_keyspace *keyspace, const sk_part *above)
{
#pragma GCC unroll 16
    for (int part = SK_PART_COUNT - 1; part > SK_PART_NONE; part--) {
        if (!above && has_state(keyspace, part)) return parts[part];
        if (above == parts[part]) above = NULL;
    }
    return NULL;
}

const void *sk_part_hooks(const sk_keyspace *keyspace, enum sk_part_id lower)
{
#pragma GCC unroll 16
    for (int part = SK_PART_COUNT - 1; part > SK_PART_NONE; part--)
        if (parts[part]->hooks[lower] && has_state(keyspace, part)) return parts[part]->hooks[lower];
    return NULL;
}
