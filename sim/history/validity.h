// Validity: whatever a client reads, some client has proposed for that key. It covers the values of registers, the tokens
// of lists and sets, and the totals of counters that only grow. It needs no order, so it applies to every protocol.
#ifndef SIM_HISTORY_VALIDITY_H
#define SIM_HISTORY_VALIDITY_H

#include "sim/history/keys.h"

// Adds the values that it has looked at to `*count`. False: `problem` names one that nobody proposed.
bool sim_validity_check(const sim_history *history, const sim_keys *keys, uint64_t *count, char *problem, size_t size);

#endif
