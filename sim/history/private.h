// Shared by the checks of lists, sets and counters, whose writes have known positions in one order.
#ifndef SIM_HISTORY_PRIVATE_H
#define SIM_HISTORY_PRIVATE_H

#include "sim/history/history.h"

typedef struct sim_history_step {
    uint64_t place; // writes: 1, 2, 3, ...; a read stands behind the write of its place
    bool read;
    sk_ns start, end;
    uint32_t client;
} sim_history_step;

// Checks that positions are unique and agree with real time. Sorts the list.
bool sim_history_check_order(sim_history_step *list, size_t count, char kind, uint32_t key, char *problem, size_t size);
// Is what this operation read the beginning of the longest read?
bool sim_history_check_prefix(const sim_operation *op, sk_slice longest, char *problem, size_t size);

#endif
