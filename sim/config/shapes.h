// What a protocol changes in a drawn swarm: its space's options, the number of nodes, and the workloads and faults that
// it makes no promise for. Each has a file shape_NAME.c and a row in shapes.c.
#ifndef SIM_CONFIG_SHAPES_H
#define SIM_CONFIG_SHAPES_H

#include "sim/config/swarm.h"

typedef void sim_shape(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);

// Runs the row of swarm->protocol, if it has one.
void sim_shape_for_protocol(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);
void sim_shape_paxos(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);
void sim_shape_primary(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);
void sim_shape_pbft(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);
void sim_shape_cache(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);

// The workload `site` changes as much as a protocol does.
void sim_shape_site(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);
void sim_shape_site_room(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given);
void sim_shape_readings(sim_swarm *swarm, sk_prng prng, const sim_swarm_options *given); // after all others

#endif
