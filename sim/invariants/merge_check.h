// Checks every read of a key in a mergeable space against the CRDT's semantics:
//
//   set       an element is present if and only if a visible add was not observed by a visible remove
//   register  the value was not observed by a visible write or delete; nil only if deletes observed all writes
//   counter   the sum of the visible increments that no visible delete observed
//   map       each field is a register or a counter
//   lease     present until the earliest deadline passes on the fastest clock; gone once the latest passes at the
//             reader
//
// A is *surely visible* to B if B's node had already seen what A's node had when it acknowledged A, or if the same node
// acknowledged A before B began and has lost no data since. A is *possibly visible* if B's node may have reflected it
// when B's reply left. Operations in between may count or not, as may unacknowledged and doubtful ones. The audit sees
// everything.
#ifndef SIM_INVARIANTS_MERGE_CHECK_H
#define SIM_INVARIANTS_MERGE_CHECK_H

#include "sim/history/judge.h"
#include "sim/invariants/merging.h"

// False: `problem` (size bytes) says what is wrong.
bool sim_merge_check(const sim_history *history, const sim_keys *keys, uint32_t index, const sim_merging *merging,
                     sim_judge_counts *counts, char *problem, size_t size);

#endif
