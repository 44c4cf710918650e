// Runs one seed in a child process, so that an assertion or an endless loop is an ordinary result.
#ifndef SIM_RUN_ATTEMPT_H
#define SIM_RUN_ATTEMPT_H

#include "sim/config/overrides.h"
#include "sim/run/batch.h"

typedef struct sim_attempt {
    const sim_batch_options *batch; // what is drawn and planted, and the limits of events and seconds
    uint64_t seed;
    const sim_overrides *overrides; // NULL: none
    const sim_plan *plan;           // of the run as drawn; NULL: it is found out when there are overrides
    FILE *recorder;                 // NULL: none. Both from tmpfile(): filled when the run is over
    FILE *plan_notes;
} sim_attempt;

typedef struct sim_attempt_result {
    enum sim_verdict verdict;
    char problem[400]; // "" when all is well; of a crash: the assertion
    // Totals at the end of the run; zeros after a crash.
    uint64_t events, virtual_ns, operations;
    uint64_t faults[SIM_FAULT_END];
} sim_attempt_result;

void sim_attempt_run(const sim_attempt *attempt, sim_attempt_result *result);
// Runs the seed as drawn, and gives the faults that struck. The caller frees the plan.
sim_plan *sim_attempt_plan(const sim_batch_options *batch, uint64_t seed, sim_attempt_result *result);
// Draws the swarm and applies the overrides. Returns the remaining faults of `plan`, for the caller to free, or NULL
// without overrides. If `plan` is NULL, it first runs the seed to record one.
sim_plan *sim_attempt_draw(const sim_batch_options *batch, uint64_t seed, const sim_overrides *overrides,
                           const sim_plan *plan, sim_swarm *swarm);
uint64_t sim_attempt_spent_ms(void); // of processor time, by this process and its runs

#endif
