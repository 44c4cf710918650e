#include "sim/invariants/changes.h"

#include <inttypes.h>
#include "node/command/command.h"

bool sim_changes_are_over(const sim_computer *computer, char *why, size_t size)
{
    const sk_catalogue *known = &computer->node->spaces.cache.known;
    bool all = true;
    for (sk_node_id id = 1; id <= computer->world->computer_count; id++) all &= !computer->world->computers[id].gone;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->phase == SK_PHASE_ACTIVE || (!all && record != sk_catalogue_under_way(known))) continue;
        snprintf(why, size, "node %" PRIu32 " knows space '%s' as %s", computer->id, record->name,
                 sk_space_phase_name(record->phase));
        return false;
    }
    return true;
}
