#include "sim/nemesis/damage.h"

#include "sim/clients/clients.h"
#include "sim/host/process.h"
#include "sim/invariants/checks.h"
#include "sim/invariants/copies.h"
#include "sim/invariants/flash.h"
#include "sim/invariants/merging.h"
#include "sim/invariants/scrub.h"

// Does it hold the same registers, and wait for no answer? Then a vote that is lost unnoticed does no harm.
static bool has_same_registers(const sim_computer *other, const sim_computer *computer, uint32_t space)
{
    const sk_protocol *protocol;
    const sk_replica *theirs = sk_node_replica(other->node, space, &protocol);
    const sk_replica *ours = computer->node ? sk_node_replica(computer->node, space, &protocol) : NULL;
    return theirs && ours && protocol->detail(theirs).recorded && protocol->detail(ours).recorded &&
           protocol->fingerprint(theirs) == protocol->fingerprint(ours);
}

// Does it hold what any node has committed in the raft spaces that clients created? It may not even have opened them.
static bool has_created_spaces(const sim_computer *other)
{
    const sim_world *world = other->world;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sk_node *node = world->computers[id].node;
        for (size_t i = SK_SPACE_DEFAULT + 1; node && i < sk_node_space_count(node); i++) {
            sk_space_progress space = sk_node_space_progress(node, i);
            if (space.protocol->mergeable || space.protocol->created_only) continue;
            const sk_protocol *protocol;
            const sk_replica *theirs = sk_node_replica(other->node, space.id, &protocol);
            if (!theirs || protocol->status(theirs).last < space.protocol->status(space.replica).committed)
                return false;
        }
    }
    return true;
}

// Is everything that `computer` held also held here, and on disk?
static bool covers(const sim_computer *other, const sim_computer *computer)
{
    if (!sim_computer_running(other) || other->damaged_boot || sim_disk_under_way(other->drive)) return false;
    if (sk_node_is_log_failing(other->node)) return false; // its disk is idle, but lacks what it has applied
    size_t count = sk_node_space_count(other->node);
    for (size_t i = 0; i < count; i++) {
        sk_space_facts facts = sk_node_space_facts(other->node, i, false);
        if (facts.status.recovering || facts.status.role == SK_ROLE_HALTED) return false;
        if (facts.status.counted &&
            facts.protocol->detail(sk_node_space_progress(other->node, i).replica).durable < facts.status.last)
            return false;
        if (facts.protocol->per_key && !has_same_registers(other, computer, facts.id)) return false;
        if (facts.id > SK_SPACE_DEFAULT) continue;
        if (facts.applied < computer->held_last[facts.id]) return false;
        // With a known leader there is no election in which a forgotten vote could matter.
        if (!facts.status.leader || facts.status.epoch < computer->held_epoch[facts.id]) return false;
    }
    if (!has_created_spaces(other)) return false;
    const sim_swarm *swarm = &other->world->swarm;
    if (swarm->protocol->per_key) return has_same_registers(other, computer, swarm->data_space); // it must be open
    const sim_merging *merging = other->world->merging;
    return !merging || sim_merging_covers(merging, other, computer->id);
}

// If two of three replicas are recovering, there is no majority to recover from. A lost catalogue, or damage found at
// the next start, can cause that too.
static bool may_refill(const sim_computer *computer)
{
    if (!sim_computer_running(computer)) return true;
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count; i++) {
        if (sk_node_space_facts(computer->node, i, false).status.recovering) return true;
    }
    return false;
}

bool sim_damage_is_alone(const sim_world *world, const sim_computer *computer)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (id != computer->id && world->computers[id].damaged_boot && !sk_member_table_is_removed(&world->members, id))
            return false;
    }
    return world->swarm.voters_min >= 3 && !computer->gone;
}

bool sim_damage_allowed(const sim_world *world, const sim_computer *computer, bool known)
{
    if (sim_flash_other_is_harmed(computer)) return false;
    if (world->computer_count < 3 || (computer->damaged_boot && !known)) return false;
    if (world->liars && computer->id > world->liars) return false; // it would be one fault more than f
    if (!sim_copies_can_spare(world, computer, false)) return false;
    if (world->swarm.voters_min && !sim_damage_is_alone(world, computer)) return false;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *other = &world->computers[id];
        if (world->swarm.voters_min && other->gone) continue;
        bool enough = known && !world->merging && !other->damaged_boot && !other->gone && !may_refill(other);
        if (id != computer->id && !enough && !covers(other, computer)) return false;
    }
    return true;
}

void sim_damage_note(sim_computer *computer)
{
    computer->damaged_boot = computer->boots + 1;
    computer->amnesia++;
    sim_checks_damaged(computer->world->checks, computer->id);
    if (computer->world->merging) sim_merging_lost(computer->world->merging, computer->id);
    // churn spaces are not checked for copies on other nodes
    sim_clients_doubt_churn(computer->world->clients, computer->id, 0);
}

// Has it got back all that it held, and its vote in every space?
static bool is_whole(const sim_world *world, const sim_computer *computer)
{
    // With the mark of damage still on disk it would give up its vote again at its next start.
    if (sim_disk_under_way(computer->drive) || sk_node_is_marked(computer->node)) return false;
    if (!sim_checks_counted(world->checks, computer)) return false;
    // A new directory counts among the f, also before it has opened the space and can say so.
    const sk_protocol *protocol;
    if (world->swarm.protocol->byzantine && !sk_node_replica(computer->node, world->swarm.data_space, &protocol))
        return false;
    for (size_t i = 0; i <= SK_SPACE_DEFAULT; i++) {
        sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
        if (facts.applied < computer->held_last[i] || facts.status.epoch < computer->held_epoch[i]) return false;
    }
    if (!world->merging) return true;
    return sim_merging_is_seated(computer) && sim_merging_covers(world->merging, computer, computer->id);
}

void sim_damage_poll(sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sim_computer *computer = &world->computers[id];
        if (!computer->damaged_boot || !sim_computer_running(computer) || !is_whole(world, computer)) continue;
        if (computer->replaced) sim_world_reach(world, SIM_SOMETIMES_RESEATED);
        computer->damaged_boot = 0;
        computer->replaced = false;
    }
}

// ---- Bits that go bad ----

static bool cannot_read_log(const sim_computer *computer, sk_status status)
{
    return status.why && !status.recovering && sim_scrub_has_bad_file(computer);
}

static bool is_intact_voter(const sim_computer *computer, uint32_t space, sk_peer_status seat)
{
    if (!computer->node) return !computer->gone;
    const sk_protocol *protocol;
    const sk_replica *replica = sk_node_replica(computer->node, space, &protocol);
    if (!replica) return true; // it has yet to open the space
    sk_status status = protocol->status(replica);
    return seat.seat == sk_node_identity(computer->node)->mark && !seat.absent && status.seated && !status.recovering &&
           !cannot_read_log(computer, status);
}

static bool lacks_majority(const sim_world *world, const sk_space_progress *space, uint8_t set)
{
    uint32_t voters = 0, intact = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sk_peer_status seat = space->protocol->peer_status(space->replica, id);
        if (!(seat.voter_sets & set)) continue;
        voters++;
        intact += is_intact_voter(&world->computers[id], space->id, seat);
    }
    return voters && intact <= voters / 2;
}

bool sim_damage_rot_is_fatal(const sim_computer *computer)
{
    for (size_t i = 0; i < sk_node_space_count(computer->node); i++) {
        sk_space_progress space = sk_node_space_progress(computer->node, i);
        if (!cannot_read_log(computer, space.protocol->status(space.replica))) continue;
        if (lacks_majority(computer->world, &space, 1) || lacks_majority(computer->world, &space, 2)) return true;
    }
    return false;
}
