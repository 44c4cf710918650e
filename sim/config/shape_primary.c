// Draws the options of a primary space, and what an operator alters during the run.
#include "sim/config/shapes.h"

#include <string.h>

// Writes `count` consecutive nodes, as in "3,1". Returns the last.
static unsigned draw_nodes(sim_swarm *swarm, sk_prng *prng, uint32_t usable, uint32_t count, char out[16])
{
    unsigned node = (unsigned)sk_prng_below(prng, usable);
    for (uint32_t i = 0; i < count; i++) {
        node = node % usable + 1;
        swarm->copies.holders |= 1u << node;
        out[2 * i] = (char)('0' + node);
        out[2 * i + 1] = i + 1 < count ? ',' : 0;
    }
    return node;
}

static void draw_alters(sim_swarm *swarm, sk_prng *prng, uint32_t usable, uint32_t most)
{
    sim_swarm_copies *copies = &swarm->copies;
    for (int i = 0; i < SIM_SWARM_ALTERS; i++) {
        char nodes[16];
        unsigned last =
            draw_nodes(swarm, prng, usable, (uint32_t)sk_prng_between(prng, copies->min_copies, most), nodes);
        const char *modes[] = {"sync", "semi-sync", "async", "async"};
        const char *mode = modes[sk_prng_below(prng, copies->max_lag ? 4 : 2)];
        if (copies->forces && !i)
            snprintf(copies->alters[i], sizeof copies->alters[i], "nodes %s primary 0 force-primary %u", nodes, last);
        else
            snprintf(copies->alters[i], sizeof copies->alters[i], "nodes %s primary %u replication %s", nodes,
                     i % 2 ? last : 0, mode);
    }
}

void sim_shape_primary(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    sim_swarm_copies *copies = &swarm->copies;
    uint32_t usable = swarm->node_count - sim_swarm_is_witness(swarm, swarm->node_count),
             most = usable < 5 ? usable : 5;
    uint32_t count = most < 2 || sk_prng_chance(&prng, 1, 12) ? 1 : (uint32_t)sk_prng_between(&prng, 2, most);
    bool of_gateway = swarm->weights[SIM_WORKLOADS_UPLINK] || swarm->weights[SIM_WORKLOADS_ALARMS];
    bool own = swarm->weights[SIM_WORKLOADS_OWN] || (of_gateway && swarm->seed % 4 < 2);
    bool acks = swarm->weights[SIM_WORKLOADS_ACKS], queue = swarm->weights[SIM_WORKLOADS_QUEUE];
    // Only the workload `append`, which `acks` runs too, can be judged after a loss.
    bool may_lose =
        !given->workload || given->workload - 1 == SIM_WORKLOADS_APPEND || acks || swarm->weights[SIM_WORKLOADS_OWN];
    bool async = sk_prng_chance(&prng, 1, 3) && may_lose, semi = !async && sk_prng_chance(&prng, 1, 2);
    bool alters = sk_prng_chance(&prng, 1, 3) && swarm->preset.timing != SIM_TIMING_SYNCHRONOUS;
    alters |= queue && swarm->preset.timing != SIM_TIMING_SYNCHRONOUS;
    if (semi && most > 2 && count < 3) count = 3;
    copies->min_copies = async || count == 1 || (!semi && sk_prng_chance(&prng, 1, 2)) ? 1 : 2;
    copies->manual = sk_prng_chance(&prng, 1, 6);
    copies->forces = alters && may_lose && sk_prng_chance(&prng, 1, 5);
    if (own) {
        count = copies->min_copies = 1;
        copies->manual = true;
        async = false;
        alters &= may_lose;
        copies->forces = alters && sk_prng_chance(&prng, 1, 2);
    }
    if (swarm->preset.failure == SIM_FAILURE_CRASH_STOP) { // the copies must outlast any minority
        count = most;
        copies->min_copies = most / 2 + 1;
        async = alters = copies->manual = copies->forces = false;
    }
    if (swarm->preset.failure == SIM_FAILURE_SLOW_CATCH_UP && copies->min_copies > 1) { // one will be away
        count = most;
        alters = copies->forces = false;
    }
    copies->own = count == 1 && copies->manual && !alters;
    char nodes[16], mode[48];
    (void)draw_nodes(swarm, &prng, usable, count, nodes);
    if (async) copies->max_lag = sk_prng_chance(&prng, 1, 3) ? 1000 : sk_prng_between(&prng, 1, 8);
    if (async) snprintf(mode, sizeof mode, "async max-lag %u", (unsigned)copies->max_lag);
    else snprintf(mode, sizeof mode, "%s", semi ? "semi-sync" : "sync");
    snprintf(swarm->create, sizeof swarm->create, "OPTION nodes %s replication %s min-copies %u failover %s", nodes,
             mode, (unsigned)copies->min_copies, copies->manual ? "manual" : "automatic");
    if ((async || copies->forces) && !acks) {
        memset(swarm->weights, 0, sizeof swarm->weights);
        swarm->weights[SIM_WORKLOADS_APPEND] = 24;
    }
    // what this protocol must get right: a replaced primary that lives on
    if (swarm->preset.failure == SIM_FAILURE_SHORT) {
        swarm->fault[SIM_FAULT_NET_LEADER] |= sk_prng_chance(&prng, 1, 2);
        swarm->fault[SIM_FAULT_NET_BRIDGE] |= sk_prng_chance(&prng, 1, 3);
        swarm->fault[SIM_FAULT_OPERATOR_REPLACE] |= sk_prng_chance(&prng, 1, 4);
        swarm->timing.election_max = 2 * swarm->timing.election_min;
        swarm->timing.heartbeat_idle = 200 * SK_MS;
        swarm->fault_hold *= 2;
        swarm->think_mean *= 2;
    }
    swarm->second_protocol = "paxos"; // so that transfers span three protocols
    if (alters) draw_alters(swarm, &prng, usable, most);
    if (alters && (!given->workload || acks || queue || own)) swarm->weights[SIM_WORKLOADS_SPACE] = 1;
}
