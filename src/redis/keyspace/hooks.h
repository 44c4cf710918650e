// What the key space itself asks of a part, which gives this table as hooks[SK_PART_NONE] (redis/part.h).
#ifndef SK_REDIS_KEYSPACE_HOOKS_H
#define SK_REDIS_KEYSPACE_HOOKS_H

#include "redis/keyspace/keyspace.h"

typedef struct sk_keyspace_hooks {
    uint64_t (*site_bytes)(const sk_keyspace *keyspace); // of keys that are no series, and yet no program's
} sk_keyspace_hooks;

#endif
