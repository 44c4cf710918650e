// Mergeable replicas with equal vectors hold equal data. A repair by digests would hide a fault in merging, so a
// difference needs one of two reasons: a backup was put back, or a key is split.
//
// A large key comes in pieces, and no vector or index shows any but the last. The key is *split* from when its transfer
// breaks off, or its receiver passes it on between two pieces, or ends before the last piece is on disk, until all
// running replicas agree on it. A node that starts may bring the difference back.
//
// While keys are split, replicas are compared here without them. At other times the scrub must find no difference.
#ifndef SIM_INVARIANTS_REPAIRS_H
#define SIM_INVARIANTS_REPAIRS_H

#include "sim/world/computer.h"

typedef struct sim_repairs sim_repairs;

sim_repairs *sim_repairs_open(sim_world *world);
void sim_repairs_close(sim_repairs *repairs);
void sim_repairs_check(sim_repairs *repairs, const sim_computer *computer); // after each turn

#endif
