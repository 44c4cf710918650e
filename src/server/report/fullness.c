#include "server/report/fullness.h"

#include "node/catalogue/protection.h"
#include "redis/keyspace/data.h"

enum sk_fullness sk_fullness_of(const sk_node *node, const sk_space *space)
{
    uint64_t most = sk_space_memory_max(space);
    if (!most || space->kind->facts(space->machine).bytes < most - most / 32) return SK_NOT_FULL;
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    bool is_database = keyspace && !keyspace->is_default && !space->prefix.size && !keyspace->in_series;
    return is_database && sk_site_is_protected(&node->spaces.cache.known) ? SK_FULL_OF_PROGRAMS : SK_FULL;
}
