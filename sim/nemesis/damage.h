// Which damage a recoverable run may do (see nemesis.h).
#ifndef SIM_NEMESIS_DAMAGE_H
#define SIM_NEMESIS_DAMAGE_H

#include "sim/world/world.h"

// May the files of this computer be damaged now (once its process is down, if it runs)? `known`: in a way that its node
// cannot take for a power cut. Then it is enough that no other disk is damaged: of the majority that has an ordered
// write on disk somebody else is left.
bool sim_damage_allowed(const sim_world *world, const sim_computer *computer, bool known);
void sim_damage_note(sim_computer *computer);
// Notes who has healed; called now and then.
void sim_damage_poll(sim_world *world);

#endif
