#include "sim/invariants/scrub.h"

#include <inttypes.h>
#include "server/command/command.h"
#include "store/snapshot_format.h"
#include "store/wal_format.h"

uint64_t sim_scrub_needed_file(const sim_computer *computer, size_t index, char name[SK_DISK_NAME_MAX])
{
    const sk_node *node = computer->node;
    for (size_t i = 0; i < node->spaces.count; i++) {
        const sk_snapshot_info *info = &sk_engine_of(node->spaces.list[i])->snapshot;
        if (!info->position || index--) continue;
        sk_snapshot_name(name, "snap", info->space, info->position, "snap");
        return info->size;
    }
    sk_wal_extent extent = sk_wal_extent_from(node->engines.wal, 0);
    while (extent.segment && index--) extent = sk_wal_extent_from(node->engines.wal, extent.segment + 1);
    if (extent.segment) sk_wal_file_name(name, "wal", extent.segment, extent.ending);
    return extent.durable;
}

bool sim_scrub_has_bad_file(const sim_computer *computer)
{
    char name[SK_DISK_NAME_MAX];
    for (size_t i = 0; computer->rotted_boot == computer->boots && sim_scrub_needed_file(computer, i, name); i++) {
        if (sim_disk_is_rotten(computer->drive, name)) return true;
    }
    return false;
}

void sim_scrub_check(const sim_computer *computer)
{
    sim_world *world = computer->world;
    const sk_scrub *scrub = &computer->node->scrub;
    if (scrub->counts.different)
        sim_world_violate(world, SIM_AGREEMENT, "the scrub of node %" PRIu32 " finds that replicas differ",
                          computer->id);
    if ((scrub->counts.damaged || scrub->roll_call.gone) && computer->rotted_boot != computer->boots &&
        !computer->amnesia && !computer->history_harms)
        sim_world_fail(world, SIM_VERDICT_WRONG, "the scrub of node %" PRIu32 " condemns an intact file", computer->id);
    if (scrub->counts.damaged && !sk_scrub_is_repairing(scrub)) sim_world_reach(world, SIM_SOMETIMES_SCRUB_REPAIRED);
    if (scrub->counts.equal) sim_world_reach(world, SIM_SOMETIMES_SCRUB_COMPARED);
}
