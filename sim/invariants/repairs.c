#include "sim/invariants/repairs.h"

#include <inttypes.h>
#include "server/command/command.h"

// Its count has them only when their comparison is over.
static bool has_seen_repair(const sk_scrub *scrub)
{
    uint64_t count = scrub->counts.repairing;
    for (size_t i = 0; scrub->comparing && i < scrub->comparison.count; i++)
        count += scrub->comparison.peers[i].repairing;
    return count > 0;
}

void sim_repairs_check(sim_world *world, const sim_computer *computer)
{
    if (world->faults[SIM_FAULT_OPERATOR_BACKUP] || world->faults[SIM_FAULT_RESTORE]) return;
    if (has_seen_repair(&computer->node->scrub))
        sim_world_violate(world, SIM_AGREEMENT, "the scrub of node %" PRIu32 " finds a repair without a reason",
                          computer->id);
}
