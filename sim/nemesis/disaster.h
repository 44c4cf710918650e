// Unrecoverable runs: when all has been proved and audited, the power of all computers fails, and the disks of a
// majority or of all are destroyed in a way that must be noticed. From then on nothing may be acknowledged and no
// destroyed replica may vote, stand, or stop recovering: a safe halt, whoever asks and however long.
//
// Damage that cannot be told from a torn tail is left out: what a majority loses that way is lost by design
// (architecture.md).
#ifndef SIM_NEMESIS_DISASTER_H
#define SIM_NEMESIS_DISASTER_H

#include "sim/world/world.h"

void sim_disaster_strike(sim_world *world);
#endif
