// One run of a world: the phases that the seed drew, then healing, the audit and the final checks.
#ifndef SIM_RUN_RUN_H
#define SIM_RUN_RUN_H

#include "sim/world/world.h"

// `lines`: where the trace goes, or NULL. The caller closes it.
sim_world *sim_world_open(const sim_swarm *swarm, enum sim_plant plant, uint64_t events_max, FILE *lines);
// All phases, the healed one and the final checks. The verdict; `problem` says what was wrong.
enum sim_verdict sim_world_run(sim_world *world);
void sim_world_close(sim_world *world);

#endif
