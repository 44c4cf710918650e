// The simulator's look into a mergeable space (crdt, causal): what each node's replica has seen, and what it may show
// beyond that.
//
// `seen` is the replica's own vector. `wide` is an upper bound of what its state may reflect: a walk that is half
// merged shows changes that `seen` does not say yet, even over a restart. It only grows.
#ifndef SIM_INVARIANTS_MERGING_H
#define SIM_INVARIANTS_MERGING_H

#include "clock/vector.h"
#include "sim/world/world.h"

#define SIM_MERGING_PREFIX "m" // of the space's keys

// What a node's replica was at a moment: taken when a request reaches the node, and when its reply leaves.
typedef struct sim_view {
    sk_actor self;
    sk_vector seen, wide;
    // what the node may take for the time of day: the true one, and what its own clock shows
    uint64_t wall_min_ms, wall_max_ms;
} sim_view;

typedef struct sim_merging sim_merging;

sim_merging *sim_merging_open(sim_world *world);
void sim_merging_close(sim_merging *merging);

// The computer has turned, or says something: `wide` follows.
void sim_merging_look(sim_merging *merging, const sim_computer *computer);
// A view of now; 0: its space is not there. Never freed before the end. The same number as before when nothing has
// changed since.
uint32_t sim_merging_view(sim_merging *merging, const sim_computer *computer);
const sim_view *sim_merging_view_at(const sim_merging *merging, uint32_t view);

// Is the space there, on every node, and answering? Else why not.
bool sim_merging_founded(const sim_merging *merging, char *why, size_t size);
// Have all nodes that are not gone seen the same, and show they the same?
bool sim_merging_converged(const sim_world *world, char *why, size_t size);
// Nobody that runs is linked with it, as it believes.
bool sim_merging_alone(const sim_merging *merging, const sim_computer *computer);
// Does the node know the space's prefix, and has its directory the seat there?
bool sim_merging_is_seated(const sim_computer *computer);
// Its node in its present life; 0: its space is not there.
sk_actor sim_merging_actor(const sim_computer *computer);

// Does anybody else know more of its present life than it does itself? It is a backup's, and its clock chose a life
// that is over for the others: what it writes before it notices may be lost (docs/crdt.md).
bool sim_merging_is_bygone(const sim_merging *merging, const sim_computer *computer);

// ---- What a node held, for those who take from it ----

// Notes what the computer's replica holds; it is running.
void sim_merging_note_held(sim_merging *merging, sk_node_id id);
// Has this one, on disk, all that was noted of the other?
bool sim_merging_covers(const sim_merging *merging, const sim_computer *other, sk_node_id id);
// Is this change on the node's own disk?
bool sim_merging_is_synced(const sim_merging *merging, sk_node_id id, sk_dot dot);
// The node's disk has lost something.
void sim_merging_lost(sim_merging *merging, sk_node_id id);
// Has any other running node than `id` this change for good?
bool sim_merging_is_elsewhere(const sim_merging *merging, sk_node_id id, sk_dot dot);

#endif
