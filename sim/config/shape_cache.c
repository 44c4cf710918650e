// A cache runs only `register`, with deletions. Its leases are short, so that a storm sees many views.
#include "sim/config/shapes.h"

#include <stdio.h>
#include <string.h>

void sim_shape_cache(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    static const unsigned replicas[] = {1, 2, 2, 2, 3};
    memset(swarm->weights, 0, sizeof swarm->weights);
    swarm->weights[SIM_WORKLOADS_REGISTER] = 1;
    swarm->reads = (uint32_t)sk_prng_between(&prng, 50, 80);
    swarm->keys = (uint32_t)sk_prng_between(&prng, 2, 6);
    swarm->space_memory_max = sk_prng_chance(&prng, 1, 6) ? 2 * swarm->value_size_max + 200 : 1 << 20;
    // A lease must outlast the round that confirms it.
    sk_ns lease = sk_prng_between(&prng, 100, 300) * SK_MS + 8 * (swarm->delay_min + swarm->delay_mean);
    snprintf(swarm->create, sizeof swarm->create, "OPTION replicas %u lease-ms %u", replicas[sk_prng_below(&prng, 5)],
             (unsigned)(lease / SK_MS));
    // Greedy clients use collections beyond a cache's limits, and scripts.
    for (int i = SIM_FAULT_CLIENT_COSTLY; i <= SIM_FAULT_CLIENT_UNFINISHED; i++) swarm->fault[i] = false;
    if (swarm->preset.failure != SIM_FAILURE_SHORT) return;
    if (!given->nodes && sk_prng_chance(&prng, 1, 4)) swarm->node_count = (uint32_t)sk_prng_between(&prng, 4, 5);
    // What this protocol must get right: an ejected owner that lives on.
    static const enum sim_fault telling[] = {SIM_FAULT_NET_ISOLATE, SIM_FAULT_NET_BRIDGE, SIM_FAULT_PAUSE};
    for (size_t i = 0; i < sizeof telling / sizeof *telling; i++)
        swarm->fault[telling[i]] |= sk_prng_chance(&prng, 1, 2);
    swarm->fault[SIM_FAULT_KILL_LEADER] = sk_prng_chance(&prng, 1, 3);
    swarm->fault_mean *= 2;
    swarm->fault_hold = sk_prng_between(&prng, lease / 2, 4 * lease);
    swarm->phases[1].length = 4 * SK_S;
    swarm->client_count = swarm->node_count + 2;
    swarm->operations_max = 600;
}
