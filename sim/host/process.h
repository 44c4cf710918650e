// The node's process on a simulated computer: start, turns, pause and death, and the host operations that it calls.
#ifndef SIM_HOST_PROCESS_H
#define SIM_HOST_PROCESS_H

#include "sim/world/computer.h"

void sim_computer_init(sim_computer *computer, sim_world *world, sk_node_id id);
void sim_computer_deinit(sim_computer *computer);
// Starts a process on what the disk holds. A node that cannot open (an injected error) is tried again later.
void sim_computer_start(sim_computer *computer);
// Kills the process. `power`: unsynced data may be lost too, and the boot clock may restart.
void sim_computer_kill(sim_computer *computer, bool power);
void sim_computer_restart_at(sim_computer *computer, sk_ns time);
void sim_computer_pause(sim_computer *computer, sk_ns length);
void sim_computer_resume(sim_computer *computer);
void sim_computer_note_held(sim_computer *computer); // what its log holds now, for the damage policy
void sim_computer_gather(sim_computer *computer);    // adds its disk's fault counts to the world's

void sim_computer_turn(sim_computer *computer);
void sim_computer_disk(sim_computer *computer);       // completions that are due
void sim_computer_hurry_disk(sim_computer *computer); // completes requests in flight soon

#endif
