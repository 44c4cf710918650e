// The summary of a batch, as text or as one line of JSON.
#ifndef SIM_CLI_SUMMARY_H
#define SIM_CLI_SUMMARY_H

#include "sim/cli/options.h"

const char *sim_verdict_text(enum sim_verdict verdict);
// The command that shows a failure again.
void sim_summary_replay(FILE *out, const sim_options *options, uint64_t seed);
void sim_summary_print(FILE *out, const sim_options *options, const sim_batch_report *report);
// Appends one line. 0 or SK_EIO.
int sim_summary_append_json(const char *path, const sim_options *options, const sim_batch_report *report);
// Prints a line for each of termination, agreement and validity.
void sim_summary_properties(FILE *out, const sim_options *options, const sim_finding *findings, uint64_t runs);

#endif
