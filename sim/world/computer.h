// A simulated computer's clocks, and the scheduling of its next turn. Its process is in sim/host/process.h.
#ifndef SIM_WORLD_COMPUTER_H
#define SIM_WORLD_COMPUTER_H

#include "sim/world/world.h"

bool sim_computer_up(const sim_computer *computer);      // a process runs
bool sim_computer_running(const sim_computer *computer); // and is not paused

uint64_t sim_computer_wall_ms(const sim_computer *computer); // its wall clock, as far as it does not strobe
// Something keeps it from answering soon, until then: the check of availability leaves it alone.
void sim_computer_trouble(sim_computer *computer, sk_ns until);
// Its clocks have gone on, as those of a machine that slept; `wall`: its wall clock, too. The caller counts
// world->slept.
void sim_computer_warp(sim_computer *computer, sk_ns length, bool wall);

// Before any input: tells the node the time. After it: a turn follows soon.
void sim_computer_input(sim_computer *computer);
sk_ns sim_computer_local(const sim_computer *computer); // its own clock
// The first world time at which its clock shows `local` or more.
sk_ns sim_computer_world_time(const sim_computer *computer, sk_ns local);
void sim_computer_set_time(sim_computer *computer);            // passes the current time to its node and disk
void sim_computer_turn_by(sim_computer *computer, sk_ns time); // schedules a turn, unless an earlier one is scheduled

#endif
