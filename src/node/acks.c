#include "node/acks.h"

#include "base/alloc.h"
#include "node/state.h"

static uint64_t position_now(const sk_node *node, const sk_space *space)
{
    if (space->protocol->mergeable) return space->protocol->peer_status(space->replica, node->identity.node).matched;
    return space->protocol->status(space->replica).committed;
}

static void add(const sk_client *client, sk_acks *acks, uint32_t id)
{
    const sk_space *space = sk_node_space(client->node, id);
    if (space && !space->closing)
        acks->parts[acks->count++] = (sk_acks_part){.space = id, .position = position_now(client->node, space)};
}

sk_acks *sk_acks_begin(const sk_client *client, int64_t wanted)
{
    const sk_seen_spaces *merging = &client->seen;
    sk_acks *acks = sk_alloc_zeroed(sizeof *acks + (merging->count + 1) * sizeof *acks->parts);
    acks->wanted = wanted;
    for (uint32_t i = 0; i < merging->count; i++) add(client, acks, merging->list[i]);
    if (client->written || !merging->count) add(client, acks, client->written ? client->written : SK_SPACE_DEFAULT);
    return acks;
}

static bool has(const sk_node *node, const sk_peer *peer, const sk_acks_part *part)
{
    const sk_space *space = sk_node_space((sk_node *)(uintptr_t)node, part->space);
    if (!space || space->closing) return true;                              // dropped: nothing is left to be kept
    if (!space->protocol->mergeable && !sk_space_leads(space)) return true; // certain() says how many
    return space->protocol->peer_status(space->replica, peer->id).matched >= part->position;
}

// Of an ordered space that another node leads.
static int64_t certain(const sk_node *node, const sk_acks_part *part)
{
    const sk_space *space = sk_node_space((sk_node *)(uintptr_t)node, part->space);
    if (!space || space->closing || space->protocol->mergeable || sk_space_leads(space)) return INT64_MAX;
    return sk_peer_linked(node, space->status.leader) ? node->identity.founder_count / 2 : 0;
}

int64_t sk_acks_count(const sk_node *node, const sk_acks *acks)
{
    int64_t count = 0;
    for (size_t i = 0; i < node->peer_count; i++) {
        bool all = node->peers[i].linked;
        for (size_t k = 0; all && k < acks->count; k++) all = has(node, &node->peers[i], &acks->parts[k]);
        count += all;
    }
    for (size_t k = 0; k < acks->count; k++) {
        int64_t most = certain(node, &acks->parts[k]);
        if (most < count) count = most;
    }
    return count;
}
