// Prints the parameters that a seed drew.
#ifndef SIM_CLI_SWARM_PRINT_H
#define SIM_CLI_SWARM_PRINT_H

#include "sim/config/swarm.h"

void sim_swarm_print(const sim_swarm *swarm, FILE *out);

#endif
