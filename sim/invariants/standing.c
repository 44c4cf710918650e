#include "sim/invariants/standing.h"

#include "server/command/command.h"
#include "sim/world/computer.h"

void sim_standing_check(sim_computer *computer)
{
    if (!sk_members_is_retired(&computer->node->members)) return;
    bool is_copy = computer->node->cluster.lineage.record.is_copy;
    bool may_have_lost = computer->amnesia || computer->rotted_boot || computer->destroyed;
    if (!is_copy || !may_have_lost)
        sim_world_fail(computer->world, SIM_VERDICT_WRONG, "node %u is sound, and has retired", computer->id);
    // It becomes a new directory, so the nemesis must leave a majority of the others whole.
    computer->damaged_boot = computer->boots + 1;
    computer->replaced = true;
    // Until then it must refuse its clients, since the refill would lose their writes.
    sim_computer_trouble(computer, computer->world->now);
}
