// After each turn of a node with a cache space: while it may write a key, no other node may serve that key in an older
// epoch; and the space is within its memory.
#ifndef SIM_INVARIANTS_CACHE_H
#define SIM_INVARIANTS_CACHE_H

#include "sim/world/world.h"

void sim_cache_check(sim_world *world, const sim_computer *computer);

#endif
