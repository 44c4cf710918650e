// No node retires or gives up its mark, unless its disk has lost what it had synced (src/node/lineage/lineage.h).
#ifndef SIM_INVARIANTS_STANDING_H
#define SIM_INVARIANTS_STANDING_H

#include "sim/world/world.h"

void sim_standing_check(sim_computer *computer); // after its turn

#endif
