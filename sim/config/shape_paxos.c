#include "sim/config/shapes.h"

#include "protocol/paxos/message.h"

static void keep_few_strikes(sim_swarm *swarm, sk_prng *prng)
{
    for (int i = 0; i < SIM_FAULT_END; i++) {
        if (sim_fault_strikes((enum sim_fault)i)) swarm->fault[i] &= sk_prng_chance(prng, 1, 8);
    }
}

// Proposers take a key from each other all the time, and a prepare and its accept often reach different quorums.
static void shape_stragglers(sim_swarm *swarm, sk_prng prng)
{
    keep_few_strikes(swarm, &prng);
    swarm->fault[SIM_FAULT_NET_REORDER] = true;
    swarm->delay_mean = 200 * SK_US;
    swarm->disk_mean = 100 * SK_US;
    swarm->straggle = 20 * (swarm->delay_min + SK_MS);
    swarm->straggle_kind = SK_PAXOS_REQUESTS;
    swarm->client_count = 6;
    swarm->think_mean = swarm->straggle / 2;
    swarm->operations_max = 600;
    swarm->keys = 1;
    swarm->reads = 15;
    for (int i = 0; i < SIM_WORKLOADS_MAX; i++) swarm->weights[i] = i == SIM_WORKLOADS_APPEND; // any lost write shows
}

// A node that has missed writes and one that has lost them are a majority, and alone for a while.
static void shape_lone_copy(sim_swarm *swarm, sk_prng prng)
{
    keep_few_strikes(swarm, &prng);
    swarm->fault[SIM_FAULT_OPERATOR_REPLACE] = swarm->lone_copy = true;
}

void sim_shape_paxos(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    if (!given->workload && sk_prng_chance(&prng, 3, 4)) swarm->weights[SIM_WORKLOADS_MAILBOX] = 16;
    if (swarm->preset.failure != SIM_FAILURE_SHORT) return;
    // A tombstone rests for an idle heartbeat. Some must go while the storm lasts.
    if (sk_prng_chance(&prng, 1, 3)) swarm->timing.heartbeat_idle = swarm->timing.heartbeat_active;
    if (!given->nodes && sk_prng_chance(&prng, 1, 12)) swarm->node_count = (uint32_t)sk_prng_between(&prng, 4, 5);
    if (sk_prng_chance(&prng, 1, 4)) swarm->value_size_max = 1500; // they differ little, and travel as patches
    if (given->workload || swarm->preset.timing != SIM_TIMING_DRAWN) return; // these choose their own
    if (sk_prng_chance(&prng, 1, 8)) shape_stragglers(swarm, sk_prng_split(&prng));
    else if (sk_prng_chance(&prng, 1, 12) && swarm->node_count == 3) shape_lone_copy(swarm, sk_prng_split(&prng));
}
