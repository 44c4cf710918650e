// The planted bugs (sim/config/plant.h) that tamper with frames.
#ifndef SIM_HOST_TAMPER_H
#define SIM_HOST_TAMPER_H

#include "sim/world/world.h"

// May alter the bytes of a frame on its way, or who sends it.
void sim_plant_frame(enum sim_plant plant, sim_world *world, sk_prng *prng, uint8_t *bytes, size_t size,
                     sk_node_id *from);
// Changes this computer's replica of the data behind the log's back, if it has a log and runs.
void sim_plant_stray_write(const sim_computer *computer);

#endif
