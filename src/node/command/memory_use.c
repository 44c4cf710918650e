#include "node/command/memory_use.h"

sk_memory_use sk_memory_use_of(const sk_node *node)
{
    sk_memory_use use = {.clients = node->clients.memory};
    for (size_t i = 0; i < node->spaces.count; i++) {
        const sk_space *space = node->spaces.list[i];
        const sk_pending *pending = &sk_engine_of(space)->pending;
        use.data += space->kind->facts(space->machine).bytes;
        use.requests += pending->proposals.bytes + pending->reads.bytes + pending->local_reads.bytes;
    }
    for (size_t i = 0; i < node->members.peer_count; i++) use.peers += node->members.peers[i].queue.waiting;
    return use;
}

uint64_t sk_memory_limit_of(const sk_space *space)
{
    if (!space->protocol->leaderless) return space->controls.memory_max;
    const sk_space_record *record = sk_catalogue_by_id(&space->all->cache.known, space->id);
    return record ? record->memory_max : 0;
}
