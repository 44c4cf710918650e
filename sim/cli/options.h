// The options of `skein-sim`.
#ifndef SIM_CLI_OPTIONS_H
#define SIM_CLI_OPTIONS_H

#include "sim/config/overrides.h"
#include "sim/explain/print.h"
#include "sim/invariants/trace_tla.h"
#include "sim/run/batch.h"

enum sim_sim_command { SIM_COMMAND_RUN, SIM_COMMAND_TRACE, SIM_COMMAND_SHRINK };

typedef struct sim_options {
    enum sim_sim_command command;
    sim_overrides overrides;
    sim_window window;
    const char *svg_path;
    const char *before[2];   // two events; NULL: not asked
    bool shrink;             // a run of --seeds that fails
    uint32_t shrink_seconds; // of processor time, about
    sim_batch_options batch;
    bool one, trace;
    const char *protocol;
    const char *preset; // as it was written; NULL: none
    const char *json;   // append the summary here; NULL: nowhere
    const char *file;
    const char *tla_path;
    uint32_t tla_lines;
    enum sim_trace_tla_lie tla_lie;
} sim_options;

// On bad usage, prints the reason and exits with status 2. Exits with 0 after --help.
sim_options sim_options_parse(int argc, char **argv);
// Applies a line of a seed file: a seed and its options. Modifies the line, and `preset` points into it.
void sim_options_seed_line(sim_options *options, char *line);
_Noreturn void sim_options_fail(const char *what, const char *argument);

#endif
