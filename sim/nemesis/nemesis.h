// Injects faults: during a storm, one of the swarm's kinds at random intervals.
//
// The damage policy: a run must end with nothing acknowledged missing. Damage to a log's last batch looks like a torn
// write and may lose data by design. So files are damaged only on a computer that is down, while all others are up,
// intact, idle and hold all its data. Damage to whole files is less restricted, since the node must detect it.
#ifndef SIM_NEMESIS_NEMESIS_H
#define SIM_NEMESIS_NEMESIS_H

#include "sim/world/world.h"

sim_nemesis *sim_nemesis_open(sim_world *world, sk_prng prng);
void sim_nemesis_close(sim_nemesis *nemesis);
void sim_nemesis_storm(sim_nemesis *nemesis, bool storm); // a phase begins
void sim_nemesis_heal(sim_nemesis *nemesis);              // for good: all faults end, all computers start
void sim_nemesis_tend(sim_nemesis *nemesis);              // after healing: restarts nodes whose log has failed since
void sim_nemesis_event(sim_nemesis *nemesis, const sim_event *event);  // FAULT, MEND
void sim_nemesis_turned(sim_nemesis *nemesis, sim_computer *computer); // after each turn of a node
void sim_nemesis_tend_members(sim_nemesis *nemesis); // after healing: clears away machines that are gone
// Lets the next machine of the swarm's crowd join. True: all have been asked in; else `why` says what is missing.
bool sim_nemesis_gather(sim_nemesis *nemesis, char *why, size_t size);
bool sim_nemesis_is_joining(const sim_nemesis *nemesis);
// A process has just started: a crash loop goes on.
void sim_nemesis_started(sim_nemesis *nemesis, sim_computer *computer);
// All nodes start on empty directories, with the same cluster name. The old directory of one of them is kept.
void sim_nemesis_refound(sim_nemesis *nemesis);
// While all are down, the directories of the first `count` nodes are copied to new disks. `loses`: the last is empty.
void sim_nemesis_move(sim_nemesis *nemesis, uint32_t count, bool loses);
// That node is started on its old directory again.
void sim_nemesis_start_forgotten(sim_nemesis *nemesis);
void sim_nemesis_end_leader(sim_nemesis *nemesis); // kills it; it restarts later
void sim_nemesis_power_all(sim_nemesis *nemesis,
                           sk_ns down); // every computer at once; they start again after `down`

#endif
