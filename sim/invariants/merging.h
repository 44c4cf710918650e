// Tracks what each replica of a mergeable space has seen.
//
// `seen` is the replica's version vector. `wide` is an upper bound on what its state reflects: a partly merged state
// transfer shows changes that `seen` does not cover yet, even after a restart. `wide` only grows.
#ifndef SIM_INVARIANTS_MERGING_H
#define SIM_INVARIANTS_MERGING_H

#include "clock/vector.h"
#include "sim/world/world.h"

#define SIM_MERGING_PREFIX "m" // of the space's keys

// A replica's vectors at one moment: when a request arrives, or when its reply leaves.
typedef struct sim_view {
    sk_actor self;
    sk_vector seen, wide;
    // The range between the true time and the node's wall clock.
    uint64_t wall_min_ms, wall_max_ms;
    uint64_t guess_ms; // keys may expire by this time instead; a time to live never counts from it
} sim_view;

typedef struct sim_merging sim_merging;

sim_merging *sim_merging_open(sim_world *world);
void sim_merging_close(sim_merging *merging);

// Updates `wide` after a turn or before a reply.
void sim_merging_look(sim_merging *merging, const sim_computer *computer);
// The number of a view of the replica now, or 0 if the node lacks the space. Views last until the run ends.
uint32_t sim_merging_view(sim_merging *merging, const sim_computer *computer);
const sim_view *sim_merging_view_at(const sim_merging *merging, uint32_t view);

// Is the space there, on every node, and answering? Else why not.
bool sim_merging_founded(const sim_merging *merging, char *why, size_t size);
// Do all remaining nodes have equal vectors and digests?
bool sim_merging_converged(const sim_world *world, char *why, size_t size);
// Does the replica consider all its peers disconnected?
bool sim_merging_alone(const sim_merging *merging, const sim_computer *computer);
// Is the node merging a peer's large state in slices (docs/internals/causal.md)?
bool sim_merging_is_loading(const sim_computer *computer);
// Does the node know the space's prefix, and has its directory the seat there?
bool sim_merging_is_seated(const sim_computer *computer);
// Its node in its present life; 0: its space is not there.
sk_actor sim_merging_actor(const sim_computer *computer);
// What its replica says that it shows. `out` stays as it is if the space is not there.
void sim_merging_shown(const sim_computer *computer, sk_vector *out);

// Is this a restored node that reuses a life of which its peers know more? Until it notices, its writes may be lost
// (docs/programming/crdt-and-causal.md).
bool sim_merging_is_bygone(const sim_merging *merging, const sim_computer *computer);

// ---- What a node held, for those who take from it ----

// Notes what the computer's replica holds; it is running.
void sim_merging_note_held(sim_merging *merging, sk_node_id id);
// Does `other` have on disk everything noted for node `id`?
bool sim_merging_covers(const sim_merging *merging, const sim_computer *other, sk_node_id id);
// Is this change on the node's own disk?
bool sim_merging_is_synced(const sim_merging *merging, sk_node_id id, sk_dot dot);
// The same, and the node is staying. One that is leaving may have finished its hand-over already.
bool sim_merging_keeps(const sim_merging *merging, sk_node_id id, sk_dot dot);
// The node's disk has lost something.
void sim_merging_lost(sim_merging *merging, sk_node_id id);
// Does a running node other than `id` have this change on disk?
bool sim_merging_is_elsewhere(const sim_merging *merging, sk_node_id id, sk_dot dot);

#endif
