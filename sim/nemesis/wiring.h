// The preset `relays`: only some computers are wired to each other (world->unwired), as a star, two stars, a line, a
// ring or a tree. At the end of a run wires and relays fail and come, one change after another.
//
// The invariant: members that a working wire joins end up linked directly, and those that running relays join end up
// linked through them, and hear each other.
#ifndef SIM_NEMESIS_WIRING_H
#define SIM_NEMESIS_WIRING_H

#include "sim/world/world.h"

sim_wiring *sim_wiring_open(sim_world *world, sk_prng prng);
// Makes the next change when the invariant holds. True: all is as at first again. Else `why` says what is missing.
bool sim_wiring_probe(sim_wiring *wiring, char *why, size_t size);

#endif
