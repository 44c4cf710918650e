#include "sim/nemesis/damage.h"

#include "sim/clients/clients.h"
#include "sim/host/process.h"
#include "sim/invariants/merging.h"

// Is everything that `computer` held also held here, and on disk?
static bool covers(const sim_computer *other, const sim_computer *computer)
{
    if (!sim_computer_running(other) || other->damaged_boot || sim_disk_under_way(other->drive)) return false;
    size_t count = sk_node_space_count(other->node);
    for (size_t i = 0; i < count; i++) {
        sk_space_facts facts = sk_node_space_facts(other->node, i, false);
        if (facts.status.recovering || facts.status.role == SK_ROLE_HALTED) return false;
        if (facts.id > SK_SPACE_DEFAULT) continue;
        if (facts.applied < computer->held_last[facts.id]) return false;
        // A known leader: nobody stands in an epoch in which this one's vote may be forgotten.
        if (!facts.status.leader || facts.status.epoch < computer->held_epoch[facts.id]) return false;
    }
    const sim_merging *merging = other->world->merging;
    return !merging || sim_merging_covers(merging, other, computer->id);
}

// With two of three that refill, a space has no majority to refill from, whoever lost the files: as where the list of
// spaces was lost and one is new, or where a log is found damaged at the next start.
static bool may_refill(const sim_computer *computer)
{
    if (!sim_computer_running(computer)) return true;
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count; i++) {
        if (sk_node_space_facts(computer->node, i, false).status.recovering) return true;
    }
    return false;
}

bool sim_damage_allowed(const sim_world *world, const sim_computer *computer, bool known)
{
    if (world->computer_count < 3 || computer->damaged_boot) return false;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *other = &world->computers[id];
        bool enough = known && !world->merging && !other->damaged_boot && !other->gone && !may_refill(other);
        if (id != computer->id && !enough && !covers(other, computer)) return false;
    }
    return true;
}

void sim_damage_note(sim_computer *computer)
{
    computer->damaged_boot = computer->boots + 1;
    computer->amnesia++;
    if (!computer->world->merging) return;
    sim_merging_lost(computer->world->merging, computer->id);
    // nobody looked whether others have what such spaces hold
    sim_clients_doubt_churn(computer->world->clients, computer->id, 0);
}

// Does who leads a space count this computer, in its present life? A log that lost its end looks like one that never
// had it: only the leader that had its acknowledgements knows better, and may say so long after the replica is refilled
// (seed 3944 of causal).
static bool counted(const sim_computer *computer, const sk_space_facts *space)
{
    const sim_world *world = computer->world;
    if (space->status.leader == computer->id) return true;
    const sim_computer *leader = &world->computers[space->status.leader];
    if (!sim_computer_running(leader)) return false;
    const sk_protocol *protocol = NULL;
    const sk_replica *replica = sk_node_replica(leader->node, space->id, &protocol);
    if (!replica) return false;
    sk_peer_status peer = protocol->peer_status(replica, computer->id);
    const sk_identity *identity = sk_node_identity(computer->node);
    if (peer.seat && peer.seat != identity->mark) return false;
    return peer.boot == identity->boot && !peer.recovering && peer.matched >= computer->held_last[space->id];
}

// Whole again: started since, and holding what the others hold.
void sim_damage_poll(sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sim_computer *computer = &world->computers[id];
        if (!computer->damaged_boot || !sim_computer_running(computer)) continue;
        bool whole = !sim_disk_under_way(computer->drive);
        size_t count = sk_node_space_count(computer->node);
        for (size_t i = 0; i < count && whole; i++) {
            sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
            if (facts.id > SK_SPACE_DEFAULT) continue;
            whole = !facts.status.recovering && facts.status.role != SK_ROLE_HALTED && facts.status.leader &&
                    facts.applied >= computer->held_last[facts.id] &&
                    facts.status.epoch >= computer->held_epoch[facts.id] && counted(computer, &facts);
        }
        // A mark that could not be taken away makes it stand aside once more at its next start (seed 21374 of causal).
        whole = whole && !sk_node_is_marked(computer->node);
        if (whole && world->merging) whole = sim_merging_covers(world->merging, computer, id);
        if (whole) computer->damaged_boot = 0;
    }
}
