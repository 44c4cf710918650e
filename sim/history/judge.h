// Checks one key's history with the check for its kind (sim/history/history.h). Small histories also go through the
// linearizability search of check/.
#ifndef SIM_HISTORY_JUDGE_H
#define SIM_HISTORY_JUDGE_H

#include "sim/config/swarm.h"
#include "sim/history/keys.h"

typedef struct sim_judge_counts {
    uint64_t keys;       // judged
    uint64_t linearized; // of which the search found an order too
    uint64_t given_up;   // of which the search ran out of steps
} sim_judge_counts;

// False: `problem` (size bytes) says what is wrong.
bool sim_judge(const sim_history *history, const sim_keys *keys, uint32_t index, const sim_swarm *swarm,
               sim_judge_counts *counts, char *problem, size_t size);

// The search alone. True also when there is no model or the history is too large.
bool sim_judge_search(const sim_history *history, const sim_keys *keys, uint32_t index, sim_judge_counts *counts,
                      char *problem, size_t size);

#endif
