// What breaks things, as far as the seed's swarm allows: in a storm, every now and then one fault of an
// allowed kind.
//
// The damage policy. A run is recoverable: its end demands that everything works and nothing acknowledged is missing.
// So files are damaged only where that is a fair demand: on a computer that is down, while every other one is
// up, whole, quiet at its disk, and holds all that this one held. (Damage to the very last batch of a log
// cannot be told from a torn write; with two such logs, or one and a crash, an acknowledged write may be gone
// by design. Harm to a whole file is another matter: the node must know it.)
#ifndef SIM_NEMESIS_NEMESIS_H
#define SIM_NEMESIS_NEMESIS_H

#include "sim/world/world.h"

sim_nemesis *sim_nemesis_open(sim_world *world, sk_prng prng);
void sim_nemesis_close(sim_nemesis *nemesis);
void sim_nemesis_storm(sim_nemesis *nemesis, bool storm);             // a phase begins
void sim_nemesis_heal(sim_nemesis *nemesis);                          // for good: all faults end, all computers start
void sim_nemesis_tend(sim_nemesis *nemesis);                          // healed: starts again who gave up its log since
void sim_nemesis_event(sim_nemesis *nemesis, const sim_event *event); // FAULT, MEND
// A process has just started: a crash loop goes on.
void sim_nemesis_started(sim_nemesis *nemesis, sim_computer *computer);
// All nodes start on empty directories, with the same cluster name. The old directory of one of them is kept.
void sim_nemesis_refound(sim_nemesis *nemesis);
// That node is started on its old directory again.
void sim_nemesis_start_forgotten(sim_nemesis *nemesis);
void sim_nemesis_end_leader(sim_nemesis *nemesis); // its process; it starts again
void sim_nemesis_power_all(sim_nemesis *nemesis,
                           sk_ns down); // every computer at once; they start again after `down`

#endif
