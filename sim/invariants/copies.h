// What a primary_backup space promises (docs/programming/primary.md), judged by the options that the run gave it:
//
//   - whatever a primary or backup commits is on its own disk, and on min-copies disks in all
//   - a new primary lacks at most max-lag committed entries: none, unless replication is asynchronous
//   - copies that have applied the same entry have the same state
//   - a node takes up its own space after a restart, whether it reaches the others or not
//   - clients miss no more acknowledged writes than the failovers lost. If nothing was lost, and no replaced primary
//     was still serving, the history is linearizable
#ifndef SIM_INVARIANTS_COPIES_H
#define SIM_INVARIANTS_COPIES_H

#include "sim/history/keys.h"
#include "sim/world/world.h"

sim_copies *sim_copies_open(sim_world *world);
void sim_copies_close(sim_copies *copies);                                            // NULL is allowed
void sim_copies_look(sim_copies *copies, const sim_computer *computer, size_t index); // after each turn
// It holds no copy, or one that its primary counts and that has everything.
bool sim_copies_counted(const sim_world *world, const sim_computer *computer, uint32_t space);
bool sim_copies_alone(const sim_computer *computer, uint32_t space); // a primary space, and it knows of no other copy
// Would the space survive the loss of this disk without an operator? `noticed`: the node will know of it.
bool sim_copies_can_spare(const sim_world *world, const sim_computer *computer, bool noticed);
// The options allowed a departure from linearizability, and the run had one. Then sim_copies_judge applies.
bool sim_copies_forked(const sim_copies *copies);
void sim_copies_judge(const sim_copies *copies, const sim_keys *keys);

#endif
