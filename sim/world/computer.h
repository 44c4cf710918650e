// A simulated computer's clocks, and the scheduling of its next turn. Its process is in sim/host/process.h.
#ifndef SIM_WORLD_COMPUTER_H
#define SIM_WORLD_COMPUTER_H

#include "sim/world/world.h"

bool sim_computer_up(const sim_computer *computer);      // a process runs
bool sim_computer_running(const sim_computer *computer); // and is not paused

uint64_t sim_computer_wall_ms(const sim_computer *computer); // without the strobe
// Exempts it from the availability check until then.
void sim_computer_trouble(sim_computer *computer, sk_ns until);
// Advances its boot clock, and with `wall` its wall clock. The caller updates world->slept.
void sim_computer_warp(sim_computer *computer, sk_ns length, bool wall);

// Call before any input: sets the node's time and schedules a turn.
void sim_computer_input(sim_computer *computer);
sk_ns sim_computer_local(const sim_computer *computer); // its own clock
// The first world time at which its clock shows `local` or more.
sk_ns sim_computer_world_time(const sim_computer *computer, sk_ns local);
void sim_computer_set_time(sim_computer *computer);            // passes the current time to its node and disk
void sim_computer_turn_by(sim_computer *computer, sk_ns time); // schedules a turn, unless an earlier one is scheduled

#endif
