// What must hold after every turn of every node, and at the end.
//
//   - at most one leader of a space in an epoch, and one life of it: who restarts must not lead the same
//   epoch again
//   - a leader's log reaches everything known committed in an earlier epoch
//   - applied <= committed <= last; none of them goes back while the process lives
//   - the machine's digest at a position is the same on every node that ever stood there, whatever restarts
//   and snapshots
//     came between: what is committed never changes
//   - a replica that lost records votes again only with an entry that was committed after the loss
//   - a directory of an earlier cluster follows no leader of the present one
//   - the node's own invariants (verify builds)
//
// Of a mergeable space only the last of these; at the end all nodes must have seen the same and show the same
// (sim/invariants/merging.h), and what clients saw is judged by sim/invariants/merge_check.h.
#ifndef SIM_INVARIANTS_CHECKS_H
#define SIM_INVARIANTS_CHECKS_H

#include "sim/world/world.h"

sim_checks *sim_checks_open(sim_world *world);
void sim_checks_close(sim_checks *checks);
void sim_checks_turn(sim_checks *checks, const sim_computer *computer); // it has just turned
void sim_checks_stopped(sim_checks *checks, sk_node_id id);
void sim_checks_damaged(sim_checks *checks, sk_node_id id); // its disk has just lost something
// The loss was of a kind that can be detected: at its next start the node must have all that it acknowledged, or give
// up its vote.
void sim_checks_expect_detection(sim_checks *checks, sk_node_id id);
// Does the leader of every ordered space count this running node, in its present directory and life?
bool sim_checks_counted(const sim_checks *checks, const sim_computer *computer);
// The same, but a pbft space may have open batches: in a busy one every member always has some.
bool sim_checks_level(const sim_checks *checks, const sim_computer *computer);
// All nodes run, serve, and hold equal data. Else false, and why.
bool sim_checks_converged(sim_checks *checks, char *why, size_t size);
// Call the first when faults end. The second asks whether every space has a leader that a majority follows, or that has
// committed since.
void sim_checks_healed(sim_checks *checks);
bool sim_checks_led(const sim_checks *checks, char *why, size_t size);
// Where every node stands, as trace lines.
void sim_checks_describe(const sim_checks *checks);
sk_node_id sim_checks_leader(const sim_checks *checks); // of the default space, as last seen; 0: none
// Does every node serve the space that was created for the data?
bool sim_checks_founded(const sim_checks *checks, char *why, size_t size);

#endif
