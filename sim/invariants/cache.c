#include "sim/invariants/cache.h"

#include <inttypes.h>
#include "sim/world/computer.h"

enum { KEYS = 4 }; // any will do, since rights go by arcs

static const sk_replica *replica_of(const sim_computer *computer)
{
    const sk_protocol *protocol;
    if (!computer->node || computer->foreign) return NULL;
    return sk_node_replica(computer->node, computer->world->swarm.data_space, &protocol);
}

static void check_key(sim_world *world, const sim_computer *computer, sk_slice key)
{
    const sk_protocol *protocol = world->swarm.protocol;
    sk_key_rights ours = protocol->rights(replica_of(computer), sim_computer_local(computer), key);
    for (sk_node_id id = 1; ours.writes && id <= world->computer_count; id++) {
        const sim_computer *other = &world->computers[id];
        const sk_replica *replica = replica_of(other);
        sk_key_rights theirs = replica ? protocol->rights(replica, sim_computer_local(other), key) : (sk_key_rights){0};
        if (theirs.reads && theirs.epoch < ours.epoch)
            sim_world_fail(world, SIM_VERDICT_WRONG,
                           "two epochs serve together: %" PRIu64 " on node %" PRIu32 " and %" PRIu64
                           " on node %" PRIu32,
                           ours.epoch, computer->id, theirs.epoch, id);
    }
}

void sim_cache_check(sim_world *world, const sim_computer *computer)
{
    const sk_replica *replica = replica_of(computer);
    if (!replica) return;
    for (int key = 0; key < KEYS; key++) check_key(world, computer, sk_slice_make(&(uint8_t){(uint8_t)key}, 1));
    const sk_machine *machine = world->swarm.protocol->detail(replica).machine;
    if (machine->ops->memory(machine) > world->swarm.space_memory_max)
        sim_world_fail(world, SIM_VERDICT_WRONG, "the cache of node %" PRIu32 " is beyond its memory", computer->id);
}
