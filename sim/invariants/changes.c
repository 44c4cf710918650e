#include "sim/invariants/changes.h"

#include <inttypes.h>
#include "server/command/command.h"

// Does the space have exactly the members of the table (R19)?
static bool follows_table(const sk_space *space, const sk_member_table *table)
{
    if (space->protocol->mergeable || !space->protocol->configuration) return true;
    if (space->status.role == SK_ROLE_WITNESS) return true; // it keeps no log
    sk_configuration now;
    space->protocol->configuration(space->replica, &now);
    for (size_t i = 0; i < now.count; i++) {
        const sk_member_record *member = sk_member_table_find(table, now.list[i].id);
        if (!member || sk_member_votes(member->role) != sk_member_votes(now.list[i].role)) return false;
    }
    return !now.joint && now.count == table->count;
}

// NULL if nothing is left to do.
static const char *unfinished(const sim_computer *computer)
{
    const sim_world *world = computer->world;
    const sk_member_table *table = sk_node_members(computer->node);
    if (table->version != world->members.version) return "has an old member table";
    for (const sk_member_record *member = table->list; member < table->list + table->count; member++) {
        if (member->state != SK_STATE_ACTIVE) return "lists a member that is not active";
        if (world->computers[member->id].gone) return "lists a machine that is gone";
        if (table->count > 1 && strcmp(member->address, world->computers[member->id].address) != 0)
            return "lists an old address";
    }
    for (size_t i = 0; i < computer->node->spaces.count; i++) {
        if (!follows_table(computer->node->spaces.list[i], table)) return "has a space with other members";
    }
    return NULL;
}

bool sim_changes_are_over(const sim_computer *computer, char *why, size_t size)
{
    const sk_catalogue *known = &computer->node->spaces.cache.known;
    const char *wrong = computer->world->swarm.voters_min ? unfinished(computer) : NULL;
    if (wrong) {
        snprintf(why, size, "node %" PRIu32 " %s", computer->id, wrong);
        return false;
    }
    bool all = true;
    for (sk_node_id id = 1; id <= computer->world->computer_count; id++)
        all &= !computer->world->computers[id].gone || computer->world->swarm.voters_min;
    for (size_t i = 0; i < known->count; i++) {
        const sk_space_record *record = &known->records[i];
        if (record->phase == SK_PHASE_ACTIVE || (!all && record != sk_catalogue_under_way(known))) continue;
        snprintf(why, size, "node %" PRIu32 " knows space '%s' as %s", computer->id, record->name,
                 sk_space_phase_name(record->phase));
        return false;
    }
    return true;
}
