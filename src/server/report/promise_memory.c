#include "server/report/promise_memory.h"

#include "node/query/targets.h"

// The sum of memory-max, in MiB, of the spaces that a member holds. A space without a limit may take all its memory.
static uint64_t allowed_mib(const sk_node *node, sk_node_id id, uint64_t memory)
{
    const sk_catalogue *known = &node->spaces.cache.known;
    uint64_t sum = 0;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *one = &known->records[i];
        const sk_space *space = sk_spaces_find(&node->spaces, one->id);
        // A new cache knows no members yet, and any member may come to hold a share of it.
        bool is_elsewhere = space && !space->closing && space->protocol->kind != SK_KIND_CACHE &&
                            space->protocol->peer_status(space->replica, id).remote;
        if (is_elsewhere || !sk_space_record_is_open(one)) continue;
        sum += (one->memory_max ? one->memory_max : memory) >> 20;
    }
    return sum;
}

// It names the smallest of the members that may be outgrown.
void sk_promises_judge_memory(const sk_node *node, sk_promises *out)
{
    const char *text = NULL;
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < node->members.count; i++) {
        sk_node_id id = node->members.list[i].id;
        uint64_t memory = id == node->env.identity.node ? node->env.config.memory_total
                                                        : sk_query_recorded_number(&node->queries, id, "memory=");
        uint64_t allowed = allowed_mib(node, id, memory), room = (memory - sk_headroom_reserve(memory)) >> 20;
        if (!memory || memory >= least || allowed <= room || sk_members_is_witness(&node->members, id)) continue;
        least = memory;
        text = sk_promises_print(out,
                                 "The spaces may together take %llu MiB of memory, but node %u has room for at most "
                                 "%llu MiB. Lower their limits: skein space alter NAME option memory-max SIZE",
                                 (unsigned long long)allowed, id, (unsigned long long)room);
    }
    if (text) sk_promises_add(out, (sk_promise){SK_PROMISE_ADVICE, "memory", "", text});
}
