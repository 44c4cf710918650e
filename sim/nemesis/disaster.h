// Unrecoverable runs. After the audit all computers lose power, and the disks of at least a majority are destroyed in a
// detectable way. The cluster must then halt (sim/invariants/halt.h) and acknowledge nothing.
//
// Damage that looks like a torn tail is left out: that loss is by design (docs/internals/architecture.md).
#ifndef SIM_NEMESIS_DISASTER_H
#define SIM_NEMESIS_DISASTER_H

#include "sim/world/world.h"

void sim_disaster_strike(sim_world *world);
#endif
