// After a disaster (sim/nemesis/disaster.h), replicas whose disks were destroyed must halt: they never vote, stand or
// serve.
#ifndef SIM_INVARIANTS_HALT_H
#define SIM_INVARIANTS_HALT_H

#include "sim/world/world.h"

// Checks a computer's outgoing frames for forbidden votes.
void sim_halt_tap(sim_world *world, sk_node_id from, sk_slice frames);
// Fails the run if a replica with a destroyed disk takes part in its space.
void sim_halt_check(sim_world *world);

#endif
