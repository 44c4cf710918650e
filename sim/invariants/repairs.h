// Mergeable replicas with equal vectors hold equal data. A repair by digests would hide a fault in merging, so the
// scrub must find no difference unless a backup was put back.
#ifndef SIM_INVARIANTS_REPAIRS_H
#define SIM_INVARIANTS_REPAIRS_H

#include "sim/world/computer.h"

void sim_repairs_check(sim_world *world, const sim_computer *computer); // after each turn

#endif
