// The scrub must find a bad bit in any file that a running node needs, and must raise no false alarm.
#ifndef SIM_INVARIANTS_SCRUB_H
#define SIM_INVARIANTS_SCRUB_H

#include "sim/world/world.h"

// The name of the index-th log segment or snapshot that the node needs. Returns how many of its bytes matter; 0: there
// are not so many files.
uint64_t sim_scrub_needed_file(const sim_computer *computer, size_t index, char name[SK_DISK_NAME_MAX]);
bool sim_scrub_has_bad_file(const sim_computer *computer);
void sim_scrub_check(const sim_computer *computer); // after each turn

#endif
