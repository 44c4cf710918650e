// Faults of processes and clocks (see sim/nemesis/nemesis.h).
#include "sim/nemesis/private.h"

#include "sim/clients/clients.h"
#include "sim/host/network.h"
#include "sim/host/process.h"

static sk_ns down_time(sim_nemesis *nemesis)
{
    if (nemesis->world->healed) return 10 * SK_MS;
    return sk_prng_chance(&nemesis->prng, 1, 3) ? sk_prng_below(&nemesis->prng, 5 * SK_MS)
                                                : sim_swarm_around(&nemesis->prng, SK_S);
}

// A planted bug: some computer's files become what they were some time before.
void sim_nemesis_forget_disk(sim_nemesis *nemesis)
{
    if (nemesis->world->plant != SIM_PLANT_FORGET_DISK) return;
    if (!nemesis->older) {
        nemesis->older_of = sim_nemesis_some(nemesis);
        nemesis->older =
            sim_disk_crash_image(nemesis->world->computers[nemesis->older_of].drive, sk_prng_split(&nemesis->prng));
        return;
    }
    sim_computer *computer = &nemesis->world->computers[nemesis->older_of];
    if (!sk_prng_chance(&nemesis->prng, 1, 4) || !computer->node) return;
    sim_computer_kill(computer, true);
    sim_disk_roll_back(computer->drive, nemesis->older);
    sim_computer_restart_at(computer, nemesis->world->now + SK_MS);
    sim_disk_close(nemesis->older);
    nemesis->older = NULL;
}

// Founding needs every node once (docs/internals/raft.md), so none may stop for good before that.
bool sim_nemesis_is_founded(const sim_world *world)
{
    static const uint32_t spaces[] = {SK_SPACE_SYSTEM, SK_SPACE_DEFAULT};
    for (size_t i = 0; i < 2; i++) {
        bool founded = false;
        for (sk_node_id id = 1; id <= world->computer_count; id++) {
            const sk_node *node = world->computers[id].node;
            founded |= node && sk_node_space_facts(node, spaces[i], false).status.committed;
        }
        if (!founded) return false;
    }
    return true;
}

bool sim_nemesis_kill(sim_nemesis *nemesis, sim_computer *computer, bool power)
{
    sim_world *world = nemesis->world;
    if (!computer->node) return false;
    if (world->swarm.preset.failure == SIM_FAILURE_CRASH_STOP) {
        uint32_t tolerated = (world->computer_count - 1) / (world->swarm.protocol->byzantine ? 3 : 2);
        uint32_t min_copies = world->swarm.copies.min_copies; // a primary space may be on only five of the nodes
        if (min_copies && tolerated >= min_copies) tolerated = min_copies - 1;
        if (world->healed || nemesis->stopped >= tolerated || !sim_nemesis_is_founded(world)) return false;
        nemesis->stopped++;
        computer->gone = true;
        if (world->merging) sim_clients_doubt(world->clients, computer->id, 0);
        sim_computer_kill(computer, power);
        return true;
    }
    const bool *on = world->swarm.fault;
    if (power && on[SIM_FAULT_CLOCK_BOOT_ZERO]) computer->boot_clock_zero = true;
    sim_computer_kill(computer, power);
    sim_computer_restart_at(computer, world->now + down_time(nemesis));
    return true;
}

void sim_nemesis_power_all(sim_nemesis *nemesis, sk_ns down)
{
    sim_world *world = nemesis->world;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sim_computer_kill(&world->computers[id], true);
        sim_computer_restart_at(&world->computers[id], world->now + down);
    }
}

// Do processes of this run end and start again?
static bool may_restart(const sim_nemesis *nemesis)
{
    enum sim_preset_failure failure = nemesis->world->swarm.preset.failure;
    return failure == SIM_FAILURE_DRAWN || failure == SIM_FAILURE_CRASH_RECOVERY || failure == SIM_FAILURE_OPERATOR;
}

void sim_nemesis_end_leader(sim_nemesis *nemesis)
{
    if (!may_restart(nemesis)) return;
    sim_nemesis_kill(nemesis, &nemesis->world->computers[sim_nemesis_leader_or_some(nemesis)], false);
}

// A machine that sleeps: longer than a pause, and its peers give up on its connections meanwhile.
static void suspend(sim_nemesis *nemesis, sim_computer *computer)
{
    sim_world *world = nemesis->world;
    sim_computer_pause(computer, 10 * sim_nemesis_hold(nemesis));
    for (sk_node_id other = 1; other <= world->computer_count; other++) {
        if (other != computer->id) sim_network_break(world->network, computer->id, other, world->swarm.notice_max);
    }
}

static bool pause_all(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    for (sk_node_id id = 1; id <= world->computer_count; id++)
        sim_computer_pause(&world->computers[id], sim_nemesis_hold(nemesis));
    return true;
}

// At most a minority omits at a time: the others must be able to go on.
static bool omit(sim_nemesis *nemesis, enum sim_fault fault, sim_computer *computer)
{
    static const uint32_t rates[] = {100000, 500000, 1000000};
    sim_world *world = nemesis->world;
    uint32_t omitting = 0, rate = rates[sk_prng_below(&nemesis->prng, 3)];
    for (sk_node_id id = 1; id <= world->computer_count; id++)
        omitting += world->computers[id].omit_send || world->computers[id].omit_receive;
    if (omitting >= (world->computer_count - 1) / 2) return false;
    if (fault == SIM_FAULT_SEND_OMISSION) computer->omit_send = rate;
    else computer->omit_receive = rate;
    sim_nemesis_mend_later(nemesis, fault, computer->id, 0, 4 * sim_nemesis_hold(nemesis));
    return true;
}

// A majority of wall clocks must stay right, and must have been right long enough for the others to hear of it.
bool sim_nemesis_may_mislead(const sim_nemesis *nemesis, const sim_computer *computer)
{
    const sim_world *world = nemesis->world;
    uint32_t wrong = 1;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *other = &world->computers[id];
        bool lately = other->wall_set && world->now < other->wall_set + 10 * SK_S;
        wrong += other != computer && (other->wall_error_ms || other->wall_strobe_ms || lately);
    }
    return wrong <= (world->computer_count - 1) / 2;
}

// Its wall clock is wrong from now on, or from its next start; most are set right some time later.
static bool mislead(sim_nemesis *nemesis, enum sim_fault fault, sim_computer *computer)
{
    const int64_t year_ms = 31557600000, now_ms = (int64_t)sim_world_wall_ms(nemesis->world);
    sk_prng *prng = &nemesis->prng;
    if (!sim_nemesis_may_mislead(nemesis, computer)) return false;
    // 4 ms to 262 s
    if (fault == SIM_FAULT_CLOCK_WALL_STROBE) computer->wall_strobe_ms = (int64_t)1 << sk_prng_between(prng, 2, 18);
    if (fault == SIM_FAULT_CLOCK_WALL_JUMP) computer->wall_error_ms = (int64_t)sk_prng_below(prng, 7200000) - 3600000;
    if (fault == SIM_FAULT_CLOCK_WALL_1970) computer->wall_error_ms = -now_ms;
    if (fault == SIM_FAULT_CLOCK_WALL_FAR)
        computer->wall_error_ms =
            (int64_t)sk_prng_below(prng, 136) * year_ms + (int64_t)sk_prng_below(prng, (uint64_t)year_ms) - now_ms;
    if (sk_prng_chance(prng, 4, 5))
        sim_nemesis_mend_later(nemesis, fault, computer->id, 0, 4 * sim_nemesis_hold(nemesis));
    bool from_start = fault != SIM_FAULT_CLOCK_WALL_STROBE && sk_prng_chance(prng, 1, 3);
    if (from_start && may_restart(nemesis)) sim_nemesis_kill(nemesis, computer, true);
    return true;
}

bool sim_nemesis_stop(sim_nemesis *nemesis, sim_computer *computer)
{
    if (!computer->node) return false;
    computer->stopping = true;
    if (sim_computer_running(computer)) {
        sim_computer_input(computer);
        sk_node_drain(computer->node);
    }
    sim_nemesis_mend_later(nemesis, SIM_FAULT_STOP_CLEAN, computer->id, computer->boots,
                           3 * SK_S); // or else it is killed
    return true;
}

bool sim_nemesis_strike_process(sim_nemesis *nemesis, enum sim_fault fault)
{
    sim_world *world = nemesis->world;
    sim_computer *computer = &world->computers[sim_nemesis_some(nemesis)];
    sim_computer *leader = &world->computers[sim_nemesis_leader_or_some(nemesis)];
    switch (fault) {
    case SIM_FAULT_KILL: return sim_nemesis_kill(nemesis, computer, false);
    case SIM_FAULT_POWER: return sim_nemesis_kill(nemesis, computer, true);
    case SIM_FAULT_KILL_LEADER: return sim_nemesis_kill(nemesis, leader, sk_prng_chance(&nemesis->prng, 1, 2));
    case SIM_FAULT_POWER_ALL: sim_nemesis_power_all(nemesis, down_time(nemesis)); return true;
    case SIM_FAULT_CRASH_LOOP:
        computer->crash_loops = (uint32_t)sk_prng_between(&nemesis->prng, 2, 8);
        return sim_nemesis_kill(nemesis, computer, sk_prng_chance(&nemesis->prng, 1, 2));
    case SIM_FAULT_CRASH_RECOVERY:
        computer->halt_after = sk_prng_between(&nemesis->prng, 1, 40);
        return sim_nemesis_kill(nemesis, computer, true);
    case SIM_FAULT_STOP_CLEAN: return sim_nemesis_stop(nemesis, computer);
    case SIM_FAULT_ROLLING_RESTART: sim_nemesis_roll(nemesis, (2u << world->computer_count) - 2); return true;
    case SIM_FAULT_PAUSE: sim_computer_pause(computer, sim_nemesis_hold(nemesis)); return true;
    case SIM_FAULT_PAUSE_LEADER: sim_computer_pause(leader, sim_nemesis_hold(nemesis)); return true;
    case SIM_FAULT_PAUSE_ALL: return pause_all(nemesis);
    case SIM_FAULT_SUSPEND: suspend(nemesis, computer); return true;
    case SIM_FAULT_SEND_OMISSION:
    case SIM_FAULT_RECEIVE_OMISSION: return omit(nemesis, fault, computer);
    case SIM_FAULT_SLOW_CPU:
        computer->slow = sk_prng_between(&nemesis->prng, SK_MS, 30 * SK_MS);
        sim_nemesis_mend_later(nemesis, fault, computer->id, 0, sim_nemesis_hold(nemesis));
        return true;
    case SIM_FAULT_CLOCK_WALL_JUMP:
    case SIM_FAULT_CLOCK_WALL_STROBE:
    case SIM_FAULT_CLOCK_WALL_1970:
    case SIM_FAULT_CLOCK_WALL_FAR: return mislead(nemesis, fault, computer);
    default: return sim_nemesis_strike_loss(nemesis, fault);
    }
}

void sim_nemesis_started(sim_nemesis *nemesis, sim_computer *computer)
{
    if (nemesis->world->risk) sim_nemesis_ambush_start(nemesis, computer);
    if (!computer->crash_loops || nemesis->world->healed) return;
    computer->crash_loops--;
    sim_world_push(nemesis->world, nemesis->world->now + sk_prng_below(&nemesis->prng, 60 * SK_MS), SIM_WORLD_MEND,
                   SIM_FAULT_CRASH_LOOP, computer->id, computer->boots, NULL);
}
