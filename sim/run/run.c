#include "sim/run/run.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "server/command/command.h"
#include "sim/clients/clients.h"
#include "sim/clients/connection.h"
#include "sim/host/circuits.h"
#include "sim/host/network.h"
#include "sim/host/process.h"
#include "sim/host/tamper.h"
#include "sim/invariants/checks.h"
#include "sim/invariants/conservation.h"
#include "sim/invariants/copies.h"
#include "sim/invariants/halt.h"
#include "sim/invariants/merging.h"
#include "sim/invariants/risk.h"
#include "sim/nemesis/damage.h"
#include "sim/nemesis/disaster.h"
#include "sim/nemesis/lies.h"
#include "sim/nemesis/nemesis.h"
#include "sim/nemesis/trials.h"
#include "sim/nemesis/wiring.h"
#include "sim/world/recorder.h"

// The healed end of a run, stage by stage. Each must be over within the swarm's heal_max.
enum run_stage {
    STAGE_WORK,       // the drawn phases
    STAGE_PROVE,      // healed: every client gets a write through, all nodes become equal
    STAGE_AUDIT,      // every key is read
    STAGE_AFTER,      // all power fails once more; every client gets a write through again
    STAGE_LAST_AUDIT, // and every key is still there
    STAGE_DISASTER,   // unrecoverable runs, instead of the last two: nothing may work any more
    STAGE_FOUND,      // before all others, where the data has its own space: it is created
    STAGE_HANG,       // some runs, before the power fails: the disk of whoever leads hangs, and clients go on
    STAGE_DESPITE,    // every client gets a write through all the same
    STAGE_NARROW,     // some other runs: the links are slow, and a long value is written; whoever leads stays
    STAGE_IDLE,       // behind PROVE: nobody asks for anything, while leaders end
    STAGE_AWAY,       // slow-catch-up: a follower is down while a long value and many small ones are written
    STAGE_CATCH_UP,   // it returns over slow links, and must catch up while the writes go on
    STAGE_REFOUND,    // some runs, at the very end: all directories are emptied and the cluster is founded again
    STAGE_FORGOTTEN,  // one node is started on its directory of the old cluster
    STAGE_CROWD,      // some runs, before the work: machines join one after another
    STAGE_MOVED,      // some paxos runs, before the power fails: most directories are copied; then all are
    STAGE_REWIRE,     // relays, before the power fails: wires and relays fail and come, and the links follow
    STAGE_TRIALS,     // some runs of `site`, before all others: lasting faults, and what the nodes say of them
    STAGE_END,
};

#define HANG_BEFORE      (5 * SK_S)
#define AWAY_LENGTH      (8 * SK_S)
#define FORGOTTEN_LENGTH (2 * SK_S)
enum { NARROW_BANDWIDTH = 100000 };
enum { NARROW_LENGTHS_MAX = 6 };                // pbft sends the value anew in each view, until its timer suffices
enum { CATCH_UP_VALUE = 4 * NARROW_BANDWIDTH }; // so a snapshot takes four seconds to send

static const char *const stage_names[] = {"work",
                                          "healed: every client writes once, all nodes become equal",
                                          "every key is read",
                                          "all power fails once more; every client writes once",
                                          "every key is read again",
                                          "disks are destroyed: nothing may work any more",
                                          "the space is created",
                                          "the leader's disk hangs",
                                          "every client writes once, though a disk hangs",
                                          "a long value over slow links",
                                          "nobody writes, while leaders end",
                                          "a follower is away",
                                          "it catches up over slow links",
                                          "the cluster is founded again",
                                          "a directory of the old cluster is started",
                                          "machines join",
                                          "most directories are moved by copying",
                                          "wires and relays fail and come",
                                          "the site's promises are tried",
                                          "the end"};

typedef struct course {
    uint32_t phase; // the next of the swarm's
    enum run_stage stage;
    sk_ns since;
    sk_node_id hung; // whose disk hangs
    sk_node_id away; // the follower that has to catch up
    uint64_t due;    // the end of its log when it was first level with the others
    uint64_t epoch;  // when the links became slow
    bool has_strayed;
} course;

sim_world *sim_world_open(const sim_swarm *swarm, enum sim_plant plant, uint64_t events_max, FILE *lines)
{
    sim_world *world = sk_alloc_zeroed(sizeof *world);
    world->swarm = *swarm;
    world->plant = plant;
    sim_plant_swarm(plant, &world->swarm);
    world->events_max = events_max;
    world->computer_count = swarm->node_count;
    world->computer_max = swarm->crowd ? SK_NODES_MAX : swarm->voters_min ? SK_VOTERS_MAX : swarm->node_count;
    world->trace.now = &world->now;
    world->trace.lines = lines;
    sk_prng prng;
    sk_prng_init(&prng, swarm->seed ^ 0x736b65696e ^ sk_hash_mix(0, swarm->vary) * (swarm->vary > 0));
    world->founding.founder_count = swarm->node_count;
    uint64_t cluster = sk_prng_next(&prng);
    memcpy(world->founding.cluster.bytes, &cluster, sizeof cluster);
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sk_founder *founder = &world->founding.founders[id - 1];
        founder->id = id;
        snprintf(founder->address, sizeof founder->address, "10.0.0.%" PRIu32 ":7379", id);
    }
    sk_member_table_of_founders(&world->members, &world->founding);
    world->network = sim_network_open(world, sk_prng_split(&prng));
    world->checks = sim_checks_open(world);
    if (swarm->protocol->primary_backup) world->copies = sim_copies_open(world);
    if (swarm->site.on) world->conservation = sim_conservation_open(world);
    world->risk = sim_risk_open(world);
    world->trials = sim_trials_open(world);
    if (swarm->mergeable) world->merging = sim_merging_open(world);
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        world->computers[id].prng = sk_prng_split(&prng);
        sim_computer_init(&world->computers[id], world, id);
        sim_computer_restart_at(&world->computers[id], sk_prng_below(&prng, 300 * SK_MS));
    }
    world->clients = sim_clients_open(world, sk_prng_split(&prng));
    world->nemesis = sim_nemesis_open(world, sk_prng_split(&prng));
    if (swarm->preset.failure == SIM_FAILURE_BYZANTINE) sim_lies_begin(world);
    if (swarm->preset.failure == SIM_FAILURE_RELAYS) {
        world->wiring = sim_wiring_open(world, sk_prng_split(&prng));
        world->circuits = sim_circuits_open(world, sk_prng_split(&prng));
    }
    return world;
}

void sim_world_close(sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) sim_computer_deinit(&world->computers[id]);
    sim_event event;
    while (sim_queue_pop(&world->queue, &event)) sk_free(event.pointer);
    sim_queue_deinit(&world->queue);
    sim_nemesis_close(world->nemesis);
    sim_clients_close(world->clients);
    sim_checks_close(world->checks);
    sim_risk_close(world->risk);
    sim_copies_close(world->copies);
    sim_merging_close(world->merging);
    sim_conservation_close(world->conservation);
    sim_trials_close(world->trials);
    sim_circuits_close(world->circuits);
    sk_free(world->wiring);
    sim_network_close(world->network);
    sk_buffer_deinit(&world->overheard);
    sk_free(world);
}

// ---- The course of a run ----

static uint64_t epoch_of_leader(const sim_world *world)
{
    const sim_computer *leader = &world->computers[sim_checks_leader(world->checks)];
    return leader->node ? sk_node_space_facts(leader->node, world->swarm.data_space, false).status.epoch : 0;
}

// The long value takes half of this time, which is enough for two elections.
static sk_ns narrow_length(const sim_world *world)
{
    return 8 * world->swarm.timing.election_max;
}

// The run has reached its end, so what it has counted and not found violated has held.
static void conclude(sim_world *world)
{
    sim_finding *findings = world->findings;
    for (int i = 0; i < SIM_PROPERTIES; i++) findings[i].held = findings[i].evidence && !findings[i].violated;
    // Healing bounds the delays, so progress after it says nothing about an asynchronous network.
    if (world->swarm.preset.timing == SIM_TIMING_ASYNCHRONOUS) findings[SIM_TERMINATION].held = 0;
    // The space's options have allowed it to take back what it had decided.
    if (sim_copies_forked(world->copies) || world->sometimes[SIM_SOMETIMES_READINGS_LOST])
        findings[SIM_AGREEMENT].held = 0;
}

static void enter(sim_world *world, course *at, enum run_stage stage)
{
    enum run_stage before = at->stage;
    at->stage = stage;
    at->since = world->now;
    SIM_TRACE(&world->trace, "stage %d", (int)stage);
    if (world->recorder) sim_recorder_mark(world->recorder, SIM_MARK_STAGE, 0, 0, "%s", stage_names[stage]);
    switch (stage) {
    case STAGE_PROVE:
        sim_nemesis_heal(world->nemesis);
        sim_checks_healed(world->checks);
        sim_clients_stage_set(world->clients, SIM_CLIENTS_PROVE);
        break;
    case STAGE_AFTER:
        sim_nemesis_power_all(world->nemesis, world->swarm.outage);
        if (before == STAGE_MOVED) sim_nemesis_move(world->nemesis, world->computer_count, world->swarm.seed % 2);
        at->since += world->swarm.outage;
        world->outage_until = at->since;
        sim_clients_stage_set(world->clients, SIM_CLIENTS_PROVE);
        break;
    case STAGE_DISASTER:
        sim_disaster_strike(world);
        sim_clients_stage_set(world->clients, SIM_CLIENTS_WORK);
        break;
    case STAGE_AUDIT:
    case STAGE_LAST_AUDIT: sim_clients_stage_set(world->clients, SIM_CLIENTS_AUDIT); break;
    case STAGE_TRIALS:
    case STAGE_CROWD:
    case STAGE_FOUND: sim_nemesis_storm(world->nemesis, false); break;
    case STAGE_HANG:
        at->hung = sim_checks_leader(world->checks);
        sim_disk_stall(world->computers[at->hung].drive, SK_NEVER);
        sim_clients_stage_set(world->clients, SIM_CLIENTS_WORK);
        break;
    case STAGE_DESPITE: sim_clients_stage_set(world->clients, SIM_CLIENTS_PROVE); break;
    case STAGE_NARROW:
        at->epoch = epoch_of_leader(world);
        sim_network_narrow(world->network, NARROW_BANDWIDTH);
        sim_clients_write_long(world->clients, (size_t)(narrow_length(world) / 2 * NARROW_BANDWIDTH / SK_S));
        sim_clients_stage_set(world->clients, SIM_CLIENTS_PROVE);
        break;
    case STAGE_AWAY:
        at->away = sim_checks_leader(world->checks) % world->computer_count + 1;
        sim_computer_kill(&world->computers[at->away], false);
        sim_clients_write_long(world->clients, CATCH_UP_VALUE);
        sim_clients_stage_set(world->clients, SIM_CLIENTS_PROVE);
        break;
    case STAGE_CATCH_UP:
        sim_computer_restart_at(&world->computers[at->away], world->now + AWAY_LENGTH);
        sim_network_narrow(world->network, NARROW_BANDWIDTH);
        sim_clients_stage_set(world->clients, SIM_CLIENTS_WORK);
        break;
    case STAGE_REFOUND:
        sim_nemesis_refound(world->nemesis);
        sim_checks_close(world->checks);
        world->checks = sim_checks_open(world);
        break;
    case STAGE_MOVED:
        sim_nemesis_power_all(world->nemesis, SK_MS);
        sim_nemesis_move(world->nemesis, world->computer_count / 2 + 1, false);
        break;
    case STAGE_FORGOTTEN: sim_nemesis_start_forgotten(world->nemesis); break;
    case STAGE_REWIRE:
    case STAGE_IDLE: break;
    case STAGE_WORK:
        sim_clients_stage_set(world->clients, SIM_CLIENTS_WORK);
        sim_world_push(world, world->now, SIM_WORLD_PHASE, 0, 0, 0, NULL);
        return;
    case STAGE_END:
        world->over = true;
        sim_clients_check(world->clients);
        conclude(world);
        return;
    }
    sim_world_push(world, at->since + 20 * SK_MS, SIM_WORLD_PROBE, 0, 0, 0, NULL);
}

static void on_phase(sim_world *world, course *at)
{
    if (at->phase == world->swarm.phase_count) {
        enter(world, at, STAGE_PROVE);
        return;
    }
    const sim_swarm_phase *phase = &world->swarm.phases[at->phase++];
    SIM_TRACE(&world->trace, "%s for %" PRIu64 " ms", phase->storm ? "storm" : "calm", phase->length / SK_MS);
    if (world->recorder)
        sim_recorder_mark(world->recorder, SIM_MARK_STAGE, 0, 0, "%s", phase->storm ? "storm" : "calm");
    sim_nemesis_storm(world->nemesis, phase->storm);
    sim_world_push(world, world->now + phase->length, SIM_WORLD_PHASE, 0, 0, 0, NULL);
}

// Needs two healthy nodes besides. Not for mergeable spaces, where writes wait for the local disk.
static bool may_hang(const sim_world *world)
{
    if (world->swarm.voters_min) return false; // too few voters may be left
    if (world->swarm.protocol->per_key && world->swarm.preset.failure == SIM_FAILURE_WITNESS) return false; // likewise
    if (world->swarm.preset.failure == SIM_FAILURE_BRIEF || world->swarm.preset.failure == SIM_FAILURE_SHORT)
        return false;
    if (world->conservation) return false; // it has such runs of its own
    if (world->liars) return false;        // it would be one fault more than f
    const sim_swarm_copies *copies = &world->swarm.copies;
    // no backup can take over
    if (world->copies &&
        (copies->manual || *copies->alters[0] || (uint32_t)__builtin_popcount(copies->holders) <= copies->min_copies))
        return false;
    bool ordered = !world->merging && !world->swarm.weights[SIM_WORKLOADS_OPERATOR];
    return world->computer_count > 2 && ordered && sim_checks_leader(world->checks) && world->swarm.seed % 4 == 0;
}

static bool is_any_at_risk(const sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sk_node *node = world->computers[id].node;
        if (node && sk_health_own(&node->health)->risk.cause) return true;
    }
    return false;
}

static bool may_narrow(const sim_world *world)
{
    if (is_any_at_risk(world)) return false; // the storm has given the leader another reason to hand over
    return world->swarm.preset.failure == SIM_FAILURE_LONG_VALUES && world->computer_count > 1 && !world->merging &&
           sim_checks_leader(world->checks);
}

// Primary spaces, which the workload `operator` creates, would need force-primary afterwards.
static bool may_move(const sim_world *world)
{
    const sim_swarm *swarm = &world->swarm;
    return swarm->protocol->per_key && swarm->preset.failure == SIM_FAILURE_OPERATOR && world->computer_count > 2 &&
           swarm->fault[SIM_FAULT_OPERATOR_COPY] && !swarm->weights[SIM_WORKLOADS_OPERATOR] && swarm->seed % 3 == 0;
}

// Crash-stop runs skip the second round, since their nodes do not restart.
static enum run_stage next_stage(const sim_world *world, enum run_stage stage)
{
    if (stage == STAGE_TRIALS) return STAGE_FOUND;
    if (stage == STAGE_FOUND && world->swarm.crowd) return STAGE_CROWD;
    if (stage == STAGE_FOUND || stage == STAGE_CROWD) return STAGE_WORK;
    if (stage == STAGE_FORGOTTEN) return STAGE_END;
    if (stage == STAGE_PROVE && world->swarm.idle) return STAGE_IDLE;
    if (stage == STAGE_PROVE || stage == STAGE_IDLE) return STAGE_AUDIT;
    if (stage == STAGE_AUDIT && world->swarm.disaster) return STAGE_DISASTER;
    if (stage == STAGE_AUDIT && world->swarm.preset.failure == SIM_FAILURE_CRASH_STOP) return STAGE_END;
    bool replicated = world->computer_count > 2 && !world->merging;
    if (stage == STAGE_AUDIT && replicated && world->swarm.preset.failure == SIM_FAILURE_SLOW_CATCH_UP)
        return STAGE_AWAY;
    if (stage == STAGE_LAST_AUDIT && replicated && world->swarm.fault[SIM_FAULT_OPERATOR_REFOUND]) return STAGE_REFOUND;
    if (stage == STAGE_AUDIT && may_move(world)) return STAGE_MOVED;
    if (stage == STAGE_AUDIT && world->wiring) return STAGE_REWIRE;
    if (stage == STAGE_REWIRE) return STAGE_DESPITE; // only a write keeps the time that has passed over a power cut
    if (stage == STAGE_MOVED) return STAGE_AFTER;
    if (stage == STAGE_AUDIT && may_hang(world)) return STAGE_HANG;
    if (stage == STAGE_AUDIT && may_narrow(world)) return STAGE_NARROW;
    if (stage == STAGE_DESPITE || stage == STAGE_NARROW || stage == STAGE_CATCH_UP) return STAGE_AFTER;
    return stage == STAGE_LAST_AUDIT || stage == STAGE_DISASTER ? STAGE_END : (enum run_stage)(stage + 1);
}

static bool all_up(const sim_world *world)
{
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        const sim_computer *computer = &world->computers[id];
        if (!computer->gone && !sim_computer_running(computer)) return false;
        if (!computer->node) continue;
        // After an error or a full disk, the log is tried again within 5 s.
        if (sk_node_is_log_failing(computer->node) || sk_wal_is_resting(computer->node->engines.wal)) return false;
    }
    return true;
}

// The best copy of a primary space may be in a new directory, which can claim the space only once it has its seat.
static bool copy_awaits_seat(const sim_world *world)
{
    for (sk_node_id id = 1; world->copies && id <= world->computer_count; id++) {
        const sk_node *node = world->computers[id].node;
        if (node && world->computers[id].replaced && !sk_node_space_facts(node, SK_SPACE_SYSTEM, false).status.seated)
            return true;
    }
    return false;
}

// Liveness: once all is healed and up, a leader within the swarm's lead_max.
static void check_lead(sim_world *world)
{
    char why[120];
    if (world->led_after) return;
    if (!all_up(world)) {
        world->up_at = 0;
        return;
    }
    if (!world->up_at) world->up_at = world->now;
    sk_ns since = world->now - world->up_at;
    if (sim_checks_led(world->checks, why, sizeof why)) world->led_after = since + 1;
    else if (copy_awaits_seat(world)) world->up_at = 0;
    else if (since > world->swarm.lead_max)
        sim_world_fail(world, SIM_VERDICT_STUCK, "%" PRIu64 " ms after all was healed and up: %s", since / SK_MS, why);
}

// The disaster lasts long enough for every node to try what it could.
static bool probe_disaster(sim_world *world, const course *at)
{
    sim_halt_check(world);
    if (sim_clients_acknowledged_since(world->clients, world->disaster_at))
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "an answer although the disks of %" PRIu32 " of %" PRIu32 " nodes were destroyed",
                       world->swarm.destroyed, world->computer_count);
    return world->now > at->since + 20 * world->swarm.timing.election_max + 2 * world->swarm.request_timeout;
}

static bool clients_done(const sim_world *world, sk_node_id hung, char *why, size_t size)
{
    bool done = sim_clients_stage_done(world->clients, hung);
    if (!done) sim_clients_describe(world->clients, why, size);
    return done;
}

// True: it is over. To pbft a slow link looks like a primary that stalls on purpose, so the primary may change.
// Instead the links stay slow until every client has got a write through and all nodes are equal.
static bool probe_narrow(sim_world *world, const course *at, char *why, size_t size)
{
    bool byzantine = world->swarm.protocol->byzantine;
    if (!byzantine && epoch_of_leader(world) != at->epoch)
        sim_world_fail(world, SIM_VERDICT_WRONG, "a new term, though only a long value is on its way over slow links");
    if (world->now - at->since < narrow_length(world)) return false;
    if (byzantine && !(clients_done(world, 0, why, size) && sim_checks_converged(world->checks, why, size)))
        return false;
    sim_network_narrow(world->network, 0);
    return true;
}

// Kills the leader every few seconds. True: the stage is over.
static bool idle(sim_world *world, const course *at)
{
    sk_ns probe = 20 * SK_MS, since = world->now - at->since, every = world->swarm.idle / SIM_SWARM_IDLE_LEADERS;
    bool due = since / every != (since - probe) / every && since + every / 2 < world->swarm.idle;
    if (since >= probe && due) sim_nemesis_end_leader(world->nemesis);
    return since >= world->swarm.idle;
}

// One snapshot and the log behind it must be enough. A second is allowed: the leader may change.
// The writes go on, so batches may always be open. Those that were when the node drew level must be committed.
static bool probe_catch_up(sim_world *world, course *at, char *why, size_t size)
{
    const sim_computer *away = &world->computers[at->away];
    snprintf(why, size, "node %" PRIu32 " does not catch up", at->away);
    if (!away->node) return false;
    sk_space_facts facts = sk_node_space_facts(away->node, world->swarm.data_space, false);
    if (facts.snapshots_installed > 2)
        sim_world_fail(world, SIM_VERDICT_STUCK, "node %" PRIu32 " is sent one snapshot after another", at->away);
    if (!sim_checks_level(world->checks, away)) return false;
    if (!at->due) at->due = facts.status.last;
    if (facts.status.committed < at->due && !sim_checks_counted(world->checks, away)) return false;
    sim_network_narrow(world->network, 0);
    return true;
}

// A paxos deadline that was set while the wall clocks disagreed gets its time of day once they agree, from one node
// after another. Only then can it outlast a failure of all power.
static bool has_dated_deadlines(const sim_world *world, const course *at)
{
    uint64_t misled = 0;
    for (int i = 0; i < SIM_FAULT_END; i++)
        misled += sim_fault_class_of((enum sim_fault)i) == SIM_CLASS_WALL ? world->faults[i] : 0;
    sk_ns turns = (world->computer_count + 5) * world->swarm.timing.heartbeat_idle;
    return !world->swarm.protocol->per_key || !misled || world->now >= at->since + turns;
}

static bool probe_trials(sim_world *world, char *why, size_t size)
{
    if (!sim_trials_step(world->trials, why, size)) return false;
    sim_trials_close(world->trials);
    world->trials = NULL;
    return true;
}

// The stray write waits until all replicas run and are equal, since a start or a snapshot would undo it. Then the clients
// write again, so that digests are compared.
static bool plants_stray_write(sim_world *world, course *at)
{
    if (world->plant != SIM_PLANT_STRAY_WRITE || at->stage != STAGE_PROVE || at->has_strayed) return false;
    at->has_strayed = true;
    sim_plant_stray_write(&world->computers[world->computer_count]);
    sim_clients_stage_set(world->clients, SIM_CLIENTS_PROVE);
    return true;
}

static bool stage_done(sim_world *world, course *at, char *why, size_t size)
{
    switch (at->stage) {
    case STAGE_PROVE:
    case STAGE_AFTER: return clients_done(world, 0, why, size) && sim_checks_converged(world->checks, why, size);
    case STAGE_IDLE: return idle(world, at) && sim_checks_converged(world->checks, why, size);
    case STAGE_AUDIT: return clients_done(world, 0, why, size) && has_dated_deadlines(world, at);
    case STAGE_FOUND:
        return world->conservation ? sim_conservation_begins(world->conservation, why, size)
                                   : sim_checks_founded(world->checks, why, size);
    case STAGE_TRIALS: return probe_trials(world, why, size);
    case STAGE_CROWD: return sim_nemesis_gather(world->nemesis, why, size);
    case STAGE_DISASTER: return probe_disaster(world, at);
    case STAGE_HANG: return world->now - at->since >= HANG_BEFORE; // its memory fills meanwhile
    case STAGE_DESPITE: return clients_done(world, at->hung, why, size);
    case STAGE_NARROW: return probe_narrow(world, at, why, size);
    case STAGE_CATCH_UP: return probe_catch_up(world, at, why, size);
    case STAGE_REWIRE: return sim_wiring_probe(world->wiring, why, size);
    case STAGE_REFOUND: return sim_checks_converged(world->checks, why, size);
    case STAGE_MOVED:
    case STAGE_FORGOTTEN: return world->now - at->since >= FORGOTTEN_LENGTH;
    default: return clients_done(world, 0, why, size);
    }
}

static void on_probe(sim_world *world, course *at)
{
    char why[240] = "";
    if (at->stage == STAGE_PROVE) sim_nemesis_tend(world->nemesis);
    if (world->healed) sim_nemesis_tend_members(world->nemesis);
    if (at->stage == STAGE_PROVE) check_lead(world);
    bool done = stage_done(world, at, why, sizeof why) && !sim_nemesis_is_joining(world->nemesis);
    if (world->over) return;
    if (done && !plants_stray_write(world, at)) {
        if (at->stage == STAGE_DESPITE && at->hung) sim_computer_hurry_disk(&world->computers[at->hung]);
        enter(world, at, next_stage(world, at->stage));
        return;
    }
    sk_ns allowed = world->swarm.heal_max + (at->stage == STAGE_NARROW ? NARROW_LENGTHS_MAX * narrow_length(world) : 0);
    if (at->stage == STAGE_TRIALS) allowed = SIM_TRIALS_LENGTH_MAX;
    if (world->now > at->since + allowed && at->stage != STAGE_DISASTER) {
        sim_world_fail(world, SIM_VERDICT_STUCK, "%" PRIu64 " s after all was healed (stage %d): %s", allowed / SK_S,
                       (int)at->stage, why);
        return;
    }
    sim_world_push(world, world->now + 20 * SK_MS, SIM_WORLD_PROBE, 0, 0, 0, NULL);
}

static void on_restart(sim_world *world, sim_computer *computer, uint64_t boots)
{
    if (computer->node || computer->gone || computer->boots != boots) return;
    sim_computer_start(computer);
    if (computer->node) sim_nemesis_started(world->nemesis, computer);
}

static void dispatch(sim_world *world, course *at, const sim_event *event)
{
    sim_computer *computer = &world->computers[event->a <= world->computer_count ? event->a : 0];
    switch ((enum sim_world_event)event->kind) {
    case SIM_WORLD_TURN:
        if (event->c != computer->turn_number) break;
        sim_computer_turn(computer);
        sim_nemesis_turned(world->nemesis, computer);
        break;
    case SIM_WORLD_DISK:
        if (event->time == computer->disk_at) sim_computer_disk(computer);
        break;
    case SIM_WORLD_RESTART: on_restart(world, computer, event->c); break;
    case SIM_WORLD_RESUME:
        if (event->c == computer->pauses) sim_computer_resume(computer);
        break;
    case SIM_WORLD_DELIVER:
    case SIM_WORLD_DRAIN:
    case SIM_WORLD_DIAL:
    case SIM_WORLD_NOTICE: sim_network_event(world->network, event); break;
    case SIM_WORLD_CIRCUIT: sim_circuits_event(world->circuits, event->a, event->b); break;
    case SIM_WORLD_CLIENT:
    case SIM_WORLD_REQUEST:
    case SIM_WORLD_REPLY:
    case SIM_WORLD_SLOW_READ: sim_clients_event(world->clients, event); break;
    case SIM_WORLD_FAULT:
    case SIM_WORLD_MEND: sim_nemesis_event(world->nemesis, event); break;
    case SIM_WORLD_PHASE: on_phase(world, at); break;
    case SIM_WORLD_PROBE: on_probe(world, at); break;
    case SIM_WORLD_EVENT_END: SK_UNREACHABLE();
    }
}

enum sim_verdict sim_world_run(sim_world *world)
{
    course at = {0};
    if (world->trials) enter(world, &at, STAGE_TRIALS);
    else if (world->swarm.own_space || world->conservation) enter(world, &at, STAGE_FOUND);
    else if (world->swarm.crowd) enter(world, &at, STAGE_CROWD);
    else sim_world_push(world, world->now, SIM_WORLD_PHASE, 0, 0, 0, NULL);
    sim_event event;
    while (!world->over && sim_queue_pop(&world->queue, &event)) {
        world->now = event.time;
        world->events++;
        dispatch(world, &at, &event);
        if (world->verdict) sim_checks_describe(world->checks);
        if (world->events == world->events_max) {
            sim_world_fail(world, SIM_VERDICT_STUCK, "not over after %" PRIu64 " events", world->events);
        }
    }
    SK_ASSERT(world->over);
    for (sk_node_id id = 1; id <= world->computer_count; id++) sim_computer_gather(&world->computers[id]);
    return world->verdict;
}
