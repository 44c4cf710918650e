#include "sim/config/shapes.h"

void sim_shape_paxos(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    if (!given->workload && sk_prng_chance(&prng, 3, 4)) swarm->weights[SIM_WORKLOADS_MAILBOX] = 16;
    if (swarm->preset.failure != SIM_FAILURE_SHORT) return;
    // A tombstone rests for an idle heartbeat. Some must go while the storm lasts.
    if (sk_prng_chance(&prng, 1, 3)) swarm->timing.heartbeat_idle = swarm->timing.heartbeat_active;
    if (!given->nodes && sk_prng_chance(&prng, 1, 12)) swarm->node_count = (uint32_t)sk_prng_between(&prng, 4, 5);
    if (sk_prng_chance(&prng, 1, 4)) swarm->value_size_max = 1500; // they differ little, and travel as patches
}
