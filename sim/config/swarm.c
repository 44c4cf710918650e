#include "sim/config/swarm.h"

#include <inttypes.h>
#include <string.h>
#include "node/catalogue/catalogue.h"
#include "sim/config/shapes.h"

sk_ns sim_swarm_around(sk_prng *prng, sk_ns mean)
{
    uint64_t bits = sk_prng_next(prng);
    uint64_t halvings = (uint64_t)__builtin_ctzll(bits | (1ull << 20));
    uint64_t fraction = (bits >> 40) & 1023;
    return (halvings * 1024 + fraction) * (mean / 1024) * 2 / 3;
}

static sk_ns pick_time(sk_prng *prng, const uint32_t *list_us, size_t count)
{
    return list_us[sk_prng_below(prng, count)] * SK_US;
}

static uint64_t pick(sk_prng *prng, const uint32_t *list, size_t count)
{
    return list[sk_prng_below(prng, count)];
}

#define PICK(...) pick(&prng, (const uint32_t[]){__VA_ARGS__}, sizeof(const uint32_t[]){__VA_ARGS__} / sizeof(uint32_t))
#define PICK_US(...) \
    pick_time(&prng, (const uint32_t[]){__VA_ARGS__}, sizeof(const uint32_t[]){__VA_ARGS__} / sizeof(uint32_t))

static void draw_phases(sim_swarm *swarm, sk_prng prng)
{
    swarm->phase_count = (uint32_t)sk_prng_between(&prng, 3, SIM_SWARM_PHASES_MAX);
    bool storm = sk_prng_chance(&prng, 1, 2);
    bool always = swarm->preset.timing == SIM_TIMING_ASYNCHRONOUS; // nothing is ever calm
    for (uint32_t i = 0; i < swarm->phase_count; i++, storm = !storm) {
        swarm->phases[i].storm = storm || always;
        swarm->phases[i].length =
            storm ? sk_prng_between(&prng, 2 * SK_S, 12 * SK_S) : sk_prng_between(&prng, SK_S / 2, 4 * SK_S);
    }
    swarm->fault_mean = PICK_US(100000, 300000, 300000, 1000000, 2000000);
    swarm->fault_hold = PICK_US(50000, 300000, 1000000, 3000000);
}

static void draw_network(sim_swarm *swarm, sk_prng prng)
{
    const bool *on = swarm->fault;
    swarm->delay_min = PICK_US(20, 100, 500, 2000);
    swarm->delay_mean = on[SIM_FAULT_NET_DELAY] ? PICK_US(1000, 5000, 20000, 60000) : PICK_US(50, 200, 500);
    swarm->loss = on[SIM_FAULT_NET_LOSS] ? (uint32_t)PICK(1000, 10000, 50000, 200000) : 0;
    swarm->duplicate = on[SIM_FAULT_NET_DUPLICATE] ? (uint32_t)PICK(1000, 20000, 100000) : 0;
    swarm->replay = on[SIM_FAULT_NET_REPLAY] ? (uint32_t)PICK(1000, 10000, 100000) : 0;
    swarm->reorder = on[SIM_FAULT_NET_REORDER] ? (uint32_t)PICK(1000, 50000, 300000) : 0;
    swarm->corrupt = on[SIM_FAULT_NET_CORRUPT] || on[SIM_FAULT_NET_TRUNCATE] ? (uint32_t)PICK(100, 1000, 5000) : 0;
    swarm->tail = on[SIM_FAULT_NET_TAIL] ? (uint32_t)PICK(100, 1000, 10000) : 0;
    swarm->hostile_frames = sk_prng_chance(&prng, 1, 4);
    swarm->notice_max = PICK_US(1000, 50000, 500000, 3000000);
    swarm->redial_max = PICK_US(10000, 100000, 1000000);
}

static void draw_node(sim_swarm *swarm, sk_prng prng)
{
    sk_timing *timing = &swarm->timing;
    timing->heartbeat_active = PICK_US(20000, 50000, 100000);
    timing->heartbeat_idle = timing->heartbeat_active * PICK(1, 2, 5);
    timing->election_min = PICK_US(100000, 200000, 400000);
    timing->election_max = timing->election_min * 2;
    sk_limits *limits = &swarm->limits;
    limits->window_bytes_max = PICK(600, 2000, 8000, 65536, 1048576);
    limits->message_bytes_max = PICK(300, 1000, 4096, 65536);
    limits->inflight_bytes_max = limits->message_bytes_max * PICK(1, 2, 8);
    limits->inflight_count_max = (uint32_t)PICK(1, 2, 8, 64);
    limits->pending_max = (uint32_t)PICK(4, 16, 64, 1024);
    limits->log_entries_max = PICK(8, 20, 100, 500, 100000);
    limits->log_bytes_max = PICK(1000, 4000, 20000, 1048576);
    swarm->request_timeout = PICK_US(300000, 1000000, 2000000);
    swarm->segment_size = PICK(4096, 8192, 16384, 65536, 1048576);
    swarm->wal_size_max = swarm->segment_size * PICK(3, 4, 8);
    swarm->space_memory_max = sk_prng_chance(&prng, 1, 8) ? PICK(2000, 10000) : 0;
    swarm->snapshot_inflight_max = PICK(200, 1000, 65536);
    swarm->origin_pending_max = PICK(4, 16, 1024);
    swarm->origin_bytes_max = PICK(20000, 1048576);
    swarm->client_pending_max = PICK(1, 4, 128);
    swarm->disk_mean = PICK_US(20, 100, 1000, 5000);
    swarm->turn_cost_max = PICK_US(1, 50, 300);
    swarm->turn_work_max = PICK(400, 2000, 16384);
    swarm->unit_cost = 2 * SK_MS / swarm->turn_work_max; // a full turn always takes 2 ms
    swarm->drift_ppm_max = swarm->fault[SIM_FAULT_CLOCK_DRIFT] ? (uint32_t)PICK(1000, 50000, 200000) : 0;
    swarm->seat_timeout = PICK_US(200000, 500000, 1000000, 1000000, 10000000);
}

// Election timeouts and leases.
static void draw_patience(sim_swarm *swarm, sk_prng prng)
{
    sk_timing *timing = &swarm->timing;
    if (sk_prng_chance(&prng, 1, 2)) timing->election_max = timing->election_min * PICK(3, 5, 10);
    bool leases = sk_prng_chance(&prng, 1, 2);
    swarm->lease = (sk_lease){.length = leases ? timing->election_min * PICK(1, 1, 2, 4) : 0,
                              .drift_ppm = swarm->drift_ppm_max + (uint32_t)PICK(0, 100)};
}

static void draw_workload(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    static const uint32_t usual[] = {8, 8, 8, 12, 4, 4, 1, 8, 8, 8, 8, 4}; // by the order of the table
    uint32_t from = swarm->mergeable ? SIM_WORKLOADS_MERGE_FIRST : 0, total = 0;
    uint32_t known = swarm->mergeable ? sizeof usual / sizeof *usual : SIM_WORKLOADS_MERGE_FIRST;
    for (uint32_t i = from; i < known; i++) {
        bool in = sk_prng_chance(&prng, 2, 3); // always drawn, so that --workload shifts no other draw
        swarm->weights[i] = in ? usual[i] : 0;
        total += swarm->weights[i];
    }
    if (!total) swarm->weights[from + sk_prng_below(&prng, known - from)] = 1;
    swarm->reads = (uint32_t)PICK(15, 30, 50);
    bool causal = swarm->protocol->causal_order;
    if (swarm->mergeable && sk_prng_chance(&prng, causal ? 2 : 1, 3)) swarm->weights[SIM_WORKLOADS_SESSION] = 16;
    if (swarm->mergeable && sk_prng_chance(&prng, 1, 3)) swarm->weights[SIM_WORKLOADS_OPERATOR] = 16;
    swarm->operator_forces = sk_prng_chance(&prng, 1, 4);
    if (!given->workload) return;
    memset(swarm->weights, 0, sizeof swarm->weights);
    swarm->weights[given->workload - 1] = 1;
}

static void draw_clients(sim_swarm *swarm, sk_prng prng)
{
    swarm->client_count = (uint32_t)(sk_prng_chance(&prng, 1, 16) ? PICK(24, 40, 64) : sk_prng_between(&prng, 2, 12));
    swarm->pipeline_max = swarm->fault[SIM_FAULT_CLIENT_PIPELINE] ? (uint32_t)PICK(2, 4, 16) : 1;
    swarm->think_mean = PICK_US(1000, 10000, 50000, 200000);
    swarm->client_timeout = swarm->request_timeout + PICK_US(100000, 1000000);
    if (swarm->fault[SIM_FAULT_CLIENT_TIMEOUT]) swarm->client_timeout = PICK_US(50000, 200000, 500000);
    swarm->operations_max = (uint32_t)PICK(600, 1000, 1500, 3000);
    swarm->keys = (uint32_t)PICK(1, 2, 5);
    swarm->value_size_max = swarm->fault[SIM_FAULT_CLIENT_HUGE] ? (uint32_t)PICK(1500, 6000) : (uint32_t)PICK(16, 100);
}

// One seed in twenty, and the preset "unrecoverable", ends by destroying the disks of a majority.
static void draw_disaster(sim_swarm *swarm, sk_prng prng)
{
    bool drawn = sk_prng_chance(&prng, 1, 20) && swarm->preset.failure == SIM_FAILURE_DRAWN;
    enum sim_disaster disaster = (enum sim_disaster)sk_prng_between(&prng, SIM_DISASTER_NONE + 1, SIM_DISASTER_END - 1);
    uint32_t majority = swarm->node_count / 2 + 1;
    uint32_t destroyed = (uint32_t)sk_prng_between(&prng, majority, swarm->node_count);
    if (!drawn && swarm->preset.failure != SIM_FAILURE_UNRECOVERABLE) return;
    if (swarm->mergeable) return;      // each serves what it has: there is no majority to lose
    if (swarm->own_space) return;      // its quorums need not be those of the cluster
    if (swarm->node_count < 2) return; // a node without peers serves what is left of its log, and says so
    swarm->disaster = disaster;
    swarm->destroyed = disaster == SIM_DISASTER_HELIX ? swarm->node_count : destroyed;
}

// Drawn last, so that it shifts no other draw. Weak durability is not combined with restored backups or crash-stop,
// because the checks could not tell which of them lost a write.
static void draw_durability(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    enum sk_durability drawn = (enum sk_durability)PICK(0, 0, 1, 1, 2);
    swarm->group_ms = (uint32_t)PICK(1, 20, 100, 500, 2000);
    if (!swarm->mergeable || (swarm->preset.failure == SIM_FAILURE_CRASH_STOP && !given->durability)) return;
    swarm->durability = given->durability ? (enum sk_durability)(given->durability - 1) : drawn;
    if (swarm->durability != SK_DURABILITY_ALWAYS) swarm->fault[SIM_FAULT_RESTORE] = false;
}

// Idle periods and outages, which exercise the clocks.
static void draw_quiet(sim_swarm *swarm, sk_prng prng)
{
    bool idle = sk_prng_chance(&prng, 1, 3), long_outage = sk_prng_chance(&prng, 1, 2);
    sk_ns idle_for = sk_prng_between(&prng, 12 * SK_S, 24 * SK_S),
          off_for = sk_prng_between(&prng, 5 * SK_S, 50 * SK_S);
    swarm->idle = idle ? idle_for : 0;
    swarm->outage = long_outage ? off_for : 10 * SK_MS;
}

// Makes the drawn parameters obey the timing model.
static void keep_promises(sim_swarm *swarm)
{
    if (swarm->preset.timing == SIM_TIMING_SYNCHRONOUS) {
        swarm->delay_bound = swarm->timing.heartbeat_active / 4;
        if (swarm->protocol->byzantine) swarm->delay_bound /= 4; // its timer covers a request's four steps
        if (swarm->delay_min > swarm->delay_bound / 4) swarm->delay_min = swarm->delay_bound / 4;
        if (swarm->disk_mean > SK_MS) swarm->disk_mean = SK_MS;
        swarm->unit_cost = 0;
        swarm->drift_ppm_max = 1000; // small, but not zero
        if (swarm->lease.drift_ppm < swarm->drift_ppm_max) swarm->lease.drift_ppm += swarm->drift_ppm_max;
    }
    if (swarm->preset.timing == SIM_TIMING_ASYNCHRONOUS && swarm->delay_mean < 5 * SK_MS) swarm->delay_mean = 5 * SK_MS;
}

// Liveness bounds after healing. An election starts within election_max, stretched by drift. Nine split votes in a row
// happen less than once in a million, so allow ten rounds.
static void set_bounds(sim_swarm *swarm)
{
    sk_ns slowest = swarm->timing.election_max / 1000000 * (1000000 + 2 * swarm->drift_ppm_max);
    // Before that, connections that broke in the storm are noticed and dialled again.
    swarm->lead_max = 10 * slowest + 2 * (swarm->notice_max + swarm->redial_max);
    swarm->heal_max = 60 * SK_S;
    // Unsure voters wait for one that cannot vote, because it is damaged or gone, for 30 s by their clocks.
    if (swarm->sync_every_ms && swarm->preset.failure != SIM_FAILURE_BRIEF) swarm->lead_max += 38 * SK_S;
    if (swarm->preset.failure != SIM_FAILURE_RELAYS) return;
    swarm->lead_max +=
        30 * SK_S; // a lost frame of the topology is made up for, a circuit given up, and the next opened
    swarm->heal_max = 240 * SK_S; // one stage has all changes of the wiring
}

// The chance, in percent, that a run of the preset `operator` has this kind of fault.
static uint64_t operator_density(enum sim_fault fault)
{
    bool greedy = fault >= SIM_FAULT_CLIENT_COSTLY && fault <= SIM_FAULT_CLIENT_UNFINISHED;
    if (fault == SIM_FAULT_RESTORE) return 0; // it would exclude most of the others
    if (greedy) return 1;                     // they take much processor time
    if (fault == SIM_FAULT_OPERATOR_REFOUND) return 10;
    if (fault == SIM_FAULT_OPERATOR_REPLACE) return 100;
    if (fault == SIM_FAULT_ROLLING_RESTART) return 50;
    switch (sim_fault_class_of(fault)) {
    case SIM_CLASS_OPERATOR: return 70;
    case SIM_CLASS_WALL: return 40;
    case SIM_CLASS_STORAGE: return 25;
    default: return 12;
    }
}

// Likewise for `churn`. Wrong clocks are left out: a majority of them must be right, whoever the voters are.
static uint64_t churn_density(enum sim_fault fault)
{
    if (fault == SIM_FAULT_OPERATOR_REFOUND) return 0;
    if (fault == SIM_FAULT_MEMBER_ADD || fault == SIM_FAULT_MEMBER_PROMOTE) return 100;
    switch (sim_fault_class_of(fault)) {
    case SIM_CLASS_MEMBERS: return fault == SIM_FAULT_MEMBER_AMBUSH || fault == SIM_FAULT_MEMBER_MOVE ? 40 : 75;
    case SIM_CLASS_OPERATOR: return 50;
    case SIM_CLASS_WALL:
    case SIM_CLASS_LOSS: return 0;
    case SIM_CLASS_STORAGE: return fault == SIM_FAULT_DISK_ROT ? 1 : 4;
    default: return operator_density(fault) / 2;
    }
}

static void switch_off(sim_swarm *swarm, enum sim_fault_class class)
{
    for (int i = 0; i < SIM_FAULT_END; i++) swarm->fault[i] &= sim_fault_class_of((enum sim_fault)i) != class;
}

static void draw_faults(sim_swarm *swarm, sk_prng prng)
{
    // One seed in thirty has no faults at all.
    uint64_t density = PICK(10, 20, 20, 30, 30, 30, 50, 50, 70, 10);
    if (sk_prng_chance(&prng, 1, 30)) density = 0;
    if (swarm->preset.timing != SIM_TIMING_DRAWN) density = 60; // few kinds are left
    for (int i = 0; i < SIM_FAULT_END; i++) {
        if (swarm->preset.failure == SIM_FAILURE_OPERATOR) density = operator_density((enum sim_fault)i);
        if (swarm->preset.failure == SIM_FAILURE_CHURN) density = churn_density((enum sim_fault)i);
        bool drawn = sk_prng_chance(&prng, density, 100);
        swarm->fault[i] = drawn && sim_preset_allows(&swarm->preset, (enum sim_fault)i);
        if (sim_fault_class_of((enum sim_fault)i) == SIM_CLASS_LOSS) swarm->fault[i] &= swarm->mergeable;
        if (sim_fault_class_of((enum sim_fault)i) == SIM_CLASS_OPERATOR)
            swarm->fault[i] |= swarm->preset.failure == SIM_FAILURE_REPLACED_DISKS;
    }
    // A restored backup together with a clock set back may lose writes (docs/programming/crdt-and-causal.md), so never draw both.
    if (swarm->fault[SIM_FAULT_RESTORE]) switch_off(swarm, SIM_CLASS_WALL);
    // Nor a disk image that goes back unnoticed together with a second disk that is replaced.
    if (swarm->fault[SIM_FAULT_RESTORE]) switch_off(swarm, SIM_CLASS_OPERATOR);
    // A replaced directory that is started again takes writes until it hears that its seat is gone (docs/programming/crdt-and-causal.md).
    if (swarm->mergeable) swarm->fault[SIM_FAULT_OPERATOR_SWAP] = false;
    enum sim_preset_failure failure = swarm->preset.failure;
    if (failure == SIM_FAILURE_CRASH_STOP) swarm->fault[SIM_FAULT_KILL] = true;
    if (failure == SIM_FAILURE_CRASH_RECOVERY) swarm->fault[SIM_FAULT_POWER] = true;
    if (failure == SIM_FAILURE_SEND_OMISSION) swarm->fault[SIM_FAULT_SEND_OMISSION] = true;
    if (failure == SIM_FAILURE_RECEIVE_OMISSION) swarm->fault[SIM_FAULT_RECEIVE_OMISSION] = true;
    if (swarm->preset.timing == SIM_TIMING_ASYNCHRONOUS)
        swarm->fault[SIM_FAULT_NET_DELAY] = swarm->fault[SIM_FAULT_NET_TAIL] = true;
}

// The preset `operator`: many faults and little else, so that a run costs about a tenth of a drawn one.
static void shape_operator(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    uint32_t nodes = (uint32_t)PICK(3, 3, 3, 3, 3, 3, 3, 3, 4, 5);
    if (!given->nodes) swarm->node_count = nodes;
    swarm->phase_count = 4;
    for (uint32_t i = 0; i < swarm->phase_count; i++) {
        bool storm = i % 2;
        sk_ns length = storm ? sk_prng_between(&prng, 2 * SK_S, 4 * SK_S) : sk_prng_between(&prng, SK_S, 2 * SK_S);
        swarm->phases[i] = (sim_swarm_phase){.length = length, .storm = storm};
    }
    swarm->fault_mean = PICK_US(200000, 400000, 700000);
    swarm->fault_hold = PICK_US(50000, 300000, 1000000);
    swarm->timing.heartbeat_active = 100 * SK_MS;
    swarm->timing.heartbeat_idle = 500 * SK_MS;
    swarm->segment_size = PICK(4096, 8192, 16384);
    swarm->wal_size_max = swarm->segment_size * PICK(3, 4, 8);
    swarm->client_count = (uint32_t)sk_prng_between(&prng, 3, 5);
    if (swarm->pipeline_max > 4) swarm->pipeline_max = 4;
    swarm->think_mean = swarm->client_count * (swarm->pipeline_max + 1) * 15 * SK_MS;
    swarm->operations_max = 250;
    if (swarm->value_size_max > 1500) swarm->value_size_max = 1500;
    if (swarm->limits.log_entries_max < 20) swarm->limits.log_entries_max = 40;
    if (sk_prng_chance(&prng, 2, 3)) swarm->idle = 0;
    if (!given->workload) swarm->weights[SIM_WORKLOADS_OPERATOR] = sk_prng_chance(&prng, 1, 3) ? 6 : 0;
}

// More members than can found a cluster, with requests of all of them under way at once. Such a run is costly.
static void draw_crowd(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    bool drawn = sk_prng_chance(&prng, 1, 100) && !given->nodes;
    uint32_t members = (uint32_t)sk_prng_between(&prng, SK_FOUNDERS_MAX + 1, SK_NODES_MAX);
    if (!drawn && given->nodes <= SK_FOUNDERS_MAX) return;
    swarm->crowd = drawn ? members : given->nodes;
    swarm->node_count = swarm->voters_min = 3;
    swarm->client_count = 2 * swarm->crowd;
    swarm->operations_max = 600;
    swarm->think_mean = PICK_US(1000, 1000, 200000);
    if (!given->workload && !swarm->own_space) swarm->weights[SIM_WORKLOADS_SCRIPT] = 32;
}

static void shape_churn(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    shape_operator(swarm, sk_prng_split(&prng), given);
    uint32_t nodes = (uint32_t)PICK(1, 2, 3, 3, 3, 3, 4, 4);
    if (!given->nodes) swarm->node_count = nodes;
    swarm->voters_min = sk_prng_chance(&prng, 2, 3) && swarm->node_count >= 3 ? 3 : 1;
    swarm->fault[SIM_FAULT_MEMBER_AMBUSH] |= swarm->voters_min == 1 && swarm->node_count >= 3;
    swarm->phase_count = 2;
    swarm->phases[0].length = swarm->mergeable ? 100 * SK_MS : 800 * SK_MS;
    swarm->fault_mean = PICK_US(100000, 200000, 300000);
    swarm->think_mean *= 2;
    if (swarm->seat_timeout > SK_S) swarm->seat_timeout = 200 * SK_MS;
    swarm->outage = 10 * SK_MS;
    swarm->idle = 0;
    draw_crowd(swarm, sk_prng_split(&prng), given);
}

// The preset `brief`: one storm whose faults are short, so that clients get work done between them.
static void shape_brief(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    if (!given->nodes) swarm->node_count = 3;
    for (int i = 0; i < SIM_FAULT_END; i++) swarm->fault[i] &= sk_prng_chance(&prng, 1, 2);
    for (int i = SIM_FAULT_CLIENT_COSTLY; i <= SIM_FAULT_CLIENT_UNFINISHED; i++) swarm->fault[i] = false;
    swarm->fault[SIM_FAULT_KILL_LEADER] = true;
    draw_network(swarm, sk_prng_split(&prng));
    swarm->notice_max = swarm->redial_max = PICK_US(10000, 100000);
    swarm->phase_count = 2;
    swarm->phases[0] = (sim_swarm_phase){.length = SK_S};
    swarm->phases[1] = (sim_swarm_phase){.length = 3 * SK_S, .storm = true};
    swarm->fault_mean = PICK_US(200000, 400000);
    swarm->fault_hold = PICK_US(50000, 300000, 500000);
    swarm->timing.heartbeat_active = swarm->timing.heartbeat_idle = 100 * SK_MS;
    swarm->segment_size = PICK(8192, 16384);
    swarm->wal_size_max = 8 * swarm->segment_size;
    if (swarm->limits.log_entries_max < 40) swarm->limits.log_entries_max = 40;
    if (swarm->limits.log_bytes_max < 4000) swarm->limits.log_bytes_max = 4000;
    swarm->client_count = 3;
    swarm->pipeline_max = swarm->fault[SIM_FAULT_CLIENT_PIPELINE] ? 3 : 1;
    swarm->think_mean = (swarm->pipeline_max + 1) * 20 * SK_MS;
    swarm->operations_max = 200;
    swarm->value_size_max = 100;
    swarm->idle = 0;
    swarm->outage = 10 * SK_MS;
}

// The preset `short`: like `brief`, but with every class of fault, and as cheap as a run can usefully be.
static void shape_short(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    shape_brief(swarm, sk_prng_split(&prng), given);
    swarm->fault[SIM_FAULT_OPERATOR_REFOUND] = swarm->fault[SIM_FAULT_DISK_ROT] = false; // both make a run long
    if (swarm->own_space) swarm->phases[0].length = 100 * SK_MS;                         // the cluster is already up
    swarm->phases[1].length = 2 * SK_S;
    swarm->fault_mean = PICK_US(150000, 300000);
    swarm->timing.heartbeat_idle = 500 * SK_MS;
    swarm->limits.log_entries_max = PICK(16, 40, 1000);
    swarm->seat_timeout = 200 * SK_MS;
    swarm->operations_max = 120;
    if (swarm->keys > 2) swarm->keys = 1;
    if (!given->workload && swarm->weights[SIM_WORKLOADS_SPACE]) {
        swarm->weights[SIM_WORKLOADS_SPACE] = 0;
        swarm->weights[SIM_WORKLOADS_REGISTER] = 8;
    }
}

// The preset `slow-catch-up`: steady small writes, frequent snapshots, and a log that may grow for a slow follower.
static void shape_slow_catch_up(sim_swarm *swarm)
{
    swarm->phase_count = 1;
    swarm->client_count = 2;
    swarm->pipeline_max = 1;
    swarm->think_mean = 50 * SK_MS;
    swarm->operations_max = 3000;
    swarm->value_size_max = 16;
    swarm->space_memory_max = 0;
    swarm->limits.window_bytes_max = 2000;
    swarm->limits.log_entries_max = 20;
    swarm->wal_size_max = 8 << 20;
    swarm->snapshot_inflight_max = 65536;
}

// The workload `rivals` keeps its key busy all the time, which is costly.
static void shape_rivals(sim_swarm *swarm)
{
    swarm->phase_count = 2;
    for (uint32_t i = 0; i < swarm->phase_count; i++) swarm->phases[i].length = SK_S;
    swarm->timing.heartbeat_active = 20 * SK_MS; // where delays have a bound, it is far below the time to live
    swarm->client_count = 1;
    swarm->think_mean = 200 * SK_MS;
    swarm->space_memory_max = 0;
    swarm->idle = 0;
}

// In half of the runs of the workloads with series. The archives (sim/roles/archive.c) need some room of their own.
static void draw_history(sim_swarm *swarm, sk_prng prng)
{
    bool has_series = swarm->weights[SIM_WORKLOADS_SERIES] || (swarm->site.on && !swarm->site.scene);
    if (has_series && swarm->site.on && swarm->seed % 16 == 10) { // sim/roles/chatter.c
        swarm->history.on = true;
        swarm->history.memory_max = 100000;
        swarm->history.disk_size = PICK(1500, 1750, 2000) << 10;
        // Three snapshots of the largest spaces would not fit even without any history.
        if (swarm->space_memory_max > 400 << 10) swarm->history.disk_size += 1200 << 10;
        swarm->space_memory_max += 6000;
    }
    if (!has_series || swarm->seed % 2 == 0 || swarm->disaster) return;
    swarm->history.on = true;
    swarm->history.harmed = swarm->node_count >= 3 && sk_prng_chance(&prng, 2, 3);
    swarm->history.unlimited = (sk_node_id)sk_prng_between(&prng, swarm->node_count > 1, swarm->node_count);
    swarm->history.memory_max = PICK(500, 4000, 16000);
    if (swarm->space_memory_max) swarm->space_memory_max += 6000;
    // Only a site's memory is sized for its work. The archives' index can fill any other, and they expect no drops.
    swarm->history.refuses = swarm->space_memory_max && !swarm->site.on;
}

// The devices do the work. Few packet ids make them wrap, and a small memory makes queues overflow.
static void shape_mqtt(sim_swarm *swarm, sk_prng prng)
{
    sim_swarm_mqtt *mqtt = &swarm->mqtt;
    mqtt->on = true;
    mqtt->plain = sk_prng_chance(&prng, 1, 5) && !swarm->mergeable;
    mqtt->early = sk_prng_chance(&prng, 3, 4) || swarm->mergeable;
    mqtt->id_range = (uint16_t)PICK(2, 4, 4, 8, 32768);
    mqtt->window = (uint16_t)PICK(4, 16);
    mqtt->think = PICK_US(200000, 300000, 500000);
    mqtt->progress_interval = PICK_US(100000, 500000, 2000000);
    mqtt->save_interval = PICK_US(2000, 300000, 2000000);
    swarm->space_memory_max = sk_prng_chance(&prng, 1, 8) && !swarm->mergeable ? 24000 : 0;
    swarm->client_count = 1;
    swarm->pipeline_max = 1;
    swarm->think_mean = SK_S;
    swarm->idle = 0;
    swarm->outage = 10 * SK_MS;
    swarm->limits.log_entries_max = PICK(30, 100, 1000);
    if (swarm->limits.log_bytes_max < 4000) swarm->limits.log_bytes_max = 20000;
    // The broker's rules matter when a node lags, misses frames, or is away until it is expelled.
    static const enum sim_fault telling[] = {SIM_FAULT_NET_LOSS,    SIM_FAULT_NET_REORDER, SIM_FAULT_NET_ONE_WAY,
                                             SIM_FAULT_NET_ISOLATE, SIM_FAULT_PAUSE,       SIM_FAULT_KILL};
    for (size_t i = 0; i < sizeof telling / sizeof *telling; i++)
        swarm->fault[telling[i]] |= sk_prng_chance(&prng, 2, 5) && sim_preset_allows(&swarm->preset, telling[i]);
    if (swarm->fault[SIM_FAULT_NET_LOSS]) swarm->loss = (uint32_t)PICK(30000, 100000, 200000);
    if (swarm->fault[SIM_FAULT_NET_REORDER]) swarm->reorder = (uint32_t)PICK(50000, 300000);
    if (swarm->fault[SIM_FAULT_NET_REORDER]) mqtt->late_batches = (uint32_t)PICK(100000, 300000);
    swarm->hostile_frames = sk_prng_chance(&prng, 2, 3);
    swarm->fault_hold = PICK_US(100000, 500000, 1000000);
    swarm->request_timeout = PICK_US(300000, 300000, 1000000);
    swarm->timing.heartbeat_idle = swarm->timing.heartbeat_active * PICK(1, 2);
}

// One long storm, in which a space is cut for many request timeouts and little else happens.
static void shape_sick_space(sim_swarm *swarm, sk_prng prng)
{
    if (!sk_prng_chance(&prng, 1, 4)) return;
    for (int i = 0; i < SIM_FAULT_END; i++) {
        if (sim_fault_strikes((enum sim_fault)i)) swarm->fault[i] &= sk_prng_chance(&prng, 1, 8);
    }
    swarm->fault[SIM_FAULT_NET_BY_KIND] = true;
    swarm->space_cut = 9 * swarm->request_timeout;
    swarm->phase_count = 2;
    swarm->phases[1].length = swarm->space_cut + 2 * SK_S;
}

// The preset `relays`. The first phase leaves time to make the links.
static void shape_relays(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    shape_brief(swarm, sk_prng_split(&prng), given);
    if (!given->nodes) swarm->node_count = (uint32_t)PICK(3, 4, 4, 5, 5, 6);
    swarm->phases[0].length = 4 * SK_S;
    swarm->phases[1].length = 5 * SK_S;
    swarm->fault_mean *= 2;
    swarm->think_mean *= 3;
    swarm->timing.heartbeat_idle = SK_S;
}

void sim_swarm_draw(sim_swarm *swarm, uint64_t seed, const sim_swarm_options *given)
{
    memset(swarm, 0, sizeof *swarm);
    swarm->seed = seed;
    swarm->preset = given->preset;
    swarm->protocol = sk_protocol_find(given->protocol ? given->protocol : SK_PROTOCOL_DEFAULT);
    swarm->mergeable = swarm->protocol->mergeable;
    swarm->own_space = swarm->mergeable || swarm->protocol->created_only;
    swarm->data_space = swarm->protocol->created_only ? SK_SPACE_FIRST_ID : SK_SPACE_DEFAULT;
    swarm->ordered = swarm->own_space ? sk_protocol_find(SK_PROTOCOL_DEFAULT) : swarm->protocol;
    sk_prng prng;
    sk_prng_init(&prng, seed);
    uint32_t drawn = (uint32_t)PICK(3, 3, 3, 3, 3, 3, 5, 5, 4, 2, 1);
    swarm->node_count = given->nodes ? given->nodes : drawn;
    draw_faults(swarm, sk_prng_split(&prng));
    draw_phases(swarm, sk_prng_split(&prng));
    draw_network(swarm, sk_prng_split(&prng));
    draw_node(swarm, sk_prng_split(&prng));
    draw_clients(swarm, sk_prng_split(&prng));
    draw_patience(swarm, sk_prng_split(&prng));
    draw_workload(swarm, sk_prng_split(&prng), given);
    draw_disaster(swarm, sk_prng_split(&prng));
    draw_durability(swarm, sk_prng_split(&prng), given);
    draw_quiet(swarm, sk_prng_split(&prng));
    if (swarm->preset.failure == SIM_FAILURE_OPERATOR) shape_operator(swarm, sk_prng_split(&prng), given);
    if (swarm->preset.failure == SIM_FAILURE_CHURN) shape_churn(swarm, sk_prng_split(&prng), given);
    if (swarm->preset.failure == SIM_FAILURE_SLOW_CATCH_UP) shape_slow_catch_up(swarm);
    bool two = swarm->preset.failure == SIM_FAILURE_TIE_BREAK;
    if (two || swarm->preset.failure == SIM_FAILURE_WITNESS) shape_operator(swarm, sk_prng_split(&prng), given);
    if (two && !given->nodes) swarm->node_count = 2;
    if (swarm->preset.failure == SIM_FAILURE_BRIEF) shape_brief(swarm, sk_prng_split(&prng), given);
    if (swarm->preset.failure == SIM_FAILURE_RELAYS) shape_relays(swarm, sk_prng_split(&prng), given);
    if (swarm->preset.failure == SIM_FAILURE_SHORT || swarm->preset.failure == SIM_FAILURE_BYZANTINE)
        shape_short(swarm, sk_prng_split(&prng), given);
    if (swarm->weights[SIM_WORKLOADS_RIVALS]) shape_rivals(swarm);
    if (swarm->weights[SIM_WORKLOADS_ALARMS]) swarm->space_memory_max = 0; // it keeps all input and output
    if (swarm->weights[SIM_WORKLOADS_MQTT] || swarm->weights[SIM_WORKLOADS_MERGE_MQTT])
        shape_mqtt(swarm, sk_prng_split(&prng));
    if (swarm->weights[SIM_WORKLOADS_SITE] || swarm->weights[SIM_WORKLOADS_SITE_READINGS])
        sim_shape_site(swarm, sk_prng_split(&prng), given);
    if (swarm->weights[SIM_WORKLOADS_SITE_ROOM]) sim_shape_site_room(swarm, sk_prng_split(&prng), given);
    sim_shape_for_protocol(swarm, sk_prng_split(&prng), given);
    uint32_t block = given->block ? given->block : (uint32_t)PICK(1, 256); // as small as the segments are
    swarm->block_size = block > 1 ? block : 0;
    if (swarm->weights[SIM_WORKLOADS_TRANSFERS] && swarm->preset.failure == SIM_FAILURE_OPERATOR)
        shape_sick_space(swarm, sk_prng_split(&prng));
    draw_history(swarm, sk_prng_split(&prng));
    if (swarm->weights[SIM_WORKLOADS_READINGS] || swarm->weights[SIM_WORKLOADS_SITE_READINGS])
        sim_shape_readings(swarm, sk_prng_split(&prng), given);
    keep_promises(swarm);
    set_bounds(swarm);
}

int64_t sim_swarm_window(const sim_swarm *swarm)
{
    if (swarm->durability == SK_DURABILITY_VOLATILE) return -1;
    return swarm->durability == SK_DURABILITY_GROUP ? swarm->group_ms : 0;
}
