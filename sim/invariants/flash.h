// History on flash (src/node/history). That replicas are equal wherever their chunks lie is shown by their digests.
#ifndef SIM_INVARIANTS_FLASH_H
#define SIM_INVARIANTS_FLASH_H

#include "sim/world/world.h"

// Fails the run if a node whose files nobody has harmed lacks a run. After each turn.
void sim_flash_check(const sim_computer *computer);
// Does it run, know of no damage, and have every run that is in use intact on its disk?
bool sim_flash_is_whole(const sim_computer *computer);
// A running node has harm that it has not noticed, or lacks runs of its state.
bool sim_flash_awaits_repair(const sim_world *world);
// Has any computer but this one files of history that were harmed, and are not repaired yet?
bool sim_flash_other_is_harmed(const sim_computer *computer);

typedef struct sim_flash_holds {
    sk_ns free_at[SK_NODES_MAX + 1]; // by id: when that node was last seen to hold no file
} sim_flash_holds;

// Once all is healed. NULL, or what is still to come.
const char *sim_flash_missing(const sim_world *world, sim_flash_holds *holds);

#endif
