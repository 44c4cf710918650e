// A site's past comes back: an old image, a replaced card, or a majority that was given up. Other stories must retire
// nobody. The seed chooses the story, three or five machines, their parts, and the power cuts in between.
#ifndef SIM_STUDY_RETURNS_H
#define SIM_STUDY_RETURNS_H

#include <stdbool.h>
#include <stdint.h>

enum { SIM_RETURNS_STORIES = 11 }; // so many seeds in a row tell all of them

const char *sim_returns_story(uint64_t seed);
// NULL, or the first promise that was broken. `is_blind` hides the lineage from the nodes.
const char *sim_returns_run(uint64_t seed, bool is_blind);

#endif
