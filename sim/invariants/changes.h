// Are a node's changes of spaces over? (In a file of its own, for the catalogue's words are also the history's.)
#ifndef SIM_INVARIANTS_CHANGES_H
#define SIM_INVARIANTS_CHANGES_H

#include "sim/world/world.h"

// False: why. Who is dropped and not heard of by everybody must be, unless some node has stopped for good.
bool sim_changes_are_over(const sim_computer *computer, char *why, size_t size);

#endif
