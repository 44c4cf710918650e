// Finds the parts that have state in a key space. Each search spells out parts.def, which is too long to be inline.
#include "redis/part.h"

#define TABLE(name) keyspace->metadata.tables[SK_TABLE_##name]

const sk_part *sk_part_below(const sk_keyspace *keyspace, const sk_part *above)
{
    const sk_part *found = NULL;
#define PART(name, has_state, ...)              \
    if (above == &sk_part_##name) return found; \
    if (!keyspace || (has_state)) found = &sk_part_##name;
#include "redis/parts.def"
    return found;
}

const void *sk_part_hooks(const sk_keyspace *keyspace, enum sk_part_id lower)
{
    const void *found = NULL;
#define PART(name, has_state, ...) \
    if (sk_part_##name.hooks[lower] && (!keyspace || (has_state))) found = sk_part_##name.hooks[lower];
#include "redis/parts.def"
    return found;
}
