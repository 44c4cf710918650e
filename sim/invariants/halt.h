// After a disaster (sim/nemesis/disaster.h), replicas whose disks were destroyed must halt: they never vote, stand or
// serve.
#ifndef SIM_INVARIANTS_HALT_H
#define SIM_INVARIANTS_HALT_H

#include "sim/world/world.h"

// Looks at what a computer sends, for votes that must not be.
void sim_halt_tap(sim_world *world, sk_node_id from, sk_slice frames);
// Does every destroyed computer stand still, as it must? Else the run is wrong.
void sim_halt_check(sim_world *world);

#endif
