#include "sim/config/shapes.h"

#include <string.h>

static const struct {
    const char *protocol;
    sim_shape *shape;
} rows[] = {
    {"paxos", sim_shape_paxos},
    {"primary", sim_shape_primary},
    {"pbft", sim_shape_pbft},
    {"cache", sim_shape_cache},
    {NULL, NULL},
};

void sim_shape_for_protocol(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given)
{
    for (size_t i = 0; rows[i].protocol; i++) {
        if (!strcmp(rows[i].protocol, swarm->protocol->name)) rows[i].shape(swarm, prng, given);
    }
}
