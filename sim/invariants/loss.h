// What a node may lose at its end in a mergeable space, of what it has answered: with DURABILITY group only what it
// answered within one window, with `volatile` whatever is not on its disk, and nothing that another has on disk.
#ifndef SIM_INVARIANTS_LOSS_H
#define SIM_INVARIANTS_LOSS_H

#include "sim/history/history.h"
#include "sim/world/world.h"

// This node ends. What it answered in its present life and had not written down is marked as cut, and as doubtful where
// nobody else has it on disk. More than a window of it is an error. True: some is doubtful, so no token stands for what
// it stood for.
bool sim_loss_cut(sim_world *world, sim_history *history, sk_node_id id);
// Has anything been answered that this life did?
bool sim_loss_answered_in(const sim_world *world, const sim_history *history, uint64_t actor);
// A node on an old backup has given up this life: what it wrote in it may be lost (docs/crdt.md).
void sim_loss_doubt_life(sim_world *world, uint64_t actor);
// The disk of this node is gone. Writes of which it may have held the only copy become doubtful.
void sim_loss_disk(sim_world *world, sk_node_id id);

#endif
