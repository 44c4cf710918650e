// The promise of a cache: a read gives a miss, or a value at least as new as the last acknowledged write or deletion.
// Within one connection, "acknowledged" may also mean "sent earlier, and acknowledged in the end".
#ifndef SIM_HISTORY_CACHED_H
#define SIM_HISTORY_CACHED_H

#include "sim/history/history.h"

bool sim_history_check_cached(const sim_history *history, uint32_t key, char *problem, size_t size);

#endif
