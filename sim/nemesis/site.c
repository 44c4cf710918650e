// What befalls gateways in the workload `site` (see sim/nemesis/nemesis.h). They have no clock battery, so all of their
// clocks can be wrong at once.
#include "sim/nemesis/private.h"

#include <inttypes.h>
#include "server/command/command.h"
#include "sim/host/process.h"
#include "sim/invariants/conservation.h"

bool sim_nemesis_is_for_site(const sim_world *world, enum sim_fault fault)
{
    return world->swarm.site.scene || (world->swarm.site.on && sim_fault_class_of(fault) == SIM_CLASS_WALL);
}

static bool clocks_are_settled(const sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        if (computer->wall_error_ms || (computer->wall_set && world->now < computer->wall_set + 3 * SK_S)) return false;
    }
    return true;
}

// One clock or all are in 1970, half an hour behind or a year ahead for some seconds: by a step, or from a start.
static bool mislead(sim_nemesis *nemesis, enum sim_fault fault)
{
    const int64_t half_hour_ms = 1800000, year_ms = 31557600000;
    sim_world *world = nemesis->world;
    sim_computer *one = &world->computers[sim_nemesis_some(nemesis)];
    bool all = sk_prng_chance(&nemesis->prng, 1, 3) || world->computer_count < 3;
    bool starts = sk_prng_chance(&nemesis->prng, 1, 2) && sim_preset_allows(&world->swarm.preset, SIM_FAULT_POWER);
    if (!clocks_are_settled(world) || (!all && !sim_nemesis_may_mislead(nemesis, one))) return false;
    sk_ns length = sk_prng_between(&nemesis->prng, SK_S, 5 * SK_S);
    int64_t error_ms = fault == SIM_FAULT_CLOCK_WALL_1970   ? -(int64_t)sim_world_wall_ms(world)
                       : fault == SIM_FAULT_CLOCK_WALL_JUMP ? -half_hour_ms
                                                            : year_ms;
    uint32_t nodes = all ? (2u << world->computer_count) - 2 : 1u << one->id;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        if (!(nodes >> id & 1)) continue;
        sim_computer *computer = &world->computers[id];
        SIM_TRACE(&world->trace, "node %" PRIu32 ": its clock is off by %" PRId64 " s for %" PRIu64 " ms", id,
                  error_ms / 1000, length / SK_MS);
        computer->wall_error_ms = error_ms;
        sim_nemesis_mend_later(nemesis, fault, id, 0, length);
        if (starts) sim_nemesis_kill(nemesis, computer, true);
    }
    sim_conservation_misled(world->conservation, (sim_wrong_clock){.nodes = nodes, .all = all, .error_ms = error_ms},
                            length);
    return true;
}

// It lasts until all is healed.
static bool set_scene(sim_nemesis *nemesis, enum sim_fault fault)
{
    sim_computer *computer = &nemesis->world->computers[sim_nemesis_some(nemesis)];
    unsigned writes = 1u << SK_DISK_WRITE | 1u << SK_DISK_CREATE;
    if (nemesis->world->faults[fault]) return false;
    if (fault == SIM_FAULT_KILL) sim_computer_kill(computer, false);
    else if (fault == SIM_FAULT_NET_ISOLATE)
        sim_nemesis_cut_off(nemesis, 1u << nemesis->world->computer_count, 10 * SK_S);
    else sim_disk_rule(computer->drive, SIM_DISK_FAIL, writes, 1, SIM_DISK_FOREVER, SK_ENOSPC);
    return true;
}

bool sim_nemesis_strike_site(sim_nemesis *nemesis, enum sim_fault fault)
{
    return nemesis->world->swarm.site.scene ? set_scene(nemesis, fault) : mislead(nemesis, fault);
}

// The writes that its replica of the crdt space has. NULL: that is not known, or not all are on its disk.
static const sk_vector *synced_writes(const sim_computer *computer)
{
    for (size_t i = 0; computer->node && i < sk_node_space_count(computer->node); i++) {
        sk_space_progress space = sk_node_space_progress(computer->node, i);
        if (!space.protocol->mergeable) continue;
        sk_replica_detail detail = space.protocol->detail(space.replica);
        bool synced = detail.recorded && detail.durable >= space.protocol->status(space.replica).last;
        return synced && !detail.catching_up ? detail.machine->mergeable->seen(detail.machine) : NULL;
    }
    return NULL;
}

bool sim_nemesis_site_can_spare(const sim_computer *computer)
{
    const sim_world *world = computer->world;
    const sk_vector *own = synced_writes(computer);
    for (sk_node_id id = 1; own && id <= world->computer_count; id++) {
        const sk_vector *other = id == computer->id ? NULL : synced_writes(&world->computers[id]);
        if (other && sk_vector_covers(other, own)) return true;
    }
    return false;
}
