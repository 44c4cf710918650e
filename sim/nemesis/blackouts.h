// Power cuts of machines without clock batteries. Some runs of the workload `site` begin with these in place of the trials
// (trials.h). All machines are off for hours, and start with the dates that they last saved. A time server sets each at
// another moment: after seconds, after hours, or never, in which case the owner confirms the time.
//
// Every reading has its true time as its value. By the true time:
//
//  1. Once the site is back, a node that calls its time sure has the right one.
//  2. The site stores readings while it guesses, keeps each that it has acknowledged, and keeps them in their order.
//  3. A reading has its true time. Only after a late confirmation it may lie in a period that is recorded as guessed.
//  4. The record has as much darkness as there was.
//  5. A message that should have expired in the dark is gone, and a lease that was taken under the guess is not.
//
// Before them come *wrong dates* on the running machines: all clocks go back and come right again, and then go ahead and come right,
// each at another moment. Every node keeps the true time while they are behind, and in the end every reading has its own.
#ifndef SIM_NEMESIS_BLACKOUTS_H
#define SIM_NEMESIS_BLACKOUTS_H

#include "sim/world/world.h"

typedef struct sim_blackouts sim_blackouts;

sim_blackouts *sim_blackouts_open(sim_world *world); // free it with sk_free
bool sim_blackouts_step(sim_blackouts *self);        // twice a second. True: they are over, and all clocks are right

#endif
