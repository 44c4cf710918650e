// Which acknowledged writes a crash may lose in a mergeable space: one window's worth with DURABILITY group, everything
// unsynced with volatile, and never one that another node has on disk.
#ifndef SIM_INVARIANTS_LOSS_H
#define SIM_INVARIANTS_LOSS_H

#include "sim/history/history.h"
#include "sim/world/world.h"

// The node crashes. Marks its unsynced acknowledged writes as cut, and as doubtful if no other disk has them. Fails the
// run if they span more than a window. True: some are doubtful, which invalidates session tokens.
bool sim_loss_cut(sim_world *world, sim_history *history, sk_node_id id);
// Was any write of this life acknowledged?
bool sim_loss_answered_in(const sim_world *world, const sim_history *history, uint64_t actor);
// A node on an old backup has given up this life: what it wrote in it may be lost (docs/programming/crdt-and-causal.md).
void sim_loss_doubt_life(sim_world *world, uint64_t actor);
// The disk of this node is gone. Writes of which it may have held the only copy become doubtful.
void sim_loss_disk(sim_world *world, sk_node_id id);

#endif
