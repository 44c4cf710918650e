// Tries every protocol and its variants, and ranks those that meet the user's needs (docs/programming/spaces.md).
#ifndef SIM_STUDY_ADVICE_H
#define SIM_STUDY_ADVICE_H

#include <stdio.h>
#include "sim/study/trial.h"

enum sim_goal { SIM_GOAL_THROUGHPUT, SIM_GOAL_CONSISTENCY, SIM_GOAL_AVAILABILITY, SIM_GOAL_LATENCY, SIM_GOAL_END };

typedef struct sim_needs {
    sk_ns staleness;              // that reads may have; 0: they must be linearizable
    bool allow_loss;              // the newest answered writes may be lost with one node
    bool single_key;              // no command, transaction or script uses several keys
    double weights[SIM_GOAL_END]; // not all 0
} sim_needs;

// Prints the comparison and the choice. False: no candidate meets the needs.
bool sim_advice_print(FILE *out, const sim_trial_setup *setup, const sim_needs *needs);

#endif
