// Checks that no creation or drop of a space is left unfinished.
#ifndef SIM_INVARIANTS_CHANGES_H
#define SIM_INVARIANTS_CHANGES_H

#include "sim/world/world.h"

// False: `why` says which one. A drop that not all nodes have confirmed is excused only if a node has stopped for good.
bool sim_changes_are_over(const sim_computer *computer, char *why, size_t size);

#endif
