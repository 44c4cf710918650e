// Faults for mergeable spaces only: nodes that are away for weeks, and restored backups.
//
// A restored node could vote twice in the spaces that do not merge, or forget what only it had. So a backup is restored
// only if their leaders, terms and logs have not changed since it was taken.
#include "sim/nemesis/private.h"

#include "base/hash.h"
#include "sim/clients/clients.h"
#include "sim/host/network.h"
#include "sim/host/process.h"
#include "sim/invariants/merging.h"

static const sk_ns week = (sk_ns)7 * 24 * 3600 * SK_S;

// ---- Weeks ----

static void cut_off(sim_world *world, sk_node_id id, bool block)
{
    for (sk_node_id other = 1; other <= world->computer_count; other++) {
        if (other == id) continue;
        sim_network_block(world->network, id, other, block);
        sim_network_block(world->network, other, id, block);
        if (block) sim_network_break(world->network, id, other, world->swarm.notice_max);
    }
}

// Powers a node off or isolates it, then advances all clocks by weeks.
static bool sleep_for_weeks(sim_nemesis *nemesis, sim_computer *computer)
{
    sim_world *world = nemesis->world;
    sk_ns length = week / 7 * sk_prng_between(&nemesis->prng, 3, 42), hold = SK_S + 4 * sim_nemesis_hold(nemesis);
    bool off = sk_prng_chance(&nemesis->prng, 1, 2), clock_stood = sk_prng_chance(&nemesis->prng, 1, 4);
    // see sim/config/swarm.c
    clock_stood &= !world->swarm.fault[SIM_FAULT_RESTORE] && sim_nemesis_may_mislead(nemesis, computer);
    if (world->computer_count < 2 || !computer->node || nemesis->asleep >> computer->id & 1) return false;
    nemesis->asleep |= 1u << computer->id;
    if (off) sim_computer_kill(computer, sk_prng_chance(&nemesis->prng, 1, 2));
    cut_off(world, computer->id, true);
    world->slept += length;
    for (sk_node_id id = 1; id <= world->computer_count; id++)
        sim_computer_warp(&world->computers[id], length, !(clock_stood && id == computer->id));
    sim_nemesis_mend_later(nemesis, SIM_FAULT_ASLEEP, computer->id, 0, hold);
    return true;
}

void sim_nemesis_awake(sim_nemesis *nemesis, sk_node_id id)
{
    sim_world *world = nemesis->world;
    if (!(nemesis->asleep >> id & 1)) return;
    nemesis->asleep &= ~(1u << id);
    cut_off(world, id, false);
    if (!world->computers[id].node) sim_computer_restart_at(&world->computers[id], world->now + SK_MS);
}

// ---- Backups ----

// How the quorum spaces stand, if all nodes agree on that and know their leaders.
static bool quorum_stands(const sim_world *world, uint64_t last[2], uint64_t epoch[2])
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        size_t count = sim_computer_running(computer) ? sk_node_space_count(computer->node) : 0;
        if (count < 2) return false;
        for (size_t i = 0; i < count; i++) {
            sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
            if (facts.id > SK_SPACE_DEFAULT) continue;
            bool settled =
                facts.status.leader && !facts.status.recovering && facts.status.committed == facts.status.last;
            if (id == 1) {
                last[facts.id] = facts.status.last;
                epoch[facts.id] = facts.status.epoch;
            }
            if (!settled || facts.status.last != last[facts.id] || facts.status.epoch != epoch[facts.id]) return false;
        }
    }
    return true;
}

// A hash of how a node's further spaces stand that do not merge. Clients create such spaces while the run goes on.
static uint64_t further_logs(const sim_computer *computer)
{
    uint64_t hash = 0;
    for (size_t i = SK_SPACE_DEFAULT + 1; i < sk_node_space_count(computer->node); i++) {
        if (sk_node_space_progress(computer->node, i).protocol->mergeable) continue;
        sk_status status = sk_node_space_facts(computer->node, i, false).status;
        const uint64_t parts[] = {status.epoch, status.last, status.committed};
        hash = sk_hash64(hash, parts, sizeof parts);
    }
    return hash;
}

// One computer of a run is backed up; a backup that cannot be put back any more is replaced.
void sim_nemesis_back_up(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    sim_nemesis_backup *backup = &nemesis->backup;
    uint64_t last[2], epoch[2];
    if (!world->swarm.fault[SIM_FAULT_RESTORE] || !quorum_stands(world, last, epoch)) return;
    bool current = backup->disk && last[0] == backup->last[0] && last[1] == backup->last[1] &&
                   epoch[0] == backup->epoch[0] && epoch[1] == backup->epoch[1] &&
                   backup->further == further_logs(&world->computers[backup->of]);
    if (current && world->now - backup->taken < 20 * SK_S) return;
    if (!backup->of) backup->of = sim_nemesis_some(nemesis);
    const sim_computer *computer = &world->computers[backup->of];
    if (computer->damaged_boot || sim_disk_under_way(computer->drive)) return;
    if (backup->disk) sim_disk_close(backup->disk);
    backup->disk = sim_disk_crash_image(computer->drive, sk_prng_split(&nemesis->prng));
    backup->taken = world->now;
    backup->further = further_logs(computer);
    for (int i = 0; i < 2; i++) {
        backup->last[i] = last[i];
        backup->epoch[i] = epoch[i];
    }
}

static bool restore(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    sim_nemesis_backup *backup = &nemesis->backup;
    uint64_t last[2], epoch[2];
    if (!backup->disk || !quorum_stands(world, last, epoch)) return false;
    for (int i = 0; i < 2; i++) {
        if (last[i] != backup->last[i] || epoch[i] != backup->epoch[i]) return false;
    }
    sim_computer *computer = &world->computers[backup->of];
    if (further_logs(computer) != backup->further) return false;
    // Its peers may find it outdated, and it then counts as a new directory. A majority must stay whole.
    uint32_t damaged = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++)
        damaged += id != computer->id && world->computers[id].damaged_boot;
    if (damaged && damaged + 1 > (world->computer_count - 1) / 2) return false;
    sim_clients_doubt(world->clients, computer->id, backup->taken);
    computer->restored_boot = sk_node_identity(computer->node)->boot;
    computer->amnesia++;
    sim_merging_lost(world->merging, computer->id);
    computer->restored = true;
    sim_computer_kill(computer, false);
    sim_disk_roll_back(computer->drive, backup->disk);
    sim_computer_restart_at(computer, world->now + SK_MS + sk_prng_below(&nemesis->prng, 2 * SK_S));
    return true;
}

bool sim_nemesis_strike_loss(sim_nemesis *nemesis, enum sim_fault fault)
{
    if (fault == SIM_FAULT_RESTORE) return restore(nemesis);
    return fault == SIM_FAULT_ASLEEP && sleep_for_weeks(nemesis, &nemesis->world->computers[sim_nemesis_some(nemesis)]);
}
