#include "sim/nemesis/private.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "sim/clients/clients.h"
#include "sim/host/network.h"
#include "sim/host/process.h"
#include "sim/invariants/checks.h"
#include "sim/nemesis/damage.h"
#include "sim/world/recorder.h"

sim_nemesis *sim_nemesis_open(sim_world *world, sk_prng prng)
{
    sim_nemesis *nemesis = sk_alloc_zeroed(sizeof *nemesis);
    nemesis->world = world;
    nemesis->prng = prng;
    nemesis->knobs = *sim_disk_knobs(world->computers[1].drive);
    return nemesis;
}

void sim_nemesis_close(sim_nemesis *nemesis)
{
    if (nemesis->older) sim_disk_close(nemesis->older);
    if (nemesis->backup.disk) sim_disk_close(nemesis->backup.disk);
    if (nemesis->shelf.backup) sim_disk_close(nemesis->shelf.backup);
    if (nemesis->shelf.other) sim_disk_close(nemesis->shelf.other);
    sk_free(nemesis);
}

// ---- Drawing ----

sk_node_id sim_nemesis_some(sim_nemesis *nemesis)
{
    const sim_world *world = nemesis->world;
    sk_node_id id;
    do id = (sk_node_id)sk_prng_between(&nemesis->prng, 1, world->computer_count);
    while (world->swarm.voters_min && world->computers[id].gone);
    return id;
}

sk_ns sim_nemesis_hold(sim_nemesis *nemesis)
{
    return 10 * SK_MS + sim_swarm_around(&nemesis->prng, nemesis->world->swarm.fault_hold);
}

sk_node_id sim_nemesis_leader_or_some(sim_nemesis *nemesis)
{
    sk_node_id leader = sim_checks_leader(nemesis->world->checks);
    return leader ? leader : sim_nemesis_some(nemesis);
}

void sim_nemesis_mend_later(sim_nemesis *nemesis, enum sim_fault fault, uint32_t argument, uint64_t token, sk_ns wait)
{
    bool slows =
        sim_fault_domain_of(fault) == SIM_DOMAIN_DISK || fault == SIM_FAULT_SLOW_CPU || fault == SIM_FAULT_STOP_CLEAN;
    // a sync that began slow ends slow
    if (slows) sim_computer_trouble(&nemesis->world->computers[argument], nemesis->world->now + wait + 12 * SK_S);
    sim_world_push(nemesis->world, nemesis->world->now + wait, SIM_WORLD_MEND, fault, argument, token, NULL);
}

// ---- Striking and mending ----

static bool strike(sim_nemesis *nemesis, enum sim_fault fault)
{
    if (!sim_fault_strikes(fault)) return false;
    if (sim_nemesis_is_for_site(nemesis->world, fault)) return sim_nemesis_strike_site(nemesis, fault);
    if (fault == SIM_FAULT_POWER_ALL && nemesis->world->risk) return sim_nemesis_cut_power(nemesis);
    if (sim_fault_class_of(fault) == SIM_CLASS_OPERATOR) return sim_nemesis_strike_operator(nemesis, fault);
    if (sim_fault_class_of(fault) == SIM_CLASS_MEMBERS) return sim_nemesis_strike_members(nemesis, fault);
    switch (sim_fault_domain_of(fault)) {
    case SIM_DOMAIN_NETWORK: return sim_nemesis_strike_network(nemesis, fault);
    case SIM_DOMAIN_DISK: return sim_nemesis_strike_disk(nemesis, fault);
    case SIM_DOMAIN_PROCESS:
    case SIM_DOMAIN_CLOCK: return sim_nemesis_strike_process(nemesis, fault);
    case SIM_DOMAIN_CLIENT: break;
    }
    return false;
}

static bool strikes(const sim_world *world, int fault)
{
    return world->swarm.fault[fault] && sim_fault_strikes((enum sim_fault)fault);
}

// False: it found nothing to break.
static bool strike_counted(sim_nemesis *nemesis, uint32_t number, enum sim_fault fault)
{
    sim_world *world = nemesis->world;
    uint32_t before = world->recorder ? sim_recorder_events(world->recorder) : 0;
    if (!strike(nemesis, fault)) return false;
    SIM_TRACE(&world->trace, "fault %s (%" PRIu32 ")", sim_fault_name(fault), number);
    if (world->recorder)
        sim_recorder_mark(world->recorder, SIM_MARK_FAULT, number, before, "%s", sim_fault_name(fault));
    sim_trace_mix(&world->trace, SIM_WORLD_FAULT, (uint64_t)fault, UINT64_MAX);
    sim_world_count(world, fault);
    return true;
}

static void on_fault(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    sim_plan_fault note = {.number = ++nemesis->looks,
                           .phase = (uint32_t)nemesis->phase,
                           .offset = world->now - nemesis->phase_began,
                           .fault = SIM_FAULT_END,
                           .looked = nemesis->prng};
    sim_damage_poll(world);
    sim_nemesis_forget_disk(nemesis);
    sim_nemesis_back_up(nemesis);
    sim_nemesis_keep_backup(nemesis);
    sim_nemesis_harm_history(nemesis);
    uint32_t allowed = 0;
    for (int i = 0; i < SIM_FAULT_END; i++) allowed += strikes(world, i);
    for (int tries = 0; allowed && tries < SIM_PLAN_TRIES_MAX; tries++) {
        uint64_t nth = sk_prng_below(&nemesis->prng, allowed);
        int fault = 0;
        while (!strikes(world, fault) || nth--) fault++;
        note.tries[note.try_count++] = (sim_plan_try){.fault = (enum sim_fault)fault, .prng = nemesis->prng};
        if (!strike_counted(nemesis, note.number, (enum sim_fault)fault)) continue;
        note.fault = (enum sim_fault)fault;
        break;
    }
    note.done = nemesis->prng;
    if (world->plan_notes) sim_plan_note(world->plan_notes, &note);
    sk_ns wait = SK_MS + sim_swarm_around(&nemesis->prng, world->swarm.fault_mean);
    sim_world_push(world, world->now + wait, SIM_WORLD_FAULT, 0, 0, nemesis->phase, NULL);
}

// Replays a planned fault with its recorded random state.
static void on_planned(sim_nemesis *nemesis, const sim_plan_fault *planned)
{
    nemesis->prng = planned->looked;
    sim_damage_poll(nemesis->world);
    sim_nemesis_forget_disk(nemesis);
    sim_nemesis_back_up(nemesis);
    sim_nemesis_keep_backup(nemesis);
    sim_nemesis_harm_history(nemesis);
    for (uint32_t i = 0; i < planned->try_count; i++) {
        if (!nemesis->world->swarm.fault[planned->tries[i].fault]) continue;
        nemesis->prng = planned->tries[i].prng;
        strike_counted(nemesis, planned->number, planned->tries[i].fault);
    }
    nemesis->prng = planned->done;
    sim_swarm_around(&nemesis->prng, nemesis->world->swarm.fault_mean); // the wait for the next
}

static void push_planned(sim_nemesis *nemesis)
{
    const sim_world *world = nemesis->world;
    for (uint32_t i = 0; i < world->plan->count; i++) {
        if (world->plan->list[i].phase != nemesis->phase) continue;
        sim_world_push(nemesis->world, world->now + world->plan->list[i].offset, SIM_WORLD_FAULT, 0, i, nemesis->phase,
                       NULL);
    }
}

static void mend_disk(sim_nemesis *nemesis, sim_computer *computer)
{
    *sim_disk_knobs(computer->drive) = nemesis->knobs;
    sim_disk_rules_clear(computer->drive);
}

static void on_mend(sim_nemesis *nemesis, enum sim_fault fault, uint32_t argument, uint64_t token)
{
    sim_world *world = nemesis->world;
    if (fault == SIM_FAULT_NET_FLAP) {
        if (token == nemesis->partition) sim_nemesis_flap(nemesis);
        return;
    }
    if (fault == SIM_FAULT_NET_CLOG) {
        sim_network_clog(world->network, argument / 256, argument % 256, false);
        return;
    }
    if (fault == SIM_FAULT_NET_SLOW_LINK || fault == SIM_FAULT_NET_BANDWIDTH || fault == SIM_FAULT_NET_CAPACITY ||
        fault == SIM_FAULT_NET_MTU || fault == SIM_FAULT_NET_BY_KIND) {
        sim_nemesis_mend_way(nemesis, fault, argument / 256, argument % 256);
        return;
    }
    if (sim_fault_class_of(fault) == SIM_CLASS_OPERATOR) {
        sim_nemesis_operate(nemesis, fault, argument, token);
        return;
    }
    if (sim_fault_class_of(fault) == SIM_CLASS_MEMBERS) {
        sim_nemesis_mend_members(nemesis, fault, argument);
        return;
    }
    if (fault == SIM_FAULT_ROLLING_RESTART) {
        sim_nemesis_roll(nemesis, argument);
        return;
    }
    if (fault == SIM_FAULT_ASLEEP) {
        sim_nemesis_awake(nemesis, argument);
        return;
    }
    if (fault >= SIM_FAULT_NET_ISOLATE && fault <= SIM_FAULT_NET_ONE_WAY) {
        if (token == nemesis->partition) sim_nemesis_unblock(nemesis);
        return;
    }
    sim_computer *computer = &world->computers[argument];
    bool same_life = computer->node && computer->boots == token;
    if (fault == SIM_FAULT_POWER_ALL && same_life && !world->healed) sim_nemesis_kill(nemesis, computer, true);
    if (fault == SIM_FAULT_SLOW_CPU) computer->slow = 0;
    if (fault == SIM_FAULT_SEND_OMISSION) computer->omit_send = 0;
    if (fault == SIM_FAULT_RECEIVE_OMISSION) computer->omit_receive = 0;
    if (sim_fault_class_of(fault) == SIM_CLASS_WALL) {
        computer->wall_error_ms = computer->wall_strobe_ms = 0;
        computer->wall_set = world->now;
        return;
    }
    bool disk = sim_fault_domain_of(fault) == SIM_DOMAIN_DISK;
    if (disk) mend_disk(nemesis, computer);
    bool slow = fault == SIM_FAULT_DISK_SLOW || fault == SIM_FAULT_DISK_SYNC_STALL;
    bool restart = fault == SIM_FAULT_CRASH_LOOP || fault == SIM_FAULT_STOP_CLEAN;
    // A node needs no restart once its disk works again, but an impatient operator may restart it anyway.
    if (disk && !slow) restart = sk_prng_chance(&nemesis->prng, 1, 4);
    if (restart && same_life && !world->healed)
        sim_nemesis_kill(nemesis, computer, sk_prng_chance(&nemesis->prng, 1, 2));
}

void sim_nemesis_event(sim_nemesis *nemesis, const sim_event *event)
{
    if (event->kind == SIM_WORLD_MEND) on_mend(nemesis, (enum sim_fault)event->a, event->b, event->c);
    else if (nemesis->storm && event->c == nemesis->phase && nemesis->world->plan)
        on_planned(nemesis, &nemesis->world->plan->list[event->b]);
    else if (nemesis->storm && event->c == nemesis->phase) on_fault(nemesis);
}

void sim_nemesis_storm(sim_nemesis *nemesis, bool storm)
{
    sim_world *world = nemesis->world;
    nemesis->phase++;
    nemesis->phase_began = world->now;
    nemesis->storm = storm;
    sim_network_calm(world->network, !storm);
    sim_clients_calm(world->clients, !storm);
    if (!storm) return;
    sk_ns wait = sim_swarm_around(&nemesis->prng, world->swarm.fault_mean);
    if (world->plan) push_planned(nemesis);
    else sim_world_push(world, world->now + wait, SIM_WORLD_FAULT, 0, 0, nemesis->phase, NULL);
}

static bool is_halted(const sim_computer *computer)
{
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count; i++) {
        if (sk_node_space_facts(computer->node, i, false).status.role == SK_ROLE_HALTED) return true;
    }
    return false;
}

// A disk request that failed just before healing may complete after it.
void sim_nemesis_tend(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sim_computer *computer = &world->computers[id];
        if (!computer->node) continue;
        if (is_halted(computer)) {
            sim_nemesis_kill(nemesis, computer, false);
            world->up_at = 0;
        } else if (sim_damage_rot_is_fatal(computer)) {
            SIM_TRACE(&world->trace, "disk %" PRIu32 ": the bad bit is undone, since no quorum is intact", id);
            sim_disk_undo_rot(computer->drive);
            world->up_at = 0;
        }
    }
}

// The history goes by the majority's room, so a smaller disk stays full until its owner makes as much room there.
static void enlarge_small_disk(const sim_world *world, sim_disk *drive)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        uint64_t size = sim_disk_size(world->computers[id].drive);
        int lead = 0;
        for (sk_node_id other = 1; other <= world->computer_count; other++)
            lead += world->computers[other].gone ? 0 : sim_disk_size(world->computers[other].drive) >= size ? 1 : -1;
        if (lead > 0 && size > sim_disk_size(drive)) sim_disk_set_size(drive, size);
    }
}

void sim_nemesis_heal(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    world->healed = true;
    sim_nemesis_storm(nemesis, false);
    sim_network_heal(world->network);
    nemesis->flaps = 0;
    nemesis->asleep = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sim_computer *computer = &world->computers[id];
        mend_disk(nemesis, computer);
        if (world->swarm.history.disk_size) enlarge_small_disk(world, computer->drive);
        sim_computer_hurry_disk(computer);
        computer->slow = 0;
        computer->crash_loops = 0;
        computer->halt_after = 0;
        computer->omit_send = computer->omit_receive = 0;
        computer->wall_strobe_ms = 0;
        sim_computer_resume(computer);
        if (computer->node && (computer->stopping || is_halted(computer))) sim_nemesis_kill(nemesis, computer, false);
        if (!computer->node && !computer->gone) sim_computer_restart_at(computer, world->now + 10 * SK_MS);
    }
    if (world->plant == SIM_PLANT_DEAF) {
        for (sk_node_id id = 2; id <= world->computer_count; id++) sim_network_block(world->network, id, 1, true);
    }
}
