// Looks up the keys that readings go to, which come again and again (data/tree_memo.h).
#ifndef SK_REDIS_KEYSPACE_RECALL_H
#define SK_REDIS_KEYSPACE_RECALL_H

#include "data/tree_memo.h"
#include "redis/keyspace/data.h"

// As sk_keyspace_look.
static inline bool sk_keyspace_recall(const sk_keyspace *keyspace, sk_slice key, sk_value *out)
{
    return sk_tree_recall(&keyspace->keys, key, &(sk_tree_guess){0}, out) && !sk_expired(out->meta, keyspace->clock_ms);
}

#endif
