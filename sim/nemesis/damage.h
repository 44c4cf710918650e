// Which damage a recoverable run may do (see nemesis.h).
#ifndef SIM_NEMESIS_DAMAGE_H
#define SIM_NEMESIS_DAMAGE_H

#include "sim/world/world.h"

// May this computer's files be damaged, once its process is down? `known`: the node is sure to detect the damage. Then
// it is enough that all other disks are intact, since every ordered write is on a majority.
bool sim_damage_allowed(const sim_world *world, const sim_computer *computer, bool known);
void sim_damage_note(sim_computer *computer);
// Notes who has healed; called now and then.
void sim_damage_poll(sim_world *world);
// While members change: would it be the only damaged one, among at least three voters?
bool sim_damage_is_alone(const sim_world *world, const sim_computer *computer);
// Has it given up leading because of a bad bit, in a space whose intact voters are no quorum? Bits go bad whatever the
// state of the other disks, so the entry's only copy may be lost. No cluster recovers from that by itself.
bool sim_damage_rot_is_fatal(const sim_computer *computer);

#endif
