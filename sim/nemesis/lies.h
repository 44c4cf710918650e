// The preset `byzantine`: until healing, the first f nodes lie in the frames of the data's space. They fall silent
// towards some peers, alter the protocol's messages (sim/base/liar.h), and send what other spaces would believe: false
// answers, forwarded writes and clock readings. They stay honest in the system space and towards their own clients.
#ifndef SIM_NEMESIS_LIES_H
#define SIM_NEMESIS_LIES_H

#include "sim/world/world.h"

void sim_lies_begin(sim_world *world);

#endif
