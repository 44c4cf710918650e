// `skein-sim trace` and `skein-sim shrink`: see --help.
#ifndef SIM_CLI_COMMAND_H
#define SIM_CLI_COMMAND_H

#include "sim/cli/options.h"

// Both return the process's exit status.
int sim_command_trace(const sim_options *options);
int sim_command_shrink(const sim_options *options, uint64_t seed);
// These have options of their own.
int sim_command_advise(int argc, char **argv);
int sim_command_detectors(int argc, char **argv);
int sim_command_energy(int argc, char **argv);
int sim_command_lineage(int argc, char **argv);
int sim_command_chain(int argc, char **argv);
int sim_command_quantum(int argc, char **argv);

#endif
